// Reads and changes the table `entries`. During a command each row is one object, and changes are buffered until a
// query needs them or the command ends, so publishing a file costs one INSERT. Also maintains the quotas, the tallies
// and the content index. Enforces no business rules.
import { leafName, parentOf, pathOfFileName } from '../../../codec/group-path.ts';
import { entrySizeOf, hasOldRules, metadataSizeOf } from '../base/limits.ts';
import { compareText } from '../base/sorted-list.ts';
import { LIMIT, type Parameter, StateDamageError, storedName } from '../storage/database.ts';
import { paged } from '../storage/sequences.ts';
import type { Table } from '../storage/table.ts';
import { ContentIndex, IN_CONTENT_INDEX, type IndexedVersion, prefixOf, rankOf } from './content-index.ts';
import type { Directory } from './directories.ts';
import { ENTRIES, ENTRY_KINDS, type Entry, type EntryRow, entryOfRow, type File, rowOf } from './entry.ts';
import type { Daemon, Group } from './records.ts';
import type { ShareState } from './sharers.ts';
import type { State } from './state.ts';
import type { TallyKind } from './tallies.ts';

/** The address of a path's rows: its parent directory, and its name in there. */
export interface Place {
  readonly dir: Directory;
  readonly leaf: string;
}

interface Rows {
  current: Entry | undefined;
  /** Oldest first; undefined if there are many, and they were not needed yet. */
  versions: File[] | undefined;
}

/** The versions that have one content; null if there are many. */
interface Twins {
  readonly group: Group;
  files: File[] | null;
}

/** Up to this many versions of a place or a content are read with the first query for it. */
const FEW = 4;
/** About 10 ms. */
const TWINS_READ_MAX = 500;

export type EntryChange = Partial<Omit<Entry, 'row' | 'isDeleted' | 'content'>>;

/** The table of all groups' entries and versions. It buffers a command's writes, and maintains derived counts. */
export class Entries {
  readonly table: Table<typeof ENTRIES>;
  readonly contents: ContentIndex;
  readonly #state: State;
  // Of the command that is being applied. Invariant: the place of an unwritten row, and the content of a new one, are
  // cached.
  #byRowid = new Map<number, Entry>();
  #places = new Map<number, Map<string, Rows>>();
  #twins = new Map<string, Twins>();
  #unwritten = new Set<Entry>();
  /** Directories that have no rows but those in `#places`. */
  readonly #fullyCached = new Set<number>();

  constructor(state: State) {
    this.#state = state;
    this.table = state.storage.table(ENTRIES);
    this.contents = new ContentIndex(state.storage);
  }

  /** Returns the address of a path's rows, or undefined if nothing is stored in its directory. */
  place(group: Group, path: string): Place | undefined {
    const dir = this.#state.directories.find(group, parentOf(path));
    return dir && { dir, leaf: leafName(path) };
  }

  ensurePlace(group: Group, path: string): Place {
    return { dir: this.#state.directories.ensure(group, parentOf(path)), leaf: leafName(path) };
  }

  /** Records that the directory is new, so that lookups in it need no query. */
  noteEmpty({ id }: Directory): void {
    if (this.#state.isApplying) this.#fullyCached.add(id);
  }

  /** Returns the live entry or the tombstone at a place. */
  current(place: Place | undefined): Entry | undefined {
    return place && this.#rowsAt(place).current;
  }

  live(place: Place | undefined): Entry | undefined {
    const entry = this.current(place);
    return entry?.kind === 'removed' ? undefined : entry;
  }

  at(group: Group, path: string): Entry | undefined {
    return this.live(this.place(group, path));
  }

  /** Returns the current version of a listed file. */
  file(group: Group, name: string): File | undefined {
    const entry = this.at(group, pathOfFileName(name));
    return entry?.kind === 'file' ? (entry as File) : undefined;
  }

  withId({ number }: Group, id: number): Entry | undefined {
    return this.select('id', 'stage = 0 AND tree = ? AND id = ?', number, id)[0];
  }

  /** Returns the earlier versions at a place, oldest first. */
  versions(place: Place | undefined): readonly File[] {
    if (place === undefined) return [];
    const rows = this.#rowsAt(place);
    const condition = 'dir = ? AND stage = 2 AND name = ? ORDER BY retired';
    rows.versions ??= this.select('place', condition, place.dir.id, storedName(place.leaf)) as File[];
    return rows.versions;
  }

  /**
   * Returns `versions` followed by `current`. Outside a command nothing is cached, so separate calls would read twice.
   */
  allAt(place: Place): readonly Entry[] {
    const { current, versions = this.versions(place) } = this.#rowsAt(place);
    return current ? [...versions, current] : versions;
  }

  /**
   * Returns the number of earlier versions and the newest `retired`. Every edit needs these, and `versions` would read
   * up to 200 rows.
   */
  summary(place: Place): { readonly count: number; readonly lastRetired: number } {
    const { versions } = this.#rowsAt(place);
    if (versions) return { count: versions.length, lastRetired: versions.at(-1)?.retired ?? 0 };
    this.write();
    const [count, lastRetired] = this.#state.storage.query(SUMMARY, place.dir.id, storedName(place.leaf))[0]!;
    return { count: count as number, lastRetired: lastRetired as number };
  }

  /** Yields a directory's entries by name, starting at `from`. */
  children({ id }: Directory, from = ''): Generator<Entry> {
    const condition = `dir = ? AND stage = 0 AND name >= ? ORDER BY name ${LIMIT}`;
    return paged<Entry>((last, limit) =>
      this.select('place', condition, id, storedName(last ? nameAfter(last.leaf) : from), limit),
    );
  }

  /** Counts a directory's entries, up to `limit`. */
  childCount(directory: Directory | undefined, limit: number): number {
    if (directory === undefined) return 0;
    this.write();
    return this.#state.storage.number(CHILD_COUNT, directory.id, limit);
  }

  /** Yields the earlier versions in a directory by name and age, starting at `from`. */
  versionsIn({ id }: Directory, from = ''): Generator<File> {
    const condition = `dir = ? AND stage = 2 AND (name, retired) > (?, ?) ORDER BY name, retired ${LIMIT}`;
    return paged<File>(
      (last, limit) =>
        this.select('place', condition, id, storedName(last?.leaf ?? from), last?.retired ?? 0, limit) as File[],
    );
  }

  /**
   * Yields every version in the group that has this content, current versions first, in the same order on all trackers.
   * Under rules 1 to 3, a command gets them by name and age. Do not add, move or delete versions meanwhile.
   */
  *withContent(group: Group, hash: string): Generator<File> {
    const { files } = this.#twinsOf(group, hash);
    if (files !== null) return yield* files.sort(hasOldRules(this.#state) ? byNameAndAge : byRank);
    for (let [after, limit] = [-1, 1]; ; limit = Math.min(8 * limit, 512)) {
      const page = this.pageWithContent(group, hash, after, limit);
      if (page === undefined) return;
      yield* page.files;
      after = page.until;
    }
  }

  /**
   * Yields a representative subset of `withContent`, for queries on holders and snapshots. After the first
   * TWINS_READ_MAX, it yields only the current and the earlier version with the least revision for each sharer set.
   * SQLite finds those about five times as fast as all can be read.
   */
  *samplesWith(group: Group, hash: string): Generator<File> {
    const given: File[] = [];
    for (const file of this.withContent(group, hash)) {
      if (given.length === TWINS_READ_MAX) {
        const rowids = new Set(given.map(({ row }) => row?.rowid));
        const key = [prefixOf(group.number, hash), -1, Number.MAX_SAFE_INTEGER, group.number, hash];
        return yield* (this.select(null, SAMPLES, ...key) as File[]).filter(({ row }) => !rowids.has(row?.rowid));
      }
      given.push(file);
      yield file;
    }
  }

  /** Reports whether a version with this content was retired after a log index. */
  hasRetiredAfter(group: Group, hash: string, index: number): boolean {
    // Other contents may have the same prefix, so a page can be empty.
    let page = this.pageWithContent(group, hash, rankOf({ id: 0, retired: index }), 1);
    while (page?.files.length === 0) page = this.pageWithContent(group, hash, page.until, 1);
    return page !== undefined;
  }

  /**
   * Returns the versions with this content in the next `limit` ranks, and the last of these ranks; undefined at the
   * end.
   */
  pageWithContent(
    group: Group,
    hash: string,
    after: number,
    limit: number,
  ): { files: File[]; until: number } | undefined {
    this.write();
    const until = this.contents.ranks(prefixOf(group.number, hash), after, limit).at(-1);
    return until === undefined
      ? undefined
      : { files: this.#selectTwins(group, hash, after, until).sort(byRank), until };
  }

  /** Writes pending changes, then selects entries like `Table.select`. */
  select(index: keyof typeof ENTRIES.indexes | null, condition: string, ...parameters: Parameter[]): Entry[] {
    this.write();
    return this.table.select(index, condition, ...parameters).map((row) => this.#entryOf(row));
  }

  /** Adds a row. A current row may only be added at a place that has none. */
  add(entry: Entry): void {
    if (entry.kind === 'file') {
      const { group, content } = entry;
      const { files } = this.#twinsOf(group, content.manifestHash);
      this.#state.manifests.attach(
        entry,
        files ? files[0] : this.withContent(group, content.manifestHash).next().value,
      );
      files?.push(entry as File);
    }
    this.#put(entry);
    this.#count(entry, 1);
    this.#countShares(entry, 1);
    this.#unwritten.add(entry);
  }

  update(entry: Entry, change: EntryChange): void {
    const isMoved = 'dir' in change || 'retired' in change;
    const isCounted = isMoved || 'publisher' in change || 'target' in change || 'id' in change;
    const isShared = 'retired' in change || 'sharers' in change;
    if (isMoved) this.#take(entry);
    if (isCounted) this.#count(entry, -1);
    if (isShared) this.#countShares(entry, -1);
    const { sharers } = entry;
    Object.assign(entry, change);
    if (isShared) this.#countShares(entry, 1);
    if (isCounted) this.#count(entry, 1);
    if (isMoved) this.#put(entry);
    this.#unwritten.add(entry);
    if ('sharers' in change) for (const { daemon } of sharers.values()) this.#state.dropIdle(daemon);
  }

  /** Makes the daemon a sharer of the version, or removes its share if `state` is null. */
  setShare(file: File, daemon: Daemon, state: ShareState | null): void {
    const before = file.sharers;
    file.sharers = this.#state.sharerSets.changed(file.group, before, daemon, state);
    this.#state.countShares(daemon, file.sharers.size - before.size, file.retired === 0);
    this.#unwritten.add(file);
    if (state === null) this.#state.dropIdle(daemon);
  }

  delete(entry: Entry): void {
    const { row, sharers, content } = entry;
    this.#take(entry);
    this.#count(entry, -1);
    this.#countShares(entry, -1);
    for (const { daemon } of sharers.values()) this.#state.dropIdle(daemon);
    this.#unwritten.delete(entry);
    if (row !== null) {
      this.table.delete(row);
      this.#byRowid.delete(row.rowid);
      this.#index(row, null);
    }
    if (entry.kind === 'file') {
      const twins = this.#twins.get(content.manifestHash);
      if (twins?.files) twins.files = twins.files.filter((twin) => twin !== entry);
      this.#state.manifests.release(entry);
    }
    Object.assign(entry, { row: null, isDeleted: true, sharers: this.#state.sharerSets.get(0) });
  }

  /** Writes the pending changes. */
  write(): void {
    if (this.#unwritten.size === 0) return;
    for (const entry of this.#unwritten) {
      const before = entry.row;
      entry.sharers = this.#state.sharerSets.stored(entry.group, entry.sharers);
      entry.row = before ? this.table.update(before, rowOf(entry)) : this.table.insert(rowOf(entry));
      if (before === null) this.#byRowid.set(entry.row.rowid, entry);
      this.#index(before, entry.row);
    }
    this.#unwritten = new Set();
  }

  /** Writes pending changes and drops the cached entries, which must not be used afterwards. */
  clearCache(): void {
    this.write();
    if (this.#fullyCached.size > 0) this.#fullyCached.clear();
    if (this.#places.size + this.#byRowid.size + this.#twins.size === 0) return;
    // Not `clear`: V8 would keep the maps in its old generation, and promote every command's entries with them.
    this.#byRowid = new Map();
    this.#places = new Map();
    this.#twins = new Map();
  }

  /** Throws StateDamageError unless the content index has these rows. */
  verifyIndexed(rows: readonly IndexedVersion[]): void {
    if (!this.contents.hasAll(rows.filter(({ hash }) => hash !== '')))
      throw new StateDamageError('the content index lacks a row');
  }

  /** Updates what is derived from a row. */
  #index(before: EntryRow | null, after: EntryRow | null): void {
    const { directories, sharerSets } = this.#state;
    this.#state.noteChange((after ?? before)!.tree);
    if (before !== null) {
      this.#tally(before, -1);
      if (before.sharers !== after?.sharers) sharerSets.release(before.sharers, before.tree);
      if (before.dir !== after?.dir) directories.vacate(directories.get(before.dir));
    }
    if (after !== null) this.#tally(after, 1);
    if ((after ?? before)!.hash === '' || (before && after && rankOf(before) === rankOf(after))) return;
    if (before !== null) this.contents.delete(before);
    if (after !== null) this.contents.insert(after);
  }

  #tally(row: EntryRow, by: 1 | -1): void {
    if (row.stage === 1) return;
    const { directories, tallies } = this.#state;
    const { sharers, owner, size } = row;
    const directory = directories.get(row.dir);
    const kind = row.stage === 2 ? 'version' : (ENTRY_KINDS[row.kind] as TallyKind);
    const metadata = row.hash === '' ? entrySizeOf(row) : metadataSizeOf({ pieceCount: row.piece_count });
    tallies.count(directory, { sharers, kind, owner }, size, metadata, by);
    this.#state.trashSizes.count(row, by);
    if (row.target !== '' && row.climb > 0) directories.reshape(directory);
  }

  #count(entry: Entry, by: 1 | -1): void {
    const state = this.#state;
    const { kind, group, publisher, retired } = entry;
    if (kind === 'removed') return state.count(group, 'tombstones', by);
    const bytes = by * (kind === 'file' ? metadataSizeOf(entry.content) : entrySizeOf(entry));
    if (retired > 0) {
      state.count(group, 'versions', by);
      state.count(group, 'versionBytes', bytes);
    } else {
      if (kind === 'file') state.count(group, 'files', by);
      if (entry.id > 0) state.count(group, 'entries', by);
    }
    if (publisher !== null) state.charge(publisher, bytes, retired > 0);
  }

  #countShares({ sharers, retired }: Entry, by: 1 | -1): void {
    for (const { daemon } of sharers.values()) this.#state.countShares(daemon, by, retired === 0);
  }

  #put(entry: Entry): void {
    const rows = this.#rowsAt(entry);
    if (entry.retired === 0) rows.current = entry;
    else if (rows.versions) rows.versions = [...rows.versions, entry as File].sort((a, b) => a.retired - b.retired);
  }

  #take(entry: Entry): void {
    const rows = this.#rowsAt(entry);
    if (entry.retired === 0) rows.current = undefined;
    else rows.versions = rows.versions?.filter((version) => version !== entry);
  }

  #rowsAt({ dir, leaf }: Place): Rows {
    const cached = this.#places.get(dir.id)?.get(leaf);
    if (cached !== undefined) return cached;
    const stored = this.#fullyCached.has(dir.id) ? [] : this.#storedAt(dir.id, leaf);
    const found = stored.map((row) => this.#entryOf(row));
    const isComplete = found.length <= FEW;
    const current = found[0]?.retired === 0 ? found.shift() : undefined;
    const rows = { current, versions: isComplete ? (found as File[]) : undefined };
    if (!this.#state.isApplying) return rows;
    this.#places.set(dir.id, (this.#places.get(dir.id) ?? new Map<string, Rows>()).set(leaf, rows));
    return rows;
  }

  /**
   * Reads the rows at a place: the current row, then versions by age. A result of more than FEW rows may be incomplete.
   * @throws StateDamageError
   */
  #storedAt(dir: number, leaf: string): EntryRow[] {
    const name = storedName(leaf);
    const keys = this.#state.storage.query(AT_PLACE, dir, name, dir, name, dir, name);
    if (keys.length === 0) return [];
    const rows = this.table.withRowids(keys.map(([rowid]) => rowid as number));
    if (rows.some((row) => row.dir !== dir || row.name !== leaf))
      throw new StateDamageError('the index entries_place leads to another row');
    return rows.sort((a, b) => a.retired - b.retired);
  }

  #twinsOf(group: Group, hash: string): Twins {
    const cached = this.#twins.get(hash);
    if (cached?.group === group) return cached;
    if (cached !== undefined) this.write();
    const { isApplying } = this.#state;
    const rowids = this.contents.rowids(prefixOf(group.number, hash), FEW + 1);
    let files: File[] | null = null;
    if (rowids.length <= FEW) files = this.#twinsAmong(this.table.withRowids(rowids), group, hash);
    else if (isApplying && hasOldRules(this.#state))
      files = this.#selectTwins(group, hash, -1, Number.MAX_SAFE_INTEGER);
    if (isApplying) this.#twins.set(hash, { group, files });
    return this.#twins.get(hash) ?? { group, files };
  }

  #selectTwins(group: Group, hash: string, after: number, until: number): File[] {
    const rows = this.table.select(null, IN_CONTENT_INDEX, prefixOf(group.number, hash), after, until);
    return this.#twinsAmong(rows, group, hash);
  }

  #twinsAmong(rows: readonly EntryRow[], { number }: Group, hash: string): File[] {
    return rows.filter((row) => row.tree === number && row.hash === hash).map((row) => this.#entryOf(row) as File);
  }

  #entryOf(row: EntryRow): Entry {
    const entry = this.#byRowid.get(row.rowid) ?? entryOfRow(this.#state, row);
    if (this.#state.isApplying) this.#byRowid.set(row.rowid, entry);
    return entry;
  }
}

/** Returns the least string that sorts after a name. Names have no control characters. */
export function nameAfter(name: string): string {
  return `${name}\x01`;
}

/** Compares versions by name, then by age, with the current version last. */
export function byNameAndAge(a: File, b: File): number {
  const ageOf = ({ retired }: File): number => retired || Number.MAX_SAFE_INTEGER;
  return (a.dir === b.dir ? compareText(a.leaf, b.leaf) : compareText(a.name, b.name)) || ageOf(a) - ageOf(b);
}

function byRank(a: File, b: File): number {
  return rankOf(a) - rankOf(b) || a.dir.id - b.dir.id || compareText(a.leaf, b.leaf);
}

// For `stage IN (0, 1, 2)`, SQLite builds a temporary table at every call.
const atStage = (stage: number): string =>
  `SELECT rowid FROM entries INDEXED BY entries_place WHERE dir = ? AND stage = ${stage} AND name = ?`;
const AT_PLACE = `${[0, 1, 2].map(atStage).join(' UNION ALL ')} LIMIT ${FEW + 1}`;
const SAMPLES = `rowid IN (SELECT entry FROM (SELECT rowid AS entry, min(revision) FROM entries NOT INDEXED
  WHERE ${IN_CONTENT_INDEX} AND tree = ? AND hash = unhex(?) GROUP BY retired > 0, sharers)) ORDER BY retired > 0, sharers`;
const SUMMARY = 'SELECT count(*), coalesce(max(retired), 0) FROM entries WHERE dir = ? AND stage = 2 AND name = ?';
const CHILD_COUNT = `SELECT count(*) FROM (SELECT 1 FROM entries WHERE dir = ? AND stage = 0 ${LIMIT})`;
