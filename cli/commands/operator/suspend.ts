import { suspensionLines } from '../../../codec/tracker/departure-text.ts';
import { ACTION_ERRORS, OperatorCommand, YES_FLAG } from '../../common/operator-command.ts';
import { userArg } from '../../input/arguments.ts';

export default class OperatorSuspend extends OperatorCommand<'operator suspend'> {
  static override description = `Shuts an account out, and deletes nothing.

The account's logins, transfers, app passwords, invitations, locks and links stop. The invitations that it has used end too, and the answer names the other open invitations.

The account stays in its groups. mt operator resume lets it in again, and mt operator remove removes it for good.`;
  static override examples = ['mt operator suspend bob'];
  static override args = { user_id: userArg };
  static override flags = YES_FLAG;
  static override errors = [...ACTION_ERRORS, 'NO_SUCH_MEMBER', 'NEEDS_ATTENTION'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(OperatorSuspend);
    const { user_id } = args;
    const plan = await this.change('operator_suspend', { user_id }, flags);
    this.done(plan, [`Suspended ${user_id}.`, ...suspensionLines(plan)].join('\n'));
  }
}
