/**
 * The records of a tree's earlier states. With the present entries they answer "what was at this path at revision R".
 *
 *   Tree ── Timeline ──< Span              what one path held between two revisions
 *              └──< TreeSnapshot           a named revision
 */
import type { Row } from './content-hash.ts';
import { type Compare, compareText, Ordered } from './ordered.ts';
import { type StateRecord, TABLE } from './records.ts';
import type { EntryKind, FeedKey, Tree } from './tree-records.ts';

/** Who made a change, and when. All entries of one command share the object. */
export interface Stamp {
  /** A user id; '' for the cluster itself. */
  readonly by: string;
  /** Unix ms. */
  readonly at: number;
}

/** What a path holds from `revision` on. Fields that do not apply to its kind are 0, '', false or null. */
export interface PathState extends FeedKey {
  readonly stamp: Stamp;
  readonly kind: EntryKind;
  readonly id: number;
  /** A file's manifest hash in hex, or a link's target. */
  readonly content: string;
  readonly size: number;
  readonly mtime: number | null;
  readonly executable: boolean;
}

export interface SpanEnd {
  /** The revision that replaced the state. */
  readonly ended: number;
  readonly endStamp: Stamp;
  /** Below `ended` if the states that followed were thinned out, and this one stands in for them. */
  readonly exactUntil: number;
  /** Unix ms of that revision. */
  readonly exactUntilAt: number;
}

/** Immutable: a change replaces the record. */
export class Span implements StateRecord, PathState, SpanEnd {
  readonly tree: Tree;
  readonly path: string;
  readonly revision: number;
  readonly stamp: Stamp;
  readonly kind: EntryKind;
  readonly id: number;
  readonly content: string;
  readonly size: number;
  readonly mtime: number | null;
  readonly executable: boolean;
  readonly ended: number;
  readonly endStamp: Stamp;
  readonly exactUntil: number;
  readonly exactUntilAt: number;

  constructor(tree: Tree, state: PathState, { ended, endStamp, exactUntil, exactUntilAt }: SpanEnd) {
    this.tree = tree;
    this.path = state.path;
    this.revision = state.revision;
    this.stamp = state.stamp;
    this.kind = state.kind;
    this.id = state.id;
    this.content = state.content;
    this.size = state.size;
    this.mtime = state.mtime;
    this.executable = state.executable;
    this.ended = ended;
    this.endStamp = endStamp;
    this.exactUntil = exactUntil;
    this.exactUntilAt = exactUntilAt;
  }

  row(): Row {
    const { tree, path, revision, stamp, kind, id, content, size, mtime, executable, endStamp } = this;
    // biome-ignore format: one line for each group of fields
    return [
      TABLE.span, tree.group.id, path, revision, stamp.by, stamp.at,
      kind, id, content, size, mtime !== null, mtime ?? 0, executable,
      this.ended, endStamp.by, endStamp.at, this.exactUntil, this.exactUntilAt,
    ];
  }
}

export class TreeSnapshot implements StateRecord {
  readonly tree: Tree;
  readonly name: string;
  readonly revision: number;
  readonly stamp: Stamp;

  constructor(tree: Tree, name: string, revision: number, stamp: Stamp) {
    this.tree = tree;
    this.name = name;
    this.revision = revision;
    this.stamp = stamp;
  }

  row(): Row {
    return [TABLE.treeSnapshot, this.tree.group.id, this.name, this.revision, this.stamp.by, this.stamp.at];
  }
}

const byPathAndAge: Compare<Span, FeedKey> = (span, key) =>
  compareText(span.path, key.path) || span.revision - key.revision;

/** Derived, apart from `start` and `startAt`, which are in the tree's row. */
export class Timeline {
  /** The oldest revision whose tree is completely known, and its time in Unix ms. Snapshots may be older. */
  start = 0;
  startAt = 0;
  readonly spans = new Ordered<Span, FeedKey>(byPathAndAge);
  /** Oldest first. */
  readonly snapshots: TreeSnapshot[] = [];
  /** Spans that a snapshot contains, and how many of them have each content. */
  pinnedCount = 0;
  readonly pins = new Map<string, number>();
}
