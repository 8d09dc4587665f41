import * as Flags from '@oclif/core/flags';
import { requireId } from '../../codec/ids.ts';
import { withGuestMark } from '../../codec/tracker/guest-text.ts';
import { addedRoleSchema } from '../../codec/tracker/people-api.ts';
import { BaseCommand } from '../common/base-command.ts';
import { CHANGE_ERRORS } from '../common/error-sets.ts';
import { explicitGroupArg, userArg } from '../input/arguments.ts';
import { GUEST_ACCESS_TEXT } from '../render/guests.ts';

export default class AddMember extends BaseCommand<'add_member'> {
  static override description = `Adds somebody who has an account to a group. The owner and admins can do this.

The person is a member at once, and sees who added them. Somebody without an account needs an invitation: mt invite.

If anybody can create an account on the server, only its operator adds people who have not asked: mt trackerd groups add_member.`;
  static override examples = ['mt add_member lab cat', 'mt add_member lab dan --role reader'];
  static override args = { group_id: explicitGroupArg, user_id: userArg };
  static override flags = {
    role: Flags.option({
      description: 'A reader changes nothing, and an admin manages the group',
      options: addedRoleSchema.options,
      default: 'member' as const,
    })(),
  };
  static override errors = [
    ...CHANGE_ERRORS,
    'INVALID_NAME',
    'NO_SUCH_GROUP',
    'NO_SUCH_MEMBER',
    'ALREADY_MEMBER',
    'NOT_OWNER',
    'FORBIDDEN',
    'PROTOCOL_VERSION',
  ] as const;
  static override subject = 'GROUPS' as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(AddMember);
    const group_id = requireId('group', args.group_id);
    const user_id = requireId('user', args.user_id);
    const { role } = flags;
    const added = await this.rpc('add_member', { group_id, user_id, role });
    this.done(
      { group_id, user_id, role, ...added },
      `${withGuestMark(user_id, added.guest)} is now ${role === 'admin' ? 'an' : 'a'} ${role} of ${group_id}.`,
    );
    if (added.guest) this.note(GUEST_ACCESS_TEXT);
  }
}
