import { INVITE_ARGS, INVITE_FLAGS, InvitingCommand } from '../../common/inviting-command.ts';
import { OTP_ACTION_ERRORS, OTP_FLAG } from '../../common/operator-command.ts';

export default class OperatorInvite extends InvitingCommand {
  static override description = `Prints an invitation into any groups.

It works like mt invite, but you need not be in them. It ends if you lose the operator's role.`;
  static override examples = ['mt operator invite everybody sales hr'];
  static override args = INVITE_ARGS;
  static override flags = { ...INVITE_FLAGS, ...OTP_FLAG };
  static override errors = [...OTP_ACTION_ERRORS, 'INVALID_ARGUMENT', 'TOO_LARGE', 'NO_SUCH_GROUP'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(OperatorInvite);
    const method = flags.guest ? 'operator_invite_guest' : 'operator_invite';
    await this.invite(args, flags, (params) => this.change(method, params, flags));
  }
}
