import { requireId } from '../../codec/ids.ts';
import { departmentInvitationsWarning } from '../../codec/tracker/following-text.ts';
import { withGuestMark } from '../../codec/tracker/guest-text.ts';
import { BaseCommand } from '../common/base-command.ts';
import { GROUP_ERRORS, READ_ERRORS } from '../common/error-sets.ts';
import { optionalArg } from '../input/arguments.ts';
import { groupIdsOf } from '../render/people.ts';
import { listTable } from '../render/table.ts';
import { formatTime } from '../render/units.ts';

export default class Invitations extends BaseCommand<'invitations'> {
  static override description =
    'Lists your invitations that still work. mt invite shows each code only once, and nobody keeps it.';
  static override examples = ['mt invitations', 'mt invitations lab'];
  static override args = {
    group_id: optionalArg('All invitations into this group, of which you are the owner or an admin'),
  };
  static override errors = [...READ_ERRORS, ...GROUP_ERRORS, 'NOT_OWNER'] as const;

  override async run(): Promise<void> {
    const { args } = await this.parseLine(Invitations);
    const group_id = args.group_id === undefined ? null : requireId('group', args.group_id);
    const { invitations, department_invitations } = await this.rpc('list_invitations', { group_id });
    if (department_invitations) this.note(departmentInvitationsWarning(department_invitations));
    else if (invitations.length === 0) this.note('There are none. Invite somebody with: mt invite <group_id>');
    const rows = invitations.map((row) => ({ ...row, group_ids: groupIdsOf(row) }));
    this.printResult({ invitations: rows, department_invitations }, () =>
      listTable(invitations, [
        { left: 'invitation', cell: (row) => row.invitation_id },
        { left: 'group', cell: (row) => withGuestMark(groupIdsOf(row).join(',') || '-', row.guest) },
        { right: 'uses left', cell: (row) => row.uses_left },
        { left: 'until', cell: (row) => (row.paused ? 'paused' : formatTime(row.expires_at)) },
        { left: 'by', spare: 1, cell: (row) => row.user_id },
      ]),
    );
  }
}
