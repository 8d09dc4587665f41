import { requireId } from '../../codec/ids.ts';
import { BaseCommand } from '../common/base-command.ts';
import { CHANGE_ERRORS } from '../common/error-sets.ts';
import { groupArg } from '../input/arguments.ts';
import { escapeForTerminal } from '../render/escape.ts';

export default class Unsync extends BaseCommand {
  static override description = `Stops syncing a group's folder. Changes are no longer sent or received.

The files stay on this computer, and members can still fetch them from it. mt stop_share ends that.`;
  static override examples = ['mt unsync lab'];
  static override args = { group_id: groupArg };
  static override errors = [...CHANGE_ERRORS, 'INVALID_NAME', 'NO_SUCH_GROUP', 'NO_SUCH_SHARE'] as const;
  static override subject = 'FOLDERS' as const;

  override async run(): Promise<void> {
    const { args } = await this.parseLine(Unsync);
    const group_id = requireId('group', args.group_id);
    const { path } = await this.ask('unsync', { group_id });
    this.done(
      { group_id, path },
      `${group_id} is no longer synced here. Its files stay in ${escapeForTerminal(path)}.`,
    );
  }
}
