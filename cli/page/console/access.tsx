// Who has access to which group, and in which role.

import { useState } from 'preact/hooks';
import type { Id } from '../../../codec/ids.ts';
import { allRows } from '../../../codec/pages.ts';
import { throughText } from '../../../codec/tracker/following-text.ts';
import type { Access } from '../../../codec/tracker/operator-reports.ts';
import { accessCsv } from '../../render/reports.ts';
import { rpc } from '../api/server.ts';
import { groupName } from '../state/names.ts';
import { hrefTo } from '../state/page-state.ts';
import { ExportCsv } from './export-csv.tsx';
import { FilterField, PagedList } from './pages.tsx';

export function AccessTab() {
  const [typed, setTyped] = useState('');
  const part = typed.trim();
  const readCsv = async (signal: AbortSignal) => {
    const filter = { user_id: null, group_id: null, part };
    return accessCsv(await allRows('access', (after) => rpc('operator_access', { ...filter, after }, { signal })));
  };
  return (
    <>
      <div class="filters">
        <FilterField text="Find a person or a group" value={typed} onInput={setTyped} />
        <ExportCsv report="access" read={readCsv} />
      </div>
      <AccessList userId={null} part={part} />
    </>
  );
}

/** Lists a person's roles, or everybody's if `userId` is null. */
export function AccessList({ userId, part = '' }: { userId: Id | null; part?: string }) {
  return (
    <PagedList
      query={`${userId} ${part}`}
      load={(after) => rpc('operator_access', { user_id: userId, group_id: null, part, after })}
      rowsOf={(page) => page.access}
      columns={[...(userId === null ? ['Person'] : []), 'Group', 'Role', 'Links', 'App passwords']}
      empty="No person or group matches your search."
    >
      {(row) => (
        <tr key={`${row.user_id}/${row.group_id}`}>
          {userId === null && <PersonCell row={row} />}
          <td title={row.group_id ?? undefined}>{row.group_name ?? row.group_id ?? 'In no group'}</td>
          <td class="brief">
            {row.role}
            {row.via && ` ${throughText(row.via, groupName)}`}
          </td>
          <td data-label="links:">{row.links || null}</td>
          <td data-label="app passwords:">{row.app_passwords || null}</td>
        </tr>
      )}
    </PagedList>
  );
}

function PersonCell({ row: { user_id, display_name, operator, guest, suspended_at, lapsed } }: { row: Access }) {
  return (
    <td title={user_id}>
      <a href={hrefTo('server', 'people', user_id)}>{display_name ?? user_id}</a>
      {operator && <span class="quiet"> operator</span>}
      {guest && <span class="quiet"> guest</span>} {suspended_at !== null && <span class="mark">Suspended</span>}
      {lapsed && <span class="mark">Lapsed</span>}
    </td>
  );
}
