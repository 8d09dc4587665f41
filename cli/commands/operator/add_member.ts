import * as Flags from '@oclif/core/flags';
import { MtError } from '../../../codec/errors.ts';
import { requireId } from '../../../codec/ids.ts';
import { alsoLines, followWarnings } from '../../../codec/tracker/following-text.ts';
import { withGuestMark } from '../../../codec/tracker/guest-text.ts';
import { FOLLOW_FLAGS, followedLines, keptText, readFollow } from '../../common/following.ts';
import { MEMBERSHIP_ERRORS, OperatorCommand, OTP_FLAG } from '../../common/operator-command.ts';
import { explicitGroupArg, optionalArg } from '../../input/arguments.ts';
import { additionLines } from '../../render/additions.ts';
import { GUEST_ACCESS_TEXT } from '../../render/guests.ts';

export default class OperatorAddMember extends OperatorCommand<'operator add_member'> {
  static override description = `Adds accounts to any group, or gives one member another role.

If you name several people, those who are already members keep their roles. If one name is refused, nobody is added. The group's history shows each addition, even if you add yourself.

With --from sales --follow, the group follows sales: people are added and removed as they join and leave sales. The command asks first. Without a terminal, it needs --yes. For an example, see: mt help people/a-project-follows-a-department`;
  static override examples = [
    'mt operator add_member sales bob cat',
    'mt operator add_member sales cat --role owner',
    'mt operator add_member lab --from sales --follow',
  ];
  static override args = { group_id: explicitGroupArg, user_id: optionalArg('One or more users', { multiple: true }) };
  static override flags = {
    role: Flags.option({
      description: 'Without it: member',
      options: ['reader', 'member', 'admin', 'owner'] as const,
    })(),
    from: Flags.string({ description: 'With --follow: the group to follow', helpValue: 'GROUP' }),
    ...FOLLOW_FLAGS,
    ...OTP_FLAG,
  };
  static override errors = [...MEMBERSHIP_ERRORS, 'ALREADY_MEMBER', 'TOO_LARGE', 'NEEDS_ATTENTION'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(OperatorAddMember);
    const { group_id } = args;
    const user_ids = (args.user_id ?? []).map((typed) => requireId('user', typed));
    // Here --yes is only for following, and an addition has no such field.
    const code = { otp: flags.otp };
    const following = readFollow(group_id, user_ids, flags);
    if (following) {
      const request = { ...following, as_operator: true };
      const plan = await this.rpc('follow_group', { ...request, dry_run: true });
      await this.confirm(followWarnings(plan, following), `Make ${group_id} follow ${following.from}?`);
      const done = await this.change('follow_group', request, { ...code, yes: true });
      return this.done(
        { group_id, from: following.from, role: following.role, ...done },
        followedLines(following, done).join('\n'),
      );
    }
    if (user_ids.length === 0 || flags.from !== undefined)
      throw new MtError(
        'USAGE',
        'Name somebody to add, or a group with --from and --follow',
        'See: mt help operator add_member',
      );

    if (flags.stay) {
      const { role = 'member' } = flags;
      if (role === 'owner') throw new MtError('USAGE', 'An owner always stays', 'Leave out --stay.');
      const member = { group_id, user_id: user_ids[0]! };
      const kept = await this.change('operator_keep_member', { ...member, role }, code);
      return this.done({ ...member, ...kept }, keptText(member, kept));
    }
    if (user_ids.length > 1) {
      const { role = 'member' } = flags;
      if (role === 'owner') throw new MtError('INVALID_ARGUMENT', 'A group has one owner', 'Give one name.');
      const additions = await this.change('operator_add_members', { group_id, user_ids, role }, code);
      this.done({ group_id, ...additions }, additionLines(additions).join('\n'));
      if (additions.added.some(({ guest }) => guest)) this.note(GUEST_ACCESS_TEXT);
      return;
    }

    const user_id = user_ids[0]!;
    const request = { group_id, user_id, ...(flags.role && { role: flags.role }) };
    const added = await this.change('operator_add_member', request, code);
    this.done(
      added,
      [`${withGuestMark(user_id, added.guest)} is in ${group_id} now, as ${added.role}.`, ...alsoLines(added)].join(
        '\n',
      ),
    );
    if (added.guest) this.note(GUEST_ACCESS_TEXT);
  }
}
