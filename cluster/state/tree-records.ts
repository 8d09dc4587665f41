/**
 * The records of a group's tree (log rules 3). The tree holds paths, identities and revisions; contents, versions and holders stay in the
 * File records, under the flat name of the path (codec/group-path.ts).
 *
 *   Group ── Tree ──< Entry         one for each path: a file, a directory, a link, or the tombstone of one
 *     │        ├──< IgnoreRule
 *     │        └──< RevisionTime
 *     └──< Folder >── Daemon        what a synced folder last reported
 */

import type { FolderMode, FolderState } from '../../codec/tree-rpc.ts';
import type { Row } from './content-hash.ts';
import { type Compare, compareText, Ordered } from './ordered.ts';
import { type Daemon, type File, type Group, type StateRecord, TABLE, type User } from './records.ts';
import { type Stamp, Timeline } from './timeline-records.ts';

/** The log rules that brought trees. */
export const TREE_SINCE = 3;
/** The log rules that brought fresh proof, folder states and cursors. */
export const PROOF_SINCE = 4;

/** Indexes are in snapshots: only append. */
export const ENTRY_KINDS = ['file', 'directory', 'link', 'removed'] as const;
export type EntryKind = (typeof ENTRY_KINDS)[number];

export interface FeedKey {
  readonly revision: number;
  readonly path: string;
}
interface ContentKey {
  readonly content: { readonly manifestHash: string };
  readonly name: string;
  readonly retired: number;
}

export const byPath: Compare<{ readonly path: string }, string> = (entry, path) => compareText(entry.path, path);
const byRevision: Compare<Entry, FeedKey> = (entry, key) =>
  entry.revision - key.revision || compareText(entry.path, key.path);
/** The versions of one name are ordered by age, so the current one (`retired` 0) is last. */
const byContent: Compare<File, ContentKey> = (file, key) =>
  compareText(file.content.manifestHash, key.content.manifestHash) ||
  compareText(file.name, key.name) ||
  (file.retired || Number.MAX_SAFE_INTEGER) - (key.retired || Number.MAX_SAFE_INTEGER);

/** A group gets its tree with its first change under rules 3. */
export class Tree implements StateRecord {
  readonly group: Group;
  /** Log index of the latest change of an entry or of the group's settings. */
  revision = 0;
  /** Tombstones up to this revision may be forgotten. */
  horizon = 0;
  lastId = 0;
  team = false;

  /** Derived. Invariant: the parent of every entry is in `entries`; it is a directory unless an older command made it a file. */
  readonly entries = new Ordered<Entry, string>(byPath);
  readonly tombstones = new Ordered<Entry, string>(byPath);
  readonly tombstonesByAge = new Ordered<Entry, FeedKey>(byRevision);
  /** Entries and tombstones. */
  readonly feed = new Ordered<Entry, FeedKey>(byRevision);
  /** Every version, current or retired, by content. */
  readonly contents = new Ordered<File, ContentKey>(byContent);
  /** The entries that have a lock. */
  readonly locked = new Ordered<Entry, string>(byPath);
  rules: IgnoreRule[] = [];
  /** Oldest first. */
  readonly revisionTimes: RevisionTime[] = [];
  readonly timeline = new Timeline();

  constructor(group: Group) {
    this.group = group;
  }

  row(): Row {
    const { start, startAt } = this.timeline;
    return [TABLE.tree, this.group.id, this.revision, this.horizon, this.lastId, this.team, start, startAt];
  }
}

/** One member's exclusive right to change a file (locks.ts). */
export interface Lock {
  readonly user: User;
  /** Unix ms. */
  readonly since: number;
  /** `State.elapsed` at its end. */
  readonly endsAt: number;
  readonly automatic: boolean;
}

export const byLockEnd: Compare<Entry, Entry> = (entry, key) =>
  entry.lock!.endsAt - key.lock!.endsAt ||
  compareText(entry.tree.group.id, key.tree.group.id) ||
  compareText(entry.path, key.path);

export interface EntryFields {
  /** Only of a file. */
  readonly lock?: Lock | null;
  readonly kind: EntryKind;
  /** 0 for a tombstone. */
  readonly id: number;
  /**
   * File: its first version; lower ones belong to a deleted file of the same name. Link or directory: the revision that made it, or 0 for
   * an implicit directory, which no commit made and which exists only for the files in it.
   */
  readonly origin: number;
  readonly target: string;
  /** Whose metadata quota a link or directory counts against. Null for those that the upgrade made, and for other kinds. */
  readonly maker: User | null;
  /** What the path held before (past-contents.ts). */
  readonly past: string;
}

/** Immutable: a change replaces the record. */
export class Entry implements StateRecord, EntryFields, FeedKey {
  readonly tree: Tree;
  readonly path: string;
  readonly revision: number;
  readonly stamp: Stamp;
  readonly kind: EntryKind;
  readonly id: number;
  readonly origin: number;
  readonly target: string;
  readonly maker: User | null;
  readonly past: string;
  readonly lock: Lock | null;

  constructor(
    tree: Tree,
    path: string,
    revision: number,
    stamp: Stamp,
    { kind, id, origin, target, maker, past, lock = null }: EntryFields,
  ) {
    this.tree = tree;
    this.path = path;
    this.revision = revision;
    this.stamp = stamp;
    this.kind = kind;
    this.id = id;
    this.origin = origin;
    this.target = target;
    this.maker = maker;
    this.past = past;
    this.lock = lock;
  }

  row(): Row {
    const { tree, path, revision, kind, id, origin, target, maker, past } = this;
    const code = ENTRY_KINDS.indexOf(kind);
    const { by, at } = this.stamp;
    if (this.lock !== null) {
      const { user, since, endsAt, automatic } = this.lock;
      return [
        TABLE.lockedEntry,
        tree.group.id,
        path,
        revision,
        id,
        origin,
        past,
        user.id,
        since,
        endsAt,
        automatic,
        by,
        at,
      ];
    }
    return [TABLE.entry, tree.group.id, path, revision, code, id, origin, target, maker?.id ?? '', past, by, at];
  }
}

export class IgnoreRule implements StateRecord {
  readonly tree: Tree;
  readonly position: number;
  readonly pattern: string;

  constructor(tree: Tree, position: number, pattern: string) {
    this.tree = tree;
    this.position = position;
    this.pattern = pattern;
  }

  row(): Row {
    return [TABLE.ignoreRule, this.tree.group.id, this.position, this.pattern];
  }
}

/** When this log made a revision (cursors.ts). */
export class RevisionTime implements StateRecord {
  readonly tree: Tree;
  readonly revision: number;
  /** Unix ms. */
  readonly at: number;

  constructor(tree: Tree, revision: number, at: number) {
    this.tree = tree;
    this.revision = revision;
    this.at = at;
  }

  row(): Row {
    return [TABLE.revisionTime, this.tree.group.id, this.revision, this.at];
  }
}

export interface FolderKey {
  readonly group: { readonly id: string };
  readonly daemon: { readonly user: { readonly id: string }; readonly fingerprint: string };
  readonly id: string;
}
export const byFolder: Compare<Folder, FolderKey> = ({ group, daemon, id }, key) =>
  compareText(group.id, key.group.id) ||
  compareText(daemon.user.id, key.daemon.user.id) ||
  compareText(daemon.fingerprint, key.daemon.fingerprint) ||
  compareText(id, key.id);

/** See `folderReportSchema` in codec/tree-rpc.ts. */
export class Folder implements StateRecord, FolderKey {
  readonly group: Group;
  readonly daemon: Daemon;
  readonly id: string;
  mode: FolderMode = 'off';
  name = '';
  token = 0;
  /** The group's revision after the commit that set `token`. */
  revision = 0;
  applied = 0;
  /** Unix ms of its last commit, or of its daemon going offline. */
  seenAt = 0;
  /** Null until it reports one, which needs rules 4. The next two fields stay 0 until then. */
  state: FolderState | null = null;
  /** Earlier versions of each file that it keeps without a time limit. */
  versions = 0;
  /** The log index of its latest eviction on proof. */
  evictedAt = 0;

  constructor(group: Group, daemon: Daemon, id: string) {
    this.group = group;
    this.daemon = daemon;
    this.id = id;
  }

  row(): Row {
    const { group, daemon, id, mode, name, token, revision, applied, seenAt } = this;
    const fields = [group.id, daemon.user.id, daemon.fingerprint, id, mode, name, token, revision, applied, seenAt];
    if (this.state === null) return [TABLE.folder, ...fields];
    return [TABLE.reportingFolder, ...fields, this.state, this.versions, this.evictedAt];
  }
}
