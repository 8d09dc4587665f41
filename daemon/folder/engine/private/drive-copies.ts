// Keeps the copy of a private entry private in the drive. A move between folders keeps its inode, by which
// crossings.ts carries the marks along. Whatever comes into the drive is a copy, so only its name is left to go by.
import { leafName } from '../../../../codec/group-path.ts';
import { isSameFile, type Row } from '../../core/entries.ts';
import { MESSAGES } from '../../core/messages.ts';
import { fileEntry, type Stat } from '../../ports/disk.ts';
import type { FolderContext } from '../base/folder-context.ts';
import type { PrivateFiles } from './private-files.ts';

/** rsync writes to `.NAME.XXXXXX`, and adds no second dot to a name that begins with one. */
const RSYNC_NAME = /^\.(.+)\.[A-Za-z0-9]{6}$/s;

/**
 * Marks a new entry of a folder in the drive, if a folder of this computer has a private entry of that name. Call it
 * before the entry is judged.
 */
export function markIfCopied(workspace: FolderContext, privateFiles: PrivateFiles, row: Row, stat: Stat): void {
  const { policy, trees, record, siblings, predecessors } = workspace;
  const isDirectory = stat.kind === 'directory';
  const isNew = !row.base && !row.local && !(isDirectory && row.remote?.kind === 'directory');
  if (!policy.isInDrive || !isNew || policy.ignoredBy(row.path, isDirectory) !== null) return;

  const name = leafName(row.path);
  const stem = RSYNC_NAME.exec(name)?.[1];
  const names = stem === undefined ? [name] : [name, stem, `.${stem}`];
  const isPrivateHere = names.some((other) => privateFiles.table.hasName(other, isDirectory));
  const source = isPrivateHere
    ? record
    : [...siblings, ...predecessors].find((folder) => names.some((other) => folder.hasPrivateName(other, isDirectory)));
  if (!source) return;

  // The group has this very entry under another name.
  const isItsBase = ({ base }: Row): boolean =>
    base !== null && (isDirectory ? base.local.ctime === stat.birth : isSameFile(base.local, fileEntry(stat, '')));
  if (trees.withInode(stat.inode).some(isItsBase)) return;
  privateFiles.add(row.path, { rule: MESSAGES.namesakeRule, isDirectory, groupId: source.groupId });
}
