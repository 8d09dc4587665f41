// The audit trail, newest first, and its export. A row's sentence has ids only: a name may have changed since.
import { useId, useMemo, useState } from 'preact/hooks';
import type { AuditEvent } from '../../../codec/control/audit-api.ts';
import type { Id } from '../../../codec/ids.ts';
import { pagesOf } from '../../../codec/pages.ts';
import { nameWithId } from '../../../codec/text/display-name.ts';
import { DAY_MS } from '../../../codec/time.ts';
import { describeAudit } from '../../render/audit.ts';
import { plural } from '../../render/numbers.ts';
import { listOfNames, withRemovedMark } from '../../render/people.ts';
import { AUDIT_CSV_HEADER, auditCsvEnd, auditCsvLines } from '../../render/reports.ts';
import { rpc } from '../api/server.ts';
import { useAttempt, useRequest } from '../state/live.tsx';
import { accounts, displayNameOfPerson } from '../state/names.ts';
import { groups } from '../state/page-state.ts';
import { Dialog, DialogButton } from '../widgets/dialog.tsx';
import { Select } from '../widgets/fields.tsx';
import { formatWhen } from '../widgets/when.ts';
import { CsvLink, urlUntil } from './export-csv.tsx';
import { PagedList } from './pages.tsx';
import { matchingIds } from './typed-id.ts';

const PERIODS = { 7: 'The last 7 days', 31: 'The last 31 days', 366: 'The last year' };

interface Filter {
  readonly since: number | null;
  readonly user_id: Id | null;
  readonly group_id: Id | null;
}

/** What the text of a field selects. */
interface Choice {
  readonly id: Id | null;
  /** Why it selects nothing. */
  readonly problem?: string;
}

export function AuditTab() {
  const [days, setDays] = useState('');
  const since = useMemo(() => (days === '' ? null : Date.now() - Number(days) * DAY_MS), [days]);
  const [user, setUser] = useState<Choice>({ id: null });
  const [group, setGroup] = useState<Choice>({ id: null });
  const filter: Filter = { since, user_id: user.id, group_id: group.id };
  const problem = user.problem ?? group.problem;
  const groupNames = new Map(groups.value?.map(({ group_id, display_name }) => [group_id, display_name ?? null]));

  return (
    <>
      <div class="filters">
        <IdFilter text="User name" kind="account" known={accounts.value} onChange={setUser} />
        <IdFilter text="Group" kind="group" known={groupNames} onChange={setGroup} />
        <Select text="Period" value={days} options={[['', 'All'], ...Object.entries(PERIODS)]} onChange={setDays} />
        {!problem && (
          <DialogButton text="Export CSV">{(close) => <ExportDialog filter={filter} onClose={close} />}</DialogButton>
        )}
      </div>
      {problem ? (
        <p class="quiet none">{problem}</p>
      ) : (
        <PagedList
          query={JSON.stringify(filter)}
          load={(after) => rpc('operator_audit', { ...filter, after, newest_first: true })}
          rowsOf={(page) => page.events}
          columns={['Event', 'By', 'Address', 'Time']}
          empty="No events match these filters."
        >
          {(event, index) => <AuditRow key={index} event={event} />}
        </PagedList>
      )}
    </>
  );
}

interface IdFilterProps {
  readonly text: string;
  readonly kind: 'account' | 'group';
  /** The display name of each id. */
  readonly known: ReadonlyMap<string, string | null>;
  readonly onChange: (choice: Choice) => void;
}

/** A filter for an account or a group. It takes free text, since removed accounts and groups are in the trail too. */
function IdFilter({ text, kind, known, onChange }: IdFilterProps) {
  const list = useId();
  const [typed, setTyped] = useState('');
  const choose = (signal: AbortSignal) =>
    choiceOf(typed, kind, known).then((choice) => signal.aborted || onChange(choice));
  useRequest(choose, `${known.size} ${typed}`);

  return (
    <label>
      {text}
      <input
        list={list}
        maxLength={64}
        placeholder="All"
        autocapitalize="none"
        onInput={({ currentTarget }) => setTyped(currentTarget.value.trim())}
      />
      <datalist id={list}>
        {[...known].map(([id, name]) => (
          <option key={id} value={id} label={nameWithId(id, name)} />
        ))}
      </datalist>
    </label>
  );
}

async function choiceOf(typed: string, kind: IdFilterProps['kind'], known: IdFilterProps['known']): Promise<Choice> {
  if (typed === '') return { id: null };
  const ids = await matchingIds(typed, known, (id) => isInTrail(kind, id));
  if (ids.length === 1) return { id: ids[0]! };
  const problem =
    ids.length === 0
      ? `No ${kind} is called “${typed}”. For a removed ${kind}, type its id exactly.`
      : `Several ${kind}s are called “${typed}”: ${listOfNames(ids)}. Type one of these.`;
  return { id: null, problem };
}

/**
 * Reports whether the trail has events of this id. Also true if the request fails, so that the list retries and shows
 * the error.
 */
async function isInTrail(kind: IdFilterProps['kind'], id: Id): Promise<boolean> {
  const filter = { since: null, user_id: kind === 'account' ? id : null, group_id: kind === 'group' ? id : null };
  const page = await rpc('operator_audit', { ...filter, after: null }).catch(() => null);
  return page === null || page.events.length > 0;
}

function AuditRow({ event }: { event: AuditEvent }) {
  const { by, by_removed } = event;
  return (
    <tr>
      <td>{describeAudit(event)}</td>
      <td>{by && by_removed ? withRemovedMark(by, true) : (displayNameOfPerson(by) ?? by)}</td>
      <td class="brief">{event.address}</td>
      <td class="brief">{formatWhen(event.at)}</td>
    </tr>
  );
}

/** Exports the trail as CSV. The file is offered only once it is complete. */
function ExportDialog({ filter, onClose }: { filter: Filter; onClose: () => void }) {
  const [count, setCount] = useState(0);
  const { data: made, problem } = useAttempt(async (closed) => {
    const { parts, head } = await exportAudit(filter, setCount, closed);
    return { url: urlUntil(closed, parts), head };
  });

  return (
    <Dialog title="Export the audit trail" onClose={onClose}>
      {!made && !problem && <p>Reading {plural(count, 'row')} …</p>}
      {made && (
        <>
          <p>
            The file has {plural(count, 'row')}, with user names and IP addresses. Protect it as you would protect
            personnel records.
          </p>
          <p class="quiet">
            The file’s last line has this value, with which you can check that a later backup has the same history:{' '}
            <span class="hash">{made.head}</span>
          </p>
          <footer>
            <CsvLink report="audit" url={made.url} />
          </footer>
        </>
      )}
    </Dialog>
  );
}

/** Reads the trail into a CSV file. Each page becomes a Blob at once, which the browser may keep on its disk. */
async function exportAudit(filter: Filter, onCount: (count: number) => void, signal: AbortSignal) {
  const parts = [new Blob([AUDIT_CSV_HEADER])];
  let count = 0;
  let head = '';
  for await (const page of pagesOf((after) => rpc('operator_audit', { ...filter, after }, { signal }))) {
    parts.push(new Blob([auditCsvLines(page.events)]));
    count += page.events.length;
    onCount(count);
    head = page.head;
  }
  return { parts: [...parts, auditCsvEnd(head)], head };
}
