import { CHANGE_ERRORS, GROUP_ERRORS } from '../common/error-sets.ts';
import { LeavingCommand } from '../common/leaving-command.ts';
import { groupArg } from '../input/arguments.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { quoteForShell } from '../render/quoted.ts';

export default class Unkeep extends LeavingCommand<'unkeep'> {
  static override description = `Stops keeping a group's files, so that no new ones are fetched.

The files stay on this computer, and stay shared. To stop sharing them, use mt stop_share.

The command asks first if some files are not published, or if no other computer has them. It names those files. It also asks if it cannot check that, such as while the server does not answer. Without a terminal, you then need --yes.`;
  static override examples = ['mt unkeep lab'];
  static override args = { group_id: groupArg };
  static override errors = [...CHANGE_ERRORS, ...GROUP_ERRORS, 'NEEDS_ATTENTION'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Unkeep);
    const { group_id } = args;
    const wasSynced = (await this.syncedFolderOf(group_id)) !== undefined;
    const yes = flags.yes || (await this.confirmLeaving({ group_id, user_id: null }, 'Stop keeping?'));
    const ended = await this.rpc('unkeep', { group_id, yes }, { unbounded: true });
    const { directory } = ended;
    const what = wasSynced
      ? `The synced folder of ${group_id} no longer receives changes`
      : `${group_id} is no longer kept here`;
    this.printDeparture(ended, `${what}. Its files stay in ${escapeForTerminal(directory)}.`, {
      isMember: false,
      yes: flags.yes,
    });
    if (this.globals.json || this.globals.quiet) return;
    const { watches } = await this.rpc('list_watches', {});
    if (!watches.some((watch) => watch.group_id === group_id && watch.path === directory)) return;
    this.note(
      `Files that you put there are still published. To stop that too: mt unwatch ${quoteForShell(directory)} ${group_id}`,
    );
  }
}
