// A span records what a place held between two revisions. Spans and the current entries together give the tree at any
// revision. timeline.ts decides when spans are created, thinned and expired.

import { storedName } from '../storage/database.ts';
import type { RowOf, Stored, Table } from '../storage/table.ts';
import type { Place } from './entries.ts';
import type { Group } from './records.ts';
import type { State } from './state.ts';

const SPANS = {
  name: 'spans',
  columns: {
    dir: 'count',
    name: 'name',
    tree: 'count',
    /** The revision that made this state, its author and its time in Unix ms. */
    revision: 'count',
    author: 'text',
    at: 'count',
    /** The revision that replaced this state, its author and its time. */
    ended: 'count',
    end_author: 'text',
    end_at: 'count',
    /** Below `ended` if the states that followed were thinned out, and this one stands in for them. */
    exact_until: 'count',
    exact_until_at: 'count',
    /** A named snapshot contains it. */
    pinned: 'flag',
    /** As in the table `entries`. A tombstone has the id 0. */
    kind: 'count',
    id: 'count',
    hash: 'hex',
    target: 'text',
    size: 'count',
    mtime: 'count',
    executable: 'flag',
  },
  local: {},
  indexes: {
    place: 'dir, name, revision',
    age: 'tree, pinned, ended, dir, name',
    id: 'tree, id, revision WHERE id > 0',
    pins: 'tree, hash WHERE pinned = 1',
  },
} as const;
/** The `target` of a single share's span if it was no bundle. Earlier rules did not record that. */
export const PLAIN_SHARE = 'plain';

/** The stored record of what one name in a directory held between two revisions. */
export type Span = Stored<typeof SPANS>;
/** The columns of a `Span`, without its rowid and checksums. */
export type SpanFields = RowOf<typeof SPANS>;

export class Spans {
  readonly table: Table<typeof SPANS>;
  readonly #state: State;

  constructor(state: State) {
    this.#state = state;
    this.table = state.storage.table(SPANS);
  }

  /** Returns the spans of a place, oldest first. */
  at({ dir, leaf }: Place): Span[] {
    return this.table.select('place', 'dir = ? AND name = ? ORDER BY revision', dir.id, storedName(leaf));
  }

  /** Reports whether the author has changed anything in the directory at this place since a time in Unix ms. */
  wasChangedBelow({ dir, leaf }: Place, author: string, since: number): boolean {
    const directory = this.#state.directories.child(dir, leaf);
    if (directory === undefined) return false;
    const condition = 'dir = ? AND end_author = ? AND end_at >= ? LIMIT 1';
    return this.table.first('place', condition, directory.id, author, since) !== undefined;
  }

  countAt({ dir, leaf }: Place): number {
    const sql = 'SELECT count(*) FROM spans WHERE dir = ? AND name = ?';
    return this.#state.storage.number(sql, dir.id, storedName(leaf));
  }

  /** Returns the entry's latest span that began at or before the revision. */
  ofEntry({ number }: Group, id: number, revision: number): Span | undefined {
    const condition = 'id > 0 AND tree = ? AND id = ? AND revision <= ? ORDER BY revision DESC LIMIT 1';
    return this.table.first('id', condition, number, id, revision);
  }

  /** Returns the entry's spans at any place, oldest first. They have gaps where it was deleted and then restored. */
  allOfEntry({ number }: Group, id: number): Span[] {
    return this.table.select('id', 'id > 0 AND tree = ? AND id = ? ORDER BY revision', number, id);
  }

  /** Returns the places of the entry's latest spans. */
  placesOf({ number }: Group, id: number): Place[] {
    const condition = 'id > 0 AND tree = ? AND id = ? ORDER BY revision DESC LIMIT 256';
    const spans = this.table.select('id', condition, number, id);
    return spans.map(({ dir, name }) => ({ dir: this.#state.directories.get(dir), leaf: name }));
  }

  /** Reports whether a snapshot needs this content at a place that has changed since. */
  isPinned(group: Group, hash: string): boolean {
    if (group.counts.pinnedSpans === 0) return false;
    return (
      this.table.first('pins', 'pinned = 1 AND tree = ? AND hash = unhex(?) LIMIT 1', group.number, hash) !== undefined
    );
  }

  /** Returns up to 256 pinned spans with this content. */
  pinsOf({ number }: Group, hash: string): Span[] {
    return this.table.select('pins', 'pinned = 1 AND tree = ? AND hash = unhex(?) LIMIT 256', number, hash);
  }

  add(group: Group, span: SpanFields): void {
    this.table.insert(span);
    this.#state.count(group, span.pinned ? 'pinnedSpans' : 'spans', 1);
  }

  delete(group: Group, span: Span): void {
    const { directories } = this.#state;
    this.table.delete(span);
    this.#state.count(group, span.pinned ? 'pinnedSpans' : 'spans', -1);
    directories.vacate(directories.get(span.dir));
  }
}
