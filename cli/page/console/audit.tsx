// The audit trail, newest first, and its export. A row's sentence has ids only: a name may have changed since.
import { useEffect, useId, useState } from 'preact/hooks';
import type { AuditEvent } from '../../../codec/control/audit-api.ts';
import { AUDIT_CSV_HEADER, auditCsvEnd, auditCsvLines, describeAudit } from '../../render/audit.ts';
import { plural } from '../../render/numbers.ts';
import { ask } from '../api/server.ts';
import { accounts, displayNameOfPerson, groupLabel, personLabel } from '../state/names.ts';
import { groups } from '../state/store.ts';
import { Dialog, DialogButton } from '../widgets/dialog.tsx';
import { attempt } from '../widgets/notices.tsx';
import { Details, PagedList } from './pages.tsx';

const DAY_MS = 86_400_000;
const PERIODS = { 7: 'The last 7 days', 31: 'The last 31 days', 366: 'The last year' };
const TIME = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeStyle: 'short' });

interface Filter {
  readonly since: number | null;
  readonly user_id: string | null;
  readonly group_id: string | null;
}

export function AuditTab() {
  const [filter, setFilter] = useState<Filter>({ since: null, user_id: null, group_id: null });
  const load = async (after: string | null) => {
    const { events, next } = await ask('operator_audit', { ...filter, after, newest_first: true });
    return { rows: events.map((event, at) => ({ event, key: `${after} ${at}` })), next };
  };
  return (
    <>
      <div class="filters">
        <Filters filter={filter} onChange={setFilter} />
        <DialogButton text="Export CSV">{(close) => <ExportDialog filter={filter} onClose={close} />}</DialogButton>
      </div>
      <PagedList query={JSON.stringify(filter)} load={load} empty="No events match these filters.">
        {({ event, key }) => <AuditRow key={key} event={event} />}
      </PagedList>
    </>
  );
}

/** The account and the group are typed, since those that were removed are in the trail too. */
function Filters({ filter, onChange }: { filter: Filter; onChange: (filter: Filter) => void }) {
  const since = (days: string) => (days === '' ? null : Date.now() - Number(days) * DAY_MS);
  const groupIds = (groups.value ?? []).map(({ group_id }) => group_id);
  return (
    <>
      <IdFilter
        text="User name"
        known={[...accounts.value.keys()]}
        labelOf={personLabel}
        onChange={(user_id) => onChange({ ...filter, user_id })}
      />
      <IdFilter
        text="Group’s id"
        known={groupIds}
        labelOf={groupLabel}
        onChange={(group_id) => onChange({ ...filter, group_id })}
      />
      <label>
        Period
        <select onChange={({ currentTarget }) => onChange({ ...filter, since: since(currentTarget.value) })}>
          <option value="">All</option>
          {Object.entries(PERIODS).map(([days, text]) => (
            <option key={days} value={days}>
              {text}
            </option>
          ))}
        </select>
      </label>
    </>
  );
}

interface IdFilterProps {
  readonly text: string;
  readonly known: readonly string[];
  readonly labelOf: (id: string) => string;
  readonly onChange: (id: string | null) => void;
}

function IdFilter({ text, known, labelOf, onChange }: IdFilterProps) {
  const list = useId();
  // What cannot be an id would be refused as a malformed request.
  const take = ({ value }: HTMLInputElement) =>
    onChange(value.replace(/[^\w.-]/g, '').replace(/^[^A-Za-z0-9]+/, '') || null);
  return (
    <label>
      {text}
      <input
        list={list}
        maxLength={64}
        placeholder="All"
        autocapitalize="none"
        onInput={({ currentTarget }) => take(currentTarget)}
      />
      <datalist id={list}>
        {known.map((id) => (
          <option key={id} value={id} label={labelOf(id)} />
        ))}
      </datalist>
    </label>
  );
}

function AuditRow({ event }: { event: AuditEvent }) {
  return (
    <li>
      <span class="name sentence">
        {describeAudit(event)}
        <Details parts={[TIME.format(event.at), displayNameOfPerson(event.by), event.address]} />
      </span>
    </li>
  );
}

/** The file is offered only once it is whole. */
function ExportDialog({ filter, onClose }: { filter: Filter; onClose: () => void }) {
  const [count, setCount] = useState(0);
  const [made, setMade] = useState<{ url: string; head: string } | 'failed' | null>(null);
  useEffect(() => {
    const closed = new AbortController();
    const make = async () => {
      const { file, head } = await exportAudit(filter, setCount, closed.signal);
      const url = URL.createObjectURL(file);
      // A download that has begun keeps its file.
      closed.signal.addEventListener('abort', () => URL.revokeObjectURL(url));
      setMade({ url, head });
    };
    void attempt(make).then((isMade) => isMade || setMade('failed'));
    return () => closed.abort();
  }, []);
  return (
    <Dialog title="Export the audit trail" onClose={onClose}>
      {made === null && <p>Reading {plural(count, 'row')} …</p>}
      {made !== null && made !== 'failed' && (
        <>
          <p>
            The file has {plural(count, 'row')}, with user names and IP addresses. Protect it as you would protect
            personnel records.
          </p>
          <p class="quiet">
            Its last line lets you check that a later backup has the same history: <span class="hash">{made.head}</span>
          </p>
          <footer>
            <a class="quiet-button" href={made.url} download={`audit-${new Date().toISOString().slice(0, 10)}.csv`}>
              Download
            </a>
          </footer>
        </>
      )}
    </Dialog>
  );
}

/** Each page becomes a Blob at once, which the browser may keep on its disk. */
async function exportAudit(filter: Filter, onCount: (count: number) => void, signal: AbortSignal) {
  const parts = [new Blob([AUDIT_CSV_HEADER])];
  let count = 0;
  let after: string | null = null;
  for (;;) {
    const page: { events: AuditEvent[]; next: string | null; head: string } = await ask(
      'operator_audit',
      { ...filter, after },
      { signal },
    );
    parts.push(new Blob([auditCsvLines(page.events)]));
    count += page.events.length;
    onCount(count);
    after = page.next;
    if (after === null)
      return { file: new Blob([...parts, auditCsvEnd(page.head)], { type: 'text/csv' }), head: page.head };
  }
}
