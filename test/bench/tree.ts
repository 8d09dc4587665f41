// npm run bench:tree -- [--files 1000000] [--members 50]: the trackers' state machine with one large folder, without sockets or a log. One
// member publishes the files, and every other member declares a copy of each. Times are CPU time of this thread.
import { createHash } from 'node:crypto';
import { parseArgs } from 'node:util';
import { limitHeapGrowth } from '../../cluster/heap.ts';
import { apply } from '../../cluster/state/apply.ts';
import { decodeCommand, encodeCommand } from '../../cluster/state/commands.ts';
import { payloadOfCommit } from '../../cluster/state/commit-payload.ts';
import { takeSnapshot } from '../../cluster/state/snapshot.ts';
import { SnapshotSummary } from '../../cluster/state/snapshot-summary.ts';
import { BATCH_ITEMS_MAX, type CommitStep } from '../../codec/tree-rpc.ts';
import { manifestOf, TestFolder } from '../state/folder.ts';
import { sha256, World } from '../state/world.ts';

const MIB = 1024 * 1024;
const FILES_PER_DIRECTORY = 7;
const DIRECTORIES_PER_PACKAGE = 1_000;
const { values } = parseArgs({
  options: { files: { type: 'string', default: '1000000' }, members: { type: 'string', default: '50' } },
});
const FILES = Number(values.files);
const names = Array.from({ length: Number(values.members) }, (_, index) => `member${index}`);
const world = World.ofToday()
  .people(...names)
  .group('g', names[0]!, ...names.slice(1));
const [author, ...others] = names.map((name) => new TestFolder(world, name)) as [TestFolder, ...TestFolder[]];

function cpuMs(work: () => void): number {
  const before = process.threadCpuUsage();
  work();
  const { user, system } = process.threadCpuUsage(before);
  return (user + system) / 1000;
}

function commitMs(folder: TestFolder, steps: CommitStep[], hold: Uint8Array[] = []): number {
  const payload = payloadOfCommit({ ...folder.params(steps), hold } as ReturnType<TestFolder['params']>);
  const entry = encodeCommand(world.next(folder.daemon, 'commit', payload));
  folder.token++;
  return cpuMs(() => {
    const { reply } = apply(world.state, ++world.index, decodeCommand(entry));
    if (!reply.ok || !('outcome' in reply.result) || reply.result.outcome !== 'applied')
      throw new Error(JSON.stringify(reply));
  });
}

function pathOf(index: number): string {
  const directory = Math.floor(index / FILES_PER_DIRECTORY);
  return `package-${Math.floor(directory / DIRECTORIES_PER_PACKAGE)}/source/module-${directory}/file-${index}.js`;
}

let [putMs, holdMs] = [0, 0];
for (let first = 0; first < FILES; first += BATCH_ITEMS_MAX) {
  const steps = Array.from({ length: Math.min(BATCH_ITEMS_MAX, FILES - first) }, (_, offset) => ({
    op: 'put' as const,
    path: pathOf(first + offset),
    expect: 0,
    manifest: manifestOf(String(first + offset)),
    mtime_ms: world.at,
    executable: false,
  }));
  limitHeapGrowth();
  putMs += commitMs(author, steps);
  const hashes = steps.map(({ manifest }) => sha256(manifest));
  for (const folder of others) holdMs += commitMs(folder, [], hashes);
}
if (world.state.shareCount !== FILES * names.length) throw new Error(`${world.state.shareCount} copies are recorded`);

const { entries } = world.state.groups.get('g')!.tree!;
const entryCount = entries.size;
const moved = Math.min(FILES, FILES_PER_DIRECTORY * DIRECTORIES_PER_PACKAGE);
const moveMs = commitMs(author, [
  { op: 'move', path: 'package-0', expect: entries.get('package-0')!.revision, to: 'moved' },
]);

world.run(author.daemon, 'create_snapshot', { group_id: 'g', name: 'all' });
const summary = new SnapshotSummary(world.state.groups.get('g')!.tree!.timeline.snapshots[0]!);
const namedMs = cpuMs(() => {
  const hash = createHash('sha256');
  while (!summary.isComplete) hash.update(summary.read(2_000));
});

let snapshot!: ReturnType<typeof takeSnapshot>;
const turnsMs = [cpuMs(() => (snapshot = takeSnapshot(world.state, sha256)))];
let snapshotBytes = 0;
for (let chunk: Uint8Array | null = new Uint8Array(); chunk !== null; ) {
  snapshotBytes += chunk.length;
  turnsMs.push(cpuMs(() => (chunk = snapshot.next())));
}
turnsMs.sort((a, b) => a - b);
globalThis.gc!();

const microseconds = (ms: number, count: number): string => `${((ms * 1000) / count).toFixed(1)} µs`;
const rows = {
  'files, directories, members': `${FILES}, ${entryCount - FILES}, ${names.length}`,
  heap: `${Math.round(process.memoryUsage().heapUsed / MIB)} MiB`,
  'peak resident memory': `${Math.round(process.resourceUsage().maxRSS / 1024)} MiB`,
  'publish a file': microseconds(putMs, FILES),
  'declare a copy': microseconds(holdMs, FILES * others.length),
  'move a file with its directory': microseconds(moveMs, moved),
  'the hash and the copies of a named snapshot': `${(namedMs / 1000).toFixed(1)} s`,
  'snapshot of the state': `${Math.round(snapshotBytes / MIB)} MiB in ${turnsMs.length} turns`,
  'a turn of that': `p99 ${turnsMs[Math.floor(turnsMs.length * 0.99)]!.toFixed(1)} ms, at most ${turnsMs.at(-1)!.toFixed(0)} ms`,
};
for (const [name, figure] of Object.entries(rows)) console.log(`| ${name} | ${figure} |`);
