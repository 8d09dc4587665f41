// Tells local file systems from network ones. Only on a local one does the kernel report every change.
import { statfs } from 'node:fs/promises';
import type { DirectoryHandle } from './directory-handle.ts';

/** ext4, XFS, Btrfs, F2FS, ZFS, bcachefs, tmpfs and overlays, as Linux numbers them: statfs(2). What other systems answer is none of these. */
const OWN: ReadonlySet<number> = new Set([
  0xef53, 0x58465342, 0x9123683e, 0xf2f52010, 0x2fc12fc1, 0xca451a4e, 0x01021994, 0x794c7630,
]);

/** @param devices on which its subdirectories are. */
export async function isOnOwnDisk({ root, handle }: DirectoryHandle, devices: Iterable<bigint>): Promise<boolean> {
  const { dev } = await handle.stat({ bigint: true });
  return (await isLocal(root)) && new Set([dev, ...devices]).size === 1;
}

/** Whether the path is on such a disk. Some disks do not say what they are. */
export function isLocal(path: string): Promise<boolean> {
  return statfs(path).then(
    ({ type }) => OWN.has(type),
    () => false,
  );
}
