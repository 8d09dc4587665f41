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
const PATHS = Array.from({ length: 200 }, (_, index) => `tree/part-${index % 4}/file-${index}`);
const CREATE_ALL = PATHS.map((path) => `put ${path}`).join('; ');
const EDITED_PATHS = PATHS.filter((_, index) => index % 100 === 0);
const IO_FILE = '/proc/self/io';

function writtenKib(): number {
  return Number(/^wchar: (\d+)/m.exec(readFileSync(IO_FILE, 'utf8'))![1]) / 1_024;
}

test(
  'a deleted file costs its sender at most 5.5 statements',
  scripted({}, async ({ sim, ann, bob }) => {
    bob.computer.kill();
    ann.computer.command((engine) => engine.guard('off'));
    await countWork(sim, () => sh(ann, CREATE_ALL));
    // The rows of a real deletion have long left the caches.
    ann.computer.kill();
    await countWork(sim, () => ann.computer.start());

    const { statements } = await countWork(sim, () => sh(ann, 'rm tree'));
    assert.is(ann.status().status, 'up_to_date');
    assert.ok(statements <= 5.5 * PATHS.length, `${statements / PATHS.length} statements`);
  }),
);

testOrSkip(
  test,
  'the sync, edits and deletion of 200 files write at most 10 KiB each to both databases',
  existsSync(IO_FILE) ? null : 'only Linux counts written bytes',
  scripted({}, async ({ sim, ann, bob }) => {
    const directory = mkdtempSync(join(tmpdir(), 'mt-costs-'));
    try {
      for (const { computer } of [ann, bob]) {
        computer.reinstall(join(directory, computer.name));
        computer.start();
      }
      await sim.rest();
      await countWork(sim, () => ann.computer.command((engine) => engine.guard('off')));

      const before = writtenKib();
      await countWork(sim, () => sh(ann, CREATE_ALL));
      for (const path of EDITED_PATHS) await countWork(sim, () => ann.write({ [path]: `edited ${path}` }));
      await countWork(sim, () => sh(ann, 'rm tree'));
      const kibPerFile = (writtenKib() - before) / PATHS.length;

      assert.is(bob.archived().length, PATHS.length + EDITED_PATHS.length);
      assert.ok(kibPerFile <= 10, `${kibPerFile} KiB`);
    } finally {
      rmSync(directory, { recursive: true });
    }
  }),
);

test.run();
