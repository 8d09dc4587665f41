// What must hold of every tree after every command, recomputed from the records the slow way.
import assert from 'node:assert/strict';
import { receives } from '../../cluster/state/folders.ts';
import { entrySizeOf, metadataSizeOf } from '../../cluster/state/limits.ts';
import type { File, Group } from '../../cluster/state/records.ts';
import type { State } from '../../cluster/state/state.ts';
import { versionsOf } from '../../cluster/state/versions.ts';
import { isInsideLink, parentOf, pathOfFileName, pathProblem } from '../../codec/group-path.ts';

export function checkTree(state: State): void {
  if (state.version < 3) return assert.equal(state.trees.size, 0);
  const groups = [...state.groups.values()];
  for (const group of groups) checkGroup(state, group);
  const entries = groups.flatMap(({ tree }) => tree?.feed.items() ?? []);
  assert.equal(state.entryCount + state.tombstoneCount, entries.length);
  const files = [...groups.flatMap((group) => group.files.items()), ...state.retired.items()];
  for (const user of state.users.values()) {
    const ofFiles = files.filter(({ publisher }) => publisher === user).map(({ content }) => metadataSizeOf(content));
    const ofEntries = entries.filter(({ maker }) => maker === user).map(entrySizeOf);
    assert.equal(
      user.metadataBytes,
      [...ofFiles, ...ofEntries].reduce((sum, bytes) => sum + bytes, 0),
    );
    const shared = user.daemons.items().flatMap((daemon) => {
      const own = files.filter(({ sharers }) => sharers.get(daemon)?.daemon === daemon);
      assert.equal(daemon.shareCount, own.length);
      return own;
    });
    assert.equal(user.shareCount, shared.filter(({ retired }) => retired === 0).length);
  }
  const sets = [...new Set(files.map(({ sharers }) => sharers))];
  const spelled = sets.map((set) =>
    set.values().map(({ daemon, complete }) => [daemon.user.id, daemon.fingerprint, complete]),
  );
  assert.equal(new Set(spelled.map(String)).size, sets.length, 'equal sets of sharers are one object');
  assert.equal(state.sharerSets.sharerCount, spelled.flat().length);
  assert.equal(state.sharerSets.fileCount, files.filter(({ sharers }) => sharers.size > 0).length);
  for (const { group, daemon, mode } of state.folders.items()) {
    assert.ok(group.members.has(daemon.user.id), 'a folder is that of a member');
    assert.equal(daemon.user.daemons.get(daemon.fingerprint), daemon);
    if (receives(mode)) assert.ok(state.keepers.get(group, daemon), 'a receiving folder keeps its group');
  }
}

function checkGroup(state: State, group: Group): void {
  const { tree } = group;
  const listed = group.files.items();
  const versions = [...listed, ...state.retired.items().filter((file) => file.group === group)];
  if (tree === null) return assert.equal(versions.length, 0);
  const entries = tree.entries.items();
  const filePaths = entries.filter(({ kind }) => kind === 'file').map(({ path }) => path);
  assert.deepEqual(filePaths, listed.map(({ name }) => pathOfFileName(name)).sort());
  assert.equal(tree.feed.size, entries.length + tree.tombstones.size);
  assert.equal(new Set(entries.map(({ id }) => id)).size, entries.length, 'ids are unique');
  for (const { path, kind, target, revision } of entries) {
    assert.equal(pathProblem(path), null);
    assert.ok(revision <= tree.revision);
    assert.ok(!tree.tombstones.has(path));
    const parent = parentOf(path) === '' ? 'directory' : tree.entries.get(parentOf(path))?.kind;
    assert.ok(parent === 'directory' || parent === 'file', `${path} has a parent`);
    if (kind === 'link') assert.ok(isInsideLink(path, target));
  }
  assert.equal(tree.contents.size, versions.length);
  for (const file of versions) checkVersion(state, file);
}

function checkVersion(state: State, file: File): void {
  const { group, name } = file;
  assert.equal(group.tree!.contents.get(file), file);
  assert.equal(file.completeCount, file.sharers.values().filter(({ complete }) => complete).length);
  for (const { daemon } of file.sharers.values()) assert.ok(group.members.has(daemon.user.id));
  const { earlier } = versionsOf(state, group, name);
  if (file.retired > 0) return assert.ok(earlier.length === 0 || group.files.has(name), 'earlier versions have a file');
  assert.ok(file.began > 0);
  const numbers = [...earlier, file].map(({ version }) => version);
  assert.deepEqual(
    numbers,
    [...new Set(numbers)].sort((a, b) => a - b),
  );
}
