// Tells local file systems from network ones. Only on a local one does the kernel report every change.
import { statfs } from 'node:fs/promises';
import type { DirectoryHandle } from './directory-handle.ts';

/**
 * The statfs(2) types of ext4, XFS, Btrfs, F2FS, ZFS, bcachefs, tmpfs and overlayfs on Linux. Other systems report none
 * of them.
 */
const OWN: ReadonlySet<number> = new Set([
  0xef53, 0x58465342, 0x9123683e, 0xf2f52010, 0x2fc12fc1, 0xca451a4e, 0x01021994, 0x794c7630,
]);

/** @param devices the device numbers of its subdirectories. */
export async function isOnOwnDisk({ root, handle }: DirectoryHandle, devices: Iterable<bigint>): Promise<boolean> {
  const { dev } = await handle.stat({ bigint: true });
  return (await isLocal(root)) && new Set([dev, ...devices]).size === 1;
}

/** Whether the path is on a local file system. False if the type cannot be read. */
export function isLocal(path: string): Promise<boolean> {
  return statfs(path).then(
    ({ type }) => OWN.has(type),
    () => false,
  );
}
