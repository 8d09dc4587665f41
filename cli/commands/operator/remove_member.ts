import { requireId } from '../../../codec/ids.ts';
import { countLines, invitationLines } from '../../../codec/tracker/departure-text.ts';
import { alsoLines, managerWarning, unfollowLines } from '../../../codec/tracker/following-text.ts';
import { lossLines } from '../../../codec/tracker/loss-text.ts';
import type { ControlParams } from '../../client/control-client.ts';
import { readUnfollow, UNFOLLOW_FLAGS, unfollowedText, unfollowLosses } from '../../common/following.ts';
import { MEMBERSHIP_ERRORS, OperatorCommand, OTP_FLAG, YES_FLAG } from '../../common/operator-command.ts';
import { explicitGroupArg, optionalArg } from '../../input/arguments.ts';

export default class OperatorRemoveMember extends OperatorCommand<'operator remove_member'> {
  static override description = `Removes a member from any group.

The member also leaves the groups that follow this one, unless they are a direct member there. If some files are only on the member's computers, the command needs your authenticator app's code and --yes.

With --from sales, the group stops following sales. That always needs your authenticator app's code.`;
  static override examples = ['mt operator remove_member sales bob', 'mt operator remove_member lab --from sales'];
  static override args = { group_id: explicitGroupArg, user_id: optionalArg('The member') };
  static override flags = { ...UNFOLLOW_FLAGS, ...YES_FLAG, ...OTP_FLAG };
  static override errors = [...MEMBERSHIP_ERRORS, 'NEEDS_ATTENTION', 'TOO_LARGE'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(OperatorRemoveMember);
    const { group_id } = args;
    const unfollowing = readUnfollow(group_id, args.user_id !== undefined, flags);
    if (unfollowing) return await this.#unfollow({ ...unfollowing, as_operator: true }, flags);

    const user_id = requireId('user', args.user_id!);
    const asks = this.canAsk && !flags.yes;
    const preview = asks ? await this.rpc('operator_remove_member', { group_id, user_id, dry_run: true }) : {};
    const losses = lossLines(preview);
    await this.confirm([...losses, ...alsoLines(preview)], 'Go ahead?');
    const yes = flags.yes || losses.length > 0;
    const plan = await this.change('operator_remove_member', { group_id, user_id }, { ...flags, yes });
    const lines = [
      `Removed ${user_id} from ${group_id}.`,
      ...countLines([['Links that have ended', plan.ended_links]]),
      ...alsoLines(plan),
      ...lossLines(plan),
      ...invitationLines(user_id, plan),
      ...(plan.still_in.length > 0 ? [`${user_id} is still in: ${plan.still_in.join(', ')}`] : []),
    ];
    this.done({ group_id, user_id, ...plan }, lines.join('\n'));
    if (plan.manages) this.warning(managerWarning(user_id, plan.manages));
  }

  async #unfollow(
    request: ControlParams<'unfollow_group'>,
    flags: { readonly yes: boolean; readonly otp: string | undefined },
  ): Promise<void> {
    const { group_id, from } = request;
    const plan = await this.rpc('unfollow_group', { ...request, dry_run: true });
    const losses = unfollowLosses(plan);
    if (losses.length > 0) await this.confirm(losses, `Stop following ${from}?`);
    else if (this.canAsk && !flags.yes) await this.doubleCheck(unfollowLines(plan), `Stop following ${from}?`);
    const done = await this.change('unfollow_group', request, { ...flags, yes: flags.yes || losses.length > 0 });
    this.done({ group_id, from, ...done }, unfollowedText(request, done));
  }
}
