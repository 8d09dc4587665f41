// The listing of an open directory, from the trackers' tree or from a hidden folder.
import { readdirSync } from 'node:fs';
import { join } from '../../codec/group-path.ts';
import { type Directory, directoryEntry, type Entry, SNAPSHOTS_NAME } from './directories.ts';
import { type HiddenFolders, isPrivateName, type Place } from './hidden-folders.ts';
import type { Seen } from './nodes.ts';

/** No feed reports a change of a folder's rows. With the kernel's second, a colleague's change shows within two. */
const FRESH_MS = 500;

export interface Listing {
  readonly names: readonly string[];
  /** Returns what one of the names leads to. Unless that is known to be current, the kernel must look the name up. */
  find(name: string): { seen: Seen; isCurrent: boolean };
  /** Reports whether a first read may use the listing from the directory's opening. */
  isFresh(): boolean;
  /** Reports whether it may no longer be shown. */
  isRevoked(): boolean;
}

export async function listTree(directory: Directory): Promise<Listing> {
  const entries = await directory.list();
  const { epoch } = directory.feed;
  return {
    names: [...entries.keys()],
    find: (name) => ({ seen: entries.get(name)!, isCurrent: directory.isCurrent(entries.get(name)!) }),
    // The directory keeps its own listing, so listing it again is free.
    isFresh: () => false,
    isRevoked: () => epoch !== directory.feed.epoch,
  };
}

/** Lists the user's groups. Those with a hidden folder are listed without a tracker, and also after a removal. */
export async function listGroups(folders: HiddenFolders, groups: Directory): Promise<Listing> {
  const { group_ids: hidden, is_online } = await folders.listGroups();
  if (hidden.length === 0) return await listTree(groups);
  const current = is_online ? await groups.list().catch(() => null) : null;
  return {
    names: [...new Set([...(current?.keys() ?? []), ...hidden])],
    find: (name) => ({ seen: directoryEntry(name), isCurrent: false }),
    isFresh: () => true,
    isRevoked: () => false,
  };
}

/** @returns null if the trackers' tree is to be shown there. */
export async function listFolder(
  folders: HiddenFolders,
  changes: { readonly changeCount: number },
  directory: Place,
): Promise<Listing | null> {
  const { changeCount } = changes;
  const listedAtMs = performance.now();
  const listed = await folders.list(directory);
  if (!listed) return null;
  const entries = new Map<string, Entry>(listed.map((entry) => [entry.name, entry]));
  const isOnDisk = folders.stat(directory)?.isDirectory();
  const onDisk = new Set(isOnDisk ? folders.inDirectory(directory, (diskPath) => readdirSync(diskPath)) : []);
  const isShown = (name: string): boolean =>
    !isPrivateName(name) && !(name === SNAPSHOTS_NAME && directory.path === '');
  const isFresh = (): boolean => changeCount === changes.changeCount && performance.now() - listedAtMs < FRESH_MS;

  return {
    names: [...new Set([...entries.keys(), ...onDisk])].filter(isShown),
    find: (name) => {
      const stats = onDisk.has(name) ? folders.stat({ ...directory, path: join(directory.path, name) }) : null;
      if (stats) return { seen: stats, isCurrent: true };
      // A name that has left the disk since is listed all the same, as POSIX allows.
      const entry = entries.get(name) ?? { name, changed_at: 0, size: 0, kind: 'link', target: '' };
      return { seen: entry, isCurrent: !onDisk.has(name) && isFresh() };
    },
    isFresh,
    isRevoked: () => false,
  };
}
