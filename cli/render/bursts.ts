// Groups a group's history into bursts that people can read, for `mt history` and the page. It is pure.

import type * as v from 'valibot';
import { commonDirectoryOf, leafName, twinKeyOf } from '../../codec/group-path.ts';
import { getOrInsert } from '../../codec/maps.ts';
import { describeVisitor } from '../../codec/text/link-text.ts';
import type { HistoryType, historyEventEntries } from '../../codec/tracker/file-reads.ts';
import { plural } from './numbers.ts';
import { parentOf, pathOf as pathOfFileName } from './paths.ts';
import { listOfNames, withRemovedMark } from './people.ts';

/** The longest pause between two events of one burst. */
export const PAUSE_MS_MAX = 60_000;
/** The fewest files in a burst, unless they are one action. Fewer are listed one by one. */
const BURST_FILES_MIN = 4;
const DIRECTORIES_NAMED_MAX = 3;

export interface HistoryRow extends v.InferOutput<v.StrictObjectSchema<typeof historyEventEntries, undefined>> {
  /** The revision of the log entry. */
  readonly revision?: number | undefined;
  /**
   * The previous path. It is set only in the page's rows, where the trackers have joined the two events of a rename.
   */
  readonly renamed_from?: string | null;
  readonly is_directory?: boolean;
  /** Identifies a file's content. It too is set only in the page's rows. */
  readonly content_tag?: string | undefined;
  /** Equal for the page's rows of one action on a selection. */
  readonly action?: number | undefined;
}

/** A run of one user's history events of the same type, summarised as one line. */
export interface Burst<Row = HistoryRow> {
  /** One row for each change, oldest first. A move that replaced a file has two. */
  readonly rows: readonly Row[];
  /** Unix ms of its first event. */
  readonly at: number;
  readonly type: HistoryType | 'renamed';
  readonly user_id: string;
  readonly user_removed?: true | undefined;
  /** The number of distinct files; 1 for an event about no file. */
  readonly count: number;
  /**
   * The path of a single file, or the deepest directory that contains several ('' for the root). null: the event
   * concerns no file.
   */
  readonly path: string | null;
  /** For `renamed`: as `path`, before the rename. */
  readonly from: string | null;
  /** The version, if the burst concerns one file. */
  readonly version: number | null;
  /**
   * The revision just before the burst, to rewind to. null if the burst changed no file, or the daemon does not report
   * revisions.
   */
  readonly rewindTo: number | null;
  /** What `user_id` did to a member, or what the cluster key did to `user_id`. */
  readonly act?: string;
}

/** Groups rows into bursts. @param rows oldest first. @returns oldest first, by the start of each burst. */
export function burstsOf<Row extends HistoryRow>(rows: readonly Row[]): Burst<Row>[] {
  const singles = singlesOf(rows);
  const runs = runsOf(singles);
  const merged = new Map<Burst<Row>, Burst<Row> | null>();
  for (const run of runs) {
    const unnamed = run.reduce((sum, { path, count }) => sum + (path === '' ? count : 0), 0);
    const count = new Set(run.flatMap(({ path }) => path || [])).size + unnamed;
    if (count < (isOneAction(run) ? 2 : BURST_FILES_MIN)) continue;
    // An action's move onto an equal file shows only as a removal.
    const moves = run.filter(({ from }) => from !== null);
    const typical = moves.length > 0 ? moves : run;
    const path = commonDirectoryOf(typical.map((change) => change.path!));
    const from = moves.length === 0 ? null : commonDirectoryOf(run.map((change) => change.from ?? change.path!));
    const rows = run.flatMap((change) => change.rows);
    for (const change of run) merged.set(change, null);
    merged.set(run[0]!, { ...run[0]!, type: typical[0]!.type, count, path, from, version: null, rows });
  }
  return singles.flatMap((single) => (merged.has(single) ? (merged.get(single) ?? []) : single));
}

/** Reports whether these are the page's rows of deletions, or of moves to another directory, as a selection leaves. */
function isOneAction(run: readonly Burst[]): boolean {
  const { type, rows } = run[0]!;
  if (rows[0]!.action !== undefined) return true;
  if (rows[0]!.renamed_from === undefined) return false;
  return type === 'removed' || run.every(({ path, from }) => from !== null && parentOf(path!) !== parentOf(from));
}

/**
 * Joins the events of one user and type, also across other events. A burst is listed at its start, so it must not take
 * an event that depends on something in between: a change to the same file, or a restore, which may be a rewind.
 */
function runsOf<B extends Burst>(singles: readonly B[]): B[][] {
  const runs: B[][] = [];
  /** Indexes of runs: the open one of each user and type, and the one that last changed each path. */
  const open = new Map<string, number>();
  const lastChange = new Map<string, number>();
  const keyOf = ({ user_id, user_removed, type, rows, path }: Burst): string => {
    if (rows[0]!.action !== undefined) return `${user_id} action ${rows[0]!.action}`;
    if (isVersionPurge(rows[0]!)) return `${user_id} purged versions`;
    // The page's moves to another directory are another action, with its own undo.
    const isMove = type === 'renamed' && rows[0]!.renamed_from !== undefined;
    return `${withRemovedMark(user_id, user_removed)} ${type} ${isMove ? parentOf(path!) : (rows[0]!.visitor_name ?? '')}`;
  };

  for (const single of singles) {
    const paths = single.type === 'fetched' ? [] : [single.path, single.from].filter((path) => path !== null);
    const earlier = paths.flatMap((path) => lastChange.get(path) ?? []);
    let index = single.path === null ? undefined : open.get(keyOf(single));
    if (index === undefined || single.at - runs[index]!.at(-1)!.at > PAUSE_MS_MAX || Math.max(...earlier) > index) {
      // The removals of a rewind's own log entry stay open.
      for (const [key, other] of single.type === 'restored' ? open : []) {
        if (runs[other]![0]!.rewindTo !== single.rewindTo) open.delete(key);
      }
      index = runs.push([]) - 1;
      open.set(keyOf(single), index);
    }
    runs[index]!.push(single);

    // Another run that changed one of these paths is closed, so that the lines stay in the order of the changes.
    for (const other of earlier) {
      const key = keyOf(runs[other]![0]!);
      if (other !== index && open.get(key) === other) open.delete(key);
    }
    for (const path of paths) lastChange.set(path, index);
  }
  return runs;
}

/**
 * Describes a burst, to follow the user's name: `removed 254 files in Papers/`. Paths are not escaped.
 * @param isCut the burst may have more files than were read.
 * @param verbs replace the default verbs.
 */
export function describeBurst(burst: Burst, isCut = false, verbs: typeof VERBS = {}): string {
  return describeChange(burst, isCut, verbs) + fromVisitor(burst.rows[0]!);
}

/** Returns the end of a sentence about an upload through a link; '' if its visitor gave no name. */
export function fromVisitor({ visitor_name }: Pick<HistoryRow, 'visitor_name'>): string {
  return visitor_name === undefined ? '' : `, from ${describeVisitor(visitor_name)}`;
}

/** Reports whether the row is a purge that has left its file in the group. */
function isVersionPurge({ type, version }: HistoryRow): boolean {
  return type === 'purged' && Boolean(version);
}

function describeChange(burst: Burst, isCut: boolean, verbs: typeof VERBS): string {
  const { type, count, path, from, act, rows, version } = burst;
  if (act !== undefined) return act;

  const verb = verbs[type] ?? VERBS[type] ?? type;
  if (isVersionPurge(rows[0]!)) {
    if (count === 1) return `purged the versions of ${path} before version ${version}`;
    return `purged earlier versions of ${count} files${whereOf(burst)}`;
  }
  const isAboutLink = type === 'linked' || type === 'unlinked';
  // The trackers' activity queries leave out the path of a purge.
  if (path === null && type === 'purged') return 'deleted something for good';
  // A link without a path shows the group's root. Other events without one, such as joining, need no object.
  if (path === null) return isAboutLink ? `${verb} the whole group` : verb;
  if (count === 1 && from !== null) return `${verb} ${from} to ${path}`;
  if (count === 1) return `${verb} ${path}${version === null || version === 1 ? '' : ` (version ${version})`}`;

  const files = `${isCut ? 'at least ' : ''}${count} ${rows.some(({ is_directory }) => is_directory) ? 'items' : 'files'}`;
  if (from !== null && from !== path) return `moved ${files} from ${directoryText(from)} to ${directoryText(path)}`;
  return `${isAboutLink ? verb.replace('a link', 'links') : verb} ${files}${whereOf(burst)}`;
}

function directoryText(path: string): string {
  return path === '' ? 'the top directory' : `${path}/`;
}

/** Names a burst's directory, or if they have only the root in common, those with most of its files. */
function whereOf({ type, path, rows }: Burst): string {
  if (path !== '') return ` in ${path}/`;
  // The files of a large fetch have no names.
  if (type === 'fetched') return '';

  const paths = new Set(rows.flatMap(({ file_name }) => (file_name === null ? [] : pathOfFileName(file_name))));
  const branches = new Map<string, string[]>();
  for (const entry of paths)
    getOrInsert(branches, entry.slice(0, Math.max(0, entry.indexOf('/'))), () => []).push(entry);
  // A directory that went with its files does not make the root a place of change.
  if (branches.get('')?.every((entry) => branches.has(entry))) branches.delete('');

  const largestFirst = [...branches.values()].sort((a, b) => b.length - a.length);
  const names = largestFirst
    .slice(0, DIRECTORIES_NAMED_MAX)
    .map((entries) => directoryText(commonDirectoryOf(entries)));
  const otherCount = branches.size - names.length;
  if (otherCount > 0) names.push(plural(otherCount, 'other directory', 'other directories'));
  return ` in ${listOfNames(names)}`;
}

/** The page's verbs, where those of `mt history` differ from the page's buttons. */
export const PAGE_VERBS = { published: 'uploaded', replaced: 'changed', removed: 'deleted' } as const;

const VERBS: Partial<Record<Burst['type'], string>> = {
  lost: 'left with the last copy of',
  owner_changed: 'owns the group now',
  role_changed: 'got another role from an operator',
  linked: 'made a link to',
  unlinked: 'revoked a link to',
  received: 'received through a link',
  publisher_changed: 'now looks after',
};
/** The events that change a file. */
export const CHANGES: ReadonlySet<HistoryType> = new Set([
  'published',
  'replaced',
  'restored',
  'removed',
  'received',
  'lost',
]);

function singlesOf<Row extends HistoryRow>(rows: readonly Row[]): Burst<Row>[] {
  const singles: Burst<Row>[] = [];
  const pathOf = ({ file_name }: HistoryRow): string | null => (file_name === null ? null : pathOfFileName(file_name));
  const sources = sourcesOfCopies(rows);
  const absorbed = new Set(sources.values());
  for (let index = 0; index < rows.length; index++) {
    const row = rows[index]!;
    if (absorbed.has(row)) continue;
    const source = sources.get(row);
    const { at, type, user_id, user_removed, version, revision } = row;
    const rewindTo = revision !== undefined && CHANGES.has(type) ? revision - 1 : null;
    const single = {
      at,
      type,
      user_id,
      ...(user_removed && { user_removed }),
      count: 1,
      path: pathOf(row),
      from: null,
      version,
      rewindTo,
      rows: [row],
    };
    if (row.files !== undefined) singles.push({ ...single, count: row.files, path: '' });
    else if (row.by || row.authority)
      singles.push({ ...single, ...(row.by && { user_id: row.by, user_removed: row.by_removed }), act: actOf(row) });
    else if (source) singles.push({ ...single, type: 'renamed', from: pathOf(source), rows: [row, source] });
    else if (row.renamed_from) singles.push({ ...single, type: 'renamed', from: row.renamed_from });
    else if (row.renamed_from === null || !isRename(row, rows[index + 1])) singles.push(single);
    else singles.push({ ...single, type: 'renamed', from: single.path, path: pathOf(rows[++index]!) });
  }
  return singles;
}

/**
 * Finds the moves that the trackers applied as a copy and a removal, as they do onto a name that has versions.
 * @returns each copy's removal, which has its log entry, content and name. In an action, it is the next row instead,
 * since Keep both changes the name.
 */
function sourcesOfCopies<Row extends HistoryRow>(rows: readonly Row[]): Map<Row, Row> {
  const files = rows.filter((row) => row.content_tag !== undefined && row.renamed_from === null);
  const indexes = new Map(files.map((row, index) => [row, row.type === 'removed' ? index - 1 : index]));
  const keyOf = (row: Row): string => {
    const pair = row.action === undefined ? twinKeyOf(leafName(pathOfFileName(row.file_name!))) : indexes.get(row);
    return `${row.revision} ${row.content_tag} ${pair}`;
  };
  const removals = new Map(files.filter(({ type }) => type === 'removed').map((row) => [keyOf(row), row]));
  const sources = new Map<Row, Row>();
  for (const row of files.filter(({ type }) => type === 'published' || type === 'replaced')) {
    const removal = removals.get(keyOf(row));
    if (removal) sources.set(row, removal);
    removals.delete(keyOf(row));
  }
  return sources;
}

function actOf({ type, user_id, user_removed, by, authority }: HistoryRow): string {
  const verb = type === 'joined' ? 'added' : type === 'left' ? 'removed' : 'given another role';
  if (by === undefined) return `was ${verb} with the server's key`;
  const member = by === user_id ? 'themselves' : withRemovedMark(user_id, user_removed);
  const act = type === 'joined' || type === 'left' ? `${verb} ${member}` : `gave ${member} another role`;
  return authority === 'operator' ? `${act}, as an operator` : act;
}

/**
 * Reports whether two rows are one rename. The trackers record it in one log entry, as a removal followed by the same
 * version under the new name.
 */
function isRename(first: HistoryRow, second: HistoryRow | undefined): boolean {
  if (first.type !== 'removed' || second?.type !== 'published' || first.revision === undefined) return false;
  return first.revision === second.revision && first.version === second.version && first.file_name !== second.file_name;
}
