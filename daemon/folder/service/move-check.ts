// Decides whether `mt keep` or `mt top_folder --move` may move a folder to another directory.

import { lstatSync, readdirSync, statSync } from 'node:fs';
import { join as joinPath } from 'node:path';
import { type Advice, MtError, withCommand } from '../../../codec/errors.ts';
import { filesWithWriters } from '../../../codec/system/process/writers.ts';
import type { Row } from '../core/entries.ts';
import { pathWithin } from '../disk/root.ts';
import type { FolderRecord } from '../rules/settings.ts';
import type { Folder } from './folder.ts';

/**
 * Checks that a folder can move to `to`.
 * @param others the user's other folders.
 * @throws MtError if the move would take their files, or mix the folder with itself.
 */
export function requireMovable({ record, disk, view }: Folder, to: string, others: readonly FolderRecord[]): void {
  const { path: from, mode } = record;
  const refuse = (why: string, advice: string | Advice): never => {
    throw new MtError('INVALID_ARGUMENT', `${from} cannot be moved to ${to}: ${why}`, advice);
  };
  const isAffected = ({ path, mode: other }: FolderRecord): boolean =>
    mode === 'two-way' ? path === from || pathWithin(from, path) !== null : path === from && other === 'two-way';
  const sharer = others.find((other) => other.isActive && other.path !== to && isAffected(other));
  if (sharer)
    refuse(
      `${sharer.path} is in use for ${sharer.groupId} too`,
      withCommand('End that first with ', 'mt unsync', ', mt unkeep or mt unwatch.'),
    );
  if (disk.hasMounts) refuse('another disk is mounted inside it', 'Move it yourself, then name the new place.');
  const inner = pathWithin(from, to);
  const isTaken = ({ base }: Row): boolean => base !== null;
  if (inner !== null && (mode === 'two-way' ? !isEmpty(to) : view.rows.children(inner).some(isTaken)))
    refuse('that directory has files of the folder', 'Name an empty directory.');
  const top = pathWithin(to, from)?.split('/')[0];
  if (top !== undefined && !isEmpty(joinPath(from, top)))
    refuse(`its own "${top}" would take the place of the folder`, 'Move it to another directory first.');
}

/**
 * Checks that no program would go on writing to a file that the move copies. Within one disk a file is renamed, and its
 * writer follows it.
 * @param to an existing directory on the new disk.
 * @throws MtError NEEDS_ATTENTION
 */
export async function requireNoWriters({ record, view }: Folder, to: string): Promise<void> {
  if (statSync(record.path).dev === statSync(to).dev) return;
  const isMoved = (path: string): boolean => record.mode === 'two-way' || view.rows.get(path).base !== null;
  const [first, ...others] = [...(await filesWithWriters(record.path))].filter(isMoved).sort();
  if (first === undefined) return;

  const more = others.length > 0 ? ` and ${others.length} more` : '';
  throw new MtError(
    'NEEDS_ATTENTION',
    `${record.path} cannot be moved to another disk: a program has ${first}${more} open for writing`,
    'Nothing was moved. Close that program, and try again.',
  );
}

/**
 * Checks that no program is writing into a folder that is to enter or leave the drive. Its path would end.
 * @throws MtError NEEDS_ATTENTION
 */
export async function requireNoOpenFiles({ groupId, path }: FolderRecord): Promise<void> {
  const [first, ...others] = [...(await filesWithWriters(path))].sort();
  if (first === undefined) return;
  const more = others.length > 0 ? ` and ${others.length} more` : '';
  throw new MtError(
    'NEEDS_ATTENTION',
    `A program has ${first}${more} of ${groupId} open for writing`,
    'Nothing was changed. Close that program, and try again.',
  );
}

/** Reports whether the path is an empty directory or does not exist. */
function isEmpty(path: string): boolean {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  return !stats || (stats.isDirectory() && readdirSync(path).length === 0);
}
