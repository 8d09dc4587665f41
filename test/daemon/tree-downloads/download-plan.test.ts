// The planner of one-time downloads, as a table.

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { planDownload, type Scanned } from '../../../daemon/tree-downloads/core/download-plan.ts';

/** By path, a signature. On the disk also `metadata` or `excluded`. */
type Tree = Record<string, string>;

/** `expect` has `+path` for a write, `-path` for a deletion, and `!path` for a change of the user's. */
const CASES: Record<string, { wanted?: Tree; record?: Tree; disk: Tree; comparesModes?: false; expect: string }> = {
  'a file that is as wanted needs no record': { wanted: { a: 'file 1' }, disk: { a: 'file 1' }, expect: '' },
  'a recorded symlink is replaced': {
    wanted: { a: 'link y' },
    record: { a: 'link x' },
    disk: { a: 'link x' },
    expect: '-a +a',
  },
  'an edited file is a change': {
    wanted: { a: 'file 1' },
    record: { a: 'file 1' },
    disk: { a: 'file 2' },
    expect: '!a +a',
  },
  'an executable bit is a change': { wanted: { a: 'file 1' }, disk: { a: 'executable 1' }, expect: '!a +a' },
  'an executable bit is no change on a disk without modes': {
    wanted: { a: 'file 1' },
    disk: { a: 'executable 1' },
    comparesModes: false,
    expect: '',
  },
  'an added directory is one change': { disk: { d: 'directory', 'd/e': 'directory', 'd/e/a': 'file 1' }, expect: '!d' },
  'an added empty directory is a change': { disk: { d: 'directory' }, expect: '!d' },
  'an unknown directory with only known files is deleted': {
    record: { 'd/a': 'file 1' },
    disk: { d: 'directory', 'd/a': 'file 1' },
    expect: '-d -d/a',
  },
  'a directory with an excluded entry stays': {
    disk: { d: 'directory', 'd/a': 'file 1', 'd/x': 'excluded' },
    expect: '!d/a',
  },
  'a file that replaces a directory deletes its metadata, and no excluded entry': {
    wanted: { d: 'file 1' },
    disk: { d: 'directory', 'd/m': 'metadata', 'd/x': 'excluded' },
    expect: '-d -d/m !d/x +d',
  },
};

function scanned([path, text]: [string, string]): Scanned {
  if (text === 'metadata' || text === 'excluded') return { path, signature: null, ignored: text };
  return { path, signature: text, ignored: null };
}

for (const [name, { wanted = {}, record = {}, disk, comparesModes = true, expect }] of Object.entries(CASES)) {
  test(name, () => {
    const { removals, missing } = planDownload({
      wanted: new Map(Object.entries(wanted)),
      found: Object.entries(disk).map(scanned),
      knownAt: ({ path }) => (record[path] ? [record[path]] : []),
      comparesModes,
    });
    const steps = [...removals.values()].flat().map(({ entry, isChanged }) => `${isChanged ? '!' : '-'}${entry.path}`);
    assert.is([...steps, ...missing.map((path) => `+${path}`)].join(' '), expect);
  });
}

test.run();
