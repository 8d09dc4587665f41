import { once } from 'node:events';
import * as Flags from '@oclif/core/flags';
import type { AuditEvent } from '../../../codec/control/audit-api.ts';
import { type ErrorCode, MtError, withCommand } from '../../../codec/errors.ts';
import { requireId } from '../../../codec/ids.ts';
import { allRows, pagesOf } from '../../../codec/pages.ts';
import { GROUP_ERRORS } from '../../common/error-sets.ts';
import { LISTING_ERRORS, OperatorCommand } from '../../common/operator-command.ts';
import { CSV_FLAG, joinSince, readSince, SINCE_FLAG, wantsCsv } from '../../input/report-flags.ts';
import { describeAudit } from '../../render/audit.ts';
import { escapeForTerminal } from '../../render/escape.ts';
import { AUDIT_CSV_HEADER, auditCsvEnd, auditCsvLines } from '../../render/reports.ts';
import { formatTime } from '../../render/units.ts';

/** The text before the first page, of each page, and after the last. */
interface Format {
  readonly start: string;
  page(events: readonly AuditEvent[], isFirst: boolean): string;
  end(head: string): string;
}

const FORMATS: Readonly<Record<'text' | 'csv' | 'json', Format>> = {
  text: { start: '', page: (events) => events.map(lineOf).join(''), end: () => '' },
  csv: { start: AUDIT_CSV_HEADER, page: auditCsvLines, end: auditCsvEnd },
  json: {
    start: '{"events":[',
    page: (events, isFirst) => (isFirst ? '' : ',') + events.map((event) => JSON.stringify(event)).join(','),
    end: (head) => `],"head":${JSON.stringify(head)}}\n`,
  },
};

export default class OperatorAudit extends OperatorCommand<'operator audit'> {
  static override description = `Shows the audit trail, oldest first.

The trail has logins, every change of access, and downloads through the gateway. Paths are shown only in your own groups.

An export ends with the index and hash of the log's last entry. Give that value to mt trackerd verify --expect later, to check that the trackers still have the same history.`;
  static override examples = ['mt operator audit --since 7d --user bob', 'mt operator audit --csv > audit.csv'];
  static override flags = {
    ...SINCE_FLAG,
    user: Flags.string({ helpValue: 'USER', description: 'Only what this account did, or was done to it' }),
    group: Flags.string({ helpValue: 'GROUP', description: 'Only what concerns this group' }),
    ...CSV_FLAG,
  };
  static override errors = [...LISTING_ERRORS, ...GROUP_ERRORS, 'INVALID_ARGUMENT', 'NO_SUCH_MEMBER'] as const;

  override readonly onlyStreams = true;

  override async run(): Promise<void> {
    this.argv = joinSince(this.argv);
    const { flags } = await this.parseLine(OperatorAudit);
    const isCsv = wantsCsv(flags);
    const filter = {
      since: flags.since === undefined ? null : readSince(flags.since, Date.now()),
      user_id: flags.user === undefined ? null : requireId('user', flags.user),
      group_id: flags.group === undefined ? null : requireId('group', flags.group),
    };
    const format = FORMATS[this.globals.json ? 'json' : isCsv ? 'csv' : 'text'];
    let head: string | null = null;
    let count = 0;
    // Page by page, so that an export of any size takes little memory.
    for await (const page of pagesOf((after: string | null) => this.rpc('operator_audit', { ...filter, after }))) {
      if (page.events.length > 0)
        await write((count === 0 ? format.start : '') + format.page(page.events, count === 0));
      count += page.events.length;
      head = page.head;
    }
    if (count === 0) await this.#requireKnown(filter);
    await write((count === 0 ? format.start : '') + format.end(head!));
    if (format === FORMATS.text) this.note(count === 0 ? 'The audit trail has no such event.' : `Head: ${head}`);
  }

  /**
   * Throws if the filter's user or group does not exist. An empty result for a mistyped name would read as if nobody
   * had had access.
   */
  async #requireKnown({ user_id, group_id }: { user_id: string | null; group_id: string | null }): Promise<void> {
    const unknown = (code: ErrorCode, what: string, listing: string) =>
      new MtError(
        code,
        `There is no ${what} now, and this part of the audit trail has no event of it`,
        withCommand('List them with: ', `mt operator ${listing}`),
      );
    if (group_id !== null) {
      const groups = await allRows('groups', (after) => this.rpc('operator_groups', { after, part: group_id }));
      if (!groups.some((group) => group.group_id === group_id))
        throw unknown('NO_SUCH_GROUP', `group ${group_id}`, 'groups');
    }
    if (user_id !== null) {
      const people = await allRows('people', (after) => this.rpc('operator_people', { after, part: user_id }));
      if (!people.some((person) => person.user_id === user_id))
        throw unknown('NO_SUCH_MEMBER', `account ${user_id}`, 'people');
    }
  }
}

function lineOf(event: AuditEvent): string {
  const from = event.address === null ? '' : `, from ${event.address}`;
  return `${formatTime(event.at)}  ${escapeForTerminal(describeAudit(event) + from)}\n`;
}

async function write(text: string): Promise<void> {
  if (!process.stdout.write(text)) await once(process.stdout, 'drain');
}
