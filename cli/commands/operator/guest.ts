import * as Flags from '@oclif/core/flags';
import { alsoLines } from '../../../codec/tracker/following-text.ts';
import { guestChangeLine } from '../../../codec/tracker/guest-text.ts';
import { lossLines } from '../../../codec/tracker/loss-text.ts';
import { OperatorCommand, OTP_ACTION_ERRORS, OTP_FLAG, YES_FLAG } from '../../common/operator-command.ts';
import { userArg } from '../../input/arguments.ts';

export default class OperatorGuest extends OperatorCommand<'operator guest'> {
  static override description = `Makes an account a guest, who sees only their own groups.

The account's links, invitations and requests to join end. If the account has used an invitation that was not for guests, that invitation ends too. An owner, an admin or an operator cannot be a guest.

A guest is never added through a department, so the account leaves the groups in which it is an indirect member. If some files of those groups are only on the account's computers, the command needs --yes.`;
  static override examples = ['mt operator guest bob', 'mt operator guest bob --off'];
  static override args = { user_id: userArg };
  static override flags = {
    off: Flags.boolean({ description: 'Give a guest a full account' }),
    ...YES_FLAG,
    ...OTP_FLAG,
  };
  static override errors = [...OTP_ACTION_ERRORS, 'NO_SUCH_MEMBER', 'NEEDS_ATTENTION'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(OperatorGuest);
    const { user_id } = args;
    const request = { user_id, on: !flags.off };
    const preview = this.canAsk && !flags.yes ? await this.rpc('operator_guest', { ...request, dry_run: true }) : {};
    const losses = lossLines(preview);
    await this.confirm([...losses, ...alsoLines(preview)], 'Go ahead?');
    const set = await this.change('operator_guest', request, { ...flags, yes: flags.yes || losses.length > 0 });
    this.done(set, [guestChangeLine(user_id, set.guest), ...alsoLines(set), ...lossLines(set)].join('\n'));
  }
}
