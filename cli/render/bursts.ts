// Groups a group's history into bursts that people can read, for `mt history` and the page. It is pure.
import type { HistoryType } from '../../codec/file-reads.ts';
import { parentOf, pathOf as pathOfFileName } from './paths.ts';

/** A longer pause ends a burst. */
const PAUSE_MS_MAX = 60_000;
/** Fewer files are listed one by one. */
const BURST_FILES_MIN = 4;

export interface HistoryRow {
  readonly at: number;
  readonly type: HistoryType;
  readonly user_id: string;
  readonly file_name: string | null;
  readonly version: number | null;
  /** Of the log entry. Daemons of release 0.2.0 do not tell it. */
  readonly revision?: number | undefined;
}

export interface Burst {
  /** Unix ms of its first event. */
  readonly at: number;
  readonly type: HistoryType | 'renamed';
  readonly user_id: string;
  /** Distinct files; 1 for an event about no file. */
  readonly count: number;
  /** Of one file: its path. Of several: the deepest directory that contains all, '' for the top. null: about no file. */
  readonly path: string | null;
  /** For `renamed`: as `path`, before the rename. */
  readonly from: string | null;
  /** Of one file. */
  readonly version: number | null;
  /** The revision just before the burst, to rewind to. null if it changed no file, or the daemon does not tell. */
  readonly rewindTo: number | null;
}

/** @param rows oldest first. @returns oldest first, by the start of each burst. */
export function burstsOf(rows: readonly HistoryRow[]): Burst[] {
  const runs: Burst[][] = [];
  /** By user and type, so that other members' events in between do not split a burst. */
  const open = new Map<string, Burst[]>();
  const singles = singlesOf(rows);
  for (const single of singles) {
    const key = `${single.user_id} ${single.type}`;
    const run = single.path === null ? undefined : open.get(key);
    if (run && single.at - run.at(-1)!.at <= PAUSE_MS_MAX) run.push(single);
    else open.set(key, runs[runs.push([single]) - 1]!);
  }
  const merged = new Map<Burst, Burst | null>();
  for (const run of runs) {
    const count = new Set(run.map(({ path }) => path)).size;
    if (count < BURST_FILES_MIN) continue;
    const path = commonDirectory(run.map((one) => one.path!));
    const from = run[0]!.from === null ? null : commonDirectory(run.map((one) => one.from!));
    for (const one of run) merged.set(one, null);
    merged.set(run[0]!, { ...run[0]!, count, path, from, version: null });
  }
  return singles.flatMap((single) => (merged.has(single) ? (merged.get(single) ?? []) : single));
}

/** `removed 254 files in Papers/`, to follow the user's name. Paths are not escaped. */
export function describeBurst({ type, count, path, from, version }: Burst): string {
  const verb = VERBS[type] ?? type;
  if (path === null) return verb;
  if (count === 1 && from !== null) return `${verb} ${from} to ${path}`;
  if (count === 1) return `${verb} ${path}${version === null || version === 1 ? '' : ` (version ${version})`}`;
  const directory = (name: string): string => (name === '' ? 'the top directory' : `${name}/`);
  if (from !== null && from !== path) return `moved ${count} files from ${directory(from)} to ${directory(path)}`;
  return `${verb} ${count} files${path === '' ? '' : ` in ${path}/`}`;
}

const VERBS: Partial<Record<Burst['type'], string>> = {
  owner_changed: 'owns the group now',
  publisher_changed: 'now looks after',
};
const CHANGES: ReadonlySet<HistoryType> = new Set(['published', 'replaced', 'restored', 'removed']);

function singlesOf(rows: readonly HistoryRow[]): Burst[] {
  const singles: Burst[] = [];
  const pathOf = ({ file_name }: HistoryRow): string | null => (file_name === null ? null : pathOfFileName(file_name));
  for (let index = 0; index < rows.length; index++) {
    const row = rows[index]!;
    const { at, type, user_id, version, revision } = row;
    const rewindTo = revision !== undefined && CHANGES.has(type) ? revision - 1 : null;
    const single = { at, type, user_id, count: 1, path: pathOf(row), from: null, version, rewindTo };
    if (!isRename(row, rows[index + 1])) singles.push(single);
    else singles.push({ ...single, type: 'renamed', from: single.path, path: pathOf(rows[++index]!) });
  }
  return singles;
}

/** The trackers record a move as a removal that the same version under the new name follows, in one log entry. */
function isRename(first: HistoryRow, second: HistoryRow | undefined): boolean {
  if (first.type !== 'removed' || second?.type !== 'published' || first.revision === undefined) return false;
  return first.revision === second.revision && first.version === second.version && first.file_name !== second.file_name;
}

function commonDirectory(paths: readonly string[]): string {
  let directory = parentOf(paths[0]!);
  for (const path of paths)
    while (directory !== '' && !path.startsWith(`${directory}/`)) directory = parentOf(directory);
  return directory;
}
