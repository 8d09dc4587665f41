// The storage of group history events, ordered by group and by age. history.ts decides what becomes an event and how
// long it is kept.
import type { HistoryType } from '../../codec/file-reads.ts';
import type { Row } from './content-hash.ts';
import { type Compare, compareText, Ordered } from './ordered.ts';
import { type Linked, Recency } from './recency.ts';
import { type StateRecord, TABLE } from './records.ts';

/** Names an event of a group's past: by the command that brought it about, and its place among the events of that. */
export interface HistoryKey {
  readonly group: string;
  readonly index: number;
  readonly position: number;
}
const byEvent: Compare<HistoryEvent, HistoryKey> = (event, key) =>
  compareText(event.group, key.group) || event.index - key.index || event.position - key.position;

interface HistoryContent {
  /** Unix ms. */
  readonly at: number;
  readonly type: HistoryType;
  readonly user: string;
  readonly file: string | null;
  /** 0: none. */
  readonly version: number;
  /** As `File.hidden`. */
  readonly hidden: boolean;
}

/** Ids instead of records: it outlives what it is about. */
export class HistoryEvent implements StateRecord, HistoryKey, HistoryContent, Linked<HistoryEvent> {
  readonly group: string;
  readonly index: number;
  readonly position: number;
  readonly at: number;
  readonly type: HistoryType;
  readonly user: string;
  readonly file: string | null;
  readonly version: number;
  readonly hidden: boolean;
  older: HistoryEvent | null = null;
  newer: HistoryEvent | null = null;

  constructor({ group, index, position }: HistoryKey, { at, type, user, file, version, hidden }: HistoryContent) {
    this.group = group;
    this.index = index;
    this.position = position;
    this.at = at;
    this.type = type;
    this.user = user;
    this.file = file;
    this.version = version;
    this.hidden = hidden;
  }

  row(): Row {
    const { group, index, position, at, type, user, file, version } = this;
    const row = [TABLE.event, group, index, position, at, type, user, file ?? '', version];
    return this.hidden ? [...row, true] : row;
  }
}

export class PastEvents {
  readonly #events = new Ordered<HistoryEvent, HistoryKey>(byEvent);
  readonly #byAge = new Recency<HistoryEvent>();
  readonly #counts = new Map<string, number>();
  /** The events of type `fetched`, by group. */
  readonly #fetches = new Map<string, Ordered<HistoryEvent, HistoryKey>>();

  get size(): number {
    return this.#events.size;
  }

  countOf(group: string): number {
    return this.#counts.get(group) ?? 0;
  }

  get oldest(): HistoryEvent | null {
    return this.#byAge.oldest;
  }

  oldestOf(group: string): HistoryEvent {
    return this.#events.values({ group, index: 0, position: 0 }).next().value!;
  }

  /** The group's oldest fetch, if it has more than `count`. */
  fetchBeyond(group: string, count: number): HistoryEvent | undefined {
    const fetches = this.#fetches.get(group);
    return fetches !== undefined && fetches.size > count ? fetches.values().next().value : undefined;
  }

  /** Oldest first. */
  values(): IterableIterator<HistoryEvent> {
    return this.#byAge.values();
  }

  /** Of all groups in their order, from the first that is not below the key. */
  from(key: HistoryKey): IterableIterator<HistoryEvent> {
    return this.#events.values(key);
  }

  insert(event: HistoryEvent): void {
    this.#events.insert(event, event);
    this.#byAge.add(event);
    this.#counts.set(event.group, this.countOf(event.group) + 1);
    if (event.type !== 'fetched') return;
    if (!this.#fetches.has(event.group)) this.#fetches.set(event.group, new Ordered(byEvent));
    this.#fetches.get(event.group)!.insert(event, event);
  }

  delete(event: HistoryEvent): void {
    this.#events.delete(event);
    this.#byAge.remove(event);
    const left = this.countOf(event.group) - 1;
    if (left === 0) this.#counts.delete(event.group);
    else this.#counts.set(event.group, left);
    const fetches = this.#fetches.get(event.group);
    if (fetches?.delete(event) && fetches.size === 0) this.#fetches.delete(event.group);
  }
}
