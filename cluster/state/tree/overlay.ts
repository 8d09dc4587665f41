// A group's tree as the steps of a commit would leave it. Paths are read from the state when a step first names them,
// and changed only here.
import { entrySizeOf, metadataSizeOf } from '../base/limits.ts';
import type { Directory } from '../model/directories.ts';
import type { Place } from '../model/entries.ts';
import type { Entry, EntryKind, File } from '../model/entry.ts';
import type { Group, User } from '../model/records.ts';
import type { State } from '../model/state.ts';

/** An entry as the steps so far leave it. */
export interface Node {
  readonly kind: EntryKind;
  /** Before this commit; 0 if one of its steps made the entry. */
  readonly revision: number;
  readonly target: string;
  /** Who is charged `bytes` of metadata for it. Of a file or symlink, also who may edit it. */
  readonly publisher: User | null;
  readonly bytes: number;
  /** The current version, unless this commit put one. */
  readonly file: File | null;
}

/** One path in the overlay. */
export class Slot {
  /** Where the state has the path's rows; undefined if it has none. */
  readonly place: Place | undefined;
  /** A step has removed a file here, so the path has restorable versions now. */
  isDeleted = false;
  isChanged = false;
  readonly #siblings: Children;
  #node: Node | undefined;
  #children: Children | undefined;

  constructor(siblings: Children, place: Place | undefined, entry: Entry | undefined) {
    this.#siblings = siblings;
    this.place = place;
    this.#node = entry && nodeOf(entry);
  }

  get node(): Node | undefined {
    return this.#node;
  }

  set node(node: Node | undefined) {
    this.#siblings.addedCount += Number(node !== undefined) - Number(this.#node !== undefined);
    this.#node = node;
    this.isChanged = true;
  }

  get children(): Children {
    const { state } = this.#siblings;
    this.#children ??= new Children(state, this.place && state.directories.child(this.place.dir, this.place.leaf));
    return this.#children;
  }

  /** Takes the other slot's descendants and their history, as the move of a directory does since rules 4. */
  takeChildren(from: Slot): void {
    this.#children = from.children;
    from.#children = new Children(this.#siblings.state, undefined);
  }
}

/** One directory's entries in the overlay. */
export class Children {
  readonly state: State;
  /** The stored directory, if any. */
  readonly directory: Directory | undefined;
  /** The slots that were loaded so far. */
  readonly slots = new Map<string, Slot>();
  /** How many more entries there are than the state has. */
  addedCount = 0;

  constructor(state: State, directory: Directory | undefined) {
    this.state = state;
    this.directory = directory;
  }

  get isEmpty(): boolean {
    return (
      this.addedCount <= 0 && this.state.entries.childCount(this.directory, 1 - this.addedCount) + this.addedCount === 0
    );
  }

  get(leaf: string, known?: Entry): Slot {
    let slot = this.slots.get(leaf);
    if (slot === undefined) {
      const place = this.directory && { dir: this.directory, leaf };
      slot = new Slot(this, place, known ?? this.state.entries.live(place));
      this.slots.set(leaf, slot);
    }
    return slot;
  }

  /** Loads up to `limit` more slots, and returns how many are new. */
  readAll(limit: number): number {
    const before = this.slots.size;
    for (const entry of this.directory ? this.state.entries.children(this.directory) : []) {
      if (this.slots.size - before >= limit) break;
      this.get(entry.leaf, entry);
    }
    return this.slots.size - before;
  }
}

/** A copy-on-write view of a group's tree, on which a commit's steps are tried without changing the state. */
export class Overlay {
  readonly #top: Children;

  constructor(state: State, group: Group) {
    this.#top = new Children(state, state.directories.rootOf(group));
  }

  /** Returns the slots of the path's ancestors, outermost first, followed by its own. */
  along(path: string): Slot[] {
    const slots: Slot[] = [];
    for (const name of path.split('/')) slots.push((slots.at(-1)?.children ?? this.#top).get(name));
    return slots;
  }
}

function nodeOf(entry: Entry): Node {
  const { kind, pathRevision: revision, target, publisher } = entry;
  if (kind !== 'file') return { kind, revision, target, publisher, bytes: entrySizeOf(entry), file: null };
  return { kind, revision, target, publisher, bytes: metadataSizeOf(entry.content), file: entry as File };
}
