import { CHANGE_ERRORS, GROUP_ERRORS } from '../common/error-sets.ts';
import { LeavingCommand } from '../common/leaving-command.ts';
import { groupArg } from '../input/arguments.ts';
import { escapeForTerminal } from '../render/escape.ts';

export default class Unsync extends LeavingCommand<'unsync'> {
  static override description = `Stops syncing a group's folder. Changes are no longer sent or received.

The files stay on this computer, and members can still fetch them from it. mt stop_share ends that. The hidden folder of mt sync --in-drive becomes a visible directory, which the command names.

If some of the files are not published, or no other computer has them, it names them and asks. It also asks if it cannot check that, as while the server does not answer. Without a terminal, that needs --yes.`;
  static override examples = ['mt unsync lab'];
  static override args = { group_id: groupArg };
  static override errors = [...CHANGE_ERRORS, ...GROUP_ERRORS, 'NO_SUCH_SHARE', 'NEEDS_ATTENTION'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Unsync);
    const { group_id } = args;
    const yes = flags.yes || (await this.confirmLeaving({ group_id, user_id: null }, 'Stop syncing?'));
    const ended = await this.rpc('unsync', { group_id, yes }, { unbounded: true });
    const sentence = `${group_id} is no longer synced here. Its files stay in ${escapeForTerminal(ended.path)}.`;
    this.printDeparture(ended, sentence, { isMember: false, yes: flags.yes });
  }
}
