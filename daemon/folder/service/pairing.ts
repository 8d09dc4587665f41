// Refuses a directory in which one group's folder would publish another group's files.
//
// Two watches may share a directory, since neither brings files there, and so may two keepers, since neither publishes.
// A pair that exists already stays. A folder with a marker may be inside another, which leaves it out.

import { existsSync, readdirSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { MtError, withCommand } from '../../../codec/errors.ts';
import { orNull } from '../../../codec/or-null.ts';
import { shellWord } from '../../../codec/system/base/shell-word.ts';
import { isSilent } from '../../base/system/network-disks.ts';
import { hasFilesApartFrom, hasMarker, pathWithin } from '../disk/root.ts';
import { markerPath, PRIVATE_DIRECTORY } from '../rules/ignore.ts';
import type { FolderRecord } from '../rules/settings.ts';
import type { Folder } from './folder.ts';

export type Placement = Pick<FolderRecord, 'groupId' | 'path' | 'mode' | 'isDeep'>;

/**
 * Checks a folder that is to start or change against the folders of other groups and other daemons.
 * @param before the folder as it runs in this directory now.
 * @throws MtError
 */
export function requireUnpaired(wanted: Placement, before: Placement | null, folders: readonly Folder[]): void {
  for (const other of folders) {
    const { groupId, path, mode, isActive } = other.record;
    if (!isActive || groupId === wanted.groupId) continue;
    const existing = before ? publishersOf(before, other) : [];
    const publisher = publishersOf(wanted, other).find((id) => !existing.includes(id));
    if (publisher === undefined) continue;
    const end = { 'two-way': `unsync ${groupId}`, receive: `unkeep ${groupId}`, send: `unwatch ${shellWord(path)}` };
    throw new MtError(
      'INVALID_ARGUMENT',
      `${path} is in use for ${groupId}, so ${publisher} would get another group's files from ${wanted.path}`,
      withCommand('Give each group a directory of its own, or first run ', `mt ${end[mode]}`),
    );
  }
  if (!before) requireNoForeignFolder(wanted, new Set(folders.map(({ record }) => record.id)));
}

/** Returns which of the two groups would publish the other's files. */
function publishersOf(wanted: Placement, other: Folder): string[] {
  const { record } = other;
  if (wanted.mode === 'send' && record.mode === 'send') return [];
  const publishers = [wanted, record].filter(({ mode }) => mode !== 'receive').map(({ groupId }) => groupId);

  const below = pathWithin(wanted.path, record.path);
  if (below !== null)
    return wanted.isDeep && record.mode === 'send' && isScanned(wanted.path, record.path) ? publishers : [];

  const root = [wanted.path, ...ancestorsOf(wanted.path)].find((path) => isRootOf(record, path));
  if (root === undefined) return [];
  if (root === wanted.path) return publishers;
  if (!record.isDeep || !isScanned(root, wanted.path)) return [];
  if (other.view.rules().ignoredBy(pathWithin(root, wanted.path)!, true) !== null) return [];
  return wanted.mode === 'send' || takesFiles(wanted) ? publishers : [];
}

/**
 * Refuses a directory at or below the marker of a folder that this daemon does not know. Its daemon may be off, or in a
 * group that this user cannot ask, so only the user knows whether it has ended.
 */
function requireNoForeignFolder(wanted: Placement, ownIds: ReadonlySet<string>): void {
  const markers = markersIn(wanted.path);
  const isForeign = ({ id }: Marker): boolean => !ownIds.has(id);
  // The group has had a folder here, so it is no new pair. shared-directory.ts checks two daemons of one group.
  if (wanted.mode !== 'send' && markers.some(({ groupId }) => groupId === wanted.groupId)) return;
  const beside = markers.find((marker) => isForeign(marker) && marker.groupId !== wanted.groupId);
  if (beside) throw foreignFolderError(wanted.path, beside, beside.path);

  const outer = ancestorsOf(wanted.path).find((path) => existsSync(join(path, PRIVATE_DIRECTORY)));
  if (outer === undefined || !isScanned(outer, wanted.path)) return;
  const around = markersIn(outer).find(isForeign);
  if (around && (wanted.mode === 'send' || takesFiles(wanted)))
    throw foreignFolderError(outer, around, join(outer, PRIVATE_DIRECTORY));
}

function foreignFolderError(root: string, { groupId }: Marker, remainder: string): MtError {
  return new MtError(
    'INVALID_ARGUMENT',
    `${root} is a folder of ${groupId} for another daemon, account or installation, so its files could leak`,
    `Name another directory. If it no longer is one, delete ${remainder}`,
  );
}

interface Marker {
  readonly groupId: string;
  readonly id: string;
  readonly path: string;
}

function markersIn(root: string): Marker[] {
  const groupIds = namesIn(join(root, PRIVATE_DIRECTORY))?.filter((name) => !name.startsWith('.')) ?? [];
  return groupIds.flatMap((groupId) => {
    const prefix = join(root, markerPath(groupId, ''));
    // Only another user's folder cannot be listed.
    const names = namesIn(dirname(prefix));
    if (!names) return { groupId, id: '', path: dirname(prefix) };
    const ids = names.flatMap((name) => (name.startsWith(basename(prefix)) ? name.slice(basename(prefix).length) : []));
    return ids.map((id) => ({ groupId, id, path: prefix + id }));
  });
}

/** Whether the path is a folder's root, perhaps under a second name such as a bind mount. */
function isRootOf(record: FolderRecord, path: string): boolean {
  if (path === record.path) return true;
  if (isSilent(record.path) || isSilent(path)) return false;
  if (record.mode !== 'send') return hasMarker(path, record) && !hasFilesApartFrom(path, record.path, record);
  const [first, second] = [path, record.path].map((some) => orNull(() => statSync(some, { bigint: true })));
  return Boolean(first && first.dev === second?.dev && first.ino === second.ino);
}

/** Whether a scan of `root` reaches `inner`. It stops at a directory with a `.mt-kept`. */
function isScanned(root: string, inner: string): boolean {
  const levels = [inner, ...ancestorsOf(inner)].filter((path) => path.length > root.length);
  return !levels.some((path) => isSilent(path) || existsSync(join(path, PRIVATE_DIRECTORY)));
}

/** Whether a folder that starts inside another would publish entries that have been the outer one's. */
function takesFiles({ mode, path }: Placement): boolean {
  return mode === 'two-way' && namesIn(path)?.length !== 0;
}

/** Returns the directories above an absolute path, the nearest first. */
export function ancestorsOf(path: string): string[] {
  return dirname(path) === path ? [] : [dirname(path), ...ancestorsOf(dirname(path))];
}

function namesIn(directory: string): string[] | null {
  return orNull(() => readdirSync(directory));
}
