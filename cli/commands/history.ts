import { setTimeout as sleep } from 'node:timers/promises';
import * as Flags from '@oclif/core/flags';
import { MtError, nullOn } from '../../codec/errors.ts';
import { fileNameOfPath, parentOf, pathOfFileName } from '../../codec/group-path.ts';
import { fileArgument } from '../../codec/system/base/shell-word.ts';
import { HISTORY_START } from '../../codec/tracker/file-reads.ts';
import type { ControlParams, ControlResult } from '../client/control-client.ts';
import { BaseCommand } from '../common/base-command.ts';
import { MEMBER_READ_ERRORS } from '../common/error-sets.ts';
import { groupArg, hasFlag, optionalArg, positionalsOf } from '../input/arguments.ts';
import { didYouMean } from '../input/did-you-mean.ts';
import { entryExists, isAtOrBelow, withPath } from '../input/group-paths.ts';
import { CSV_FLAG, joinSince, readSince, SINCE_FLAG, wantsCsv } from '../input/report-flags.ts';
import { type Burst, burstsOf } from '../render/bursts.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { historyCsv, historySentence } from '../render/reports.ts';
import { formatTime, historyStartText } from '../render/units.ts';

type Page = ControlResult<'history'>;
type GroupEvent = Page['events'][number] & { group_id: string };

const FOLLOW_MS = 1_000;

export default class History extends BaseCommand<'history'> {
  static override description = `Shows the history of a group, oldest first. Only members can see it.

The history says who published, replaced, renamed, restored or removed a file, and who joined or left. The trackers keep it for 30 days.

Many changes in a row are shown as one line. That line ends with the revision before those changes, which you can give to mt rewind. --json lists every event, including fetches.

With --since and no group, the command shows the history of all your groups.`;
  static override examples = [
    'mt history lab',
    { description: 'In all your groups:', command: 'mt history --since yesterday 6pm' },
    { description: 'Of one file:', command: 'mt history lab report.pdf' },
    { description: 'Keep printing new events, until Ctrl-C:', command: 'mt history lab --follow' },
  ];
  static override args = {
    group_id: groupArg,
    file_name: optionalArg('Only what happened to this file, or in this directory'),
  };
  static override flags = {
    ...SINCE_FLAG,
    ...CSV_FLAG,
    fetches: Flags.boolean({ description: 'Also show who fetched files' }),
    follow: Flags.boolean({ description: 'Keep printing new events; with --json one document a line' }),
  };
  static override errors = [...MEMBER_READ_ERRORS, 'INVALID_ARGUMENT'] as const;

  override readonly onlyStreams = true;

  override async run(): Promise<void> {
    this.argv = joinSince(this.argv);
    const words = positionalsOf(this.argv, { ...History.flags, ...BaseCommand.baseFlags });
    if (words.length === 0 && hasFlag(this.argv, '--since')) return this.#showAllGroups();

    const { args, flags } = await this.parseLine(History);
    const isCsv = wantsCsv(flags);
    if (isCsv && flags.follow) throw new MtError('USAGE', 'Give either --csv or --follow');
    const since = flags.since === undefined ? undefined : await this.#readSince(flags.since);
    const { group_id } = args;
    const options = { allowTop: true, includeRemoved: true };
    const typed = args.file_name === undefined ? null : await this.readPath(group_id, args.file_name, options);
    const path = typed?.path ?? '';

    // The note about fetches without names needs the events outside the directory.
    const isNarrow = path !== '' && !flags.fetches;
    let hasUnnamed = false;
    const read = async (file_name: string | null, after: string | null): Promise<Page> => {
      const optional = {
        ...(since !== undefined && { since }),
        ...(isNarrow && file_name === null && { within: fileNameOfPath(path) }),
      };
      // The trackers select one file's events. For a large directory, they send all.
      const isAll = path === '' || file_name !== null;
      return this.#readAll({ group_id, file_name, after, ...optional }, (event) => {
        hasUnnamed ||= event.files !== undefined;
        return isAll || isAtOrBelow(withPath(event).path ?? '', path);
      });
    };

    let file_name = typed === null || typed.isDirectory ? null : typed.fileName;
    let page = await read(file_name, HISTORY_START);
    if (file_name !== null && page.events.length === 0) {
      // The path may be a directory that was typed without its slash.
      file_name = null;
      page = await read(null, HISTORY_START);
    }
    const linesOf = (events: Page['events']): string[] =>
      burstsOf(shownOf(events, flags)).map((burst) => lineOf(burst));

    const { events: first, history_since = null } = page;
    if (history_since !== null && history_since > (since ?? 0)) this.note(historyStartText(group_id, history_since));
    if (first.length === 0) await this.#explainNothing(group_id, path, since);
    else if (linesOf(first).length === 0) this.note('There are only fetches. Show them with --fetches.');
    if (flags.fetches && path !== '' && hasUnnamed)
      this.note(
        `Some fetches of large batches were counted without their names. They show in: mt history ${group_id} --fetches`,
      );
    if (flags.fetches)
      this.note('Downloads through a link, or of the whole group as one ZIP file, are only in the audit trail.');
    if (isCsv)
      return void process.stdout.write(historyCsv(shownOf(first, flags).map((event) => ({ group_id, ...event }))));
    if (!flags.follow)
      return this.printResult({ events: first.map(jsonRowOf), history_since }, () => linesOf(first).join('\n'));

    for (;;) {
      const { events } = page;
      const lines = this.globals.json ? events.map((event) => this.jsonOf(jsonRowOf(event))) : linesOf(events);
      if (lines.length > 0) process.stdout.write(`${lines.join('\n')}\n`);
      await sleep(FOLLOW_MS);
      page = await read(file_name, page.cursor);
    }
  }

  /** Shows the events since a time in all of the user's groups. */
  async #showAllGroups(): Promise<void> {
    const { flags } = await this.parseLine(HistoryOfAllGroups);
    const isCsv = wantsCsv(flags);
    if (flags.follow) throw new MtError('USAGE', '--follow needs a group');
    const since = await this.#readSince(flags.since!);
    const { groups } = await this.rpc('list_groups', {});
    const own = groups.filter(({ standing }) => standing === 'owner' || standing === 'member');

    const histories: GroupEvent[][] = [];
    let history_since: number | null = null;
    for (const { group_id } of own) {
      const page = await this.#readAll({ group_id, file_name: null, after: HISTORY_START, since }, () => true).catch(
        nullOn('FORBIDDEN', 'NOT_MEMBER', 'NO_SUCH_GROUP'),
      );
      if (page === null) {
        this.warning(`${group_id} is left out, because this computer may no longer read it.`, { isUrgent: true });
        continue;
      }
      histories.push(page.events.map((event) => ({ group_id, ...event })));
      const start = page.history_since ?? null;
      if (start !== null) history_since = Math.max(history_since ?? 0, start);
      if (start !== null && start > since) this.note(historyStartText(group_id, start));
    }

    const events = histories.flat().sort((a, b) => a.at - b.at);
    const shown = shownOf(events, flags);
    if (own.length === 0) this.note('You are not in any group yet.');
    else if (events.length === 0) this.note(`Nothing has happened in your groups since ${formatTime(since)}.`);
    else if (shown.length === 0) this.note('There are only fetches. Show them with --fetches.');
    if (isCsv) return void process.stdout.write(historyCsv(shown));
    this.printResult({ events: events.map(jsonRowOf), history_since }, () => {
      const bursts = histories.flatMap((history) => burstsOf(shownOf(history, flags))).sort((a, b) => a.at - b.at);
      const width = bursts.reduce((most, { rows }) => Math.max(most, rows[0]!.group_id.length), 0);
      return bursts.map((burst) => lineOf(burst, `${burst.rows[0]!.group_id.padEnd(width)}  `)).join('\n');
    });
  }

  /** Reads the wanted events of all pages. */
  async #readAll(query: ControlParams<'history'>, isWanted: (event: Page['events'][number]) => boolean): Promise<Page> {
    const pages: Page['events'][] = [];
    for (let { after } = query; ;) {
      const page = await this.rpc('history', { ...query, after, ...(!this.globals.json && { revisions: true }) });
      pages.push(page.events.filter(isWanted));
      if (!page.more) return { ...page, events: pages.flat() };
      after = page.cursor;
    }
  }

  /** An age counts by the trackers' clock, which dates the events. */
  async #readSince(typed: string): Promise<number> {
    return readSince(typed, (await this.rpc('tracker_time', {})).now);
  }

  /** Explains an empty history. That is not an error, since scripts may query a file before it is published. */
  async #explainNothing(groupId: string, path: string, since: number | undefined): Promise<void> {
    const period = since === undefined ? null : ` since ${formatTime(since)}`;
    if (path === '') return this.note(`Nothing has happened${period ?? ' yet'}.`);
    const shown = escapeForTerminal(path);
    const context = { groupId, roots: [], rpc: this.rpc, includeRemoved: true };
    if (await entryExists(path, context)) {
      return this.note(`The history that the trackers keep has no event for ${shown}${period ?? ''}.`);
    }
    const { files } = await this.rpc('list_files', { group_id: groupId });
    const paths = files.map(({ file_name }) => pathOfFileName(file_name));
    const near = didYouMean(path, [...new Set([...paths, ...paths.map(parentOf)])]);
    const advice = near ? ` Did you mean: mt history ${groupId} ${fileArgument(near)}` : '';
    this.warning(escapeForTerminal(`${groupId} has no file or directory ${path}.${advice}`));
  }
}

/** The command line without a group, which `parseLine` would otherwise infer. */
class HistoryOfAllGroups extends History {
  static override args = {} as typeof History.args;
}

function shownOf<E extends Page['events'][number]>(events: readonly E[], { fetches }: { fetches: boolean }): E[] {
  return events.filter(({ type }) => fetches || type !== 'fetched');
}

/** Returns an event as --json prints it. Only the text output requests revisions. */
function jsonRowOf<E extends Page['events'][number]>({ revision: _, ...event }: E) {
  return withPath(event);
}

function lineOf(burst: Burst, groupColumn = ''): string {
  const before = burst.rewindTo === null ? '' : `  [before: r${burst.rewindTo}]`;
  return `${formatTime(burst.at)}  ${groupColumn}${escapeForTerminal(historySentence(burst))}${burst.count > 1 ? before : ''}`;
}
