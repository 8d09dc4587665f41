// More connections for one link: who may open them, and what comes over them.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type TLSSocket, connect as tlsConnect } from 'node:tls';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeDaemonIdentity, type TlsIdentity } from '../../../../codec/auth/identity.ts';
import {
  decodePeerHello,
  encodeJoin,
  encodePeerFrame,
  encodePeerHello,
  peerPayloadMax,
  welcomeSchema,
} from '../../../../codec/peer/peer-messages.ts';
import { PROTOCOL_VERSION_MIN } from '../../../../codec/versions.ts';
import { FrameParser } from '../../../../codec/wire/frames.ts';
import { until } from '../../../harness/until.ts';
import { DataPlaneWorld, GROUP, type TestDaemon } from '../../data-plane-world.ts';

const test = suite<{ world: DataPlaneWorld; alice: TestDaemon; sockets: TLSSocket[] }>('parallel streams');
test.before.each(async (context) => {
  context.world = new DataPlaneWorld();
  context.alice = await context.world.daemon('alice');
  context.alice.share('file', randomBytes(5_000_000));
  context.sockets = [];
});
test.after.each(async ({ world, sockets }) => {
  for (const socket of sockets) socket.destroy();
  await world.close();
});

type Context = Parameters<Parameters<typeof test>[1]>[0];

/** A connection to alice, and the frames that came on it. */
async function connect({ alice, sockets }: Context, { keyPem: key, certPem: cert }: TlsIdentity) {
  const socket = tlsConnect({ ...alice.address, key, cert, minVersion: 'TLSv1.3', rejectUnauthorized: false });
  sockets.push(socket);
  const came: { type: string; payload: Buffer }[] = [];
  const parser = new FrameParser(
    (type) => peerPayloadMax(type, 'acceptor', came.length > 0) ?? peerPayloadMax(type, 'acceptor', true),
    (type, payload) => void came.push({ type, payload: Buffer.from(payload) }),
  );
  socket.on('data', (chunk: Buffer) => parser.push(chunk));
  socket.on('error', () => {});
  await once(socket, 'secureConnect');
  return { socket, came, count: (type: string) => came.filter((frame) => frame.type === type).length };
}

const NUMBER = 42;

/** Says hello, and perhaps which pieces it has; answers the number of the link, if more connections may join it. */
async function enter(
  context: Context,
  identity: TlsIdentity & { fingerprint: string },
  user: string,
  { have, meanwhile }: { have?: Uint8Array; meanwhile?: () => void } = {},
) {
  const { world } = context;
  const connection = await connect(context, identity);
  connection.socket.write(
    encodePeerHello({
      // The oldest admitted release gets every optional feature too.
      versions: { min: 1, max: PROTOCOL_VERSION_MIN },
      group_id: GROUP,
      file_name: 'file',
      manifest_hash: world.files.get('file')!.hash,
      ticket: world.ticket('file', { user, fingerprint: identity.fingerprint }),
      link: NUMBER,
      ...(have && { have }),
    }),
    meanwhile,
  );
  await until('the hello is answered', () => connection.came.length > 0);
  return { ...connection, number: decodePeerHello(connection.came[0]!.payload, welcomeSchema).link };
}

const nothing = ({ world }: Context) => new Uint8Array(Math.ceil(world.files.get('file')!.manifest.pieceCount / 8));

test('blocks use all connections of a link, and control messages only the first', async (context) => {
  const bob = await makeDaemonIdentity(Date.now());
  const others = [await connect(context, bob), await connect(context, bob)];
  const join = () => {
    for (const { socket } of others) socket.write(encodeJoin({ link: NUMBER })); // before the hello is answered
  };
  const link = await enter(context, bob, 'bob', { meanwhile: join });
  await connect(context, bob); // a whole handshake: the frames before it have been read
  link.socket.write(encodePeerFrame('bitfield', [nothing(context)]));
  await until('content came over all', () => [link, ...others].every(({ count }) => count('block') > 1));
  assert.ok(link.count('offer') > 0);
  for (const { count } of others) assert.is(count('offer'), 0);
  // They are one link: it ends as a whole.
  others[0]!.socket.destroy();
  await until('all have ended', () => link.socket.destroyed && others[1]!.socket.destroyed);
});

test("a connection cannot join another peer's link, an unknown link or a full one", async (context) => {
  const bob = await makeDaemonIdentity(Date.now());
  const eve = await makeDaemonIdentity(Date.now());
  const { number, socket } = await enter(context, bob, 'bob');
  const join = async (identity: TlsIdentity, link: number) => {
    const other = await connect(context, identity);
    other.socket.write(encodeJoin({ link }));
    return other.socket;
  };
  const strangers = [await join(eve, number!), await join(bob, number! + 1)];
  await until('neither is taken', () => strangers.every(({ destroyed }) => destroyed));
  const own: Awaited<ReturnType<typeof join>>[] = [];
  for (let i = 0; i < 6; i++) own.push(await join(bob, number!));
  await until('two are too many', () => own.filter(({ destroyed }) => destroyed).length >= 2);
  assert.equal(
    own.map(({ destroyed }) => destroyed),
    [false, false, false, false, true, true],
  );
  assert.not(socket.destroyed);
});

test('a peer whose hello includes its bitfield gets blocks at once', async (context) => {
  const { count } = await enter(context, await makeDaemonIdentity(Date.now()), 'bob', { have: nothing(context) });
  await until('content came', () => count('block') > 0);
});

test('a peer whose hello has a bitfield of the wrong size is disconnected without a block', async (context) => {
  const have = new Uint8Array(nothing(context).length + 1);
  const { socket, count } = await enter(context, await makeDaemonIdentity(Date.now()), 'eve', { have });
  await until('the link ends', () => socket.destroyed);
  assert.is(count('block'), 0);
});

test('with several receivers each has one connection', async (context) => {
  const bob = await makeDaemonIdentity(Date.now());
  const carol = await makeDaemonIdentity(Date.now());
  assert.type((await enter(context, bob, 'bob')).number, 'number');
  assert.is((await enter(context, carol, 'carol')).number, undefined);
});

test.run();
