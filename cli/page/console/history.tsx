// What has happened lately, newest first. The operator reads their own groups as a member does, and gets only counts of
// the changes in other groups.
import { useMemo, useState } from 'preact/hooks';
import type { Id } from '../../../codec/ids.ts';
import { allRows } from '../../../codec/pages.ts';
import { DAY_MS } from '../../../codec/time.ts';
import type { Activity, ActivityPage } from '../../../codec/tracker/activity-rpc.ts';
import type { GroupChanges } from '../../../codec/tracker/operator-reports.ts';
import { ActivityFeed } from '../../render/activity-feed.ts';
import { describeBurst, PAGE_VERBS } from '../../render/bursts.ts';
import { listOfNames } from '../../render/people.ts';
import { describeChangeCounts, historyCsv } from '../../render/reports.ts';
import { rpc } from '../api/server.ts';
import { Loading } from '../state/live.tsx';
import { authorName, groupName } from '../state/names.ts';
import { hrefTo, ownGroups } from '../state/page-state.ts';
import { Select } from '../widgets/fields.tsx';
import { RecordTable } from '../widgets/table.tsx';
import { formatWhen } from '../widgets/when.ts';
import { ExportCsv } from './export-csv.tsx';
import { useLoaded } from './pages.tsx';

const PERIODS = { 1: 'The last 24 hours', 3: 'The last 3 days', 7: 'The last 7 days', 30: 'The last 30 days' };
/** Each poll takes one request for each group. */
const REFRESH_MS = 30_000;

export function HistoryTab() {
  const [days, setDays] = useState(1);
  const groupIds = ownGroups.value?.map(({ group_id }) => group_id);
  return (
    <>
      <div class="filters">
        <Select
          text="Period"
          value={`${days}`}
          options={Object.entries(PERIODS)}
          onChange={(value) => setDays(Number(value))}
        />
        {groupIds && <ExportCsv report="history" read={(signal) => readCsv(groupIds, days, signal)} />}
      </div>
      <h2>Your groups</h2>
      {groupIds ? <Changes key={`${days} ${groupIds}`} groupIds={groupIds} days={days} /> : <Loading problem={null} />}
      <OtherGroups key={`${days} ${groupIds}`} days={days} />
    </>
  );
}

function startOf(days: number): number {
  return Date.now() - days * DAY_MS;
}

function readCounts(since: number): Promise<GroupChanges[]> {
  return allRows('groups', (after) => rpc('operator_changes', { since, after }));
}

/** Reads every change of the period, oldest first, and then the counts of the other groups. */
async function readCsv(groupIds: readonly Id[], days: number, signal: AbortSignal): Promise<string> {
  const since = startOf(days);
  const events: (Activity & { group_id: Id })[] = [];
  for (const group_id of groupIds) {
    const query = { group_id, since, user_id: null, directory: '', after: null };
    let before: ActivityPage['next'] = null;
    do {
      const page: ActivityPage = await rpc('list_activity', { ...query, before }, { signal });
      events.push(...page.rows.map((row) => ({ ...row, group_id })));
      before = page.next;
    } while (before !== null);
  }
  events.reverse().sort((a, b) => a.at - b.at);
  return historyCsv(events, await readCounts(since));
}

function OtherGroups({ days }: { days: number }) {
  const { data: groups, problem } = useLoaded(() => readCounts(startOf(days)), null, REFRESH_MS);
  if (problem !== null) return <Loading problem={problem} />;
  if (!groups?.length) return null;
  return (
    <>
      <h2>Other groups</h2>
      <p class="quiet">
        You are not a member of these groups, so you see how many files have changed, but not their names. A move counts
        as one removal and one addition. To see who has gained or lost access in any group, open Audit.
      </p>
      <RecordTable columns={['Group', 'Files', 'Last change']}>
        {groups
          .toSorted((a, b) => b.last_at - a.last_at)
          .map((changes) => (
            <tr key={changes.group_id}>
              <td title={changes.group_id}>{changes.display_name ?? changes.group_id}</td>
              <td>{describeChangeCounts(changes)}</td>
              <td class="brief">{formatWhen(changes.last_at)}</td>
            </tr>
          ))}
      </RecordTable>
    </>
  );
}

function Changes({ groupIds, days }: { groupIds: readonly Id[]; days: number }) {
  const feeds = useMemo(() => {
    const query = { since: startOf(days), user_id: null, directory: '' };
    return groupIds.map(
      (group_id) => new ActivityFeed((range) => rpc('list_activity', { group_id, ...query, ...range })),
    );
  }, []);
  const load = async () => {
    const histories = [];
    for (const [index, feed] of feeds.entries())
      histories.push({ groupId: groupIds[index]!, ...(await feed.refresh()) });
    return histories;
  };
  const { data: histories, problem } = useLoaded(load, null, REFRESH_MS);
  if (histories === undefined || problem !== null) return <Loading problem={problem} />;

  const lines = histories.flatMap(({ groupId, lines }) => lines.map((line) => ({ groupId, ...line })));
  const busy = histories.filter(({ hasOlder }) => hasOlder).map(({ groupId }) => groupName(groupId));
  if (lines.length + busy.length === 0)
    return <p class="quiet none">Nothing has changed in your groups in this period.</p>;
  return (
    <>
      {busy.length > 0 && (
        <p class="quiet">
          For {listOfNames(busy)}, this list has only the latest changes. The earlier ones are in each group’s History.
        </p>
      )}
      <RecordTable columns={['Change', 'Group', 'Time']}>
        {lines
          .sort((a, b) => b.at - a.at)
          .map((line) => (
            <tr key={`${line.groupId} ${JSON.stringify(line.rows[0]!.key)}`}>
              <td>
                {authorName(line.user_id, line)} {describeBurst(line, line.isCut, PAGE_VERBS)}
              </td>
              <td>
                <a href={hrefTo('group', line.groupId, 'history')}>{groupName(line.groupId)}</a>
              </td>
              <td class="brief">{formatWhen(line.at)}</td>
            </tr>
          ))}
      </RecordTable>
    </>
  );
}
