import { lastMemberSentence } from '../../codec/tracker/loss-text.ts';
import type { ControlResult } from '../client/control-client.ts';
import { nullOnFailure } from '../client/null-on-failure.ts';
import { MEMBER_CHANGE_ERRORS } from '../common/error-sets.ts';
import { LeavingCommand } from '../common/leaving-command.ts';
import { explicitGroupArg } from '../input/arguments.ts';

export default class LeaveGroup extends LeavingCommand<'leave_group'> {
  static override description =
    `Leaves a group, or withdraws your request to join it. Your shares in this group end. You also leave the groups that follow it, unless you are a direct member there.

If you own the group, the member who joined first becomes its owner. A reader or a guest never becomes the owner that way. If only readers and guests would remain, first add a colleague, or choose a reader with mt transfer_ownership. If you are the last member, the group ends, with its Trash and its history.

The command asks first if the group would end, or if some files are only on your computers. Without a terminal, you then need --yes.`;
  static override examples = ['mt leave_group lab'];
  static override args = { group_id: explicitGroupArg };
  static override errors = [...MEMBER_CHANGE_ERRORS, 'NEEDS_ATTENTION'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(LeaveGroup);
    const { group_id } = args;
    const needsMembers = !flags.yes || !this.globals.json;
    const about = !needsMembers ? null : await this.rpc('list_members', { group_id }).catch(nullOnFailure);
    const isLast = about?.members.length === 1;
    const isStored = isLast && about.stored === 'on';
    if (isStored)
      this.aboutLastCopies = 'You are its last member, so nobody can get these files from the group any more:';
    const yes = flags.yes || (await this.#confirm(group_id, about?.members ?? []));
    const { unnamed: _, ...left } = await this.rpc('leave_group', { group_id, yes }, { unbounded: true });
    const ending = `${isLast ? ' The group, with its Trash and its history, has ended.' : ''}${isStored ? " The server's copy stays until its operator deletes it." : ''}`;
    this.printDeparture({ group_id, ...left }, `Left ${group_id}.${ending}`, {
      isMember: true,
      yes: flags.yes,
    });
  }

  /** Asks before the group ends or loses files. @returns whether the user has accepted that. */
  async #confirm(group_id: string, members: ControlResult<'list_members'>['members']): Promise<boolean> {
    const { user_id } = await this.rpc('whoami', {});
    if (user_id === null) return false;
    const departure = { group_id, user_id };
    if (members.length === 1)
      return await this.confirmLeaving(departure, `Leave ${group_id}, and end it?`, [lastMemberSentence(group_id)]);
    if (!members.some((member) => member.owner && member.user_id === user_id))
      return await this.confirmLeaving(departure, `Leave ${group_id}?`);

    const nextOwner = (await this.rpc('find_next_owner', { group_id })).user_id;
    // Without a next owner, the trackers refuse.
    if (nextOwner === null) return false;
    return await this.confirmLeaving(departure, `Leave ${group_id}, and make ${nextOwner} its owner?`);
  }
}
