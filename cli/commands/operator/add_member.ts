import * as Flags from '@oclif/core/flags';
import { requireId } from '../../../codec/ids.ts';
import { withGuestMark } from '../../../codec/tracker/guest-text.ts';
import { ACTION_ERRORS, OperatorCommand, OTP_ERRORS, OTP_FLAG } from '../../common/operator-command.ts';
import { explicitGroupArg, userArg } from '../../input/arguments.ts';
import { GUEST_ACCESS_TEXT } from '../../render/guests.ts';

export default class OperatorAddMember extends OperatorCommand<'operator add_member'> {
  static override description = `Adds an account to any group, or gives a member another role.

The group's history shows it, also when you add yourself.`;
  static override examples = ['mt operator add_member sales cat', 'mt operator add_member sales cat --role owner'];
  static override args = { group_id: explicitGroupArg, user_id: userArg };
  static override flags = {
    role: Flags.option({
      description: 'Without it: member',
      options: ['reader', 'member', 'admin', 'owner'] as const,
    })(),
    ...OTP_FLAG,
  };
  static override errors = [
    ...ACTION_ERRORS,
    ...OTP_ERRORS,
    'INVALID_ARGUMENT',
    'NO_SUCH_GROUP',
    'NO_SUCH_MEMBER',
    'ALREADY_MEMBER',
  ] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(OperatorAddMember);
    const group_id = requireId('group', args.group_id);
    const user_id = requireId('user', args.user_id);
    const added = await this.change(flags, (fields) =>
      this.rpc('operator_add_member', { group_id, user_id, ...(flags.role && { role: flags.role }), ...fields }),
    );
    this.done(added, `${withGuestMark(user_id, added.guest)} is in ${group_id} now, as ${added.role}.`);
    if (added.guest) this.note(GUEST_ACCESS_TEXT);
  }
}
