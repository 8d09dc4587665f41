// The key by which an entry of the disk is recognised under any name and in any folder.
import { type Local, NO_BIRTH } from '../../core/entries.ts';
import type { Stat } from '../../ports/disk.ts';

/** It begins with a slash, so it equals no path. Without a birth time, a file is known only until its next edit. */
export function identityKey(entry: Local | Stat): string {
  const birth = entry.kind === 'directory' && 'content' in entry ? entry.ctime : entry.birth;
  const fallback = entry.kind === 'file' ? entry.mtime : '';
  return `/${entry.inode}/${birth === '' || birth === NO_BIRTH || entry.kind === 'link' ? fallback : birth}`;
}

/** Returns the `identityKey` of a directory that has a birth time. */
export function directoryKey({ inode, birth }: Pick<Stat, 'inode' | 'birth'>): string {
  return `/${inode}/${birth}`;
}

export function inodeOfKey(key: string): string {
  return key.split('/')[1]!;
}

/** The identity of a folder's root, as `progress.root` stores it. */
export function rootKey(root: Pick<Stat, 'inode' | 'birth'> | null): string {
  return `${root?.inode} ${root?.birth}`;
}

export function inodeOfRootKey(key: string): string {
  return key.split(' ')[0]!;
}
