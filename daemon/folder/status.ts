// Computes a folder's status, for `mt sync`, `mt status`, `mt doctor`, `mt wait` and the page.
import { isMtError, type MtError } from '../../codec/errors.ts';
import type { FolderRow } from '../../codec/folder-api.ts';
import { parentOf } from '../../codec/group-path.ts';
import { describeHold } from '../../codec/hold-text.ts';
import { RETIRED_MS } from '../../codec/limits.ts';
import { WATCH_LIMIT_ADVICE } from '../../codec/system/folders.ts';
import { isRetryable } from '../trackers/errors.ts';
import { originalOf } from './core/conflict-name.ts';
import { IN_PROGRESS, type Problem, type Row, type RowState } from './core/entries.ts';
import { explainFailure, sentenceOf } from './failures.ts';
import type { Folder } from './folder.ts';
import { PRIVATE_DIRECTORY } from './ignore.ts';
import { describeShortfall } from './keeper/report.ts';

const WAITING: readonly RowState[] = ['waiting', 'moving', 'held'];
/** A listing names this many paths; the counts are complete. */
const LISTED_MAX = 100_000;

/** What the trackers said just now: the group's revision, or why they could not be asked. */
export type Probe = number | MtError;

export interface FolderStatus extends FolderRow {
  /** Why nothing at all can sync. */
  readonly failure: MtError | null;
  /** Which files a keeper has left out, and why. */
  readonly shortfall: string | null;
  readonly problems: readonly Row[];
  /** Whether steps are under way or files are being debounced. Other pending rows wait for those, or for a problem. */
  readonly isProgressing: boolean;
}

/** Only a person can solve it. The others end when another computer comes online. */
export function needsPerson({ retry, code }: Problem): boolean {
  return code === 'NO_COPY' || (retry !== 'source' && code !== 'LAST_COPY');
}

export function statusOf(folder: Folder, probe: Probe): FolderStatus {
  const { engine, record, keeper } = folder;
  const { trees, db } = engine.space;
  const sum = (states: readonly RowState[], what: 'rows' | 'missing'): number =>
    states.reduce((total, state) => total + trees.count(state)[what], 0);
  const problems = trees.withProblem();
  const { hold, isOn } = engine.parts.guard;
  const trackerError = isMtError(probe) ? probe : engine.trackerError;
  const isOffline = trackerError !== null && isTemporary(trackerError);
  const failure = folder.failure ?? (trackerError && !isOffline ? explainFailure(trackerError, record) : null);
  const pending = sum([...IN_PROGRESS, ...WAITING], 'rows');
  const missing = sum([...IN_PROGRESS, ...WAITING, 'problem', 'deferred'], 'missing');
  const { short, isDiskFull, sourceless } = keeper.shortfall;
  const isProgressing =
    folder.isBusy ||
    folder.isMoving ||
    keeper.isBusy ||
    !engine.isSettled ||
    trees.has('unsettled') ||
    db.progress.revision < Number(probe);
  const isFull = short > 0 && !isProgressing;
  const isBlocked = (isFull && isDiskFull) || problems.some(({ problem }) => needsPerson(problem!));
  // What --room leaves out is no trouble, and a full keeper would not fetch a file without a source either.
  const isLacking = short > 0 ? isDiskFull : sourceless > 0;
  const shortfall = isProgressing ? null : describeShortfall(keeper.shortfall);
  const status = ((): FolderRow['status'] => {
    if (failure) return failure.code === 'PROTOCOL_VERSION' ? 'paused' : 'attention';
    if (record.isPaused) return 'paused';
    if (hold) return 'held';
    if (isOffline) return 'offline';
    if (isBlocked) return 'attention';
    return isProgressing || isLacking || pending + problems.length > 0 ? 'syncing' : 'up_to_date';
  })();
  const isMoving =
    isProgressing && !failure && !record.isPaused && !isOffline && sum(IN_PROGRESS, 'rows') >= problems.length;
  const whole = failure ?? (isOffline ? trackerError : null);
  const state = ((): FolderRow['state'] => {
    if (isFull && !whole && !record.isPaused) return 'full';
    if (status === 'up_to_date') return 'complete';
    if (!isMoving) return 'waiting';
    return missing > 0 || record.mode === 'receive' ? 'fetching' : 'sharing';
  })();
  return {
    ...{ group_id: record.groupId, path: record.path, mode: record.mode, status, missing, pending },
    state,
    guard: isOn && record.mode === 'two-way',
    held: hold,
    conflicts: trees.conflictCopies().length,
    ignored: ignoredPaths(folder).length,
    troubles: [
      ...(whole ? [{ file: null, message: sentenceOf(whole) }] : []),
      ...(hold ? [{ file: null, message: describeHold(hold) }] : []),
      ...(shortfall && isLacking ? [{ file: null, message: shortfall }] : []),
      ...problems.slice(0, LISTED_MAX).map(({ path, problem }) => ({ file: path, message: problem!.message })),
    ],
    notes: folder.watcher.isAtLimit
      ? [`The kernel refuses more watches, so changes are found later, by scanning. ${WATCH_LIMIT_ADVICE}`]
      : [],
    failure,
    shortfall,
    problems,
    isProgressing,
  };
}

export function rowOf({
  failure: _,
  problems: __,
  isProgressing: ___,
  shortfall: ____,
  ...row
}: FolderStatus): FolderRow {
  return row;
}

/** An ignored directory is named once, without its descendants. Our own directory is not the user's concern. */
export function ignoredPaths({ engine }: Folder): { path: string; rule: string }[] {
  const { trees } = engine.space;
  const ignored = trees.inState('ignored', LISTED_MAX).filter(({ path }) => path !== PRIVATE_DIRECTORY);
  const paths = new Set(ignored.map(({ path }) => path));
  const lingering = trees.inState('lingering', LISTED_MAX).filter(({ remote }) => !remote);
  return [
    ...ignored
      .filter(({ path }) => !paths.has(parentOf(path)))
      .map(({ path, marks }) => ({ path, rule: marks.rule ?? '' })),
    ...lingering.map(({ path }) => ({ path, rule: 'a removed directory that contains only files that do not sync' })),
  ];
}

export function conflictFiles({ engine }: Folder): { path: string; original: string }[] {
  return engine.space.trees.conflictCopies().map(({ path }) => ({ path, original: originalOf(path)! }));
}

/** Archived files that the trackers cannot restore. */
export function orphansOf({ engine, disk }: Folder): { path: string; file: string; until: number }[] {
  return engine.space.archived.orphans().map((file) => {
    return {
      path: file.path,
      file: `${disk.root}/${engine.parts.archive.diskPathOf(file)}`,
      until: file.archivedAtMs + RETIRED_MS,
    };
  });
}

export function isTemporary(error: MtError): boolean {
  return (
    isMtError(error, 'TRACKER_UNREACHABLE', 'NOT_LOGGED_IN', 'CANCELLED', 'VERSION_CONFLICT') || isRetryable(error)
  );
}
