import * as Flags from '@oclif/core/flags';
import { requireId } from '../../../codec/ids.ts';
import { removalLines } from '../../../codec/tracker/departure-text.ts';
import { OperatorCommand, OTP_ACTION_ERRORS, OTP_FLAG, YES_FLAG } from '../../common/operator-command.ts';
import { userArg } from '../../input/arguments.ts';

export default class OperatorRemove extends OperatorCommand<'operator remove'> {
  static override description = `Removes an account for good.

The groups that the account owns pass to the successor whom you name. Without a successor, each group passes to its longest-standing member, and a group without other members ends. If only readers would remain in a group, you must name a successor.

The account's links are suspended, and pass to the owners of their groups. The invitations that the account has used end.

The answer names the other open invitations, and the files that only the account's computers have.`;
  static override examples = [
    'mt operator remove bob --successor cat --dry-run',
    'mt operator remove bob --successor cat',
  ];
  static override args = { user_id: userArg };
  static override flags = {
    successor: Flags.string({ description: 'Who gets the groups that the account owns', helpValue: 'USER' }),
    'dry-run': Flags.boolean({ description: 'Only show what would happen' }),
    ...YES_FLAG,
    ...OTP_FLAG,
  };
  static override errors = [...OTP_ACTION_ERRORS, 'INVALID_ARGUMENT', 'NO_SUCH_MEMBER', 'NEEDS_ATTENTION'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(OperatorRemove);
    const { user_id } = args;
    const successor = flags.successor === undefined ? null : requireId('user', flags.successor);
    const preview = () => this.rpc('operator_remove', { user_id, successor, dry_run: true });
    if (flags['dry-run']) {
      const plan = await preview();
      return this.printResult(plan, () => [`If ${user_id} is removed:`, ...removalLines(user_id, plan)].join('\n'));
    }
    // Unattended, the daemon refuses only a removal that ends a group or loses files.
    if (this.canAsk && !flags.yes) await this.doubleCheck(removalLines(user_id, await preview()), `Remove ${user_id}?`);
    const plan = await this.change('operator_remove', { user_id, successor }, flags);
    this.done(plan, [`Removed ${user_id}.`, ...removalLines(user_id, plan)].join('\n'));
  }
}
