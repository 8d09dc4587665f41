// The drive's directories. Each is listed when it is first needed, and the listing is kept until the feed outdates it.
//
//   AllGroups ──▶ GroupDirectory (a group's root) ──▶ GroupDirectory …
//                                                └──▶ Snapshots ──▶ GroupDirectory (at a revision) …
import * as v from 'valibot';
import type { FileNode, ListCursor } from '../../codec/content/file-tree.ts';
import type { DriveEntry, FileEntry } from '../../codec/control/drive-api.ts';
import { nullOn } from '../../codec/errors.ts';
import { fileNameOfPath, join, leafName } from '../../codec/group-path.ts';
import { idSchema } from '../../codec/ids.ts';
import { getOrInsert } from '../../codec/maps.ts';
import { pagesOf } from '../../codec/pages.ts';
import type { DaemonLink } from './daemon-link.ts';
import { Feed } from './feed.ts';

/** The directory of a group's snapshots. It is not listed, so that a recursive copy takes each file once. */
export const SNAPSHOTS_NAME = '.mt-snapshots';
/** A listing with more changed names than this is dropped. */
const CHANGED_NAMES_MAX = 1_000;
/** While a program walks a tree, this many directories are listed ahead of it. That hides the round trips. */
const LISTED_AHEAD = 8;

/** An entry. A snapshot's directory has its revision, because its name may be reused. */
export type Entry = DriveEntry & { readonly revision?: number };
export type Entries = ReadonlyMap<string, Entry>;

export interface Directory {
  /** Identifies the directory, also from one mount to the next. */
  readonly key: string;
  readonly feed: Feed;
  /** Returns all entries by name, or fails. */
  list(): Promise<Entries>;
  find(name: string): Promise<Entry | undefined>;
  /** Reports whether nothing is known to have replaced the entry. */
  isCurrent(entry: Entry): boolean;
  /** Returns the directory of one of its entries. */
  enter(entry: Entry): Directory;
  /** Frees the listing. */
  drop(): void;
}

export interface DirectoryContext {
  readonly link: DaemonLink;
  /** The drive takes no saves. */
  readonly isReadOnly: boolean;
  /** Called when nothing that was cached through this feed may be shown any more. */
  readonly onFeedEnd: (feed: Feed) => void;
}

/** A group now, or at a fixed revision. */
export interface Scope {
  readonly link: DaemonLink;
  readonly feed: Feed;
  readonly groupId: string;
  readonly revision: number | null;
}

interface Listing {
  readonly entries: Promise<Entries>;
  /** Null until they have arrived. */
  arrived: Entries | null;
  /** The names that have changed since the listing was requested. */
  readonly changed: Set<string>;
}

export function directoryEntry(name: string, changedAtMs = 0): Entry {
  return { name, changed_at: changedAtMs, size: 0, kind: 'directory' };
}

/** A directory that keeps its listing. A change outdates only its own name, so a busy directory stays usable. */
abstract class ListedDirectory {
  abstract readonly feed: Feed;
  #listing: Listing | null = null;

  protected abstract load(): Promise<Entries>;

  /** The last listing that has arrived, which may be outdated. */
  get listed(): Entries | null {
    return this.#listing?.arrived ?? null;
  }

  list(): Promise<Entries> {
    return this.#entries((changed) => changed.size > 0);
  }

  async find(name: string): Promise<Entry | undefined> {
    return (await this.#entries((changed) => changed.has(name))).get(name);
  }

  isCurrent(entry: Entry): boolean {
    return this.listed?.get(entry.name) === entry && !this.#listing!.changed.has(entry.name);
  }

  drop(): void {
    this.#listing = null;
  }

  protected outdate(name: string): void {
    if (this.#listing && this.#listing.changed.add(name).size > CHANGED_NAMES_MAX) this.drop();
  }

  async #entries(isOutdated: (changed: ReadonlySet<string>) => boolean): Promise<Entries> {
    await this.feed.start();
    if (!this.#listing || isOutdated(this.#listing.changed)) {
      const listing: Listing = { entries: this.load(), arrived: null, changed: new Set() };
      this.#listing = listing;
      listing.entries.then(
        (entries) => (listing.arrived = entries),
        () => this.#listing === listing && this.drop(),
      );
    }
    return await this.#listing.entries;
  }
}

export class GroupDirectory extends ListedDirectory implements Directory {
  readonly key: string;
  readonly feed: Feed;
  readonly scope: Scope;
  readonly path: string;
  readonly parent: GroupDirectory | null;
  readonly #children = new Map<string, GroupDirectory>();
  #snapshots: Snapshots | null = null;
  /** The subdirectory that a program has listed last. */
  #lastListed: GroupDirectory | null = null;

  constructor(scope: Scope, path = '', parent: GroupDirectory | null = null) {
    super();
    this.key = `${scope.groupId}@${scope.revision ?? ''}/${path}`;
    this.feed = scope.feed;
    this.scope = scope;
    this.path = path;
    this.parent = parent;
  }

  /** Returns a group's root, with a feed of its own. @param revision null is the newest. */
  static root(context: DirectoryContext, groupId: string, revision: number | null): GroupDirectory {
    const { link, isReadOnly, onFeedEnd } = context;
    const params = { group_id: groupId, is_read_only: isReadOnly };
    const feed: Feed = new Feed(link, params, {
      onChange: (paths) => {
        if (revision !== null) return;
        if (paths === null) root.dropAll();
        for (const path of paths ?? []) root.#onChange(path.split('/'));
      },
      onEnd: () => {
        root.dropAll();
        root.#snapshots?.drop();
        onFeedEnd(feed);
      },
    });
    const root: GroupDirectory = new GroupDirectory({ link, feed, groupId, revision });
    if (revision === null) root.#snapshots = new Snapshots(root.scope);
    return root;
  }

  override list(): Promise<Entries> {
    const entries = super.list();
    if (this.parent) this.parent.#listAhead(this);
    return entries;
  }

  override async find(name: string): Promise<Entry | undefined> {
    return this.#isSnapshots(name) ? directoryEntry(name) : await super.find(name);
  }

  override isCurrent(entry: Entry): boolean {
    return this.#isSnapshots(entry.name) || super.isCurrent(entry);
  }

  enter({ name }: Entry): Directory {
    return this.#isSnapshots(name) ? this.#snapshots! : this.#child(name);
  }

  /** The subdirectories of the last listing. */
  get subdirectories(): GroupDirectory[] {
    return this.listed ? subdirectoriesOf(this.listed).map((name) => this.#child(name)) : [];
  }

  nodeOf({ name, source, changed_at, size, executable, hash, offset, thinned }: FileEntry): FileNode {
    const path = join(this.path, name);
    const file_name = source ?? fileNameOfPath(path);
    return { kind: 'file', path, changed_at, size, executable, file_name, hash, offset, thinned };
  }

  /** Drops the listings of this directory and of all below it. */
  dropAll(): void {
    this.drop();
    for (const child of this.#children.values()) child.dropAll();
  }

  protected async load(): Promise<Entries> {
    const { link, groupId, revision } = this.scope;
    const at = { group_id: groupId, path: this.path, revision: revision ?? this.feed.revision };
    const entries = new Map<string, Entry>();
    for await (const page of pagesOf((cursor: ListCursor | null) => link.call('list_drive', { ...at, cursor }))) {
      for (const entry of page.entries) if (!this.#isSnapshots(entry.name)) entries.set(entry.name, entry);
    }
    return entries;
  }

  #isSnapshots(name: string): boolean {
    return name === SNAPSHOTS_NAME && this.#snapshots !== null;
  }

  #child(name: string): GroupDirectory {
    return getOrInsert(this.#children, name, () => new GroupDirectory(this.scope, join(this.path, name), this));
  }

  #onChange([name, ...below]: readonly string[]): void {
    const child = this.#children.get(name!);
    if (below.length === 0) {
      this.outdate(name!);
      // The feed has no paths inside a bundle.
      child?.dropAll();
    } else if (child) child.#onChange(below);
  }

  /** Lists the subdirectories after this one, once a second subdirectory shows that a program walks the tree. */
  #listAhead(child: GroupDirectory): void {
    const isWalk = this.#lastListed !== null && this.#lastListed !== child;
    this.#lastListed = child;
    if (!isWalk || !this.listed) return;
    const names = subdirectoriesOf(this.listed);
    const next = names.indexOf(leafName(child.path)) + 1;
    for (const name of names.slice(next, next + LISTED_AHEAD))
      this.#child(name)
        .find('')
        .catch(() => {});
  }
}

const subdirectories = new WeakMap<Entries, string[]>();

function subdirectoriesOf(entries: Entries): string[] {
  return getOrInsert(subdirectories, entries, () =>
    [...entries.values()].flatMap(({ kind, name }) => (kind === 'directory' ? name : [])),
  );
}

/** The user's groups. */
export class AllGroups extends ListedDirectory implements Directory {
  readonly key = '';
  readonly feed: Feed;
  readonly #context: DirectoryContext;
  readonly #roots = new Map<string, GroupDirectory>();

  constructor(context: DirectoryContext) {
    super();
    this.#context = context;
    this.feed = new Feed(context.link, { group_id: null }, { onChange: () => this.drop(), onEnd: () => this.drop() });
  }

  enter({ name }: Entry): Directory {
    return getOrInsert(this.#roots, name, () => GroupDirectory.root(this.#context, name, null));
  }

  protected async load(): Promise<Entries> {
    const { groups } = await this.#context.link.call('list_own_groups', {});
    return new Map(groups.map(({ group_id, created_at }) => [group_id, directoryEntry(group_id, created_at)]));
  }
}

/** A group's snapshots. The feed does not report them, so every lookup and listing is a request. */
class Snapshots implements Directory {
  readonly key: string;
  readonly feed: Feed;
  readonly #scope: Scope;
  readonly #roots = new Map<number, GroupDirectory>();

  constructor(scope: Scope) {
    this.key = `${scope.groupId}@${SNAPSHOTS_NAME}`;
    this.feed = scope.feed;
    this.#scope = scope;
  }

  async list(): Promise<Entries> {
    const { names } = await this.#scope.link.call('list_snapshot_names', { group_id: this.#scope.groupId });
    return new Map(names.map((name) => [name, directoryEntry(name)]));
  }

  async find(name: string): Promise<Entry | undefined> {
    if (!v.is(idSchema, name)) return undefined;
    const request = { group_id: this.#scope.groupId, moment: { snapshot: name } };
    const found = await this.#scope.link.call('resolve_moment', request).catch(nullOn('NO_SUCH_SNAPSHOT'));
    return found ? { ...directoryEntry(name), revision: found.revision } : undefined;
  }

  isCurrent({ revision }: Entry): boolean {
    return revision !== undefined;
  }

  enter({ revision = 0 }: Entry): Directory {
    return getOrInsert(this.#roots, revision, () => new GroupDirectory({ ...this.#scope, revision }));
  }

  drop(): void {
    for (const root of this.#roots.values()) root.dropAll();
  }
}
