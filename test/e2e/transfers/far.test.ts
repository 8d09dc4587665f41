// Peers on far lines, in namespaces whose lines are shaped: a lone far source is read over several connections, and is
// one peer all the same.
import { execFileSync } from 'node:child_process';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { budget } from '../../harness/budget.ts';
import { sha1Of } from '../../harness/files.ts';
import { Meter } from '../../harness/meter.ts';
import { BINS } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { WideNetwork, wideRefusal } from '../../harness/wide-network.ts';
import { type Daemon, World } from '../../harness/world.ts';

const test = suite('far');
const TRACKER = 1;
const SEEDER = 2;
const LEECHER = 3;
const SIZE = 12 * 1024 * 1024;
const ESTABLISHED = '01';
/** A source that owes a piece for so long loses it. */
const GIVEN_UP_MS = 30_000;

/** TCP connections that others opened to this port of the host. */
function connectionsTo(network: WideNetwork, host: number, port: number): number {
  const files = ['/proc/net/tcp', '/proc/net/tcp6'];
  const table = execFileSync('ip', ['netns', 'exec', network.netns(host), 'cat', ...files], { encoding: 'utf8' });
  const local = `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  const rows = table.split('\n').map((line) => line.trim().split(/\s+/));
  return rows.filter(([, from, , state]) => from?.endsWith(local) && state === ESTABLISHED).length;
}

async function inNetwork(work: (network: WideNetwork, seeder: Daemon, leecher: Daemon) => Promise<void>) {
  const network = await WideNetwork.open(3);
  const addresses = [{ host: network.address(TRACKER), port: 5353 }];
  const world = new World({ trackerCount: 1, addresses, netns: network.netns(TRACKER) });
  try {
    await world.spawn('init', BINS.trackerd, ['init']).exit();
    await world.startTracker(1);
    const enter = async (name: string, host: number) =>
      (await world.daemon(name, network.netns(host)).start('--trust-first-use')).enter();
    const [seeder, leecher] = await Promise.all([enter('seeder', SEEDER), enter('leecher', LEECHER)]);
    await world.group('lab', seeder!, leecher!);
    await work(network, seeder!, leecher!);
  } finally {
    await world.close();
    network.close();
  }
}

testOrSkip(
  test,
  'a download from a single source uses five connections at 160 ms RTT, and one at 10 ms',
  await wideRefusal(),
  () =>
    inNetwork(async (network, seeder, leecher) => {
      const meter = await Meter.of(leecher);
      const { address } = await seeder.ok<{ address: string }>('status');
      const port = Number(address.split(':').at(-1));
      for (const { rttMs, loss, connections } of [
        { rttMs: 10, loss: 0, connections: 1 },
        // With losses, content overtakes its offer.
        { rttMs: 160, loss: 1, connections: 5 },
      ]) {
        network.set(0, { delay: rttMs / 4, up: 4_000_000, queue: 100, loss });
        const name = `from ${rttMs} ms`;
        const { path, sha1 } = seeder.file(name, SIZE);
        await seeder.ok('upload_file', path, 'lab');
        await leecher.ok('download_file', 'lab', name, '.', '--detach');
        // On a busy machine, the last sample may come after the download has closed its connections.
        let seen = { connections: 0, peers: 0 };
        await meter.when('half of it is there', name, ({ bytes_done, peers }) => {
          const open = connectionsTo(network, SEEDER, port);
          if (open > 0 && peers > 0) seen = { connections: open, peers };
          return bytes_done > SIZE / 2;
        });
        assert.equal(seen, { connections, peers: 1 }, name);
        const { ms } = await meter.when('it is complete', name, ({ state }) => state === 'complete');
        budget(`the second half ${name}`, ms, GIVEN_UP_MS);
        safety.is(sha1Of(leecher.path(name)), sha1);
      }
      meter.close();
    }),
);

test.run();
