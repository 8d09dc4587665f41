// Somebody asks others to dial (call_peer): they dial a member with a ticket, where the trackers see it, seldom, and
// nobody else ever.
import { randomBytes } from 'node:crypto';
import { createServer, type Server } from 'node:net';
import { suite } from 'uvu';
import { Member } from '../../harness/hostile-member.ts';
import { inLab } from '../../harness/lab.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';

const test = suite('hostile calls');
const OWN = '127.77.77.7';
const STRANGERS = ['127.77.77.8', '127.77.77.9'];
const PORT = 7_777;
/** Far more than a daemon answers to one caller in that time. */
const CALLS = 60;

interface CountingListener {
  connections: number;
  readonly server: Server;
}

/** Counts incoming connections, and never answers. */
async function countingListener(host: string): Promise<CountingListener> {
  const counted: CountingListener = {
    connections: 0,
    server: createServer((socket) => {
      counted.connections++;
      socket.on('error', () => {}).resume();
      setTimeout(() => socket.destroy(), 50);
    }),
  };
  await new Promise<void>((resolve) => counted.server.listen(PORT, host, resolve));
  return counted;
}

test(
  'a daemon calls back only a caller with a ticket, only at its real address, and at a limited rate',
  inLab(['ann'], async ({ ann }, world) => {
    const { path } = ann.file('f', 100_000);
    await ann.ok('upload_file', path, 'lab');
    const { fingerprint } = await ann.ok<{ fingerprint: string }>('status');
    const address = { host: STRANGERS[0]!, port: PORT };
    const tracker = world.trackerAddress(1);
    const mallory = await Member.join({ tracker, address, user: 'mallory', isNew: true, localAddress: OWN });
    const listeners = await Promise.all([OWN, ...STRANGERS].map(countingListener));
    const [own, ...strangers] = listeners;
    const call = (ticket: Uint8Array) => {
      const params = { session: mallory.session, group_id: 'lab', file_name: 'f', fingerprint };
      const token = randomBytes(16).toString('hex');
      return mallory.rpc
        .call('call_peer', { ...params, call: token, ticket: Uint8Array.from(ticket) }, { timeoutMs: 60_000 })
        .then(
          () => 'called',
          (error: { code: string }) => error.code,
        );
    };
    try {
      // It says that it listens at strangers', and at its own address.
      const addresses = [OWN, ...STRANGERS].map((host) => ({ host, port: PORT }));
      const epoch = mallory.epoch;
      const beat = () =>
        mallory.rpc.call('heartbeat', { session: mallory.session, epoch, downloads: [], reach: { addresses } });
      safety.is((await beat()).online, true);
      safety.is(await call(randomBytes(100)), 'NOT_MEMBER');
      await mallory.joinGroup('lab');
      await ann.ok('accept_request', 'lab', 'mallory');
      safety.is(await call(randomBytes(100)), 'called', 'the trackers pass it on …');
      const { ticket } = await mallory.locate('lab', 'f');
      safety.is(own!.connections, 0, '… and the daemon dials nobody without a ticket');
      safety.is(await call(ticket), 'called');
      await until('who has a ticket is dialled', () => own!.connections > 0);
      for (let i = 0; i < CALLS; i++) await call(ticket);
      // A call that is answered now comes after all before it.
      const before = own!.connections;
      await until('the daemon may be called again', async () => (await call(ticket)) && own!.connections > before, {
        everyMs: 500,
      });
      safety.ok(own!.connections < CALLS, `${own!.connections} of ${CALLS} calls were answered`);
      safety.equal(
        strangers.map(({ connections }) => connections),
        [0, 0],
      );
    } finally {
      mallory.close();
      for (const { server } of listeners) server.close();
    }
  }),
);

test.run();
