import * as Flags from '@oclif/core/flags';
import { MtError } from '../../codec/errors.ts';
import type { ControlParams } from '../client/control-client.ts';
import { BaseCommand } from '../common/base-command.ts';
import { callerFields, DownloadEvents, progressFlag, refuseStdout, savedOf } from '../common/downloads.ts';
import { MEMBER_READ_ERRORS } from '../common/error-sets.ts';
import { groupArg, requiredArg } from '../input/arguments.ts';
import { requireSnapshotName } from '../input/moment.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { ProgressBar } from '../render/progress.ts';
import { formatSize, plural } from '../render/units.ts';

export default class DownloadSnapshot extends BaseCommand<'download_snapshot'> {
  static override description =
    `Writes exactly the files of a snapshot into a new or empty directory, which does not sync.

The files appear when all of them have arrived. After an interruption, run the same command again, and it continues with what was fetched.

--update turns a directory that has another snapshot of the group into this one, and fetches only the differences. If you have changed or added files there, the update is refused, and --force moves those files to <directory>.old. Files such as .DS_Store are not compared.`;
  static override examples = [
    'mt download_snapshot lab submitted paper-data',
    { description: 'Move on to a later snapshot:', command: 'mt download_snapshot lab revised paper-data --update' },
    { description: 'Verify a copy:', command: 'mt download_snapshot lab submitted paper-data --check' },
  ];
  static override args = {
    group_id: groupArg,
    name: requiredArg('The snapshot'),
    directory: requiredArg('A new or empty directory'),
  };
  static override flags = {
    check: Flags.boolean({ description: 'Only compare the directory with the snapshot, reading every byte' }),
    update: Flags.boolean({ description: 'Also accept a directory that holds a snapshot of this group' }),
    force: Flags.boolean({ description: 'With --update: move changed and added files to <directory>.old' }),
    exclude: Flags.string({
      description: 'Do not fetch, compare or touch these paths, in .gitignore syntax. Repeatable',
      helpValue: 'PATTERN',
      multiple: true,
      multipleNonGreedy: true,
    }),
    progress: progressFlag,
  };
  static override errors = [
    ...MEMBER_READ_ERRORS,
    'NO_SUCH_SNAPSHOT',
    'NO_SEEDERS',
    'PATH_NOT_FOUND',
    'PERMISSION',
    'DISK_FULL',
    'DESTINATION_EXISTS',
    'INTEGRITY',
  ] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(DownloadSnapshot);
    const { group_id } = args;
    const name = requireSnapshotName(args.name);
    refuseStdout(args.directory, `${group_id} <path>`);
    const directory = this.absolutePath(args.directory);
    const { check, update, force, json, quiet, progress, exclude } = flags;
    if (force && !update) throw new MtError('USAGE', '--force needs --update', 'Add --update, or leave --force out.');
    if (check && update)
      throw new MtError('USAGE', '--check and --update exclude each other', 'Leave one of them out.');

    const params: ControlParams<'download_snapshot'> = {
      group_id,
      name,
      directory,
      check,
      timeout_ms: this.timeoutMs,
      ...callerFields(),
    };
    if (update) Object.assign(params, { update, force });
    if (exclude) params.exclude = exclude;
    const bar = new ProgressBar(name, json || quiet);
    const events = new DownloadEvents({ bar, progress, json, warn: this.warning.bind(this) });
    const result = await events.follow((options) => this.rpc('download_snapshot', params, options));

    events.printWarnings(result);
    const place = escapeForTerminal(directory);
    const contents = `${plural(result.files, 'file')}, ${formatSize(result.size)}`;
    let text = `Wrote ${name} to ${place}: ${contents}${savedOf(result)}.`;
    if (update && result.up_to_date) text = `${place} is up to date with the snapshot ${name}: ${contents}.`;
    if (check) text = `${place} equals the snapshot ${name}: ${contents}.`;
    if (result.excluded) text += ` Excluded: ${plural(result.excluded, 'path')}.`;
    this.done({ group_id, name, directory, ...events.withWarning(result) }, text);
  }
}
