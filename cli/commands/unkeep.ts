import { requireId } from '../../codec/ids.ts';
import { groupArg } from '../arguments.ts';
import { BaseCommand } from '../base-command.ts';
import { CHANGE_ERRORS } from '../error-sets.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { quoted } from '../render/quoted.ts';

export default class Unkeep extends BaseCommand {
  static override description = `Stops keeping a group's files. No new ones are fetched.

The files stay on this computer, and stay shared. mt stop_share ends that.`;
  static override examples = ['mt unkeep lab'];
  static override args = { group_id: groupArg };
  static override errors = [...CHANGE_ERRORS, 'INVALID_NAME', 'NO_SUCH_GROUP'] as const;
  static override subject = 'FOLDERS' as const;

  override async run(): Promise<void> {
    const { args } = await this.parseLine(Unkeep);
    const ended = await this.ask('unkeep', { group_id: requireId('group', args.group_id) });
    const { group_id, directory } = ended;
    this.done(ended, `${group_id} is no longer kept here. Its files stay in ${escapeForTerminal(directory)}.`);
    if (this.globals.json || this.globals.quiet) return;
    const { watches } = await this.ask('list_watches', {});
    if (!watches.some((watch) => watch.group_id === group_id && watch.path === directory)) return;
    this.note(
      `Files that you put there are still published. To stop that too: mt unwatch ${quoted(directory)} ${group_id}`,
    );
  }
}
