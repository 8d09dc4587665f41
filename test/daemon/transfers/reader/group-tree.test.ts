// How paths and links resolve, over the trackers' real state.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { findEntry, listDirectory } from '../../../../cluster/state/queries/path-queries.ts';
import { directoryPages } from '../../../../codec/content/file-tree.ts';
import { isBelow, pathOfFileName } from '../../../../codec/group-path.ts';
import { GroupTree } from '../../../../daemon/transfers/reader/group-tree.ts';
import { TestFolder } from '../../../cluster/state/folder.ts';
import { StateWorld } from '../../../cluster/state/world.ts';
import { fc } from '../../../harness/fast-check.ts';

const test = suite('daemon/transfers/reader group tree');
const { signal } = new AbortController();

/** @param entries files, and links as `path -> target`. The trackers refuse some links, which are then absent. */
function treeOf(entries: readonly string[], root = '') {
  const world = StateWorld.ofToday().people('ann').group('g', 'ann');
  const folder = new TestFolder(world, 'ann');
  for (const [path, target] of entries.map((entry) => entry.split(' -> '))) {
    try {
      folder.commit([target ? folder.link(path!, target) : folder.put(path!)]);
    } catch {}
  }
  const paths = {
    findEntry: async ({ path, revision }) =>
      findEntry(world.state, world.actor('ann'), { group_id: 'g', path, revision }),
    listDirectory: async ({ path, revision }, from) =>
      listDirectory(world.state, world.actor('ann'), { group_id: 'g', path, revision, from }),
  };
  return { folder, tree: new GroupTree({ access: { paths }, groupId: 'g', revision: null, root, timeoutMs: 1_000 }) };
}

/** Each file's path in the tree, and in the group. */
async function filesOf(tree: GroupTree, directory = ''): Promise<Record<string, string>> {
  const files = {};
  for await (const { nodes } of directoryPages(tree, directory, signal)) {
    for (const node of nodes) {
      assert.equal(await tree.find(node.path, signal), node);
      Object.assign(
        files,
        node.kind === 'file' ? { [node.path]: pathOfFileName(node.file_name) } : await filesOf(tree, node.path),
      );
    }
  }
  return files;
}

test('a link is what it leads to, unless it dangles or makes a cycle', async () => {
  const links = [
    'to-file -> a/f',
    'to-dir -> a/',
    'chain -> to-dir/f',
    'a/up -> ..',
    'a/self -> .',
    'dangling -> none',
    'p -> q',
    'q -> p',
  ];
  assert.equal(await filesOf(treeOf(['a/f', ...links]).tree), {
    'a/f': 'a/f',
    chain: 'a/f',
    'to-dir/f': 'a/f',
    'to-file': 'a/f',
  });
  assert.equal(Object.keys(await filesOf(treeOf(['a/f', 'b/g', 'a/x -> ../b', 'b/y -> ../a']).tree)), [
    'a/f',
    'a/x/g',
    'b/g',
    'b/y/f',
  ]);
});

test('no spelling of a path and no link leads out of the root', async () => {
  const { tree } = treeOf(
    ['pub/f', 'pub2/f', 'secret', 'pub/out -> ../secret', 'pub/near -> ../pub2', 'pub/in -> ../pub/f'],
    'pub',
  );
  assert.equal(await filesOf(tree), { f: 'pub/f', in: 'pub/f' });
  for (const path of [
    '../secret',
    '..∕secret',
    '/secret',
    'f/../../secret',
    'out',
    'near/f',
    '../pub2/f',
    'f/x',
    '\0',
  ]) {
    assert.is(await tree.find(path, signal).catch(({ code }) => code), 'NO_SUCH_FILE', path);
  }
});

test('with any links, the tree is finite and stays in its root', async () => {
  const names = (maxLength: number) =>
    fc.array(fc.constantFrom('a', 'b', 'c'), { minLength: 1, maxLength }).map((some) => some.join('/'));
  const link = fc
    .tuple(names(3), fc.nat(2), fc.oneof(names(2), fc.constant('.')))
    .map(([path, ups, rest]) => `${path} -> ${'../'.repeat(ups)}${rest}`);
  const property = fc.asyncProperty(
    fc.array(link, { minLength: 4, maxLength: 12 }),
    fc.constantFrom('', 'a'),
    async (links, root) => {
      const files = await filesOf(treeOf(['a/f', 'a/a/f', 'a/b/f', 'b/f', ...links], root).tree);
      assert.ok(Object.values(files).every((path) => isBelow(path, root)));
      assert.ok(Object.keys(files).every((path) => path.split('/').length < 20));
    },
  );
  await fc.assert(property, { numRuns: 60 });
});

test('all pages of a listing show one revision', async () => {
  const { folder, tree } = treeOf([]);
  const paths = Array.from({ length: 900 }, (_, index) => `${'n'.repeat(100)}${1_000 + index}`);
  folder.commit(paths.map((path) => folder.put(path)));
  const first = await tree.list('', null, signal);
  folder.commit([folder.move(paths[0]!, 'z')]);
  const second = await tree.list('', first.next, signal);
  assert.equal(
    [...first.nodes, ...second.nodes].map(({ path }) => path),
    paths,
  );
});

test.run();
