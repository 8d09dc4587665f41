// Each system's own WebDAV client, which shows a URL as a read-only drive: rclone on Linux (rclone.ts), `mount_webdav`
// on macOS, and the WebClient service on Windows.
import { MtError } from '../../errors.ts';
import { SYSTEM } from '../base/kind.ts';
import { runTool } from '../base/tools.ts';
import { RCLONE } from './rclone.ts';

export interface MountRequest {
  /** The WebDAV URL. It contains a secret. */
  readonly url: string;
  readonly path: string;
  /** The name in the system's mount table, where that does not show the URL. */
  readonly source: string;
  /** The name that file managers show. */
  readonly label: string;
  /** The tree never changes, so listings may be cached for long. */
  readonly isFixed: boolean;
  readonly signal: AbortSignal;
}

/** A handle to a mounted WebDAV drive. */
export interface Mount {
  /** Resolves if the mount ends by itself: with null if somebody unmounted it. */
  readonly ended: Promise<MtError | null>;
  close(): Promise<void>;
}

/** An operating system's means of mounting a WebDAV URL as a read-only drive. */
export interface WebDavClient {
  /** Whether a mount point is a drive letter such as `M:`, not a directory. */
  readonly usesDriveLetters: boolean;
  /**
   * The paths that programs have open below a mount point. Only for a client that reads an open file with several
   * requests.
   */
  readonly openPaths: ((mountPoint: string) => Promise<ReadonlySet<string>>) | null;
  /** Returns how to install the missing programs; null if none is missing. */
  missing(): string | null;
  /** Returns the mount table's source for this path; null if nothing is mounted there. */
  sourceAt(path: string): Promise<string | null>;
  /** Mounts the URL, and resolves when the drive is available. @throws MtError PERMISSION */
  mount(request: MountRequest): Promise<Mount>;
  /** Unmounts the drive, even if it is in use or its server has gone. */
  unmount(path: string): Promise<void>;
}

const MACOS: WebDavClient = {
  usesDriveLetters: false,
  openPaths: null,
  missing: () => null,
  sourceAt: async (path) => {
    const line = (await runTool('mount', [])).output.split('\n').find((text) => text.includes(` on ${path} (`));
    return line?.split(' on ', 1)[0] ?? null;
  },
  mount: (request) => {
    const { label, url, path } = request;
    return mountWith(MACOS, request, ['mount_webdav', '-S', '-o', 'rdonly', '-v', label, url, path]);
  },
  unmount: async (path) => void (await runTool('umount', ['-f', path])),
};

const WINDOWS: WebDavClient = {
  usesDriveLetters: true,
  openPaths: null,
  missing: () => null,
  sourceAt: async (path) => {
    const { isOk, output } = await runTool('net', ['use', path]);
    return isOk ? output : null;
  },
  mount: (request) => {
    const command = ['net', 'use', request.path, request.url.replace(/\/$/, ''), '/persistent:no'];
    return mountWith(WINDOWS, request, command, 'Check that the WebClient service is installed and running.');
  },
  unmount: async (path) => void (await runTool('net', ['use', path, '/delete', '/y'])),
};

export const WEBDAV_CLIENT: WebDavClient = { linux: RCLONE, macos: MACOS, windows: WINDOWS }[SYSTEM];

/** Mounts with a command that exits once the drive is available. */
async function mountWith(
  client: WebDavClient,
  { path }: MountRequest,
  [command, ...words]: readonly string[],
  advice = 'Without a directory, mt mount only prints an address for any WebDAV client.',
): Promise<Mount> {
  const { isOk, output } = await runTool(command!, words);
  if (!isOk) throw new MtError('PERMISSION', `${command} could not mount ${path}: ${output.trim()}`, advice);
  return { ended: new Promise(() => {}), close: () => client.unmount(path) };
}
