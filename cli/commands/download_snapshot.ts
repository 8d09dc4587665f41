import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import { requireId } from '../../codec/ids.ts';
import { BaseCommand } from '../common/base-command.ts';
import { READ_ERRORS } from '../common/error-sets.ts';
import { groupArg } from '../input/arguments.ts';
import { requireSnapshotName } from '../input/moment.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { formatSize, plural } from '../render/units.ts';

export default class DownloadSnapshot extends BaseCommand {
  static override description =
    'Writes exactly the files of a snapshot into a new or empty directory, which does not sync. If it fails, the directory stays empty.';
  static override examples = [
    'mt download_snapshot lab submitted paper-data',
    { description: 'Verify a copy:', command: 'mt download_snapshot lab submitted paper-data --check' },
  ];
  static override args = {
    group_id: groupArg,
    name: Args.string({ required: true, ignoreStdin: true, description: 'The snapshot' }),
    directory: Args.string({ required: true, ignoreStdin: true, description: 'A new or empty directory' }),
  };
  static override flags = { check: Flags.boolean({ description: 'Only compare the directory with the snapshot' }) };
  static override errors = [
    ...READ_ERRORS,
    'INVALID_NAME',
    'NO_SUCH_GROUP',
    'NO_SUCH_SNAPSHOT',
    'NOT_MEMBER',
    'NO_SEEDERS',
    'PATH_NOT_FOUND',
    'PERMISSION',
    'DISK_FULL',
    'DESTINATION_EXISTS',
    'INTEGRITY',
  ] as const;
  static override subject = 'UNDO' as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(DownloadSnapshot);
    const group_id = requireId('group', args.group_id);
    const name = requireSnapshotName(args.name);
    const directory = this.absolutePath(args.directory);
    const params = { group_id, name, directory, check: flags.check, timeout_ms: this.timeoutMs };
    const { files, size } = await this.rpc('download_snapshot', params, { unbounded: true });
    const contents = `${plural(files, 'file')}, ${formatSize(size)}`;
    const text = flags.check
      ? `${escapeForTerminal(directory)} equals the snapshot ${name}`
      : `Wrote ${name} to ${escapeForTerminal(directory)}`;
    this.done({ group_id, name, directory, files, size }, `${text}: ${contents}.`);
  }
}
