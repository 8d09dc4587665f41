import { requireId } from '../../codec/ids.ts';
import { countLines, invitationLines } from '../../codec/tracker/departure-text.ts';
import { nullOnFailure } from '../client/null-on-failure.ts';
import { CHANGE_ERRORS } from '../common/error-sets.ts';
import { LeavingCommand } from '../common/leaving-command.ts';
import { openInvitationsWarning } from '../common/open-invitations.ts';
import { explicitGroupArg, userArg } from '../input/arguments.ts';
import { lastGroupSentence } from '../render/accounts.ts';

export default class RemoveMember extends LeavingCommand<'remove_member'> {
  static override description =
    `Removes a member from a group. The owner and admins can do this; only the owner removes an admin.

The member's shares and transfers in this group end at once. The invitations into it that the member has used end, and no other existing one admits that account. The codes that still work for others are listed.

The files that no other computer has are named, and at a terminal it asks first.`;
  static override examples = ['mt remove_member lab bob'];
  static override args = { group_id: explicitGroupArg, user_id: userArg };
  static override errors = [...CHANGE_ERRORS, 'INVALID_NAME', 'NO_SUCH_GROUP', 'NO_SUCH_MEMBER', 'NOT_OWNER'] as const;
  static override subject = 'GROUPS' as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(RemoveMember);
    const group_id = requireId('group', args.group_id);
    const user_id = requireId('user', args.user_id);
    if (!flags.yes) await this.confirmLeaving({ group_id, user_id }, `Remove ${user_id}?`);

    const {
      only_copies,
      losses,
      was_last_group,
      ended_links = 0,
      still_in = [],
      revoked_invitations = [],
    } = await this.rpc('remove_member', { group_id, user_id }, { unbounded: true });
    const listing = await this.rpc('list_invitations', { group_id }).catch(nullOnFailure);
    const open_invitations = listing?.invitations ?? null;

    const result = {
      group_id,
      user_id,
      revoked_invitations,
      open_invitations,
      only_copies,
      losses,
      was_last_group,
      ended_links,
      still_in,
    };
    const lines = [
      `Removed ${user_id} from ${group_id}.`,
      ...countLines([[`Links of ${user_id} that have ended`, ended_links]]),
      ...invitationLines(user_id, { revoked_invitations }),
      ...(still_in.length > 0 ? [`${user_id} is still in your groups: ${still_in.join(', ')}`] : []),
    ];
    this.printDeparture(result, lines.join('\n'), { isMember: true, yes: flags.yes });

    const warning = openInvitationsWarning(group_id, user_id, listing);
    if (warning !== null && !this.globals.json) this.warning(warning);
    if (was_last_group && !this.globals.json) this.warning(lastGroupSentence(user_id));
  }
}
