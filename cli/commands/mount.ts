import * as Args from '@oclif/core/args';
import type { FileTree } from '../../codec/content/file-tree.ts';
import { MtError } from '../../codec/errors.ts';
import { printable, requireId } from '../../codec/ids.ts';
import { WEBDAV_CLIENT as client, type Mount as Drive } from '../../codec/system/desktop/webdav-client.ts';
import { DaemonClient } from '../client/daemon-client.ts';
import { BaseCommand } from '../common/base-command.ts';
import { groupArg } from '../input/arguments.ts';
import type { LoopbackServer } from '../read/loopback-server.ts';
import { MOUNT_SOURCE_NAME, type MountPoint, prepareMountPoint } from '../read/mount-point.ts';
import { applyTreeFlags, atFlag, cacheFlag, TREE_ERRORS } from '../read/options.ts';
import { PinnedTree } from '../read/pinned-tree.ts';
import { RemoteTree } from '../read/remote-tree.ts';
import { escapeForTerminal } from '../render/escape.ts';

/** Programs repeat a failed read, so the same warning is printed once in this time. */
const WARNING_PAUSE_MS = 30_000;

export default class Mount extends BaseCommand<'mount'> {
  static override description = `Shows a group as a read-only drive, until you press Ctrl-C.

Nothing is fetched until a program reads it, so the group may be larger than this disk. On Linux it needs rclone and fuse3. Without a directory it only prints an address for any WebDAV client on this computer.`;
  static override examples = [
    'mt mount lab ~/lab-drive',
    { description: 'As it was in a snapshot:', command: 'mt mount lab ~/submitted --at submitted' },
    { description: 'Only the WebDAV address:', command: 'mt mount lab' },
  ];
  static override args = {
    group_id: groupArg,
    directory: Args.string({
      ignoreStdin: true,
      description: 'An empty or new directory; on Windows a drive letter, such as M:',
    }),
  };
  static override flags = { at: atFlag, cache: cacheFlag };
  static override errors = [...TREE_ERRORS, 'PATH_NOT_FOUND', 'PERMISSION', 'DESTINATION_EXISTS'] as const;
  static override subject = 'FOLDERS' as const;

  #lastWarning = { message: '', atMs: 0 };

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Mount);
    const groupId = requireId('group', args.group_id);
    const place = args.directory === undefined ? null : this.#placeOf(args.directory);
    const revision = await applyTreeFlags(groupId, flags, this.rpc.bind(this));
    // Fails before anything is mounted if the group cannot be read.
    await this.rpc('find_path', { group_id: groupId, path: '', revision });
    const point = place === null ? null : await prepareMountPoint(place, { client, folders: await this.folders() });

    const { LoopbackServer } = await import('../read/loopback-server.ts');
    const server = await LoopbackServer.start((error) => this.#warnOf(error));
    const daemon = new DaemonClient(this.socket!, this.timeoutMs);
    let drive: Drive | null = null;
    try {
      const tree = new RemoteTree(daemon, groupId, revision);
      drive = point && (await this.#mount({ server, tree, point, groupId, isFixed: revision !== null }));

      const url = server.add(tree, groupId);
      const what = revision === null ? groupId : `${groupId}, as it was at r${revision},`;
      const directory = drive && point!.path;
      const json = { url, group_id: groupId, directory, revision };
      if (directory === null) this.printVerbatim(json, url);
      else this.done(json, `${what} is mounted read-only at ${escapeForTerminal(directory)}.`);
      this.note(drive ? 'Press Ctrl-C to unmount it.' : `${what} is at this WebDAV address until you press Ctrl-C.`);

      const error = await Promise.race([this.#interruption(), ...(drive ? [drive.ended] : [])]);
      if (error) throw error;
    } finally {
      await drive?.close();
      await server.close();
      daemon.close();
      point?.release();
    }
  }

  #placeOf(typed: string): string {
    if (!client.usesDriveLetters) return this.absolutePath(typed);
    const letter = /^([a-z]):?[\\/]?$/i.exec(typed)?.[1];
    if (letter) return `${letter.toUpperCase()}:`;
    throw new MtError(
      'INVALID_ARGUMENT',
      `"${printable(typed)}" is not a drive letter`,
      'Name a free one, such as M:.',
    );
  }

  /** Mounts the tree. @returns null, after a warning, if the system's WebDAV client is not installed. */
  async #mount(parts: {
    server: LoopbackServer;
    tree: FileTree;
    point: MountPoint;
    groupId: string;
    isFixed: boolean;
  }) {
    const { server, tree, point, groupId, isFixed } = parts;
    const { path } = point;
    const { openPaths } = client;
    const advice = client.missing();
    if (advice !== null) {
      this.warning(`Nothing is mounted at ${escapeForTerminal(path)}. ${advice}`);
      return null;
    }
    const url = server.add(
      openPaths && !isFixed ? new PinnedTree(tree, () => openPaths(path)) : tree,
      MOUNT_SOURCE_NAME,
    );
    return await client.mount({ url, path, source: MOUNT_SOURCE_NAME, label: groupId, isFixed, signal: this.signal });
  }

  #interruption(): Promise<null> {
    if (this.signal.aborted) return Promise.resolve(null);
    return new Promise((resolve) => this.signal.addEventListener('abort', () => resolve(null), { once: true }));
  }

  /** Prints a read's error as a warning, since a program that reads the drive only gets "Input/output error". */
  #warnOf({ message, suggestion }: MtError): void {
    const last = this.#lastWarning;
    if (message === last.message && performance.now() - last.atMs < WARNING_PAUSE_MS) return;
    this.#lastWarning = { message, atMs: performance.now() };
    this.warning(escapeForTerminal(`${message}. ${suggestion ?? ''}`.trim()));
  }
}
