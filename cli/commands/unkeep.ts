import { requireId } from '../../codec/ids.ts';
import { BaseCommand } from '../common/base-command.ts';
import { CHANGE_ERRORS } from '../common/error-sets.ts';
import { groupArg } from '../input/arguments.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { quoted } from '../render/quoted.ts';

export default class Unkeep extends BaseCommand {
  static override description = `Stops keeping a group's files. No new ones are fetched.

The files stay on this computer, and stay shared. mt stop_share ends that.`;
  static override examples = ['mt unkeep lab'];
  static override args = { group_id: groupArg };
  static override errors = [...CHANGE_ERRORS, 'INVALID_NAME', 'NO_SUCH_GROUP'] as const;
  static override subject = 'ONE_WAY' as const;

  override async run(): Promise<void> {
    const { args } = await this.parseLine(Unkeep);
    const group_id = requireId('group', args.group_id);
    const wasSynced = (await this.folders()).some(
      (folder) => folder.group_id === group_id && folder.mode === 'two-way',
    );
    const ended = await this.ask('unkeep', { group_id });
    const { directory } = ended;
    const what = wasSynced
      ? `The synced folder of ${group_id} no longer receives changes`
      : `${group_id} is no longer kept here`;
    this.done(ended, `${what}. Its files stay in ${escapeForTerminal(directory)}.`);
    if (this.globals.json || this.globals.quiet) return;
    const { watches } = await this.ask('list_watches', {});
    if (!watches.some((watch) => watch.group_id === group_id && watch.path === directory)) return;
    this.note(
      `Files that you put there are still published. To stop that too: mt unwatch ${quoted(directory)} ${group_id}`,
    );
  }
}
