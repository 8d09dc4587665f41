import { once } from 'node:events';
import * as Flags from '@oclif/core/flags';
import { MtError } from '../../codec/errors.ts';
import { printable } from '../../codec/ids.ts';
import { notify } from '../../codec/system/desktop/desktop.ts';
import { WEBDAV_CLIENT } from '../../codec/system/desktop/webdav-client.ts';
import { BaseCommand } from '../common/base-command.ts';
import type { DriveView } from '../drive/file-system.ts';
import { openSavesError, refusalText } from '../drive/open-files.ts';
import { heavyReaderText } from '../drive/programs.ts';
import { groupArg, hasFlag, optionalArg } from '../input/arguments.ts';
import { hasPressedCtrlC } from '../input/ctrl-c.ts';
import { applyTreeFlags, atFlag, cacheFlag, TREE_ERRORS } from '../read/options.ts';
import { escapeForTerminal } from '../render/escape.ts';

/** Programs repeat a failed read, so the same warning is printed once in this time. */
const WARNING_PAUSE_MS = 30_000;

interface Line {
  readonly view: DriveView;
  readonly directory: string | undefined;
}

export default class Mount extends BaseCommand<'mount'> {
  static override description = `Shows a group, or all your groups, as a drive, until you press Ctrl-C.

A file is fetched only when a program reads it, so a group may be larger than this disk. On Linux, the drive needs the package fuse3. If you name no directory, nothing is mounted: the command prints an address for a WebDAV client on this computer.

Snapshots: A group's snapshots are in its directory .mt-snapshots. Listings do not show that directory, so type its name.

In the background: With --all --at-login, the command returns and the drive stays mounted. The drive is mounted again at each login, until you run mt mount --off. Its default place is ~/Drive, or M: on Windows.

Saving: The drive is read-only by default. On Linux, mt sync GROUP --in-drive lets programs save that group's files. They can save only in a drive that was mounted with --all. If you mount a second drive with --all, the second one is read-only.

While a program has a file open for writing, --off is refused. Ctrl-C then warns, and a second Ctrl-C unmounts the drive anyway.`;
  static override examples = [
    'mt mount lab ~/lab-drive',
    { description: 'Each of your groups as a directory:', command: 'mt mount --all ~/Drive' },
    { description: 'In the background, from now on:', command: 'mt mount --all --at-login' },
    { description: 'As it was in a snapshot:', command: 'mt mount lab ~/submitted --at submitted' },
    { description: 'Only the WebDAV address:', command: 'mt mount lab' },
  ];
  static override args = {
    group_id: groupArg,
    directory: optionalArg('An empty or new directory; on Windows a drive letter, such as M:'),
  };
  static override flags = {
    all: Flags.boolean({ description: 'Show each of your groups as a directory. Name no group', exclusive: ['at'] }),
    'at-login': Flags.boolean({ description: 'With --all: keep it mounted in the background, from now on' }),
    off: Flags.boolean({ description: 'Unmount the drive of --at-login, for good', exclusive: ['at-login', 'cache'] }),
    // What the autostart entry and the supervisor run (cli/drive/login/).
    background: Flags.option({ options: ['start', 'supervise', 'serve'] as const, hidden: true })(),
    at: atFlag,
    cache: cacheFlag,
  };
  static override errors = [
    ...TREE_ERRORS,
    'PATH_NOT_FOUND',
    'PERMISSION',
    'DESTINATION_EXISTS',
    'DISK_FULL',
    'NEEDS_ATTENTION',
  ] as const;

  #lastWarning = { message: '', atMs: 0 };

  override async run(): Promise<void> {
    if (hasFlag(this.argv, '--background')) return await this.#runInBackground();
    if (hasFlag(this.argv, '--off')) return await this.#turnOff();
    if (hasFlag(this.argv, '--at-login')) return await this.#turnOn();

    const { view, directory } = hasFlag(this.argv, '--all') ? await this.#readAllLine() : await this.#readGroupLine();
    const place = directory === undefined ? null : this.#placeOf(directory);
    const { serveDrive } = await import('../drive/serve.ts');
    await serveDrive({
      socket: this.socket!,
      timeoutMs: this.timeoutMs,
      view,
      place,
      folders: place === null ? [] : await this.folders(),
      signal: this.signal,
      onReady: (drive) => this.#announce(view, drive),
      onWarning: (error) => this.#warnOf(error),
      onRefusal: (reason) => this.#warnAndNotify(refusalText(reason)),
      onHeavyReader: (program) => this.#warnAndNotify(heavyReaderText(program)),
      beforeUnmount: (drive) => this.#refuseFirstCtrlC(drive),
    });
  }

  async #turnOn(): Promise<void> {
    if (!hasFlag(this.argv, '--all'))
      throw new MtError('USAGE', '--at-login needs --all', 'For example: mt mount --all --at-login');
    const { directory } = await this.#readAllLine();
    const { turnDriveOn } = await import('../drive/login/switch.ts');
    const place = directory === undefined ? null : this.#placeOf(directory);
    const request = { socket: this.socket!, place, folders: await this.folders(), signal: this.signal };
    const { path, warning } = await turnDriveOn(request);
    const text = `Your groups are mounted at ${escapeForTerminal(path)}. To end that: mt mount --off`;
    this.done({ drive: { path, state: 'mounted' } }, text);
    if (warning) this.warning(warning);
  }

  async #turnOff(): Promise<void> {
    const { args } = await this.parseLine(MountAll);
    if (args.directory !== undefined) throw new MtError('USAGE', '--off takes neither a group nor a directory');
    const { turnDriveOff } = await import('../drive/login/switch.ts');
    const path = await turnDriveOff(this.socket!, this.signal);
    this.done(
      { drive: null },
      path ? `Unmounted ${escapeForTerminal(path)}.` : 'No drive was mounted with --at-login.',
    );
  }

  async #runInBackground(): Promise<void> {
    const { background } = (await this.parseLine(MountAll)).flags;
    const socket = this.socket!;
    if (background === 'serve') {
      const { serveInBackground } = await import('../drive/login/server.ts');
      return await serveInBackground({ socket, timeoutMs: this.timeoutMs, signal: this.signal });
    }
    const { detachSupervisor, superviseDrive } = await import('../drive/login/supervisor.ts');
    if (background === 'start') detachSupervisor(socket);
    else await superviseDrive(socket, this.signal);
  }

  async #readGroupLine(): Promise<Line> {
    const { args, flags } = await this.parseLine(Mount);
    const groupId = args.group_id;
    const revision = await applyTreeFlags(groupId, flags, this.rpc);
    // Fails before anything is mounted if the group cannot be read.
    await this.rpc('find_path', { group_id: groupId, path: '', revision });
    return { view: { kind: 'group', groupId, revision }, directory: args.directory };
  }

  async #readAllLine(): Promise<Line> {
    const { args, flags } = await this.parseLine(MountAll);
    await applyTreeFlags('', { cache: flags.cache }, this.rpc);
    return { view: { kind: 'all' }, directory: args.directory };
  }

  #announce(view: DriveView, drive: { url: string; directory: string | null; takesSaves: boolean }): void {
    const { url, directory, takesSaves } = drive;
    const group = view.kind === 'group' ? view : null;
    const json = group ? { url, group_id: group.groupId, directory, revision: group.revision } : { url, directory };
    let what = group?.groupId ?? 'The drive of all your groups';
    if (group && group.revision !== null) what += `, as it was at r${group.revision},`;
    if (directory === null) this.printVerbatim(json, url);
    else this.done(json, `${what} is mounted${takesSaves ? '' : ' read-only'} at ${escapeForTerminal(directory)}.`);
    this.note(directory ? 'Press Ctrl-C to unmount it.' : `${what} is at this WebDAV address until you press Ctrl-C.`);
  }

  #warnAndNotify(text: string): void {
    this.warning(escapeForTerminal(text));
    notify(escapeForTerminal(text));
  }

  /** Waits for a further signal if Ctrl-C would cut off a program's save. */
  async #refuseFirstCtrlC(drive: string): Promise<void> {
    const error = hasPressedCtrlC() && openSavesError(drive);
    if (!error) return;
    const next = Promise.race(['SIGINT', 'SIGTERM', 'SIGHUP'].map((signal) => once(process, signal)));
    this.warning(escapeForTerminal(`${error.message}. Press Ctrl-C again to unmount it anyway.`), { isUrgent: true });
    await next;
  }

  #placeOf(typed: string): string {
    if (!WEBDAV_CLIENT?.usesDriveLetters) return this.absolutePath(typed);
    const letter = /^([a-z]):?[\\/]?$/i.exec(typed)?.[1];
    if (letter) return `${letter.toUpperCase()}:`;
    throw new MtError(
      'INVALID_ARGUMENT',
      `"${printable(typed)}" is not a drive letter`,
      'Name a free one, such as M:.',
    );
  }

  /** Prints a read's error as a warning, since a program that reads the drive only gets "Input/output error". */
  #warnOf({ message, suggestion }: MtError): void {
    const last = this.#lastWarning;
    if (message === last.message && performance.now() - last.atMs < WARNING_PAUSE_MS) return;
    this.#lastWarning = { message, atMs: performance.now() };
    this.warning(escapeForTerminal(`${message}. ${suggestion ?? ''}`.trim()));
  }
}

/** With `--all`, the line has no group. */
class MountAll extends BaseCommand<'mount'> {
  static override args = { directory: Mount.args.directory };
  static override flags = Mount.flags;

  override async run(): Promise<void> {}
}
