// The base, local and remote trees of a folder in SQLite. Rows are ordered by directory, then name, so a parent comes
// before its children.

import type { Statement } from 'better-sqlite3';
import { isBelow, parentOf } from '../../../../codec/group-path.ts';
import type { StatementCache } from '../../../../codec/statement-cache.ts';
import { shrinkWhenIdle } from '../../../../codec/system/process/idle-memory.ts';
import { heldContentOf, withheldContentOf } from '../../core/copies.ts';
import {
  emptyRow,
  hasContent,
  isIdentical,
  isIntact,
  isSame,
  type Local,
  type Row,
  type TreeView,
} from '../../core/entries.ts';
import { INCOMING, isLegalChange, PENDING, type RowState, UNDER_WAY, UNPUBLISHED } from '../../core/states.ts';
import { Arrivals } from './arrivals.ts';
import type { Contents } from './contents.ts';
import type { FolderDb } from './folder-db.ts';
import { KeyCache } from './key-cache.ts';
import {
  BASE_REVISION,
  baseIdsOf,
  contentKey,
  decodeRow,
  inFetchOrder,
  inodeKey,
  inodeKeysOf,
  inTableOrder,
  isStored,
  keyOf,
  READ_COLUMNS,
  STORED_STAMP,
  type StoredRow,
} from './row-codec.ts';
import { RowWriter } from './row-writer.ts';
import { CHANGED_HERE, QUEUED, STALLED } from './schema.ts';
import { halvesOf, IS_PLAIN, IS_PLAIN_FILE, isPlain, type Side, type Split, SplitMoves } from './split-moves.ts';
import { IS_SHARED, SIZE_ON_DISK, type StateCount, Tallies } from './tallies.ts';

const PAGE_ROWS = 1_000;
/**
 * Recently used rows stay decoded: the engine reads a row several times in a batch, and its ancestors for every row.
 */
const CACHED_ROWS_MAX = 4_096;
/**
 * The most rows that a lookup returns. A hard-linked or duplicated file may have thousands of rows, and any few of them
 * will do.
 */
const MATCHES_MAX = 16;
/**
 * The SQL condition for files that count as shared although the remote tree lacks them, as while it is being loaded.
 */
const IS_STILL_HELD = `state = 'dirty' AND state <> 'synced' AND size IS NULL AND base IS NOT NULL AND held IS NOT NULL
  AND (marks IS NULL OR marks ->> 'stopped' IS NULL)`;
const PATH = `CASE parent WHEN '' THEN name ELSE parent || '/' || name END`;
const IS_UNPUBLISHED = `state <> 'synced' AND state IN (${UNPUBLISHED.map((state) => `'${state}'`)})`;
const MAY_BE_BEHIND: readonly RowState[] = [...PENDING.filter((state) => state !== 'leaving'), 'problem'];
const IS_BEHIND = `state <> 'synced' AND state IN (${MAY_BE_BEHIND.map((state) => `'${state}'`)}) AND behind = 1`;
/** The SQL condition for the rows below @path. '0' is the character after '/'. */
const IS_BELOW = `(parent = @path OR (parent >= @path || '/' AND parent < @path || '0'))`;
/** The query for a directory's stamps, as one slash-separated string. A name has no slash, and a stamp needs none. */
const STAMPS = `SELECT count(*), group_concat(name || '/' || replace(${STORED_STAMP}, '/', ''), '/') FILTER (WHERE ${IS_PLAIN_FILE})
  FROM entries WHERE parent = ?`;
const DECIDED: ReadonlySet<RowState> = new Set(['problem', 'ignored', 'unselected', 'deferred']);

type RowChange = Partial<Omit<Row, 'path'>>;

export class Trees implements TreeView {
  /** A base has changed since the last checkpoint. */
  isBaseChanged = false;
  /** A remote entry has changed, or may be wanted now, since the last checkpoint. */
  isRemoteChanged = false;
  /** Incremented by every change that a waiting row may depend on. */
  changeCount = 0;
  readonly #db: FolderDb;
  readonly #contents: Contents;
  /** The statements that read whole rows, by their condition. */
  readonly #reads: StatementCache<Statement>;
  readonly #onBug: (error: Error) => void;
  readonly #writer: RowWriter;
  readonly #splits: SplitMoves;
  /** Rows that were read after `wake` had changed them. */
  readonly #woken = new WeakSet<Row>();
  /** States that no row has. A round checks each state many times. */
  readonly #emptyStates = new Set<RowState>();
  readonly #byInode = new KeyCache({
    keysOf: inodeKeysOf,
    rowAt: (path) => this.get(path),
    select: (key) => this.#select(`(inode = ? OR new_inode = ?) LIMIT ${MATCHES_MAX}`, key, key),
    highestKey: () => Math.max(this.#highest('inode'), this.#highest('new_inode')),
  });
  readonly #byBaseId = new KeyCache({
    keysOf: baseIdsOf,
    rowAt: (path) => this.get(path),
    select: (id) => this.#select('base_id = ?', id),
    highestKey: () => this.#highest('base_id'),
  });
  readonly #tallies = new Tallies({
    sharedCount: () => this.#countOf(IS_SHARED),
    sizeOnDisk: () => this.#prepare(SIZE_ON_DISK).pluck().get() as number,
    outdatedPaths: () => this.#pathsOf(`${IS_SHARED} AND remote <> '='`),
    ignoredPaths: () => this.#pathsOf(`state = 'ignored' AND state <> 'synced'`),
    stoppedPaths: () => this.#pathsOf(`coalesce(marks ->> 'stopped', marks ->> 'withheld') IS NOT NULL`),
    count: (state) => this.#countIn(state),
  });
  /** Caches that no row has a problem, which every report and every round checks. */
  #hasNoProblem = false;
  #arrivals: Arrivals | null = null;
  /** No directory at or above this path has a problem to decide again. */
  #reviewedDirectory = '';
  #cache = new Map<string, Row>();
  #olderCache = new Map<string, Row>();

  /** @param onBug called on an illegal change of a row's state. */
  constructor(db: FolderDb, contents: Contents, onBug: (error: Error) => void = () => {}) {
    this.#onBug = onBug;
    this.#db = db;
    this.#reads = db.newStatementCache('arrays');
    this.#contents = contents;
    this.#writer = new RowWriter(db);
    this.#splits = new SplitMoves(db);
    shrinkWhenIdle(db.sql, () => {
      if (!db.sql.inTransaction) this.#forgetCache();
    });
  }

  /** The new directories. The caller deletes those that were not moved. */
  get arrivals(): Arrivals {
    const where = `state <> 'synced' AND base IS NULL
      AND (local ->> 0 = 'directory' OR remote ->> 0 IN ('directory', 'bundle'))`;
    this.#arrivals ??= new Arrivals(this.#pathsOf(where));
    return this.#arrivals;
  }

  get(path: string): Row {
    const cached = this.#cache.get(path);
    if (cached) return cached;
    const row = this.#olderCache.get(path) ?? this.#splitAt(path)?.half ?? this.#stored(path);
    return this.#remember(row ?? emptyRow(path));
  }

  /** Reads these paths' rows into the cache with one statement. */
  preload(paths: readonly string[]): void {
    const unknown = paths.filter((path) => !this.#inMemory(path));
    if (unknown.length < 2 || this.#splits.all.size > 0) return;
    const where = `rowid IN (SELECT (SELECT rowid FROM entries WHERE entries.parent = value ->> 0 AND name = value ->> 1) FROM json_each(?))`;
    const rows = this.#read(where, [JSON.stringify(unknown.map(keyOf))]).map(this.#decode, this);
    const found = new Map(rows.map((row) => [row.path, row]));
    for (const path of unknown) this.#remember(found.get(path) ?? emptyRow(path));
  }

  children(path: string): Row[] {
    const rows = this.#select('parent = ?', path);
    const split = this.#splits.around(path);
    if (!split || !isBelow(`${path}/`, split.to)) return rows;
    const plain = this.#read(`parent = ? AND ${IS_PLAIN}`, [split.from + path.slice(split.to.length)]);
    return [...rows, ...plain.map((stored) => halvesOf(decodeRow(stored), split).arrived)];
  }

  /** Returns a page of a directory's stored rows, by name, without the plain rows that a split move brings here. */
  childrenAfter(path: string, name: string, limit: number): Row[] {
    return this.#select('parent = ? AND name > ? ORDER BY name LIMIT ? + 0', path, name, limit);
  }

  /**
   * Returns a directory's rows for a scan. A plain file has only its stored stamp, by name, since decoding a row costs
   * more than a `stat`.
   */
  stampedChildren(path: string): { stamps: Map<string, string>; others: Row[] } {
    const stamps = new Map<string, string>();
    if (this.#splits.around(path)) return { stamps, others: this.children(path) };
    const [count, text] = this.#prepare(STAMPS).raw().get(path) as [number, string | null];
    const parts = text?.split('/') ?? [];
    for (let at = 0; at < parts.length; at += 2) stamps.set(parts[at]!, parts[at + 1]!);
    return { stamps, others: count === stamps.size ? [] : this.#select(`parent = ? AND NOT ${IS_PLAIN_FILE}`, path) };
  }

  /** Returns the empty row of a path that `children` did not list, without another query. */
  absent(path: string): Row {
    return this.#remember(emptyRow(path));
  }

  hasChildren(path: string): boolean {
    if (this.#splits.around(path)) return this.children(path).length > 0;
    return this.#exists('parent = ?', path);
  }

  /** Reports whether any row is below the path. Unlike `hasChildren`, it also finds a row whose parent has none. */
  hasBelow(path: string): boolean {
    this.expand(path);
    return this.#exists(IS_BELOW, { path });
  }

  /**
   * Returns the descendants of a path, without those that are plain or that a plain row stands for. Parents come first.
   */
  irregularBelow(path: string): Row[] {
    return this.#select(`${path === '' ? "@path = ''" : IS_BELOW} AND NOT ${IS_PLAIN} ORDER BY parent, name`, { path });
  }

  /** Returns the rows below a path whose local entry is a problem. */
  unscannedBelow(path: string): Row[] {
    return this.#select(`${IS_BELOW} AND nullif(local, '=') ->> 0 = 'problem'`, { path });
  }

  /**
   * Returns the local files below a directory whose size is a multiple of `bytes`, and the ignored entries, whose size
   * is not known.
   */
  pathsOfSizeMultiple(directory: string, bytes: number): string[] {
    this.expand(directory, ({ side }) => side === 'remote');
    const field = (index: number): string => `iif(local = '=', base ->> '$[0][${index}]', local ->> ${index})`;
    const where = `${IS_BELOW} AND ${field(3)} % @bytes = 0 AND ${field(0)} IN ('file', 'ignored')`;
    return this.#pathsOf(where, { path: directory, bytes });
  }

  withInode(inode: string): Row[] {
    const rows = this.#byInode.find(inodeKey(inode));
    if (this.#splits.all.size === 0) return rows;
    return rows.flatMap((row) => {
      const arrived = row.local ? undefined : this.#splitAt(row.path)?.arrived;
      return arrived?.local ? [row, arrived] : row;
    });
  }

  withBaseId(id: number): Row[] {
    return this.#byBaseId.find(id);
  }

  /** Returns the rows for which the trackers count this content. */
  holding(hash: string): Row[] {
    return this.#select(`held = ? LIMIT ${MATCHES_MAX}`, contentKey(hash)).filter((row) => heldContentOf(row) === hash);
  }

  /**
   * Returns the contents for which `holding` has a row with a local entry, with one statement. It tries one row for
   * each, so the others may have one too.
   */
  knownHeld(hashes: readonly string[]): Set<string> {
    if (hashes.length === 0) return new Set();
    const where = 'rowid IN (SELECT (SELECT rowid FROM entries WHERE held = value LIMIT 1) FROM json_each(?))';
    const held = new Set(
      this.#select(where, JSON.stringify(hashes.map(contentKey)))
        .filter(({ local }) => local)
        .map(heldContentOf),
    );
    return new Set(hashes.filter((hash) => held.has(hash)));
  }

  /** Returns the rows that have this content as a change which is not published for now. */
  stalledWith(hash: string): Row[] {
    return this.#select(`${STALLED} AND local ->> 1 = ? LIMIT ${MATCHES_MAX}`, hash);
  }

  /** Returns the contents that `holding`, `withholds`, `stalledWith` and the archive all lack, with one statement. */
  knownAbsent(hashes: readonly string[]): Set<string> {
    if (hashes.length === 0) return new Set();
    const query = `SELECT key FROM json_each(?) WHERE EXISTS (SELECT 1 FROM entries WHERE held = value ->> 1)
      OR EXISTS (SELECT 1 FROM entries WHERE withheld = value ->> 1)
      OR EXISTS (SELECT 1 FROM entries WHERE ${STALLED} AND local ->> 1 = value ->> 0)
      OR EXISTS (SELECT 1 FROM archive WHERE hash = value ->> 0)`;
    const pairs = JSON.stringify(hashes.map((hash) => [hash, contentKey(hash)]));
    const found = new Set(this.#prepare(query).pluck().all(pairs));
    return new Set(hashes.filter((_, index) => !found.has(index)));
  }

  /** Reports whether a change that may still be published has replaced this content. */
  withholds(hash: string): boolean {
    return this.#select(`withheld = ? LIMIT ${MATCHES_MAX}`, contentKey(hash)).some(
      (row) => withheldContentOf(row) === hash,
    );
  }

  /**
   * Reports whether a row has this bundle as its base, or as the entry that the group may have lost. Reads every row
   * that is not synced.
   */
  needsBundle(hash: string): boolean {
    return this.#exists(`state <> 'synced' AND ? IN (base ->> '$[0][1]', marks ->> '$.lost.content')`, hash);
  }

  /** Returns the paths at which the group has this content and this folder has not. */
  pathsWanting(hash: string): string[] {
    const rows = this.#select('wanted = ?', contentKey(hash));
    return rows.flatMap(({ path, remote }) => (remote?.content === hash ? path : []));
  }

  /** Returns the parts of unpacked bundles that the group still lacks. Reads every row that is not synced. */
  pendingParts(): Row[] {
    return this.#select(`state <> 'synced' AND base IS NULL AND remote IS NULL AND marks ->> 'owed' IS NOT NULL`);
  }

  /** Reports whether a problem needs a person. */
  isBlocked(): boolean {
    return !this.#hasNoProblem && this.#exists('blocked IS NOT NULL');
  }

  /** Reports whether one of the group's entries was changed here, and a problem keeps that from being published. */
  hasBlockedChange(): boolean {
    return (
      this.#exists(`${CHANGED_HERE} AND blocked IS NOT NULL`) ||
      this.#exists(
        `blocked IS NOT NULL AND base ->> '$[0][0]' IN ('link', 'directory') AND remote IS NOT NULL AND local IS NOT '='`,
      ) ||
      this.#exists(`state = 'waiting' AND state <> 'synced' AND base IS NOT NULL AND local IS NULL`)
    );
  }

  /** Returns the first rows in a state other than `synced`; with `DESC`, children come before their parents. */
  inState(state: RowState, limit: number, order: 'ASC' | 'DESC' = 'ASC'): Row[] {
    // Without the two `+`, SQLite prepares the statement again at every call.
    const where = `state = +? AND state <> 'synced' ORDER BY parent ${order}, name ${order} LIMIT ? + 0`;
    const buffered = [...this.#writer.inState(state)];
    if (buffered.length === 0 && this.#emptyStates.has(state)) return [];
    if (buffered.length === 0 || !UNDER_WAY.includes(state))
      return this.#select(where, state, limit).map((row) => this.#remember(row));
    // These rows are about to change again, so they stay in the buffer.
    const select = this.#db.statement<string>(`SELECT ${PATH} FROM entries WHERE ${where}`).pluck();
    const stored = select.all(state, limit + this.#writer.size);
    const sorted = inTableOrder([...stored.filter((path) => !this.#writer.get(path)), ...buffered]);
    const paths = (order === 'ASC' ? sorted : sorted.reverse()).slice(0, limit);
    this.preload(paths);
    return paths.map((path) => this.get(path));
  }

  /** Returns a publisher's first queued rows, by revision and path. Like `inState`, it writes no buffered row. */
  queuedBy(publisher: string, state: 'queued' | 'queued-large', limit: number): Row[] {
    const query = `SELECT ${PATH} FROM entries INDEXED BY entries_queued
      WHERE ${QUEUED.where} AND state = '${state}' AND ${QUEUED.publisher} = ?
      ORDER BY ${QUEUED.revision}, parent, name LIMIT ? + 0`;
    const select = this.#db.statement<string>(query).pluck();
    const stored = select.all(publisher, limit + this.#writer.size);
    const unchanged = stored.filter((path) => !this.#writer.get(path)).slice(0, limit);
    this.preload(unchanged);
    const buffered = [...this.#writer.inState(state)];
    const rows = [...unchanged, ...buffered]
      .map((path) => this.get(path))
      .filter(({ remote }) => remote?.publisher === publisher);
    return buffered.length === 0 ? rows : inFetchOrder(rows).slice(0, limit);
  }

  withProblem(): Row[] {
    return this.#select('problem IS NOT NULL ORDER BY parent, name');
  }

  problemCount(): number {
    if (this.#hasNoProblem) return 0;
    const count = this.#countOf('problem IS NOT NULL');
    this.#hasNoProblem = count === 0;
    return count;
  }

  conflictCopies(): Row[] {
    return this.#select('conflict IS NOT NULL ORDER BY parent, name');
  }

  /**
   * Yields the descendants of a path ('' for all rows), read page by page, so that the caller may change them
   * meanwhile.
   */
  *below(path: string): Generator<Row> {
    this.expand(path);
    const page = `ORDER BY parent, name LIMIT ${PAGE_ROWS}`;
    // '0' follows '/', so the second range is every parent that begins with the path and a slash.
    const ranges =
      path === ''
        ? [['', null]]
        : [
            [path, `${path}\u0001`],
            [`${path}/`, `${path}0`],
          ];

    for (const [from, to] of ranges) {
      for (let after = [from, '']; ;) {
        const rows =
          to === null
            ? this.#select(`(parent, name) > (?, ?) ${page}`, ...after)
            : this.#select(`(parent, name) > (?, ?) AND parent < ? ${page}`, ...after, to);
        // The page is cached before the first row is handed out: a row cached later could be out of date.
        for (const row of rows) this.#remember(row);
        for (const { path: member } of rows) yield this.get(member);
        if (rows.length < PAGE_ROWS) break;
        after = keyOf(rows.at(-1)!.path);
      }
    }
  }

  /**
   * Returns the rows that follow a path ('' for the first ones). They are not cached, so the engine may run while the
   * caller uses them.
   */
  after(path: string, limit: number): Row[] {
    return this.#select('(parent, name) > (?, ?) ORDER BY parent, name LIMIT ? + 0', ...keyOf(path), limit);
  }

  /** Changes some fields of a row. A row without any of the three entries is deleted. */
  update(path: string, change: RowChange): Row {
    const before = this.get(path);
    const row = this.#change(before, change);
    this.#claim(before, row);
    return this.get(path);
  }

  /** Updates a row whose content stays in the archive. If the trackers count that copy already, no claim is sent. */
  updateKeeping(path: string, change: RowChange, hash: string): void {
    const before = this.get(path);
    const row = this.#change(before, change);
    if (heldContentOf(before) !== hash || !this.#contents.isClaimed(hash)) this.#claim(before, row);
  }

  /**
   * Changes the source and the target of a move. A moved entry keeps its holders at the trackers, so claimed content
   * needs no new claim.
   */
  move(from: string, atSource: RowChange, to: string, atTarget: RowChange): void {
    const source = this.get(from);
    const target = this.get(to);
    const left = this.#change(source, atSource);
    const arrived = this.#change(target, atTarget);
    const held = heldContentOf(source);
    if (
      held !== null &&
      heldContentOf(arrived) === held &&
      heldContentOf(target) === null &&
      this.#contents.isClaimed(held)
    )
      return;
    this.#claim(target, arrived);
    this.#claim(source, left);
  }

  /**
   * Records that one side has moved a directory. Its plain rows show that from now on, and the caller changes the
   * others. `to` has no rows below it.
   */
  split(split: Split): void {
    for (const path of [split.from, split.to]) this.expand(path);
    for (const path of [split.from, split.to]) this.#splits.set(path, split);
    this.#forgetCache();
    this.isRemoteChanged ||= split.side === 'remote';
    this.changeCount++;
  }

  /** Returns the split move by which this side has left a path. */
  splitOf(from: string, side: Side): Split | undefined {
    const split = this.#splits.all.get(from);
    return split?.from === from && split.side === side ? split : undefined;
  }

  /**
   * Completes a split move once the other side has followed. The plain rows stay synced at their new paths, and their
   * contents stay claimed.
   * @param revision of the group's move, if the group has followed.
   * @returns false if `side` has no such split move.
   */
  join(from: string, to: string, side: Side, revision = 0): boolean {
    const split = this.splitOf(from, side);
    if (split?.to !== to) return false;
    const move = this.#prepare(
      `UPDATE entries SET parent = @to || substr(parent, length(@path) + 1),
         base = json_set(base, '${BASE_REVISION}', max(base ->> '${BASE_REVISION}', CAST(@revision AS INTEGER)))
       WHERE ${IS_BELOW} AND ${IS_PLAIN}`,
    );
    this.#end(split);
    this.isBaseChanged = true;
    this.changeCount++;
    move.run({ path: from, to, revision: Math.max(revision, split.revision) });
    return true;
  }

  /** Writes out the rows of the split moves that reach below a directory. @returns whether there was one. */
  expand(directory: string, maySkip: (split: Split) => boolean = () => false): boolean {
    const splits = this.#splits.touching(directory).filter((split) => !maySkip(split));
    for (const split of splits) {
      if (!this.#splits.all.has(split.from)) continue;
      this.#end(split);
      for (const row of this.below(split.from)) if (isPlain(row)) this.#writeOut(row, split);
    }
    return splits.length > 0;
  }

  /** Sets the state of a row that exists and stays in progress. */
  setState(path: string, state: 'dirty' | 'removing' | 'publishing' | 'queued' | 'queued-large' | 'fetching'): void {
    if (this.get(path).state !== state) this.update(path, { state });
  }

  /** Marks all rows in these states dirty. @returns how many there were. */
  wake(states: readonly RowState[]): number {
    const waiting = states.filter((state) => this.has(state));
    if (waiting.length === 0) return 0;
    const wake = this.#prepare(`UPDATE entries SET state = 'dirty', woken = 1 WHERE state = ? AND state <> 'synced'`);
    // A row that is stored as unselected is known to have no entry that a crashed run has installed.
    if (waiting.includes('unselected')) this.isRemoteChanged = true;
    if (waiting.includes('ignored')) this.#tallies.forgetIgnored();
    this.#tallies.forgetStates(waiting);
    this.#db.begin();
    this.#forgetCache();
    return waiting.reduce((count, state) => count + wake.run(state).changes, 0);
  }

  /**
   * Marks the rows dirty that are `synced` although they are unverified or their trees differ, as a watch and an
   * inactive folder leave them. Reads the whole table.
   * @param withMissing also those without a local entry.
   */
  wakeDiffering(withMissing: boolean): void {
    const where = `state = 'synced' AND (local IS NOT '=' OR remote IS NOT '=' OR marks ->> 'unverified') AND (? OR local IS NOT NULL)`;
    for (const path of this.#pathsOf(where, Number(withMissing))) this.setState(path, 'dirty');
  }

  has(state: RowState): boolean {
    if (this.#emptyStates.has(state)) return false;
    if (!this.#writer.inState(state).next().done) return true;
    if (!this.#exists(`state = +? AND state <> 'synced'`, state)) this.#emptyStates.add(state);
    return !this.#emptyStates.has(state);
  }

  /** Reports whether the disk lacks a change of the group that this folder wants. */
  isBehind(): boolean {
    if (MAY_BE_BEHIND.every((state) => this.#emptyStates.has(state))) return false;
    return this.#exists(IS_BEHIND);
  }

  /** Reports whether a fetch is pending. Unlike `isBehind`, it excludes the rows that may be the user's own changes. */
  isFetchPending(): boolean {
    const where = `state <> 'synced' AND state IN ('problem', 'queued', 'queued-large', 'fetching') AND behind = 1`;
    return this.#exists(where);
  }

  /** Counts the rows in a state other than `synced`. A whole folder may be queued for hours, so those are tallied. */
  count(state: RowState): Readonly<StateCount> {
    return INCOMING.includes(state) ? this.#tallies.count(state) : this.#countIn(state);
  }

  /** Returns the number and size of the files that are queued or being fetched. */
  incoming(): { files: number; bytes: number } {
    const sum = (what: keyof StateCount): number =>
      INCOMING.reduce((total, state) => total + this.count(state)[what], 0);
    return { files: sum('rows'), bytes: sum('bytes') };
  }

  #countIn(state: RowState): StateCount {
    if (!this.has(state)) return { rows: 0, missing: 0, bytes: 0 };
    const columns = 'count(*) AS rows, coalesce(sum(behind AND size IS NOT NULL), 0) AS missing, total(size) AS bytes';
    const query = `SELECT ${columns} FROM entries WHERE state = ? AND state <> 'synced'`;
    return this.#prepare(query).get(state) as StateCount;
  }

  /**
   * Returns the number and size of the files whose current version is on the disk. Reads the whole table, unless
   * nothing was written since the last call.
   */
  totals(): Readonly<{ files: number; bytes: number }> {
    const query = `SELECT count(*) AS files, coalesce(sum(size), 0) AS bytes FROM entries
      WHERE size IS NOT NULL AND held IS NOT NULL AND behind = 0 AND local = '=' AND problem IS NULL`;
    return this.#db.cachedRow(query);
  }

  /** Returns the bytes of the synced files on the disk, outdated ones included. Only the first call reads the table. */
  sizeOnDisk(): number {
    return this.#tallies.sizeOnDisk;
  }

  /** Returns how many of the group's files have a base here. */
  sharedCount(): number {
    return this.#tallies.shared.count + (this.has('dirty') ? this.#countOf(IS_STILL_HELD) : 0);
  }

  /** The entries that `mt stop_share` has withdrawn. */
  get withdrawals(): Readonly<Pick<Tallies, 'stopped' | 'stoppedChangeCount'>> {
    return this.#tallies;
  }

  /** Counts the ignored entries, without those in an ignored directory. */
  ignoredCount(): number {
    return this.#tallies.ignoredCount;
  }

  /** Returns the directories that have rows. */
  directories(): string[] {
    return this.#prepare('SELECT DISTINCT parent FROM entries').pluck().all() as string[];
  }

  /**
   * Returns the paths of the shared files.
   * @param which `outdated`: at least those of which the group has a newer version. `all` reads the whole table.
   */
  sharedPaths(which: 'all' | 'outdated'): string[] {
    if (which === 'outdated') return [...this.#tallies.shared.outdated];
    return this.#pathsOf(`(${IS_SHARED}) OR (${IS_STILL_HELD})`);
  }

  /** Returns the paths of the group's files whose local entry differs from its base. */
  changedHere(): string[] {
    return this.#pathsOf(`${CHANGED_HERE} AND state <> 'ignored'`);
  }

  /** Returns the group's bundles that were changed or deleted here. */
  changedBundles(): Row[] {
    return this.#select(`${CHANGED_HERE} AND base ->> '$[0][0]' = 'bundle'`).filter(
      ({ remote }) => remote?.kind === 'bundle',
    );
  }

  changedHereCount(): number {
    return this.#countOf(`${CHANGED_HERE} AND state <> 'ignored'`);
  }

  /** Returns how many of the group's files have a base here, up to `limit`. */
  fileCount(limit: number): number {
    const files = 'SELECT 1 FROM entries WHERE size IS NOT NULL AND base IS NOT NULL LIMIT ? + 0';
    return this.#prepare(`SELECT count(*) FROM (${files})`).pluck().get(limit) as number;
  }

  /** Returns the paths that may have a change to publish, parents first. */
  unpublished(): string[] {
    return this.#pathsOf(`${IS_UNPUBLISHED} ORDER BY parent, name`);
  }

  /**
   * Counts the files that are missing or changed here, and entries that the group lacks. The source of a rename is
   * `waiting`, and does not count.
   */
  countUnpublished(): { deleted: number; overwritten: number; added: number } {
    const changed = `${CHANGED_HERE} AND state <> 'waiting'`;
    const query = `SELECT count(*) FILTER (WHERE ${changed} AND local IS NULL) AS deleted,
      count(*) FILTER (WHERE ${changed} AND local IS NOT NULL) AS overwritten,
      count(*) FILTER (WHERE base IS NULL AND remote IS NULL AND local IS NOT NULL) AS added FROM entries WHERE ${IS_UNPUBLISHED}`;
    return this.#prepare(query).get() as { deleted: number; overwritten: number; added: number };
  }

  /** Returns the size of the group's files that the disk lacks. */
  missingBytes(): number {
    const query = `SELECT coalesce(sum(size), 0) FROM entries WHERE state <> 'synced' AND behind = 1`;
    return this.#prepare(query).pluck().get() as number;
  }

  /** Returns the file or bundle of every row that counts as a copy. Reads the whole table. */
  heldContents(): Pick<Local, 'kind' | 'content' | 'size'>[] {
    const columns = `base ->> '$[0][0]' AS kind, base ->> '$[0][1]' AS content, base ->> '$[0][3]' AS size`;
    return this.#prepare(`SELECT ${columns} FROM entries WHERE held IS NOT NULL`).all() as Local[];
  }

  /** Writes the buffered changes into the open transaction. */
  flush(): void {
    this.#writer.flush();
  }

  onRollback(): void {
    this.#writer.clear();
    this.#contents.onRollback();
    this.#tallies.forget();
    this.#arrivals = null;
    this.#reviewedDirectory = '';
    this.#forgetCache();
    this.isBaseChanged = false;
  }

  /** Writes a row and updates the caches. Every change of the table goes through here, or else calls `#forgetCache`. */
  #put(stored: Row | null, row: Row): void {
    this.#emptyStates.delete(row.state);
    if (row.problem) this.#hasNoProblem = false;
    this.#byInode.onWritten(row);
    this.#byBaseId.onWritten(row);
    this.#writer.put(stored, this.#remember(row));
  }

  #forgetCache(): void {
    this.#emptyStates.clear();
    this.#hasNoProblem = false;
    this.#byInode.clear();
    this.#byBaseId.clear();
    this.#cache.clear();
    this.#olderCache.clear();
  }

  #end({ from, to }: Split): void {
    for (const path of [from, to]) this.#splits.delete(path);
    this.#forgetCache();
  }

  /** Returns the plain row that stands for the row at this path, and that `half` of it. */
  #splitAt(path: string): { plain: Row; split: Split; half: Row; arrived: Row } | undefined {
    const split = this.#splits.around(parentOf(path));
    if (!split) return undefined;
    const isOld = isBelow(path, split.from);
    const plain = this.#stored(isOld ? path : split.from + path.slice(split.to.length));
    if (!plain || !isPlain(plain)) return undefined;
    const { left, arrived } = halvesOf(plain, split);
    return { plain, split, half: isOld ? left : arrived, arrived };
  }

  #writeOut(plain: Row, split: Split): void {
    const { left, arrived } = halvesOf(plain, split);
    this.#put(plain, left);
    this.#put(null, arrived);
    this.#tallies.onWritten(plain, left);
    this.#tallies.onWritten(null, arrived);
    if (plain.local!.kind === 'directory') this.#arrivals?.add(arrived.path);
    this.changeCount++;
  }

  #change(before: Row, change: RowChange): Row {
    const row = { ...before, ...change };
    // In a split move, one stored row stands for two paths. Both are stored before either changes.
    const found = this.#splitAt(row.path);
    if (found) this.#writeOut(found.plain, found.split);
    // A new plain row would be mistaken for one that has moved.
    if (this.#splits.all.size > 0 && isPlain(row) && this.#splits.around(parentOf(row.path)))
      this.expand(parentOf(row.path), ({ from }) => !isBelow(row.path, from));

    if (isStored(before) && !isLegalChange(before.state, row.state))
      this.#onBug(new Error(`${row.path} changes from ${before.state} to ${row.state}`));
    const kept = isStored(row) ? row : emptyRow(row.path);
    this.#put(isStored(before) && !this.#woken.has(before) ? before : null, kept);
    this.#tallies.onWritten(before, kept);
    this.#onChanged(before, row);
    return row;
  }

  /** Passes a row's change on to the next checkpoint, the contents and the rows that wait for it. */
  #onChanged(before: Row, row: Row): void {
    if (before.base !== row.base) this.isBaseChanged = true;
    if (before.remote !== row.remote) this.isRemoteChanged = true;

    // A new `changeCount` wakes the waiting rows. Counting every change of state would wake them without end.
    const isChanged = !isIdentical(before.local, row.local) || !isIdentical(before.remote, row.remote);
    const isSolved = before.problem !== null && row.problem === null;
    const isDecided = isSolved || (row.state !== before.state && DECIDED.has(row.state));
    if (isChanged || isDecided || before.base !== row.base) this.changeCount++;

    // A directory without a base may be the destination of a move.
    const isDirectory =
      row.local?.kind === 'directory' || row.remote?.kind === 'directory' || row.remote?.kind === 'bundle';
    if (isDirectory && !row.base && (isChanged || before.base)) this.#arrivals?.add(row.path);

    const wasUnpublished = hasContent(before.local) && !isSame(before.local, before.base?.local);
    if (wasUnpublished && !isSame(before.local, row.local)) this.#contents.abandon(before.local!.content);

    if (row.state === 'problem') this.#reviewedDirectory = '';
    if (isChanged || before.base !== row.base || (isDecided && row.state === 'ignored'))
      this.#wakeDependents(before, row);
  }

  /**
   * Marks the rows dirty whose name clash this change may resolve. A directory's clash with the group's file depends on
   * the entries below it, and their problems may depend on that file.
   */
  #wakeDependents(before: Row, { path, local, remote }: Row): void {
    const wake = (other: Row): void => {
      const isClash = other.state === 'problem' && other.problem?.code === 'FILE_EXISTS' && !other.problem.retry;
      if (isClash) this.setState(other.path, 'dirty');
    };
    if (local?.kind === 'directory' && before.remote?.kind !== remote?.kind && before.remote?.kind !== 'directory')
      for (const other of before.remote ? this.below(path) : []) wake(other);
    const parent = parentOf(path);
    if (parent === this.#reviewedDirectory) return;
    for (let above = parent; above !== ''; above = parentOf(above)) wake(this.get(above));
    this.#reviewedDirectory = parent;
  }

  #claim(before: Row, row: Row): void {
    const held = heldContentOf(row);
    const heldBefore = heldContentOf(before);
    // A woken row counts as held without a claim, though its content may have been released while the file was missing.
    const isBack = isSame(row.local, row.base?.local) && !isSame(before.local, row.local);
    // The trackers count copies by version, so a new entry with known content is claimed again.
    if (held !== null && (held !== heldBefore || isBack || row.base!.remote.began !== before.base?.remote.began)) {
      this.#contents.claim(held);
    }
    if (heldBefore !== null && held !== heldBefore) this.#contents.claim(heldBefore);
    // stop_share released only this name. The trackers may count the content for others, until it is gone.
    const isStopOver = before.marks.stopped && !(row.marks.stopped && isSame(before.base?.local, row.base?.local));
    if (isStopOver && hasContent(before.base?.local) && !isIntact(before))
      this.#contents.claim(before.base!.local.content);
    // The content is back, or is gone now.
    const withheld = heldBefore === null ? withheldContentOf(before) : null;
    if (withheld !== null && withheld !== withheldContentOf(row)) this.#contents.claim(withheld);
  }

  #remember(row: Row): Row {
    if (this.#cache.size >= CACHED_ROWS_MAX) [this.#olderCache, this.#cache] = [this.#cache, new Map()];
    this.#cache.set(row.path, row);
    return row;
  }

  #select(where: string, ...values: unknown[]): Row[] {
    this.flush();
    return this.#read(where, values).map((stored) => this.#view(stored));
  }

  #countOf(where: string): number {
    return this.#prepare(`SELECT count(*) FROM entries WHERE ${where}`).pluck().get() as number;
  }

  #exists(where: string, ...values: unknown[]): boolean {
    return this.#prepare(`SELECT 1 FROM entries WHERE ${where} LIMIT 1`).get(...values) !== undefined;
  }

  #pathsOf(where: string, ...values: unknown[]): string[] {
    const statement = this.#prepare(`SELECT ${PATH} FROM entries WHERE ${where}`);
    return statement.pluck().all(...values) as string[];
  }

  #highest(column: 'inode' | 'new_inode' | 'base_id'): number {
    const query = `SELECT max(${column}) FROM entries WHERE ${column} IS NOT NULL`;
    return (this.#prepare(query).pluck().get() as number | null) ?? 0;
  }

  #inMemory(path: string): boolean {
    return this.#cache.has(path) || this.#olderCache.has(path) || this.#writer.get(path) !== undefined;
  }

  #stored(path: string): Row | undefined {
    return this.#writer.get(path) ?? this.#read('parent = ? AND name = ?', keyOf(path)).map(this.#decode, this)[0];
  }

  #read(where: string, values: unknown[]): StoredRow[] {
    return this.#reads
      .byKey(where, () => `SELECT ${READ_COLUMNS} FROM entries WHERE ${where}`)
      .all(...values) as StoredRow[];
  }

  #view(stored: StoredRow): Row {
    const path = stored[0] === '' ? stored[1] : `${stored[0]}/${stored[1]}`;
    const cached = this.#cache.get(path) ?? this.#olderCache.get(path);
    if (cached) return cached;
    const row = this.#decode(stored);
    const split = this.#splits.around(stored[0]);
    return split && isBelow(path, split.from) && isPlain(row) ? halvesOf(row, split).left : row;
  }

  #decode(stored: StoredRow): Row {
    const row = decodeRow(stored);
    if (stored[8]) this.#woken.add(row);
    return row;
  }

  #prepare(query: string): Statement<unknown[]> {
    this.flush();
    return this.#db.statement(query);
  }
}
