// Refuses a bundle that would carry a folder's private files, its archive or this daemon's keys into a group. A bundle
// has everything below its directory, and no ignore rule applies to it.

import { basename, join } from 'node:path';
import type { TreeEntry } from '../../../codec/content/tree.ts';
import { MtError } from '../../../codec/errors.ts';
import { isKeyBackup, KEY_BACKUP_HEAD_SIZE } from '../../../codec/system/files/key-backups.ts';
import { headOf } from '../../base/system/file-head.ts';
import { PAGE_BYTES_MIN } from '../../storage/disk/sqlite-logs.ts';
import { hasMarker, pathWithin } from '../disk/root.ts';
import { fixedRuleOf, PRIVATE_DIRECTORY } from '../rules/ignore.ts';
import type { Folder } from './folder.ts';
import type { Folders } from './folders.ts';
import { ancestorsOf } from './pairing.ts';

/** Describes an entry that must stay on this computer; null for any other. */
type Objection = (entry: TreeEntry) => string | null;

/**
 * Checks the entries of a directory that is about to be published as a bundle.
 * @param directory absolute, without symlinks.
 * @throws MtError INVALID_ARGUMENT
 */
export function requireNoPrivateEntry(folders: Folders, directory: string, entries: readonly TreeEntry[]): void {
  const data = folders.dataIn(directory);
  const objections: Objection[] = [
    ({ path }) => (basename(path) === PRIVATE_DIRECTORY ? "a folder's version archive, with its deleted files" : null),
    ({ path }) => (data.includes('') || data.includes(path) ? "mini-torrent's own data, with its keys" : null),
    (entry) => (isBackup(directory, entry) ? 'a backup with the cluster key' : null),
    ...folders.all.flatMap((folder) => objectionOf(folder, directory) ?? []),
  ];

  for (const entry of entries) {
    for (const objection of objections) {
      const what = objection(entry);
      if (what === null) continue;
      throw new MtError(
        'INVALID_ARGUMENT',
        `${directory} contains ${entry.path}, which is ${what}`,
        'Copy the files that the group should get to another directory, and share that.',
      );
    }
  }
}

function isBackup(directory: string, { path, size }: TreeEntry): boolean {
  if (size === 0 || size % PAGE_BYTES_MIN !== 0) return false;
  return isKeyBackup(Buffer.from(headOf(join(directory, path), KEY_BACKUP_HEAD_SIZE), 'latin1'));
}

/** Returns a folder's objection to the entries that it ignores; null if it has none in this directory. */
function objectionOf({ record, view }: Folder, directory: string): Objection | null {
  if (record.mode === 'receive') return null;
  // The marker also identifies a bind mount or a copy of the folder.
  const root = [directory, ...ancestorsOf(directory)].find((path) => hasMarker(path, record)) ?? record.path;
  const inside = root === directory ? '' : pathWithin(root, directory);
  if (inside === null && pathWithin(directory, root) === null) return null;
  const rules = view.rules();
  // Whoever names an ignored directory means its files.
  if (inside && rules.ignoredBy(inside, true) !== null) return null;

  // The default rules match nothing private, apart from the hidden files of a running folder.
  const harmless = new Set(rules.rules.flatMap(({ source, pattern }) => (source === 'default' ? pattern : [])));
  if (record.isActive) harmless.delete('.*');
  return (entry) => {
    const path = pathWithin(root, join(directory, entry.path));
    // A watch without subdirectories ignores them without a rule.
    if (!path || fixedRuleOf(path) || (!record.isDeep && (entry.kind === 'directory' || path.includes('/'))))
      return null;
    const rule = rules.ignoredBy(path, entry.kind === 'directory');
    return rule === null || harmless.has(rule) ? null : `ignored in the folder of ${record.groupId}, by ${rule}`;
  };
}
