import * as Args from '@oclif/core/args';
import { requireId } from '../../codec/ids.ts';
import { BaseCommand } from '../common/base-command.ts';
import { DAEMON_ERRORS } from '../common/error-sets.ts';
import { groupArg, pathArg } from '../input/arguments.ts';
import { escapeForTerminal } from '../render/escape.ts';

export default class Relocate extends BaseCommand<'relocate'> {
  static override description = `Tells the daemon where a shared file is now, after you moved or renamed it.

The daemon reads the file once. If its content is the same, it is shared from its new place. You rarely need this command: the daemon finds files by itself that were moved nearby. mt show_shares lists those that are missing.`;
  static override examples = ['mt relocate lab node.tar /archive/2026/node.tar'];
  static override args = {
    group_id: groupArg,
    file_name: pathArg,
    new_path: Args.string({
      required: true,
      ignoreStdin: true,
      description: 'Where the file is now',
    }),
  };
  static override errors = [
    ...DAEMON_ERRORS,
    'INVALID_NAME',
    'INVALID_ARGUMENT',
    'NO_SUCH_SHARE',
    'PATH_NOT_FOUND',
    'INTEGRITY',
    'PERMISSION',
  ] as const;
  static override subject = 'FILES' as const;

  override async run(): Promise<void> {
    const { args } = await this.parseLine(Relocate);
    const group_id = requireId('group', args.group_id);
    const { path: place, fileName: file_name } = await this.readPath(group_id, args.file_name);
    const path = this.absolutePath(args.new_path);
    const found = await this.rpcWithProgress(`Reading ${place}`, 'relocate', { group_id, file_name, path });
    this.done(found, `${escapeForTerminal(place)} is now shared from ${escapeForTerminal(found.path)}.`);
  }
}
