import * as Flags from '@oclif/core/flags';
import type { PlannedStep } from '../../codec/control/download-fields.ts';
import { isMtError, MtError } from '../../codec/errors.ts';
import { requireId } from '../../codec/ids.ts';
import { fileArgument } from '../../codec/system/base/shell-word.ts';
import type { ControlParams, ControlResult } from '../client/control-client.ts';
import { BaseCommand } from '../common/base-command.ts';
import { downloadInPlace } from '../common/download-in-place.ts';
import { callerFields, DownloadEvents, progressFlag, refuseStdout, savedOf } from '../common/downloads.ts';
import { MEMBER_CHANGE_ERRORS, WRITE_ERRORS } from '../common/error-sets.ts';
import { groupArg, optionalArg, pathArg } from '../input/arguments.ts';
import { pathBelow } from '../input/group-paths.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { ProgressBar } from '../render/progress.ts';
import { formatSize, parseVersion, plural, shortHash } from '../render/units.ts';

export default class DownloadFile extends BaseCommand<'download_file'> {
  static override description =
    `Fetches a file or a directory from the members who have it. Each piece is checked as it arrives, and you share the file from then on.

The daemon does the download, so it continues after you press Ctrl-C. The command gives up if the disk is full, or if nobody who has the file is online for 30 s. The daemon then resumes the download as soon as it can. At a terminal, the progress bar marks each piece with the initial of the member who sent it.

If the destination has an earlier version, only the differences are fetched, and the new version replaces the old one in one step. If you have changed the file at the destination, the download is refused. --force overwrites your change, and keeps no copy of it. But if the group still needs the replaced content, and no other computer confirms a copy, that content is kept as <name>.old-1.

A path that ends with a slash fetches that subdirectory of the group once, into a directory that does not sync. Run the command again to continue after an interruption, or to fetch what is new. Files that the group has moved or deleted stay on your disk, with a warning. --delete removes them. If you have changed files there, the download is refused, and --force moves them to <directory>.old. In a script, add -T, so that the files always go directly into the destination.

A directory that was shared as one item is replaced as a whole. Its first download needs twice its size on the disk, and a later one needs room only for what has changed. If you have changed your copy, add --force, which keeps your copy as <name>.old. With -T, you can also fill an existing directory, such as a mounted volume.

If you run the command inside the group's synced folder, with neither a destination nor --version, the file or directory is fetched into its own place there. It is also added to this computer's selection. Inside another group's folder, you must name the destination.`;
  static override examples = [
    'mt download_file lab node.tar',
    {
      description: 'Under another name, replacing a file that is there:',
      command: 'mt download_file lab node.tar ~/n.tar --force',
    },
    { description: 'An earlier version:', command: 'mt download_file lab report.pdf old.pdf --version 3' },
    { description: 'A subdirectory of a synced folder:', command: 'mt download_file lab photos/2026/' },
    {
      description: 'Keep the directory out up to date, in a script:',
      command: 'mt download_file lab set/ out -T --update --delete',
    },
    {
      description: 'See first what that would do:',
      command: 'mt download_file lab set/ out -T --update --delete --dry-run',
    },
    { description: 'In the background:', command: 'mt download_file lab node.tar --detach' },
  ];
  static override aliases = ['get'];
  static override args = {
    group_id: groupArg,
    file_name: pathArg,
    destination_path: optionalArg('The directory to put it in, or a path with a new name (default: where you are)'),
  };
  static override flags = {
    force: Flags.boolean({ description: 'Replace a file that is already there' }),
    update: Flags.boolean({ description: 'Succeed if the destination is up to date already' }),
    'no-target-directory': Flags.boolean({
      char: 'T',
      description: 'Make the destination itself the copy, even if it is a directory',
    }),
    delete: Flags.boolean({
      description: "Remove a directory's downloaded, unchanged files that the group no longer has there",
    }),
    'dry-run': Flags.boolean({ description: 'List what would be written, deleted or refused, and change nothing' }),
    detach: Flags.boolean({ description: 'Start the download and let it continue in the background' }),
    version: Flags.string({ description: 'An earlier version, if somebody still has it', helpValue: 'NUMBER' }),
    peer: Flags.string({ description: 'Fetch only from this member', helpValue: 'USER_ID' }),
    progress: progressFlag,
  };
  static override errors = [
    ...MEMBER_CHANGE_ERRORS,
    'NO_SUCH_FILE',
    ...WRITE_ERRORS,
    'NO_SEEDERS',
    'ALREADY_DOWNLOADED',
    'DESTINATION_EXISTS',
    'VERSION_CONFLICT',
    'NEEDS_ATTENTION',
  ] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(DownloadFile);
    const { group_id } = args;
    const peer = flags.peer === undefined ? null : requireId('user', flags.peer);
    const isExact = flags['no-target-directory'];
    const isNamed = args.destination_path !== undefined;
    if (isExact && !isNamed) throw new MtError('USAGE', '-T needs a destination', 'Name one, or leave -T out.');
    const printable = fileArgument(args.file_name) + (args.file_name.endsWith('/') ? '<file>' : '');
    refuseStdout(args.destination_path, `${group_id} ${printable}`);
    const destination = this.absolutePath(args.destination_path ?? '.');
    const version = flags.version === undefined ? null : parseVersion(flags.version);

    const typed = await this.readPath(group_id, args.file_name, { includeRemoved: version !== null });
    const { path, fileName: file_name } = typed;
    const { force, update, detach, json, quiet, progress } = flags;

    const root = (await this.syncedFolderOf(group_id))?.path;
    const isInFolder = root !== undefined && pathBelow([root], destination) !== null;
    if (isInFolder && !isNamed && version === null) {
      if (flags['dry-run'])
        throw new MtError('USAGE', 'Inside a synced folder, --dry-run needs a destination', 'Name one.');
      if (peer !== null) this.warning('A folder fetches from every member who has the file, so --peer has no effect.');
      const answer = await downloadInPlace(this.rpc, {
        group_id,
        path,
        root,
        force: force || update,
        detach,
      });
      if (answer !== null) return this.done(answer.json, escapeForTerminal(answer.text));
    }

    const bar = new ProgressBar(path, json || quiet || detach);
    const events = new DownloadEvents({
      bar,
      progress,
      json,
      warn: this.warning.bind(this),
      readPieces: (name) => this.rpc('show_pieces', { group_id, file_name: name }),
    });
    const common: Omit<ControlParams<'download_subdirectory'>, 'path'> = {
      group_id,
      destination,
      is_named: isNamed,
      force,
      detach,
      peer,
      ...callerFields(),
    };
    if (update) common.update = true;
    if (isExact) common.no_target_directory = true;
    if (flags.delete) common.delete = true;
    if (flags['dry-run']) common.dry_run = true;

    // Try the path as a subdirectory first. If there is none, it may be a directory that was shared as one item.
    if (typed.isDirectory && version === null && (await this.#fetchSubdirectory({ ...common, path }, events))) return;

    try {
      const params = version === null ? { ...common, file_name } : { ...common, file_name, version };
      const result = await events.follow((options) => this.rpc('download_file', params, options));
      if (isInFolder && pathBelow([root], result.destination) !== path) {
        this.warning(`The copy is inside the synced folder, so it is published in ${group_id} as another file.`);
      }
      events.printWarnings(result);
      const text = describeSteps(result) ?? describeDownload(result) + describeDeleted(result);
      this.done(events.withWarning(result), text + events.describeSources(result));
    } catch (error) {
      if (!isMtError(error, 'INTERRUPTED') || flags['dry-run']) throw error;
      throw events.endsWithCommand ? stoppedError() : stillRunningError(group_id, path);
    }
  }

  /**
   * Fetches a subdirectory of a synced folder, and prints the result.
   * @returns false if the group has no such directory.
   */
  async #fetchSubdirectory(request: ControlParams<'download_subdirectory'>, events: DownloadEvents): Promise<boolean> {
    const { fetched } = await events.follow((options) => this.rpc('download_subdirectory', request, options));
    if (!fetched) return false;

    const { state, destination, files, size, up_to_date } = fetched;
    events.printWarnings(fetched);
    const place = escapeForTerminal(destination);
    const contents = `${plural(files, 'file')}, ${formatSize(size)}`;
    let sentence = `Fetched ${place} (${contents}${savedOf(fetched)}).`;
    if (up_to_date) sentence = `${place} is up to date (${contents}).`;
    if (state !== 'complete')
      sentence = 'The downloads run in the background. Watch them with: mt show_downloads --watch';
    this.done(
      events.withWarning(fetched),
      describeSteps(fetched) ?? sentence + describeDeleted(fetched) + events.describeSources(fetched),
    );
    return true;
  }
}

function describeDownload(result: ControlResult<'download_file'>): string {
  if (result.state !== 'complete')
    return 'The download runs in the background. Watch it with: mt show_downloads --watch';

  const destination = escapeForTerminal(result.destination);
  const sha1 = `SHA-1 ${shortHash(result.sha1)}`;
  if (result.up_to_date) return `${destination} is up to date (${formatSize(result.size)}, ${sha1}).`;
  return `Fetched ${destination} (${formatSize(result.size)}${savedOf(result)}, ${sha1}).`;
}

/** Lists a dry run's steps, one per line. @returns null for a real download. */
function describeSteps({ destination, steps }: { destination: string; steps?: PlannedStep[] }): string | null {
  if (!steps) return null;
  const place = escapeForTerminal(destination);
  if (steps.length === 0) return `${place} is up to date. Nothing would change.`;

  const lines = steps.map(({ action, path }) => `${action.replace('_', ' ').padEnd(11)}${escapeForTerminal(path)}`);
  const isRefused = steps.some(({ action }) => action === 'refuse');
  const outcome = isRefused ? ' Without it, the command would fail.' : '';
  return [...lines, `Nothing was changed at ${place}, because of --dry-run.${outcome}`].join('\n');
}

function describeDeleted({ deleted }: { deleted?: number | undefined }): string {
  return deleted ? ` Deleted ${plural(deleted, 'file')} that the group no longer has there.` : '';
}

function stoppedError(): MtError {
  return new MtError(
    'INTERRUPTED',
    'The download has stopped',
    'What was fetched is kept. Repeat the command to continue.',
  );
}

function stillRunningError(group: string, file: string): MtError {
  return new MtError(
    'INTERRUPTED',
    'The download continues in the background',
    `Watch it with: mt show_downloads --watch. Cancel it with: mt cancel_download ${group} ${fileArgument(file)}`,
  );
}
