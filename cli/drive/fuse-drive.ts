// Mounts the drive on Linux. This process must never enter the mount, since it would wait for itself.
import { closeSync, fchmodSync, fstatSync, openSync } from 'node:fs';
import { delimiter } from 'node:path';
import type { MtError } from '../../codec/errors.ts';
import { orNull } from '../../codec/or-null.ts';
import { pathDirectories } from '../../codec/system/base/tools.ts';
import { ownGid, ownUid } from '../../codec/system/base/users.ts';
import { FUSE_MOUNTS, mountFuse } from '../../codec/system/desktop/fuse.ts';
import type { Mount } from '../../codec/system/desktop/webdav-client.ts';
import { commandLineOfThread, programOfThread } from '../../codec/system/process/program-name.ts';
import { holdYoungGeneration } from '../../codec/system/process/start-up.ts';
import { MOUNT_SOURCE_NAME } from '../read/mount-point.ts';
import { DaemonLink } from './daemon-link.ts';
import { type DriveView, FileSystem } from './file-system.ts';
import { HiddenFolders } from './hidden-folders.ts';
import { Programs } from './programs.ts';
import { takeSavesLock } from './saves-lock.ts';
import { Session } from './session.ts';

export interface FuseDriveOptions {
  readonly socket: string;
  readonly timeoutMs: number;
  readonly view: DriveView;
  /** Receives why a call failed, since the program that made it only gets an errno. */
  onWarning(error: MtError): void;
  /** Receives why a save was refused, once for each group and reason. */
  onRefusal(reason: MtError): void;
  /** Called once for each program that reads much of the drive. */
  onHeavyReader?(program: string): void;
}

/** Mounts the drive at an empty directory. @throws MtError PERMISSION */
export async function mountFuseDrive(
  path: string,
  options: FuseDriveOptions,
): Promise<Mount & { takesSaves: boolean }> {
  const { socket, timeoutMs, view, onWarning, onRefusal, onHeavyReader = () => {} } = options;
  const source = sourceOf(view);
  // The search for a program would enter the mount.
  process.env.PATH = pathDirectories()
    .filter((directory) => !`${directory}/`.startsWith(`${path}/`))
    .join(delimiter);

  // fusermount3 needs a writable directory. Afterwards it is read-only, so that it takes no save if this process dies.
  const bare = openSync(path, 'r');
  const setMode = (mode: number) => orNull(() => fchmodSync(bare, mode));
  const mode = (fstatSync(bare).mode & 0o7777) | 0o200;
  setMode(mode);
  const lock = view.kind === 'all' ? takeSavesLock(socket, onWarning) : null;
  const device = await mountFuse(path, source, lock !== null).catch((error: unknown) => {
    lock?.[Symbol.dispose]();
    closeSync(bare);
    throw error;
  });
  setMode(mode & ~0o222);

  holdYoungGeneration();
  const link = new DaemonLink(socket, timeoutMs);
  const programs = new Programs({ programOf: programOfThread, commandLineOf: commandLineOfThread }, onHeavyReader);
  const folderLink = new DaemonLink(socket, timeoutMs);
  const folders = lock && new HiddenFolders(folderLink, onRefusal);
  const files = new FileSystem({ link, view, owner: { uid: ownUid(), gid: ownGid() }, programs, folders });
  const session = new Session(device, files, onWarning);
  return {
    takesSaves: lock !== null,
    ended: session.unmounted,
    close: async () => {
      if ((await FUSE_MOUNTS.sourceAt(path)) === source) await FUSE_MOUNTS.unmount(path);
      await session.close();
      files.close();
      link.close();
      folderLink.close();
      lock?.[Symbol.dispose]();
      setMode(mode);
      closeSync(bare);
    },
  };
}

/** Returns the drive's name in the mount table, from which other commands learn what it shows. */
function sourceOf(view: DriveView): string {
  if (view.kind === 'all') return MOUNT_SOURCE_NAME;
  return `${MOUNT_SOURCE_NAME}:${view.groupId}${view.revision === null ? '' : `@r${view.revision}`}`;
}
