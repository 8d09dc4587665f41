// Distinguishes local file systems from network ones. The kernel reports every change only on a local file system.
import { statfsSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { orNull } from '../../../codec/or-null.ts';
import { isOnSystemVolume } from '../../../codec/system/files/disks.ts';

/**
 * The statfs(2) types of ext4, XFS, Btrfs, F2FS, ZFS, bcachefs, tmpfs and overlayfs on Linux. Other systems report none
 * of them.
 */
const OWN: ReadonlySet<number> = new Set([
  0xef53, 0x58465342, 0x9123683e, 0xf2f52010, 0x2fc12fc1, 0xca451a4e, 0x01021994, 0x794c7630,
]);

/** The statfs(2) types of FAT, exFAT, FUSE, CIFS, SMB2 and VirtualBox's shared folders. */
const RENUMBERING: ReadonlySet<number> = new Set([0x4d44, 0x2011bab0, 0x65735546, 0xff534d42, 0xfe534d42, 0x786f4256]);

/** The statfs(2) types of tmpfs and ramfs. They write no page back, so a write through a memory map may set no time. */
const IN_MEMORY: ReadonlySet<number> = new Set([0x01021994, 0x858458f6]);

/** Reports whether a file on this path's file system can change while its mtime and ctime stay. */
export function hidesMappedWrites(path: string): boolean {
  return IN_MEMORY.has(orNull(() => statfsSync(path).type) ?? 0);
}

/** Reports whether the path is on a local file system. Returns false if that is unknown. */
export async function isOnLocalFileSystem(path: string): Promise<boolean> {
  return (await isOnSystemVolume(path)) || (await hasTypeIn(OWN, path));
}

/** Reports whether the path is on one of Linux's own file systems, which refuse no character in a name. */
export function acceptsAnyCharacter(path: string): Promise<boolean> {
  return hasTypeIn(OWN, path);
}

/**
 * Reports whether the file system may assign new inode numbers when it is remounted. Returns false if its type cannot
 * be read.
 */
export function mayRenumberInodes(path: string): Promise<boolean> {
  return hasTypeIn(RENUMBERING, path);
}

async function hasTypeIn(types: ReadonlySet<number>, path: string): Promise<boolean> {
  const stats = await statfs(path).catch(() => null);
  return stats !== null && types.has(stats.type);
}
