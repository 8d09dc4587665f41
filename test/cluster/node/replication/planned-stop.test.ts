// SIGTERM of a leader under load. ROUNDS=20 node test/cluster/node/replication/planned-stop.test.ts measures, on a
// machine with nothing else to do.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { budget } from '../../../harness/budget.ts';
import { safety } from '../../../harness/safety.ts';
import { TestCluster, until } from '../../harness.ts';
import { Load } from '../../load.ts';

const ROUNDS = Number(process.env.ROUNDS ?? 3);
/** What a user may feel of it. */
const FELT_MS_MAX = 100;
const test = suite('a planned stop');

interface Pause {
  /** Between two acknowledgements of any client, the longest, in ms: while the leader stops, and before. */
  readonly feltMs: number;
  readonly usualMs: number;
}

async function stopLeader(cluster: TestCluster, round: number): Promise<Pause> {
  const leader = await cluster.leader();
  const others = [1, 2, 3].filter((number) => number !== leader);
  const loads = await Promise.all(others.map((at) => new Load(cluster, `r${round}-${at}`).start(at)));
  await until('it flows', () => loads.every(({ made }) => made.length > 30));
  const longestMs = () => Math.max(...loads.map((load) => load.longestMs));
  const usualMs = longestMs();
  for (const load of loads) load.longestMs = 0;
  const before = loads.map(({ made }) => made.length);
  assert.is(await cluster.tracker(leader).kill('SIGTERM'), 0);
  await until('it flows again', () => loads.every(({ made }, at) => made.length > before[at]! + 30));
  for (const load of loads) await load.stop();
  cluster.spawn(leader);
  const client = await cluster.client(others[0]!);
  await until('it is back', async () => {
    const { trackers } = await client.call('tracker_status', {});
    return trackers.filter(({ role, lag }) => role === 'follower' && lag === 0).length === 2;
  });
  client.close();
  // A command that was under way between the two leaders is the same entry on every tracker.
  for (const { stderr } of cluster.trackers) safety.not.match(stderr, /another state than most|data is damaged/);
  return { feltMs: longestMs(), usualMs };
}

test('stopping the leader under load is clean, and all trackers end with the same state', async () => {
  const cluster = await TestCluster.make(3);
  try {
    await cluster.start();
    const pauses: Pause[] = [];
    for (let round = 0; round < ROUNDS; round++) pauses.push(await stopLeader(cluster, round));
    const longest = pauses.map(({ feltMs }) => feltMs).sort((a, b) => a - b);
    console.log(
      `  longest pause of a command: median ${longest[ROUNDS >> 1]!.toFixed(0)} ms, worst ${longest.at(-1)!.toFixed(0)} ms of ${ROUNDS}`,
    );
    // What the stop adds to what a command takes on this machine: a vote and two entries are written meanwhile.
    const added = pauses.map(({ feltMs, usualMs }) => feltMs - 3 * usualMs).sort((a, b) => a - b);
    budget('the median pause that a planned stop adds', added[ROUNDS >> 1]!, FELT_MS_MAX);
  } finally {
    await cluster.stop();
  }
});

test.run();
