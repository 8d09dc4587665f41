// Sorts a folder's queued rows into the lanes of the daemon's queue. Bulk rows are read from SQLite when their lane has
// room. Only the few paths that may pass them are kept in memory.

import { SMALL_FILE_BYTES_MAX } from '../../../../codec/limits.ts';
import type { Order, Wanted } from '../../../network/flow/folder-ports.ts';
import { FEW_FILES_MAX, type Priority, SMALL_FETCH_BYTES_MAX } from '../../../queue/queue.ts';
import { hasContent, type Remote, type Row } from '../../core/entries.ts';
import { inFetchOrder } from '../database/row-codec.ts';
import type { Workspace } from '../workspace/workspace.ts';

/** The most paths of a lane that is not bulk. */
const URGENT_PATHS_MAX = 64;
/** The most bulk fetches that wait in the daemon's queue. Each keeps its rows in memory. */
const WAITING_MAX = 16;
/** Larger saves have a lane of their own, so that they do not hold up a document. */
const DOCUMENT_BYTES_MAX = 4 * 1024 * 1024;

type QueuedState = 'queued' | 'queued-large';

export interface Lane {
  readonly name: string;
  readonly priority: Priority;
  readonly state: QueuedState;
  readonly publisher: string;
  /** Empty for bulk. */
  readonly paths: Set<string>;
  /** The contents of its latest request. The next one is formed once they run. */
  requested: readonly Wanted[];
}

export class FetchLanes {
  readonly #workspace: Workspace;
  /** By name, the least recently served first. */
  readonly #lanes = new Map<string, Lane>();
  /** The small files and edits that were queued since the last call of `open`. */
  #arrivals: Row[] = [];
  /** The paths of the latest `mt pin`. The selection names only those that it did not include before. */
  awaited: ReadonlySet<string> = new Set();

  constructor(workspace: Workspace) {
    this.#workspace = workspace;
  }

  /** Queues a row that needs its remote content. */
  add(row: Row): void {
    const { trees, record, db, userId } = this.#workspace;
    const remote = row.remote!;
    trees.setState(row.path, queuedStateOf(remote));
    this.#laneOf(remote, 'bulk');

    const isPinned = this.awaited.has(row.path) || record.selection.pinned?.includes(row.path);
    if (isPinned || db.progress.locks?.[remote.id]?.holder === userId) this.#promote(row, 'interactive');
    else if (remote.size <= SMALL_FETCH_BYTES_MAX || hasContent(row.local)) this.#arrivals.push(row);
  }

  /** Returns the lanes that may have rows, bulk last. */
  open(): Lane[] {
    for (const rows of Map.groupBy(this.#arrivals, ({ remote }) => remote!.publisher).values())
      for (const row of savesAmong(rows)) this.#promote(row, 'small');
    this.#arrivals = [];
    return [...this.#lanes.values()].sort((a, b) => Number(a.priority === 'bulk') - Number(b.priority === 'bulk'));
  }

  /** Returns a lane's first rows, or none while it must wait. An empty lane is forgotten. */
  next(lane: Lane, limit: number): Row[] {
    const isWaiting = (other: Lane): boolean => this.#isWaiting(other);
    if (isWaiting(lane)) return [];
    const isBulk = lane.priority === 'bulk';
    if (isBulk && [...this.#lanes.values()].filter(isWaiting).length >= WAITING_MAX) return [];

    const rows = isBulk ? this.#bulkRows(lane, limit) : this.#urgentRows(lane);
    if (rows.length === 0) this.#lanes.delete(lane.name);
    return rows.slice(0, limit);
  }

  /** Requests a lane's next contents from the fetch service. */
  request<T extends Wanted>(lane: Lane, contents: T[], order: Pick<Order<T>, 'receiver' | 'signal'>): Promise<void> {
    const { ports, groupId, wake } = this.#workspace;
    const { priority, name } = lane;
    const onStart = (): unknown => hasToWait && wake();
    const ended = ports.transfers.fetches.request(contents, {
      ...order,
      groupId,
      priority,
      lane: `${groupId} ${name}`,
      onStart,
    });
    lane.requested = contents;
    const hasToWait = this.#isWaiting(lane);
    this.#lanes.delete(name);
    this.#lanes.set(name, lane);
    return ended;
  }

  #isWaiting({ requested }: Lane): boolean {
    return requested.some((content) => this.#workspace.ports.transfers.fetches.isWaiting(content));
  }

  #bulkRows({ state, publisher }: Lane, limit: number): Row[] {
    const related = [...this.#lanes.values()].filter((lane) => lane.state === state && lane.publisher === publisher);
    const urgent = new Set(related.flatMap(({ paths }) => [...paths]));
    return this.#workspace.trees
      .queuedBy(publisher, state, limit + urgent.size)
      .filter(({ path }) => !urgent.has(path));
  }

  #urgentRows({ paths, state }: Lane): Row[] {
    const { trees } = this.#workspace;
    for (const path of paths) if (trees.get(path).state !== state) paths.delete(path);
    return inFetchOrder([...paths].map((path) => trees.get(path)));
  }

  #promote({ path, remote }: Row, priority: Priority): void {
    const { paths } = this.#laneOf(remote!, priority);
    if (paths.size < URGENT_PATHS_MAX) paths.add(path);
  }

  #laneOf(remote: Remote, priority: Priority): Lane {
    const { publisher } = remote;
    const state = queuedStateOf(remote);
    const isLong = priority !== 'bulk' && remote.size > DOCUMENT_BYTES_MAX;
    const name = `${publisher} ${priority} ${isLong ? 'long' : state}`;
    const lane = this.#lanes.get(name) ?? { name, priority, state, publisher, paths: new Set(), requested: [] };
    this.#lanes.set(name, lane);
    return lane;
  }
}

/** Returns a publisher's arrivals that may pass bulk: a few edits, and a few new files that are small in sum. */
function savesAmong(rows: readonly Row[]): Row[] {
  const { edits = [], added = [] } = Object.groupBy(rows, ({ local }) => (hasContent(local) ? 'edits' : 'added'));
  const saves = edits.length <= FEW_FILES_MAX ? edits : [];
  if (added.length > FEW_FILES_MAX) return saves;

  let bytes = 0;
  for (const row of added.sort((a, b) => a.remote!.size - b.remote!.size)) {
    bytes += row.remote!.size;
    if (bytes <= SMALL_FETCH_BYTES_MAX) saves.push(row);
  }
  return saves;
}

function queuedStateOf({ kind, size }: Remote): QueuedState {
  return kind === 'file' && size <= SMALL_FILE_BYTES_MAX ? 'queued' : 'queued-large';
}
