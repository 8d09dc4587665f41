// Small files that come over a connection that was opened for another one. What does not work in this way is left to an ordinary download.
import { randomBytes } from 'node:crypto';
import { appendFileSync } from 'node:fs';
import { createSecureContext, createServer } from 'node:tls';
import { crc32 } from 'node:zlib';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { FrameParser } from '../../../codec/frames.ts';
import { makeDaemonIdentity } from '../../../codec/identity.ts';
import { SMALL_FILE_BYTES_MAX } from '../../../codec/limits.ts';
import {
  BLOCK_FRAME_HEADER_SIZE,
  decodePeerFrame,
  encodePeerFrame,
  encodePeerHello,
  peerPayloadMax,
  writeBlockFrameHeader,
} from '../../../codec/peer-messages.ts';
import type { FetchContext } from '../../../daemon/download/context.ts';
import { SmallFileFetcher } from '../../../daemon/download/small-files.ts';
import { peerTlsOptions } from '../../../daemon/peer/auth/tls.ts';
import { BackgroundLimiter } from '../../../daemon/transfer/background-limiter.ts';
import { Limiter } from '../../../daemon/transfer/limiter.ts';
import { RateMeter } from '../../../daemon/transfer/rate-meter.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { Relay } from '../../harness/relay.ts';
import { GROUP, type TestDaemon, World } from '../data-plane-world.ts';

const test = suite<{ world: World; relay: Relay; alice: TestDaemon }>('small files');
/** Bob's. */
let fetcher: SmallFileFetcher;
test.before.each(async (context) => {
  const world = new World();
  const [alice, bob] = [await world.daemon('alice'), await world.daemon('bob')];
  const [port] = await freePorts(1);
  const address = { host: '127.0.0.1', port: port! };
  const relay = await Relay.open(address, alice.address);
  alice.address = address;
  const ports = world.portsOf(bob);
  const resources = { keepLimiter: new BackgroundLimiter(new Limiter()), downMeter: new RateMeter() };
  const dialler = { context: createSecureContext(peerTlsOptions(ports.identity)), reversalRequester: null };
  fetcher = new SmallFileFetcher({ ports, resources, dialler } as FetchContext);
  Object.assign(context, { world, relay, alice });
});
test.after.each(async ({ world, relay }) => {
  fetcher.close();
  await world.close();
  relay.close();
});

/** @returns the content; null: it is left to a download. */
async function fetch(world: World, fileName: string, earlier: Buffer | null = null): Promise<Buffer | null> {
  const manifestHash = world.files.get(fileName)!.hash;
  const { signal } = new AbortController();
  const found = await fetcher.fetch({ groupId: GROUP, fileName, manifestHash, earlier, signal });
  return found && Buffer.from(found.content);
}

test('many come over one connection, of one piece or several', async ({ world, relay, alice }) => {
  const sizes = [1, 65_536, 65_537, 300_000, SMALL_FILE_BYTES_MAX, ...Array.from({ length: 40 }, (_, i) => 100 + i)];
  const contents = new Map(sizes.map((size) => [`of-${size}`, randomBytes(size)]));
  for (const [name, content] of contents) alice.share(name, content);
  await Promise.all(
    [...contents].map(async ([name, content]) => assert.ok((await fetch(world, name))?.equals(content), name)),
  );
  assert.is(relay.connections, 1);
});

test('of a file that is here in an older version, what differs comes, over a connection that outlives the versions', async ({
  world,
  relay,
  alice,
}) => {
  let content = randomBytes(200_000);
  alice.share('plan', content);
  assert.ok((await fetch(world, 'plan'))?.equals(content));
  for (const at of [0, 99_000, 200_000]) {
    const next = Buffer.concat([content.subarray(0, at), Buffer.from('changed'), content.subarray(at)]);
    world.files.delete('plan');
    alice.share('plan', next);
    const before = relay.bytes;
    assert.ok((await fetch(world, 'plan', content))?.equals(next));
    assert.ok(relay.bytes - before < 10_000, `${relay.bytes - before} bytes`);
    content = next;
  }
  assert.is(relay.connections, 1);
});

test('two versions that have the same chunk signatures are nobody’s fault: all of the new one comes', async ({
  world,
  alice,
}) => {
  // What ends with its own CRC-32 always has the same one.
  const page = () => {
    const bytes = Buffer.concat([Buffer.from('database'), randomBytes(980), Buffer.alloc(4)]);
    bytes.writeUInt32LE(crc32(bytes.subarray(0, -4)), bytes.length - 4);
    return bytes;
  };
  const [before, after, other] = [page(), page(), randomBytes(5_000)];
  alice.share('settings', after);
  alice.share('other', other);
  assert.ok((await fetch(world, 'settings', before))?.equals(after));
  assert.ok((await fetch(world, 'other'))?.equals(other), 'and the peer is asked for more');
});

test('what is larger, was changed, or has another content by now is left to a download', async ({
  world,
  relay,
  alice,
}) => {
  alice.share('good', randomBytes(1_000));
  alice.share('large', randomBytes(SMALL_FILE_BYTES_MAX + 1));
  alice.share('other', randomBytes(1_000));
  appendFileSync(alice.share('changed', randomBytes(1_000)), 'more');
  assert.ok(await fetch(world, 'good'));
  for (const name of ['large', 'changed']) assert.is(await fetch(world, name), null, name);
  const { signal } = new AbortController();
  const outdated = { groupId: GROUP, fileName: 'other', manifestHash: new Uint8Array(32), earlier: null, signal };
  assert.is(await fetcher.fetch(outdated), null);
  assert.ok(await fetch(world, 'good'), 'the connection lives on');
  assert.is(relay.connections, 1);
});

test('each file needs a ticket of its own: for this daemon, user, group and time', async ({ world, alice }) => {
  world.epoch = 2;
  const wrong: Record<string, unknown> = {
    fingerprint: alice.identity.fingerprint,
    user_id: 'carol',
    group_id: 'others',
    expires_at: Date.now() - 600_000,
    epoch: 1, // from before somebody left the group
  };
  for (const name of ['first', 'last', ...Object.keys(wrong)]) alice.share(name, randomBytes(1_000));
  assert.ok(await fetch(world, 'first'));
  const ticket = world.ticket.bind(world);
  world.ticket = (name, holder, change) =>
    ticket(name, holder, { ...change, ...(name in wrong && { [name]: wrong[name] }) });
  for (const name of Object.keys(wrong)) assert.is(await fetch(world, name), null, name);
  assert.ok(await fetch(world, 'last'));
});

test('who was thrown out gets nothing more over a connection that was open', async ({ world, alice }) => {
  alice.share('first', randomBytes(1_000));
  alice.share('second', randomBytes(1_000));
  assert.ok(await fetch(world, 'first'));
  // What bob asks the trackers was answered before.
  const ticket = world.ticket.bind(world);
  world.ticket = (name, holder, change) => ticket(name, holder, { ...change, epoch: 1 });
  world.outdated.set('second', world.files.get('second')!);
  world.epoch = 2;
  world.removed.add('bob');
  alice.plane.onEpoch(GROUP, 2, false);
  alice.plane.onRevoked({ userId: 'bob', fingerprint: null, groupId: GROUP });
  assert.is(await fetch(world, 'second'), null);
});

const EARLIER = randomBytes(2_000);
for (const [what, gives, reuse] of [
  ['sends something else', true, null],
  ['is of an older release', false, null],
  ['takes from beyond the older version', true, [[0, 1_000, 1_500]]],
  ['fills more than the file', true, [[500, 1_000, 0]]],
  [
    'fills a part twice',
    true,
    [
      [0, 600, 0],
      [500, 500, 0],
    ],
  ],
] as const) {
  test(`a peer that ${what} is asked no more`, async ({ world, alice }) => {
    const identity = await makeDaemonIdentity(Date.now());
    const hellos: number[] = [];
    const server = createServer(
      { key: identity.keyPem, cert: identity.certPem, requestCert: true, rejectUnauthorized: false },
      (socket) => {
        let isKnown = false;
        const parser = new FrameParser(
          (type) => peerPayloadMax(type, 'dialler', isKnown),
          (type, payload) => {
            if (type === 'hello') {
              isKnown = true;
              hellos.push(Date.now());
              socket.write(encodePeerHello({ versions: { min: 1, max: 3 }, ...(gives && { gives }) }));
            }
            if (type !== 'fetch') return;
            const [piece] = decodePeerFrame('fetch', payload);
            if (reuse) return void socket.write(encodePeerFrame('reuse', [piece, reuse.map((part) => [...part])]));
            const block = Buffer.alloc(BLOCK_FRAME_HEADER_SIZE + 1_000);
            writeBlockFrameHeader(block, { piece, offset: 0, size: 1_000 });
            socket.write(block);
          },
        );
        socket.on('data', (chunk) => parser.push(chunk));
        socket.on('error', () => {});
      },
    );
    const [port] = await freePorts(1);
    await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
    try {
      for (const name of ['one', 'two']) {
        alice.share(name, randomBytes(1_000));
        world.outsider(name, { user: 'mallory', identity, address: { host: '127.0.0.1', port: port! } });
      }
      world.offline(alice);
      assert.is(await fetch(world, 'one', EARLIER), null);
      assert.is(await fetch(world, 'two'), null);
      assert.is(hellos.length, 1);
      world.online(alice);
      assert.ok(await fetch(world, 'two'), 'others are asked');
    } finally {
      server.close();
    }
  });
}

test.run();
