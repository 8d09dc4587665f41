import { requireId } from '../../codec/ids.ts';
import { countLines, invitationLines } from '../../codec/tracker/departure-text.ts';
import { managerWarning, unfollowLines } from '../../codec/tracker/following-text.ts';
import type { ControlParams, ControlResult } from '../client/control-client.ts';
import { nullOnFailure } from '../client/null-on-failure.ts';
import { CHANGE_ERRORS } from '../common/error-sets.ts';
import { readUnfollow, UNFOLLOW_FLAGS, unfollowedText, unfollowLosses } from '../common/following.ts';
import { LeavingCommand } from '../common/leaving-command.ts';
import { openInvitationsWarning } from '../common/open-invitations.ts';
import { explicitGroupArg, optionalArg } from '../input/arguments.ts';
import { lastGroupSentence } from '../render/accounts.ts';

type Removals = ControlResult<'remove_members'>;

export default class RemoveMember extends LeavingCommand<'remove_member'> {
  static override description =
    `Removes members from a group. The owner and admins can do this; only the owner removes an admin. If one name is refused, nobody is removed.

The member's shares and transfers in this group end at once. If some files are only on the member's computers, the command names those files. At a terminal, it asks first.

The invitations to this group that the member has used end. The group's other open invitations no longer admit that account. They still work for other people, so the command lists them.

The member also leaves the groups that follow this one, unless they are a direct member there. If this group follows a department, the department does not add a removed member again.

With --from sales, this group stops following sales. Only the owner can do that.`;
  static override examples = [
    'mt remove_member lab bob',
    'mt remove_member lab cat dan',
    'mt remove_member lab --from sales',
  ];
  static override args = {
    group_id: explicitGroupArg,
    user_id: optionalArg('One or more members', { multiple: true }),
  };
  static override flags = { ...LeavingCommand.flags, ...UNFOLLOW_FLAGS };
  static override errors = [
    ...CHANGE_ERRORS,
    'INVALID_NAME',
    'NO_SUCH_GROUP',
    'NO_SUCH_MEMBER',
    'NOT_OWNER',
    'INVALID_ARGUMENT',
    'TOO_LARGE',
    'NEEDS_ATTENTION',
  ] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(RemoveMember);
    const { group_id } = args;
    const user_ids = (args.user_id ?? []).map((typed) => requireId('user', typed));
    const unfollowing = readUnfollow(group_id, user_ids.length > 0, flags);
    if (unfollowing) return await this.#unfollow(unfollowing, flags);

    const [user_id, ...other_user_ids] = user_ids as [string, ...string[]];
    const isSeveral = other_user_ids.length > 0;
    const departure = { group_id, user_id, ...(isSeveral && { other_user_ids }) };
    // Shutting somebody out needs no flag, so a script only reads afterwards what was lost.
    if (this.canAsk && !flags.yes) await this.confirmLeaving(departure, `Remove ${user_ids.join(', ')}?`);

    const { only_copies, unnamed, losses, also, removed: results } = await this.#remove(group_id, user_ids);
    const removed = results.map(removalOf);
    const listing = await this.rpc('list_invitations', { group_id }).catch(nullOnFailure);
    const common = { group_id, open_invitations: listing?.invitations ?? null, only_copies, unnamed, losses, also };
    const text = removed.flatMap((removal) => removalLines(group_id, removal)).join('\n');
    const options = { isMember: true, yes: flags.yes };
    if (isSeveral) this.printDeparture({ ...common, removed }, text, options);
    else this.printDeparture({ ...common, ...removed[0]! }, text, options);

    if (this.globals.json) return;
    const warning = openInvitationsWarning(group_id, user_ids.join(' or '), listing);
    if (warning !== null) this.warning(warning);
    for (const { user_id, manages } of removed) if (manages) this.warning(managerWarning(user_id, manages));
    for (const removal of removed) if (removal.was_last_group) this.warning(lastGroupSentence(removal.user_id));
  }

  async #unfollow(request: ControlParams<'unfollow_group'>, flags: { readonly yes: boolean }): Promise<void> {
    const { group_id, from } = request;
    const plan = await this.rpc('unfollow_group', { ...request, dry_run: true });
    const losses = unfollowLosses(plan);
    if (losses.length > 0) await this.confirm(losses, `Stop following ${from}?`);
    else if (this.canAsk && !flags.yes) await this.doubleCheck(unfollowLines(plan), `Stop following ${from}?`);
    const done = await this.rpc('unfollow_group', { ...request, yes: flags.yes || losses.length > 0 });
    this.done({ group_id, from, ...done }, unfollowedText(request, done));
  }

  /** Sends one name in the command that trackers under earlier log rules know too. */
  async #remove(group_id: string, user_ids: string[]): Promise<Removals> {
    if (user_ids.length > 1) return await this.rpc('remove_members', { group_id, user_ids }, { unbounded: true });
    const user_id = user_ids[0]!;
    const result = await this.rpc('remove_member', { group_id, user_id }, { unbounded: true });
    return { ...result, removed: [{ ...result, user_id }] };
  }
}

/** Returns one member's part of the answer, with the fields that the trackers omit when they are empty. */
function removalOf(result: Removals['removed'][number]) {
  const { user_id, was_last_group, ended_links = 0, still_in = [], revoked_invitations = [], manages } = result;
  return { user_id, revoked_invitations, was_last_group, ended_links, still_in, manages };
}

function removalLines(groupId: string, removal: ReturnType<typeof removalOf>): string[] {
  const { user_id, ended_links, revoked_invitations, still_in } = removal;
  return [
    `Removed ${user_id} from ${groupId}.`,
    ...countLines([[`Links of ${user_id} that have ended`, ended_links]]),
    ...invitationLines(user_id, { revoked_invitations }),
    ...(still_in.length > 0 ? [`${user_id} is still in your groups: ${still_in.join(', ')}`] : []),
  ];
}
