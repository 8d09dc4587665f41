// What rclone is told about a directory that changes. test/e2e/transfers/mount.test.ts has the real rclone.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { PinnedTree } from '../../../cli/read/pinned-tree.ts';

const test = suite('cli/read pinned tree');
const { signal } = new AbortController();
let nowMs = 0;
performance.now = () => nowMs;

/** `files` has each file's version. A listing takes `listingMs`. */
function scene(files: Record<string, string>, listingMs = 0) {
  const nodeOf = (path: string) => ({ kind: 'file', path, hash: files[path], offset: 0 });
  const list = async () => {
    nowMs += listingMs;
    return { nodes: Object.keys(files).map(nodeOf), next: null };
  };
  const open = new Set<string>();
  const tree = new PinnedTree({ find: async (path) => nodeOf(path), list }, async () => open);
  const listed = async () =>
    (await tree.list('', null, signal)).nodes.map(({ path, hash }) => `${path} ${hash}`).sort();
  return { tree, open, listed };
}

test('a path means the version that was listed, and an open file keeps it even if it was removed', async () => {
  const files: Record<string, string> = { closed: 'v1', open: 'v1', removed: 'v1' };
  const { tree, open, listed } = scene(files);
  await listed();
  Object.assign(files, { closed: 'v2', open: 'v2' });
  delete files.removed;
  open.add('open').add('removed');
  assert.is((await tree.find('closed', signal)).hash, 'v1');
  assert.equal(await listed(), ['closed v2', 'open v1', 'removed v1']);
  open.clear();
  assert.equal(await listed(), ['closed v2', 'open v2']);
});

test('a slow listing is reused for a while', async () => {
  const files = { f: 'v1' };
  const { listed } = scene(files, 6_000);
  await listed();
  files.f = 'v2';
  assert.equal(await listed(), ['f v1']);
  nowMs += 30_000;
  assert.equal(await listed(), ['f v2']);
});

test.run();
