// Serves a drive until it ends: at a WebDAV address, and if a place is given also as a mount. Linux mounts through
// FUSE, and the other systems mount that address.
import { once } from 'node:events';
import type { FolderRoot } from '../../codec/control/folder-api.ts';
import { MtError } from '../../codec/errors.ts';
import { whyNoFuse } from '../../codec/system/desktop/fuse.ts';
import { type Mount, WEBDAV_CLIENT } from '../../codec/system/desktop/webdav-client.ts';
import { DaemonClient } from '../client/daemon-client.ts';
import { LoopbackServer } from '../read/loopback-server.ts';
import { MOUNT_SOURCE_NAME, prepareMountPoint } from '../read/mount-point.ts';
import { type FuseDriveOptions, mountFuseDrive } from './fuse-drive.ts';
import { WebDavTree } from './webdav-tree.ts';

export interface DriveOptions extends FuseDriveOptions {
  /** An absolute path or a drive letter. Null serves only the address. */
  readonly place: string | null;
  readonly folders: readonly FolderRoot[];
  readonly signal: AbortSignal;
  /** `directory` is null if nothing is mounted. If a place was given, a warning has said why. */
  onReady(drive: { url: string; directory: string | null; takesSaves: boolean }): void;
  /** Called when the signal has aborted. The drive stays mounted until it resolves. */
  beforeUnmount?(directory: string): Promise<void>;
}

type DriveMount = Mount & { readonly takesSaves?: boolean };

/**
 * Serves a drive until the signal aborts or somebody unmounts it. It needs no running daemon, and outlives its
 * restarts.
 * @throws MtError if the place is unusable, or the system refuses the mount.
 */
export async function serveDrive(options: DriveOptions): Promise<void> {
  const { socket, timeoutMs, view, place, folders, signal, onReady, onWarning } = options;
  const point = place === null ? null : await prepareMountPoint(place, folders);
  const server = await LoopbackServer.start(onWarning);
  const daemon = new DaemonClient(socket, timeoutMs);
  const tree = new WebDavTree(daemon, view);
  const label = view.kind === 'all' ? 'mini-torrent' : view.groupId;

  const mountAt = async (path: string): Promise<DriveMount | null> => {
    if (WEBDAV_CLIENT) return await WEBDAV_CLIENT.mount({ url: server.add(tree, MOUNT_SOURCE_NAME), path, label });
    const advice = whyNoFuse();
    if (advice === null) return await mountFuseDrive(path, options);
    onWarning(new MtError('PERMISSION', `Nothing is mounted at ${path}`, advice));
    return null;
  };

  let mount: DriveMount | null = null;
  try {
    mount = point && (await mountAt(point.path));
    const url = server.add(tree, view.kind === 'all' ? 'drive' : label);
    onReady({ url, directory: mount && point!.path, takesSaves: mount?.takesSaves === true });
    if (!signal.aborted) await Promise.race([once(signal, 'abort'), ...(mount ? [mount.ended] : [])]);
    if (signal.aborted && mount?.takesSaves) await Promise.race([options.beforeUnmount?.(point!.path), mount.ended]);
  } finally {
    await mount?.close();
    await server.close();
    daemon.close();
    point?.release();
  }
}
