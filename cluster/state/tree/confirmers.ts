// Whose copy another daemon may rely on when it gives up its own. A download, a single share, a watch and an ended folder do not count,
// because their users may delete them without telling the group.

import { RULES_SINCE } from '../../../codec/versions.ts';
import type { Daemon, Group } from '../model/records.ts';
import { type State, samplesWith } from '../model/state.ts';
import type { Folder, TreeSnapshot } from '../model/tree-records.ts';
import { isFolderMissing, receives } from './folders.ts';
import { isReleasing } from './holding-jobs.ts';

export function receiversOf({ folders }: Daemon, group: Group): Folder[] {
  return folders.filter((folder) => folder.group === group && receives(folder.mode));
}

/** Whether the daemon has undertaken to keep the group's files, and its folder is there. A keeper of release 0.2.0 has no folder record. */
export function mayConfirm(state: State, group: Group, daemon: Daemon): boolean {
  const folders = receiversOf(daemon, group);
  if (folders.length === 0) return state.keepers.get(group, daemon) !== undefined;
  return folders.some((folder) => folder.state !== 'missing');
}

/** As `mayConfirm`, by the log rules that are in force. */
export function countsForEviction(state: State, group: Group, daemon: Daemon): boolean {
  return state.version < RULES_SINCE.confirmers ? !isFolderMissing(daemon, group) : mayConfirm(state, group, daemon);
}

/** The test for the holders on which an eviction without proof may rely. Nobody then knows whether a copy is in an archive. */
export function countsWithoutProof(state: State, group: Group, hash: string): (holder: Daemon) => boolean {
  const needsKeeper = state.version >= RULES_SINCE.confirmers && snapshotWith(state, group, hash) !== undefined;
  return (holder) =>
    countsForEviction(state, group, holder) &&
    !(needsKeeper && editsInPlace(holder, group)) &&
    !isReleasing(state, group, holder, hash);
}

/** Whether the daemon's visible files are there to be edited. Only its archive then preserves a snapshot's version. */
export function editsInPlace(daemon: Daemon, group: Group): boolean {
  return receiversOf(daemon, group).some(({ mode }) => mode === 'two-way');
}

/** A snapshot that has this content, as a current or an earlier version. */
export function snapshotWith(state: State, group: Group, hash: string): TreeSnapshot | undefined {
  const snapshots = group.tree?.snapshots ?? [];
  if (snapshots.length === 0) return undefined;
  const current = [...samplesWith(state, group, hash)].filter(({ retired }) => retired === 0);
  const pins = state.spans.pinsOf(group, hash);
  return snapshots.find(
    ({ revision }) =>
      current.some((file) => file.revision <= revision) ||
      pins.some((span) => span.revision <= revision && revision < span.ended),
  );
}
