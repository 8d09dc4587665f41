// When the files of a copy are released. Each release becomes a commit.
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { DEBOUNCE_MS, Debounce } from '../../../../../daemon/folder/engine/base/debounce.ts';
import type { Clock } from '../../../../../daemon/folder/ports/clock.ts';
import type { Stat } from '../../../../../daemon/folder/ports/disk.ts';

/** Writes files at an interval. @returns the ms after the first write at which some are released. */
function releasesOf({ count, everyMs }: { count: number; everyMs: number }): number[] {
  let nowMs = 1;
  const debounce = new Debounce({ monotonicMs: () => nowMs, wallMs: () => nowMs } as Clock);
  const releases: number[] = [];
  for (; nowMs < count * everyMs + 2 * DEBOUNCE_MS; nowMs++) {
    const stamp = `${nowMs}000000`;
    const isWriting = (nowMs - 1) % everyMs === 0 && nowMs <= count * everyMs;
    if (isWriting) debounce.changed(stamp, { kind: 'file', mtime: stamp, ctime: stamp } as Stat);

    const due = debounce.due();
    for (const path of due) debounce.forget(path);
    if (due.length > 0) releases.push(nowMs - 1);
  }
  return releases;
}

test("a long copy's files are released once a second, and its last file is not delayed", () => {
  assert.equal(releasesOf({ count: 701, everyMs: 5 }), [2_000, 3_000, 4_000, 5_000, 5_500]);
});

test('each of a few files is released when it is due', () => {
  assert.equal(releasesOf({ count: 3, everyMs: 300 }), [2_000, 2_300, 2_600]);
});

test.run();
