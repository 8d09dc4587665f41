import * as Flags from '@oclif/core/flags';
import { MtError } from '../../codec/errors.ts';
import { requireId } from '../../codec/ids.ts';
import { alsoLines, followWarnings } from '../../codec/tracker/following-text.ts';
import { withGuestMark } from '../../codec/tracker/guest-text.ts';
import { addedRoleSchema } from '../../codec/tracker/people-api.ts';
import type { ControlParams } from '../client/control-client.ts';
import { BaseCommand } from '../common/base-command.ts';
import { MEMBER_CHANGE_ERRORS } from '../common/error-sets.ts';
import { FOLLOW_FLAGS, followedLines, keptText, readFollow } from '../common/following.ts';
import { explicitGroupArg, optionalArg } from '../input/arguments.ts';
import { additionLines } from '../render/additions.ts';
import { GUEST_ACCESS_TEXT } from '../render/guests.ts';

export default class AddMember extends BaseCommand<'add_member'> {
  static override description = `Adds people who have an account to a group. The owner and admins can do this.

Each person becomes a member at once, and sees who added them. If one name is refused, nobody is added. Somebody without an account needs an invitation: mt invite.

--from sales adds the people who are in the group sales now. Later changes to sales have no effect.

--from sales --follow makes this group follow sales. Whoever joins sales later joins this group too, and whoever leaves sales is removed from this group. Only this group's owner can start that, and they must also be the owner or an admin of sales. The command asks first. Without a terminal, it needs --yes. For an example, see: mt help people/a-project-follows-a-department

--stay makes one person a direct member, who stays in this group after leaving sales.

On a server where anybody can create an account, you cannot add somebody who has not asked to join. The server's operator can, with mt trackerd groups add_member.`;
  static override examples = [
    'mt add_member lab bob cat',
    'mt add_member lab dan --role reader',
    'mt add_member lab --from sales',
    'mt add_member lab --from sales --follow',
    'mt add_member lab bob --stay',
  ];
  static override args = {
    group_id: explicitGroupArg,
    user_id: optionalArg('One or more users', { multiple: true }),
  };
  static override flags = {
    role: Flags.option({
      description: 'A reader changes nothing, and an admin manages the group',
      options: addedRoleSchema.options,
      default: 'member' as const,
    })(),
    from: Flags.string({
      description:
        'Add everybody of this group of yours, except guests and suspended or lapsed accounts. Its readers stay readers',
      helpValue: 'GROUP',
    }),
    ...FOLLOW_FLAGS,
  };
  static override errors = [
    ...MEMBER_CHANGE_ERRORS,
    'NO_SUCH_MEMBER',
    'ALREADY_MEMBER',
    'NOT_OWNER',
    'TOO_LARGE',
    'NEEDS_ATTENTION',
    'INVALID_ARGUMENT',
    'FORBIDDEN',
    'PROTOCOL_VERSION',
  ] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(AddMember);
    const { group_id } = args;
    const user_ids = (args.user_id ?? []).map((typed) => requireId('user', typed));
    const from = flags.from === undefined ? null : requireId('group', flags.from);
    const { role } = flags;
    const following = readFollow(group_id, user_ids, flags);
    if (following) {
      const plan = await this.rpc('follow_group', { ...following, dry_run: true });
      await this.confirm(followWarnings(plan, following), `Make ${group_id} follow ${from}?`);
      const done = await this.rpc('follow_group', { ...following, yes: true });
      return this.done(
        { group_id, from: following.from, role: following.role, ...done },
        followedLines(following, done).join('\n'),
      );
    }
    if (flags.stay) {
      const member = { group_id, user_id: user_ids[0]! };
      const kept = await this.rpc('keep_member', { ...member, role });
      return this.done({ ...member, ...kept }, keptText(member, kept));
    }
    if (from === null && user_ids.length === 0)
      throw new MtError('USAGE', 'Name somebody to add, or a group with --from', 'See: mt help add_member');
    if (from === null && user_ids.length === 1) return await this.#addOne({ group_id, user_id: user_ids[0]!, role });

    const additions = await this.rpc('add_members', { group_id, user_ids, from, role });
    this.done({ group_id, ...additions }, additionLines(additions).join('\n'));
    if (additions.added.some(({ guest }) => guest)) this.note(GUEST_ACCESS_TEXT);
  }

  async #addOne({ group_id, user_id, role }: ControlParams<'add_member'>): Promise<void> {
    const added = await this.rpc('add_member', { group_id, user_id, role });
    this.done(
      { group_id, user_id, role, ...added },
      [
        `${withGuestMark(user_id, added.guest)} is now ${role === 'admin' ? 'an' : 'a'} ${role} of ${group_id}.`,
        ...alsoLines(added),
      ].join('\n'),
    );
    if (added.guest) this.note(GUEST_ACCESS_TEXT);
  }
}
