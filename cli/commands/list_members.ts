import { followingLines, throughText } from '../../codec/tracker/following-text.ts';
import { withGuestMark } from '../../codec/tracker/guest-text.ts';
import { BaseCommand } from '../common/base-command.ts';
import { MEMBER_READ_ERRORS } from '../common/error-sets.ts';
import { groupArg } from '../input/arguments.ts';
import { namedTable, withDisplayNames } from '../render/named-table.ts';
import { memberStateOf } from '../render/people.ts';

export default class ListMembers extends BaseCommand<'list_members'> {
  static override description = 'Lists the members of a group and shows who is online. Only members can see this.';
  static override examples = ['mt list_members lab'];
  static override args = { group_id: groupArg };
  static override errors = MEMBER_READ_ERRORS;

  override async run(): Promise<void> {
    const { args } = await this.parseLine(ListMembers);
    const { members, follows, followed_by, excluded } = await this.rpc('list_members', { group_id: args.group_id });
    this.printResult({ members: withDisplayNames(members), follows, followed_by, excluded }, () =>
      namedTable(members, [
        { left: 'user', cell: (row) => row.user_id },
        {
          left: 'role',
          whole: true,
          cell: (row) => withGuestMark(row.role ?? (row.owner ? 'owner' : 'member'), row.guest),
        },
        { left: 'state', whole: true, cell: memberStateOf },
        ...(follows
          ? [{ left: 'access', cell: (row: (typeof members)[number]) => throughText(row.via) || 'direct' }]
          : []),
      ]),
    );
    for (const line of followingLines({ follows, followed_by, excluded })) this.note(line);
  }
}
