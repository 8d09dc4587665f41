import { pathOfFileName } from '../../codec/group-path.ts';
import { BaseCommand } from '../common/base-command.ts';
import { DAEMON_ERRORS, SHARE_CHECK_ERRORS } from '../common/error-sets.ts';
import { groupArg, optionalArg, requiredArg } from '../input/arguments.ts';
import { escapeForTerminal } from '../render/escape.ts';

export default class Relocate extends BaseCommand<'relocate'> {
  static override description = `Tells the daemon where shared files are now, after you have moved or renamed them.

You rarely need this command, because the daemon finds files that were moved nearby. mt show_shares lists the files that are missing.

The daemon reads the file once. If its content is the same, the file is shared from its new place. Other missing files that have moved with it are found too, also those of other groups.

If you give only a directory, the daemon searches it for all missing files.

If you leave out the group, and your first argument names both a group and a shared file, it means the file.`;
  static override examples = [
    'mt relocate lab node.tar /archive/2026/node.tar',
    { description: 'After moving many shares to another disk:', command: 'mt relocate lab /mnt/archive' },
  ];
  static override args = {
    group_id: groupArg,
    file_name: requiredArg('Its path in the group, or on this disk. As the last argument: the directory to search'),
    new_path: optionalArg('Where the file is now, or the directory that has it'),
  };
  static override errors = [...DAEMON_ERRORS, 'INVALID_NAME', 'INVALID_ARGUMENT', ...SHARE_CHECK_ERRORS] as const;

  override async run(): Promise<void> {
    const { args } = await this.parseLine(Relocate);
    const { group_id } = args;
    const named = args.new_path === undefined ? null : await this.readPath(group_id, args.file_name);
    const path = this.absolutePath(args.new_path ?? args.file_name);
    const request = named ? { group_id, file_name: named.fileName, path } : { group_id, path };
    const found = await this.rpcWithProgress(`Reading ${named?.path ?? path}`, 'relocate', request);

    const { others = [], others_count = 0 } = found;
    const lines = [found, ...others].map((share) =>
      escapeForTerminal(`${pathOfFileName(share.file_name)} is now shared from ${share.path}.`),
    );
    if (others_count > others.length)
      lines.push(`Found ${others_count - others.length} more. List them with: mt show_shares`);
    if (found.missing_count)
      lines.push(`Shares that are still missing: ${found.missing_count}. List them with: mt show_shares`);
    this.done(found, lines.join('\n'));
  }
}
