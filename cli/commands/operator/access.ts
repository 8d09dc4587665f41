import * as Flags from '@oclif/core/flags';
import { requireId } from '../../../codec/ids.ts';
import { allRows } from '../../../codec/pages.ts';
import { throughText } from '../../../codec/tracker/following-text.ts';
import type { Access } from '../../../codec/tracker/operator-reports.ts';
import { GROUP_ERRORS } from '../../common/error-sets.ts';
import { LISTING_ERRORS, OperatorCommand } from '../../common/operator-command.ts';
import { CSV_FLAG, wantsCsv } from '../../input/report-flags.ts';
import { ACCESS_MARKS, accessCsv, accessMarksOf } from '../../render/reports.ts';
import { listTable } from '../../render/table.ts';

export default class OperatorAccess extends OperatorCommand<'operator access'> {
  static override description = `Lists who has access to which group, and in which role.

Each row counts the links and app passwords that the person has made in that group. A suspended or lapsed account keeps its roles, but has no access. A person without a group has one row too.`;
  static override examples = [
    'mt operator access',
    'mt operator access --group sales',
    'mt operator access --csv > access.csv',
  ];
  static override flags = {
    user: Flags.string({ helpValue: 'USER', description: 'Only this account' }),
    group: Flags.string({ helpValue: 'GROUP', description: 'Only this group' }),
    ...CSV_FLAG,
  };
  static override errors = [...LISTING_ERRORS, ...GROUP_ERRORS, 'NO_SUCH_MEMBER'] as const;

  override async run(): Promise<void> {
    const { flags } = await this.parseLine(OperatorAccess);
    const isCsv = wantsCsv(flags);
    const filter = {
      user_id: flags.user === undefined ? null : requireId('user', flags.user),
      group_id: flags.group === undefined ? null : requireId('group', flags.group),
    };
    const access = await allRows('access', (after) => this.rpc('operator_access', { ...filter, after }));

    if (isCsv) process.stdout.write(accessCsv(access));
    else this.printResult({ access }, () => tableOf(access));
    if (access.length === 0) this.note(`${filter.user_id} is not a member of ${filter.group_id}.`);
  }
}

function tableOf(access: readonly Access[]): string {
  return listTable(access, [
    { left: 'user', cell: (row) => row.user_id },
    { left: 'group', cell: (row) => row.group_id ?? '-' },
    { left: 'role', whole: true, cell: (row) => `${row.role ?? '-'} ${throughText(row.via)}`.trim() },
    { left: 'account', whole: true, cell: (row) => ACCESS_MARKS.filter((mark) => accessMarksOf(row)[mark]).join(', ') },
    { right: 'links', cell: (row) => row.links || '-' },
    { right: 'app passwords', cell: (row) => row.app_passwords || '-' },
  ]);
}
