import * as Flags from '@oclif/core/flags';
import { BaseCommand } from '../common/base-command.ts';
import { CHANGE_ERRORS } from '../common/error-sets.ts';
import { explicitGroupArg, pathArg } from '../input/arguments.ts';
import { escapeForTerminal } from '../render/escape.ts';

export default class StopShare extends BaseCommand<'stop_share'> {
  static override description = `Stops sharing a file. The file stays on your disk.

If nobody else shares the file, it is removed from the group. But if you had replaced a version that another member's folder still has, that version becomes current again.

This computer also stops offering the copy in its folder, and the file's earlier versions. Those versions can then be restored only if another computer has them.`;
  static override examples = ['mt stop_share lab node.tar'];
  static override args = { group_id: explicitGroupArg, file_name: pathArg };
  static override flags = {
    yes: Flags.boolean({ description: 'Stop even if a snapshot loses its last copy, or the trackers are away' }),
  };
  static override errors = [...CHANGE_ERRORS, 'INVALID_NAME', 'NO_SUCH_SHARE', 'NEEDS_ATTENTION'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(StopShare);
    const { group_id } = args;
    const { path, fileName: file_name } = await this.readPath(group_id, args.file_name);
    await this.rpc('stop_share', { group_id, file_name, ...(flags.yes && { yes: true }) });
    this.done(
      { group_id, file_name },
      `Stopped sharing ${escapeForTerminal(path)} in ${group_id}. The file stays on your disk.`,
    );
  }
}
