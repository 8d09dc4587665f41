// Holds what a small file costs its folders' databases over its life. The databases are real files here, and all else
// is in memory, so the process's count of written bytes has neither contents nor sockets.
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { testOrSkip } from '../../harness/skip.ts';
import { scripted } from './script.ts';
import { sh } from './shell.ts';
import { countWork } from './work-counts.ts';

const test = suite('file costs');
const pathsOf = (count: number): string[] =>
  Array.from({ length: count }, (_, index) => `tree/part-${index % 4}/file-${index}`);
const creationOf = (paths: readonly string[]): string => paths.map((path) => `put ${path}`).join('; ');
/** About as many as fit into a real tracker's page of the feed. */
const FEED_PAGE_ROWS = 1_000;
const IO_FILE = '/proc/self/io';

function writtenKib(): number {
  return Number(/^wchar: (\d+)/m.exec(readFileSync(IO_FILE, 'utf8'))![1]) / 1_024;
}

test(
  'a deleted file costs its sender at most 5.5 statements',
  scripted({}, async ({ sim, ann, bob }) => {
    const paths = pathsOf(200);
    bob.computer.kill();
    ann.computer.command((engine) => engine.guard('off'));
    await countWork(sim, () => sh(ann, creationOf(paths)));
    // The rows of a real deletion have long left the caches.
    ann.computer.kill();
    await countWork(sim, () => ann.computer.start());

    const { statements } = await countWork(sim, () => sh(ann, 'rm tree'));
    assert.is(ann.status().status, 'up_to_date');
    assert.ok(statements <= 5.5 * paths.length, `${statements / paths.length} statements`);
  }),
);

testOrSkip(
  test,
  'the sync, edits and deletion of 2,000 files write at most 11 KiB each to both databases',
  existsSync(IO_FILE) ? null : 'only Linux counts written bytes',
  scripted({}, async ({ sim, ann, bob }) => {
    // With fewer files, the copy ends within one debounce, and SQLite's log is never written back.
    const paths = pathsOf(2_000);
    const edited = paths.filter((_, index) => index % 100 === 0);
    sim.trackers.pageRows = FEED_PAGE_ROWS;
    const directory = mkdtempSync(join(tmpdir(), 'mt-costs-'));
    try {
      for (const { computer } of [ann, bob]) {
        computer.reinstall(join(directory, computer.name));
        computer.start();
      }
      await sim.rest();
      await countWork(sim, () => ann.computer.command((engine) => engine.guard('off')));

      const before = writtenKib();
      await countWork(sim, () => sh(ann, creationOf(paths)));
      for (const path of edited) await countWork(sim, () => ann.write({ [path]: `edited ${path}` }));
      await countWork(sim, () => sh(ann, 'rm tree'));
      const kibPerFile = (writtenKib() - before) / paths.length;

      assert.is(bob.archived().length, paths.length + edited.length);
      assert.ok(kibPerFile <= 11, `${kibPerFile} KiB`);
    } finally {
      rmSync(directory, { recursive: true });
    }
  }),
);

test.run();
