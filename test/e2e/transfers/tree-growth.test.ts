// Ten times the files cost `mt download_snapshot` and `mt download_file DIR/` ten times the work, whatever the tree's
// shape. The real programs count their file calls and statements: the downloader, the source and the tracker.

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Folder } from '../../harness/folders.ts';
import type { Program } from '../../harness/program.ts';
import { SHAPES, type Shape } from '../../harness/tree-shapes.ts';
import { pictureOf } from '../../harness/trees.ts';
import { until } from '../../harness/until.ts';
import { type Daemon, World } from '../../harness/world.ts';

const SMALL_COUNT = 30;
const FACTOR = 10;
/** The periodic check of shares may fall into any step. A count for each pair of files would be 45,000. */
const SLACK = { factor: 1.5, count: 10_000, bytes: 300_000 };
const COUNTER = join(import.meta.dirname, '../../harness/count-work.cjs');

const test = suite('growth of tree downloads');
const world = new World({ trackerCount: 1 });
let people: Record<'ann' | 'bob', Daemon>;
let programs: Record<string, Program>;
let groupCount = 0;

test.before(async () => {
  world.env.NODE_OPTIONS = `${world.env.NODE_OPTIONS ?? ''} --require=${JSON.stringify(COUNTER)}`;
  const tracker = await world.startTracker(1);
  people = await world.people('ann', 'bob');
  programs = { tracker, source: people.ann.program, downloader: people.bob.program };
  await world.allowManyGroups();
});
test.after(() => world.close());

/** Returns each program's counts since the last call. */
async function takeCounts(): Promise<Map<string, number>> {
  const counts = new Map<string, number>();
  for (const [role, program] of Object.entries(programs)) {
    const start = program.stderr.length;
    process.kill(program.pid, 'SIGUSR2');
    const line = await until('the counts are printed', () => /counted work: (.*)\n/.exec(program.stderr.slice(start)));
    for (const [kind, count] of Object.entries<number>(JSON.parse(line[1]!))) counts.set(`${role}'s ${kind}`, count);
  }
  return counts;
}

/** Writes a version of every file, and names it as a snapshot. */
async function publish(source: Folder, { pathOf, text }: Shape, count: number, version: string): Promise<void> {
  for (let index = 0; index < count; index++)
    source.write({ [`set/${pathOf(index)}`]: `${source.group} ${version} ${text ?? index}` });
  await (await source.sync()).ok('wait');
  await source.ok('snapshot', version);
}

/** Counts a first download, an update that changes nothing, and one that replaces every file. */
async function workOf(shape: Shape, count: number): Promise<Map<string, number>> {
  const { ann, bob } = people;
  const group = `g${++groupCount}`;
  await world.group(group, ann, bob);
  const source = new Folder(ann, group);
  mkdirSync(bob.path(group));
  const snapshot = bob.path(group, 'snapshot');
  const copy = bob.path(group, 'copy');

  const work = new Map<string, number>();
  const download = async (step: string, version: string, ...flags: string[]): Promise<void> => {
    const commands = { download_snapshot: [version, snapshot], download_file: ['set/', copy] };
    await takeCounts();
    for (const [command, args] of Object.entries(commands)) {
      await bob.ok(command, group, ...args, ...flags);
      const counts = await takeCounts();
      assert.ok(counts.get("downloader's fileCalls")! >= count, 'the counter misses calls');
      for (const [kind, value] of counts) work.set(`${command}, ${step}: the ${kind}`, value);
    }
    for (const root of [join(snapshot, 'set'), copy]) assert.equal(pictureOf(root), pictureOf(source.path('set')));
  };

  await publish(source, shape, count, 'first');
  await download('new', 'first');
  await download('unchanged', 'first', '--update');
  await publish(source, shape, count, 'second');
  await download('changed', 'second', '--update');
  return work;
}

for (const [title, shape] of Object.entries(SHAPES)) {
  if (!title.includes(process.env.CASE ?? '')) continue;
  test(`with ${title}, the work of both downloads and their updates is linear`, async () => {
    const small = await workOf(shape, SMALL_COUNT);
    const large = await workOf(shape, SMALL_COUNT * FACTOR);

    const grown: string[] = [];
    for (const [what, count] of large) {
      const before = small.get(what)!;
      const slack = what.endsWith('Bytes') ? SLACK.bytes : SLACK.count;
      if (count > before * FACTOR * SLACK.factor + slack) grown.push(`${what}: from ${before} to ${count}`);
    }
    assert.equal(grown, []);
  });
}

test.run();
