// Notices that another file or directory has taken an entry's name on the disk, as after `rm -r out; mv private out`.
// The group's entry continues, so the trackers could not distinguish that from edits, and a public link to `out` would
// show the files of `private`. The entry's id is stored with the step that accepts the newcomer, and goes with the next
// commit, so it never arrives after any of the newcomer's content. A reader or a keeper keeps it until it may publish.

import { leafName } from '../../../../codec/group-path.ts';
import type { CommitResult } from '../../../../codec/tracker/tree-rpc.ts';
import { ancestorsOf } from '../../core/ancestors.ts';
import { isSameFile, type Local, NO_BIRTH, type Row } from '../../core/entries.ts';
import { successorsOf } from '../../core/moves.ts';
import type { PublishStep } from '../../core/steps.ts';
import type { Disk } from '../../ports/disk.ts';
import { isTemporaryName, PRIVATE_DIRECTORY } from '../../rules/ignore.ts';
import type { Workspace } from './workspace.ts';

type WorkspacePart = Pick<Workspace, 'archiveDirectory' | 'db' | 'disk' | 'hasMarker' | 'trees'>;

/**
 * Records the group's entries that this row shows as replaced on the disk. Call it before the row's local entry becomes
 * its base.
 */
export function noteIfReplaced(workspace: WorkspacePart, row: Row): void {
  if (row.remote?.id && isReplaced(workspace, row)) note(workspace, row.remote.id);
  for (const { remote } of overwrittenBy(workspace, row)) note(workspace, remote!.id);
}

/**
 * Returns the rows whose names the base's entry has taken while another one took its own. Only this base shows that.
 */
function overwrittenBy({ db, trees }: WorkspacePart, row: Row): Row[] {
  const { path, base, local } = row;
  if (!base || !local || base.local.inode === local.inode || db.progress.staleIdentities) return [];
  if (base.local.kind === 'link' || (base.local.kind === 'file' && isTemporaryName(leafName(path)))) return [];
  return successorsOf(row, trees).filter((other) => {
    const isHardLink = other.base !== null && isSameFile(other.base.local, other.local!);
    const isOtherEntry = Boolean(other.remote?.id) && other.remote!.id !== base.remote.id;
    return isOtherEntry && !isHardLink && isSameFile(base.local, other.local!);
  });
}

/**
 * Records the replacements of the row's entry and its ancestors. Call it when a step for this row is queued for a
 * commit.
 */
export function noteReplacedAbove(workspace: WorkspacePart, row: Row, step: PublishStep): void {
  for (const level of [...ancestorsOf(row.path, workspace.trees), row]) noteIfReplaced(workspace, level);
  // Without birth times, a new directory that got a removed one's inode looks like its rename, and a live link would
  // follow it.
  const isDoubtful = step.op === 'move' && row.local!.kind === 'directory' && row.local!.ctime === NO_BIRTH;
  if (isDoubtful) note(workspace, workspace.trees.get(step.from).remote!.id);
}

/**
 * Reports these entries as replaced with one commit. If that is refused, nothing has entered them, and their links
 * stay.
 */
export async function reportingReplaced(
  workspace: WorkspacePart,
  ids: readonly number[],
  send: () => Promise<CommitResult>,
): Promise<CommitResult> {
  const added = new Set(ids.filter((id) => !workspace.db.progress.replaced?.includes(id)));
  for (const id of added) note(workspace, id);
  const result = await send();
  const { progress } = workspace.db;
  if (result.outcome !== 'applied' && progress.replaced) {
    progress.replaced = progress.replaced.filter((id) => !added.has(id));
    if (progress.replaced.length === 0) delete progress.replaced;
  }
  return result;
}

function note({ db }: WorkspacePart, id: number): void {
  db.progress.replaced ??= [];
  if (!db.progress.replaced.includes(id)) db.progress.replaced.push(id);
}

/**
 * Detects that the disk's inodes or birth times have changed. Call it before a full scan. If the folder's own
 * directories have other identities than at the last one, the folder was copied or its disk renumbers inodes. Until the
 * bases have the new identities, a changed one then means nothing.
 */
export function checkDiskIdentity({ db, disk, archiveDirectory, hasMarker }: WorkspacePart): void {
  const stats = (hasMarker ? ['', PRIVATE_DIRECTORY, archiveDirectory] : ['']).map((path) => disk.stat(path));
  const now = { inodes: stats.map((stat) => stat?.inode).join(), births: stats.map((stat) => stat?.birth).join() };
  const { inodes, births } = db.progress.diskIdentity ?? now;
  if (births !== now.births && hasBirths(disk)) db.progress.staleIdentities = 'copied';
  else if (inodes !== now.inodes || disk.mayRenumber) db.progress.staleIdentities ??= 'renumbered';
  db.progress.diskIdentity = now;
}

/**
 * Returns the base, with its new inode if it is a renumbered directory that has left this path in the group. The
 * reconciler gives that only to entries that stay. Without it, a run that crashes after it has followed the group's
 * move would not find the directory again. A bundle's base gets it too: a limit may delay its unpacking until another
 * inode counts as a replacement again.
 */
export function renumberedBase(workspace: WorkspacePart, row: Row): Row['base'] {
  const { base, local, remote } = row;
  if (!workspace.db.progress.staleIdentities || !base || local?.kind !== 'directory') return base;
  if (base.local.kind === 'bundle' && remote?.kind === 'bundle' && !isReplaced(workspace, row))
    return { ...base, local: { ...base.local, inode: local.inode, birth: local.ctime } };
  if (remote || base.local.kind !== 'directory') return base;
  const isSameBirth = base.local.ctime === local.ctime && local.ctime !== NO_BIRTH;
  return isSameBirth ? { ...base, local: { ...base.local, inode: local.inode } } : base;
}

/** Reports whether the disk has real birth times. Some systems report the change time in place of the birth time. */
export function hasBirths(disk: Disk): boolean {
  const root = disk.stat('');
  return root !== null && root.birth !== root.ctime;
}

function isReplaced(workspace: WorkspacePart, row: Row): boolean {
  const { local, base } = row;
  const before = base?.local;
  const { staleIdentities } = workspace.db.progress;
  // Only its birth time can distinguish an entry from another one then.
  if (staleIdentities && before && local && (birthOf(before) === birthOf(local) || !hasBirths(workspace.disk)))
    return false;
  if (local?.kind === 'file') {
    // Programs save by renaming a new file onto the old one.
    if (!before || isSameFile(before, local)) return false;
    return formerRows(workspace, row).some(({ path }) => !isTemporaryName(leafName(path)));
  }
  if (local?.kind !== 'directory') return false;
  // An undo has made the file that replaced the group's directory the base.
  if (row.marks.outdated && before?.kind === 'file' && row.remote!.kind === 'directory') return true;
  const isKnown = (before?.kind === 'directory' || before?.kind === 'bundle') && before.inode !== '';
  if (isKnown && isSameDirectory(workspace.disk, before, local)) return false;
  return (isKnown && staleIdentities !== 'copied') || formerRows(workspace, row).length > 0;
}

function isSameDirectory(disk: Disk, before: Local, now: Local): boolean {
  const birth = birthOf(before);
  return before.inode === now.inode && (birth === now.ctime || birth === '' || !hasBirths(disk));
}

function birthOf({ kind, ctime, birth }: Local): string {
  return kind === 'directory' ? ctime : birth;
}

/** Returns the rows at which the row's local entry was another entry of the group. */
function formerRows({ trees }: WorkspacePart, { path, local, remote }: Row): Row[] {
  const wasIt = ({ base }: Row): boolean =>
    base !== null && base.remote.id !== remote!.id && isSameFile(base.local, local!);
  return trees.withInode(local!.inode).filter((other) => other.path !== path && wasIt(other));
}
