// What this folder ignores, and that it stays ignored. Rules match paths, so a rename or another member's change of a .gitignore can leave
// an ignored entry without a rule. Until the next scan has finished, a path is therefore also judged as it was before. Each entry that
// only this catches is retained: it is stored with each old rule, which holds until a person says otherwise, even while the entry
// is absent: editors save by deleting and renaming, and a directory may return from another disk or a backup.

import type { IgnoreRule } from '../../../../codec/control/folder-api.ts';
import { isBelow, isInsideSymlink, join, lastName, parentOf } from '../../../../codec/group-path.ts';
import { isErrno } from '../../../system/disk-error.ts';
import { ancestorsOf } from '../../core/ancestors.ts';
import { isSame, isSameFile, type Local, NO_BIRTH, type Row, type Unapplied } from '../../core/entries.ts';
import { MESSAGES } from '../../core/messages.ts';
import { describeFlaw, flawOf, GITIGNORE, type GitignoreLookup, listGitignore } from '../../rules/gitignore.ts';
import { type IgnoreRules, isPathRule, type Rules } from '../../rules/ignore.ts';
import type { ExclusionRecord } from '../../rules/inheritance.ts';
import { Matcher } from '../../rules/matcher.ts';
import { PathRecords } from '../store/path-records.ts';
import { Departures } from './departures.ts';
import type { FolderContext } from './folder-context.ts';
import { GitignoreFiles } from './gitignore-files.ts';
import { IgnoredAncestors } from './ignored-ancestors.ts';
import { isWait, type Reason, RetainedEntries } from './retained-entries.ts';
import { isOnOneBranch, isUnreadable, UnreadPaths } from './unread-paths.ts';

/** A name that only a rule for every name matches. */
const ANY_NAME = '\ufffc';

interface Move {
  readonly from: string;
  /** A later move may start below the destination of an earlier one. */
  readonly order: number;
  /** The user has renamed an ignored directory, and so means to sync it, or it stays ignored for a reason of its own. Only the rules that match below it are inherited. */
  readonly wasIgnored?: boolean;
}

export class Exclusions {
  readonly gitignores: GitignoreFiles;
  readonly departures: Departures;
  readonly #space: FolderContext;
  readonly #retained: RetainedEntries;
  /** By destination, the renames below which a scan has not finished. */
  readonly #moves: PathRecords<readonly Move[]>;
  readonly #unread: UnreadPaths;
  readonly #ancestors: IgnoredAncestors;
  /** Set before the first scan. */
  #rules!: IgnoreRules;
  #lastOrder = 0;
  /** A row may rest as ignored because of a former path, or of a former pattern of a .gitignore. */
  #hasInherited = false;
  #isRuleChanged = false;
  /** The directories of the base, until the end of a full scan. */
  #byBirth: Map<string, Row[]> | null = null;

  constructor(space: FolderContext) {
    this.#space = space;
    this.gitignores = new GitignoreFiles(space);
    this.departures = new Departures(space);
    this.#retained = new RetainedEntries(space.db);
    this.#moves = new PathRecords(space.db, 'move');
    this.#unread = new UnreadPaths(space, (directory) => this.#isRuledOut(directory, true));
    this.#ancestors = new IgnoredAncestors(space);
    this.#noteOrders();
  }

  /** For another folder to inherit. @param rules a folder whose directory is missing has not adopted them. */
  records(rules: IgnoreRules | null): ExclusionRecord[] {
    const listed = <T>({ kind, all }: PathRecords<T>) =>
      [...all].map(([path, value]) => ({ kind, path, value, isOfRule: false }));
    return [
      ...this.#retained.inheritable(rules ? this.#releasedBy(rules) : () => false),
      ...listed(this.#moves),
      ...listed(this.#unread.records),
    ];
  }

  /** These rules, with the folder's .gitignore files and what it has retained. */
  over(rules: IgnoreRules): Rules {
    const { gitignores } = this;
    return {
      usesGitignore: rules.usesGitignore,
      get rules() {
        const files = rules.usesGitignore ? [...gitignores.records.all].sort(([a], [b]) => (a < b ? -1 : 1)) : [];
        const isBuiltIn = ({ source }: IgnoreRule): boolean => source === 'fixed' || source === 'default';
        const listed = files.flatMap(([directory, { patterns }]) => listGitignore(directory, patterns));
        return [...rules.rules.filter(isBuiltIn), ...listed, ...rules.rules.filter((rule) => !isBuiltIn(rule))];
      },
      ignoredBy: (path, isDirectory) =>
        rules.ignoredBy(path, isDirectory, gitignores.current) ??
        (this.#retained.covering(path)[0] ?? this.#inherited(rules, path, isDirectory).next().value)?.rule ??
        (gitignores.hasChanges ? rules.ignoredBy(path, isDirectory, gitignores.beforeAll) : null),
    };
  }

  /** Only people change these rules. That releases an entry whose rule has gone, or that a new `!` rule matches. The group's `!` rules release nothing that a local rule has ignored. */
  adopt(rules: IgnoreRules): Rules {
    const { progress } = this.#space.db;
    this.#retained.deleteIf(this.#releasedBy(rules));
    Object.assign(progress, { negations: rules.negationsOf('group'), localNegations: rules.negationsOf('local') });
    this.#rules = rules;
    if (!rules.usesGitignore) this.gitignores.clear();
    this.#unread.records.deleteIf(() => !rules.usesGitignore);
    this.#ancestors.records.deleteIf(() => !rules.hasPathRule);
    return this.over(rules);
  }

  /** An entry was renamed on the disk. The caller has everything at and below `to` scanned. */
  onMoved(from: string, to: string, wasIgnored = false): void {
    this.#moves.set(to, [...(this.#moves.all.get(to) ?? []), { from, order: ++this.#lastOrder, wasIgnored }]);
    this.#unread.onMoved(from, to);
    // The scan would not pass these reasons on: it finds a rule first, or does not visit the entry.
    const moved = (path: string): string => to + path.slice(from.length);
    const isHidden = (path: string, reason: Reason): boolean => {
      if (!isWait(reason) && (path === from || reason.cause === 'link')) return false;
      if (this.#isRuledOut(moved(path), reason.isDirectory)) return true;
      return isWait(reason)
        ? this.#isSuspended(path, reason)
        : this.#space.policy.ignoredBy(parentOf(moved(path)), true) !== null;
    };
    const hidden = [...this.#retained.all(from)].filter(([path, reason]) => isHidden(path, reason));
    for (const [path, reason] of hidden) this.#retained.add(moved(path), reason);
  }

  /** The scanner has found a directory. If the row did not have it, the user may have renamed it, or a run that crashed. */
  onDirectoryFound(row: Row, found: Local): void {
    const { path, local } = row;
    const sources = local?.inode === found.inode ? [] : this.#sourcesOf(row, found);
    for (const from of [...sources, this.#ancestors.onFound(path, found)]) {
      const isKnown = from === path || this.#formerPaths(path).some((former) => former.from === from);
      if (!isKnown) this.onMoved(from, path, this.#space.policy.ignoredBy(from, true) !== null);
    }
  }

  /** The scanner has found an ignored entry. @param isSynced the group has it as it is. */
  onIgnored(path: string, isDirectory: boolean, isSynced: boolean): void {
    const { trees } = this.#space;
    // After a new rule or a directory's move, the row of an unchanged entry is still synced.
    const { state, base } = trees.get(path);
    if (state === 'synced' && base) trees.setState(path, 'dirty');
    if (isDirectory && this.#rules.hasPathRule) this.#keepFormerPaths(path);
    const inherited = [...this.#inherited(this.#rules, path, isDirectory)];
    if (this.#rules.hasPathRule) {
      const own = [this.#rules.ignoredLocallyBy(path, isDirectory), this.#rules.ignoredBy(path, isDirectory)];
      for (const named of isDirectory ? this.#namedFrom(path) : []) this.#ancestors.note(named);
      const former = [...this.#retained.covering(path, 1), ...inherited].map(({ rule }) => rule);
      if ([...own, ...former].some((rule) => rule && isPathRule(rule))) this.#ancestors.note(parentOf(path));
    }
    const wait = this.#retained.waitOf(path);
    if (!wait && inherited.length === 0) return;
    const rule = this.#rules.ignoredBy(path, isDirectory, this.gitignores.current);
    const above = this.#retained.covering(parentOf(path));
    const isNeeded = (reason: Reason): boolean => {
      if (reason.cause !== 'rules') return rule === null && above.length === 0 && !(isSynced && isWait(reason));
      if (isLocal(this.#rules, reason)) return this.#rules.ignoredLocallyBy(path, isDirectory) !== reason.rule;
      return rule !== reason.rule && !above.some((outer) => outer.rule === reason.rule);
    };
    for (const reason of inherited.filter(isNeeded)) this.#retained.add(path, reason);
    if (wait && (isSynced || (rule && !this.#isSuspended(path, wait)))) this.#retained.endWait(path);
  }

  /** The row's local entry is about to be replaced by `next`. An ignored row loses its marks, so one that waits is retained. */
  onReplacing(row: Row, next: Local | null): void {
    const { path, base, local, marks } = row;
    this.departures.note(row, next);
    if (base || typeof marks.unapplied !== 'object' || !this.#space.hasMarker || !this.usesGitignore) return;
    const isDirectory = local?.kind === 'directory';
    const parent = this.#space.trees.get(parentOf(path));
    const waitsWithParent =
      !parent.base && typeof parent.marks.unapplied === 'object' && this.#isRuledOut(parent.path, true);
    if (this.#isRuledOut(path, isDirectory) && !waitsWithParent)
      this.#retained.add(path, { rule: MESSAGES.unappliedRule, origin: path, isDirectory, cause: 'uncovered' });
  }

  /** Whether a symlink led out of the folder before its directory was moved. It is retained then. */
  retainsLink(path: string, target: string): boolean {
    const origin = this.#formerPaths(path).find(({ from }) => !isInsideSymlink(from, target))?.from;
    if (origin === undefined) return false;
    this.#retained.add(path, { rule: MESSAGES.outsideSymlinkRule, origin, isDirectory: false, cause: 'link' });
    return true;
  }

  /** Reads the directory's .gitignore if it counts and has changed. @returns whether everything below must be scanned again. */
  refresh(directory: string): boolean {
    const { gitignores } = this;
    if (!this.#rules.usesGitignore) return false;
    const release = (): void =>
      this.#retained.deleteIf(
        ({ cause, origin, isDirectory, depth }) =>
          cause === 'gitignore' &&
          this.#rules.ignoredBy(origin, isDirectory, gitignores.beforeAll, depth) !== null &&
          this.#rules.ignoredBy(origin, isDirectory, gitignores.current, depth) === null,
      );
    const isChanged = gitignores.refresh(directory, () => {
      release();
      if (flawOf(gitignores.beforeAll(directory))) this.#onRepaired(directory);
    });
    this.#isRuleChanged ||= isChanged;
    return isChanged;
  }

  /** False also before the first scan. */
  get usesGitignore(): boolean {
    return (this.#rules as IgnoreRules | undefined)?.usesGitignore === true;
  }

  /** Why a .gitignore above the path cannot be applied whole, now or before a change that has not been scanned. */
  flawAbove(path: string): Unapplied | null {
    if (!this.usesGitignore) return null;
    const { current, beforeAll } = this.gitignores;
    const paths = [path, ...this.#formerPaths(path).map(({ from }) => from)];
    const earlier = paths.map((one) => this.#space.trees.get(one).marks.unapplied);
    for (const mark of earlier.slice(1)) if (typeof mark === 'object') return mark;
    const flawed = paths.flatMap((one) =>
      directoriesAbove(one).flatMap((directory, level) => {
        const flaw = flawOf(current(directory)) ?? flawOf(beforeAll(directory));
        return flaw && path !== join(directory, GITIGNORE) ? { flaw: describeFlaw(directory, flaw), level } : [];
      }),
    );
    return flawed[0] ? { flaw: flawed[0].flaw, levels: [...new Set(flawed.map(({ level }) => level))] } : null;
  }

  /** One sentence for each .gitignore that cannot be applied whole. */
  flaws(): string[] {
    return [...this.gitignores.records.all].flatMap(([directory, { patterns }]) => {
      const flaw = flawOf(patterns);
      return flaw ? describeFlaw(directory, flaw) : [];
    });
  }

  /** Whether the group has a .gitignore above this path that is still to be fetched. A new entry is not published before that. */
  awaitsGitignore(path: string): boolean {
    const { trees, hasMarker } = this.#space;
    if (!this.#rules.usesGitignore || !hasMarker || lastName(path) === GITIGNORE) return false;
    return directoriesAbove(path).some((directory) => {
      const { base, local, remote, state } = trees.get(join(directory, GITIGNORE));
      if (remote?.kind !== 'file' || state === 'ignored' || isSame(local, remote)) return false;
      return !isSame(remote, base?.remote) && (!local || state !== 'problem');
    });
  }

  /** Has the .gitignore files at and above a directory reconciled again if the entries that stay in a deselected place have changed. */
  reviewGitignores(directory: string): void {
    const { trees, policy } = this.#space;
    if (!this.#rules.usesGitignore || policy.mode !== 'two-way') return;
    for (const level of directoriesAbove(join(directory, GITIGNORE))) {
      const row = trees.get(join(level, GITIGNORE));
      const isLeftOut = row.state === 'unselected' || row.state === 'leaving';
      if (row.remote?.kind !== 'file' || !(isLeftOut || (row.state === 'synced' && row.local))) continue;
      if (isLeftOut !== (policy.want(row) === 'evict')) trees.setState(row.path, 'dirty');
    }
  }

  /** @returns the directories above a path whose .gitignore has changed since the scan. */
  refreshAbove(path: string): string[] {
    return this.#rules.usesGitignore ? directoriesAbove(path).filter((directory) => this.refresh(directory)) : [];
  }

  /** Every requested scan has finished. @param isFull one of the whole folder. */
  onScanned(isFull: boolean): void {
    const { trees, isActive } = this.#space;
    if (isFull) this.#byBirth = null;
    // An ended folder does not look at ignored entries.
    if (!isActive) return;
    if (isFull) this.departures.onFullScan();
    const unread = this.#moves.all.size > 0 ? trees.withProblem().filter(isUnreadable) : [];
    // What this scan could not read has no problem until it is reconciled.
    const isRead = (to: string): boolean =>
      trees.get(to).local?.kind !== 'unsettled' &&
      !(trees.get(to).local?.kind === 'ignored' && this.#needsFormerPaths(this.#moves.all.get(to) ?? [])) &&
      !unread.some(({ path }) => path === to || isBelow(path, to)) &&
      ![trees.get(to), ...trees.unscannedBelow(to)].some(isUnreadable);
    this.#ancestors.onScanned(isRead);
    const finished = [...this.#moves.all].filter(([to]) => isRead(to));
    const sources = new Set(finished.flatMap(([, moves]) => moves.map(({ from }) => from)));
    for (const [to] of finished) this.#moves.delete(to);
    const isMoving = (path: string): boolean =>
      [...this.#moves.all.values()].flat().some(({ from }) => isOnOneBranch(from, path));
    const hasRead = this.#unread.dropRead(isMoving);
    const hasDropped = this.gitignores.dropChangesOfOthers(this.#unread) || hasRead;
    for (const root of isFull ? [''] : sources) this.gitignores.prune(root, isMoving);
    if ((this.#hasInherited && finished.length > 0) || this.#isRuleChanged || hasDropped) trees.wake(['ignored']);
    this.#hasInherited &&= this.#moves.all.size > 0;
    this.#isRuleChanged = false;
  }

  /** The entries that wait for `mt sync --confirm`. */
  *uncovered(): Generator<{ path: string; rule: string }> {
    if (this.#space.record.mode === 'receive') return;
    for (const [path, reason] of this.#retained.all()) if (this.#waits(path, reason)) yield { path, rule: reason.rule };
  }

  /** Whether a waiting file is to be hashed, because the group may have its content at its path. */
  mayEqualGroup({ path, remote }: Row, size: number): boolean {
    return remote?.kind === 'file' && remote.size === size && this.#retained.waitOf(path) !== undefined;
  }

  /**
   * Ends the wait of an entry that the group has as it is. The entries of such a directory then wait one by one.
   * @returns whether the path is to be scanned again.
   */
  reviewUncovered({ path, local, remote }: Row): boolean {
    const wait = this.#retained.waitOf(path);
    if (!wait || !remote) return false;
    if (!local) {
      // A keeper's status names no wait, and it has nothing to publish.
      const isOver = this.#space.record.mode === 'receive' && !this.#isSuspended(path, wait);
      if (isOver) this.#retained.endWait(path);
      if (isOver) this.#space.trees.wake(['ignored']);
      return false;
    }
    if (!this.#inherited(this.#rules, path, wait.isDirectory).next().done) return false;
    const isDirectory = wait.isDirectory && remote.kind === 'directory';
    if (!isDirectory && !isSame(local, remote)) return remote.kind === 'file' && local.kind === 'ignored';
    const entries = isDirectory ? this.#entriesOf(path) : [];
    if (entries === null) return false;
    for (const { name, isDirectory } of entries)
      this.#retained.add(join(path, name), { ...wait, origin: join(wait.origin, name), isDirectory, depth: undefined });
    this.#retained.endWait(path);
    this.#space.trees.wake(['ignored']);
    return true;
  }

  /** Lets the waiting entries sync. One that the status did not name stays retained. @returns their paths, which must be scanned again. */
  confirm(): string[] {
    const paths = [...this.uncovered()].map(({ path }) => path);
    for (const [path, reason] of this.#retained.all()) {
      if (!this.#waits(path, reason)) continue;
      this.#retained.endWait(path);
      this.#unread.records.delete(path);
    }
    this.#space.trees.wake(['ignored']);
    return paths;
  }

  /** After a rollback, or after records were inherited. */
  reload(): void {
    for (const records of [this.gitignores, this.#moves]) records.reload();
    for (const { records } of [this.#retained, this.#unread, this.departures, this.#ancestors]) records.reload();
    this.#noteOrders();
  }

  #releasedBy(rules: IgnoreRules): (reason: Reason, path: string) => boolean {
    const { progress } = this.#space.db;
    const added = (source: 'group' | 'local', known: readonly string[] = []): Matcher =>
      new Matcher(rules.negationsOf(source).filter((pattern) => !known.includes(pattern)));
    const byGroup = added('group', progress.negations);
    const byUser = added('local', progress.localNegations ?? progress.negations);
    return (reason, path) => {
      const { cause, origin, isDirectory, depth } = reason;
      if (byUser.judge(path, isDirectory)) return true;
      if (isLocal(rules, reason)) return false;
      if (byGroup.judge(path, isDirectory)) return true;
      return cause === 'rules'
        ? rules.ignoredBy(origin, isDirectory, undefined, depth) === null
        : cause !== 'link' && !rules.usesGitignore;
    };
  }

  #noteOrders(): void {
    for (const moves of this.#moves.all.values()) this.#lastOrder = Math.max(this.#lastOrder, moves.at(-1)!.order);
  }

  /** The paths from which a directory may have come to this row. */
  #sourcesOf({ base, remote }: Row, found: Local): string[] {
    const { trees } = this.#space;
    // A bundle has no birth time.
    const isIt = (local: Local | null | undefined): boolean =>
      local?.kind === 'bundle' ? local.inode === found.inode : local?.kind === 'directory' && isSameFile(local, found);
    const sources = [
      ...trees.withInode(found.inode).filter(({ base, local }) => isIt(base?.local) || isIt(local)),
      ...(remote?.kind === 'directory' ? trees.withBaseId(remote.id) : []),
      ...(base?.local.ctime === found.ctime ? [] : this.#bornWith(found)),
    ];
    return [...sources, this.departures.of(found) ?? []].flat().map(({ path }) => path);
  }

  /** After the disk has renumbered its inodes, only a directory's birth time shows where it was. */
  #bornWith({ ctime: birth }: Local): readonly Row[] {
    const { db, trees } = this.#space;
    if (db.progress.staleIdentities !== 'renumbered' || birth === NO_BIRTH) return [];
    if (!this.#byBirth) {
      const directories: Row[] = [];
      for (const row of trees.below('')) if (row.base?.local.kind === 'directory') directories.push(row);
      this.#byBirth = Map.groupBy(directories, ({ base }) => base!.local.ctime);
    }
    return this.#byBirth.get(birth) ?? [];
  }

  /** An ignored directory is not read, so its renames count until it is: a rule may name an entry in it by a former path. */
  #keepFormerPaths(path: string): void {
    const known = this.#moves.all.get(path) ?? [];
    const chain = (at: string, before?: number): Move[] =>
      this.#formerPaths(at, before).flatMap(({ from, order }) => [
        { from, order, wasIgnored: true },
        ...chain(from, order),
      ]);
    const added = new Map(chain(path).map((move) => [move.from, move]));
    for (const { from } of known) added.delete(from);
    if (added.size > 0 && this.#needsFormerPaths([...added.values()]))
      this.#moves.set(
        path,
        [...known, ...added.values()].sort((a, b) => a.order - b.order),
      );
  }

  /** For the group's rules only if one leads through a former path: a renamed directory may hold thousands of ignored ones. */
  #needsFormerPaths(moves: readonly Move[]): boolean {
    return this.#rules.hasLocalPathRule || moves.some(({ from }) => this.#namedFrom(from).size > 0);
  }

  /** The directories that path rules name at or below an ignored one. */
  #namedFrom(directory: string): Set<string> {
    // Every rule follows such a directory. With one such as `build/**`, nothing that is moved out of it would ever sync.
    const mayHaveSynced = (): boolean =>
      !this.#rules.ignoredBy(join(directory, ANY_NAME), false, this.gitignores.current, 1);
    return this.#rules.namedDirectories.from(directory, mayHaveSynced);
  }

  /** The user has changed a .gitignore that could not be applied whole. The entries that waited for no other are judged anew. */
  #onRepaired(directory: string): void {
    const { trees } = this.#space;
    for (const { path, marks } of trees.below(directory)) {
      if (typeof marks.unapplied !== 'object') continue;
      const levels = marks.unapplied.levels.filter((level) => directoriesAbove(path)[level] !== directory);
      const unapplied = levels.length > 0 ? { ...marks.unapplied, levels } : undefined;
      trees.update(path, { marks: { ...marks, unapplied }, state: 'dirty' });
    }
  }

  /** An absent entry counts if the group has its path, because the group's entry is not fetched meanwhile. */
  #waits(path: string, reason: Reason): boolean {
    if (!isWait(reason) || this.#isSuspended(path, reason)) return false;
    return this.#isOnDisk(path) || this.#space.trees.get(path).remote !== null;
  }

  /** Whether the path is ignored apart from any wait. That only suspends a wait, since whoever removes the rule may not know of it. */
  #isSuspended(path: string, { isDirectory }: Reason): boolean {
    return this.#isRuledOut(path, isDirectory) || !this.#retained.covering(path).every(isWait);
  }

  /** Whether a rule that is in no .gitignore ignores the path. */
  #isRuledOut(path: string, isDirectory: boolean): boolean {
    return Boolean((this.#rules as IgnoreRules | undefined)?.ignoredBy(path, isDirectory));
  }

  /** An ignored entry in a bundle has no row. */
  #isOnDisk(path: string): boolean {
    const { trees, disk } = this.#space;
    if (trees.get(path).local) return true;
    if (!ancestorsOf(path, trees).some(({ local }) => local?.kind === 'bundle')) return false;
    try {
      return disk.stat(this.#space.diskPath(path)) !== null;
    } catch {
      // The status asks too, also while the folder is missing.
      return false;
    }
  }

  /** @returns null if the directory cannot be read. */
  #entriesOf(path: string): { name: string; isDirectory: boolean }[] | null {
    const { disk } = this.#space;
    const diskPath = this.#space.diskPath(path);
    try {
      return disk.list(diskPath).map((name) => ({
        name: name.normalize(),
        isDirectory: disk.stat(join(diskPath, name))?.kind === 'directory',
      }));
    } catch (error) {
      if (isErrno(error)) return null;
      throw error;
    }
  }

  /**
   * Each reason for which the path was ignored before the changes that have not been scanned.
   * @param before only moves of a lower order count. @param depthMax only this many of the path's last levels count.
   */
  *#inherited(
    rules: IgnoreRules,
    path: string,
    isDirectory: boolean,
    before = Number.POSITIVE_INFINITY,
    depthMax?: number,
  ): Generator<Reason, undefined> {
    const { gitignores } = this;
    for (const { from: origin, root, order, wasIgnored } of this.#formerPaths(path, before)) {
      const below = wasIgnored ? origin.split('/').length - root.split('/').length : null;
      const depth = below === null ? depthMax : Math.min(below, depthMax ?? below);
      const reasons = rules.allIgnoring(origin, isDirectory, gitignores.current, depth).map((rule): Reason => {
        return { rule, origin, isDirectory, depth, cause: this.#causeOf(rules, origin, isDirectory, root, depth) };
      });
      const earlier = this.#inherited(rules, origin, isDirectory, order, depth);
      for (const some of [reasons, this.#retained.covering(origin, depth), earlier])
        for (const reason of some) {
          this.#hasInherited = true;
          yield reason;
        }
    }
    const judge = (lookup: GitignoreLookup): string | null => rules.ignoredBy(path, isDirectory, lookup, depthMax);
    const rule = (gitignores.hasChanges ? judge(gitignores.beforeOthers) : null) ?? this.#unread.ruleOf(path, judge);
    if (rule !== null && judge(gitignores.current) === null)
      yield { rule, origin: path, isDirectory, depth: depthMax, cause: 'uncovered' };
  }

  /** A .gitignore inside the moved directory `root` has moved along, so it stops covering a path only if it was changed too. */
  #causeOf(rules: IgnoreRules, origin: string, isDirectory: boolean, root: string, depth?: number): Reason['cause'] {
    if (rules.ignoredBy(origin, isDirectory, undefined, depth)) return 'rules';
    const outer: GitignoreLookup = (directory) =>
      isBelow(root, directory) ? this.gitignores.current(directory) : undefined;
    // Nobody else changes a watch's files, and it has no --confirm.
    return !this.#space.hasMarker || rules.ignoredBy(origin, isDirectory, outer, depth) ? 'gitignore' : 'uncovered';
  }

  /** Where the path was before each move of it or of an ancestor. */
  #formerPaths(path: string, before = Number.POSITIVE_INFINITY): (Move & { readonly root: string })[] {
    const { all } = this.#moves;
    if (all.size === 0) return [];
    const formers: (Move & { readonly root: string })[] = [];
    const add = (level: string): void => {
      for (const { from: root, order, wasIgnored = false } of all.get(level) ?? [])
        if (order < before) formers.push({ from: root + path.slice(level.length), root, order, wasIgnored });
    };
    directoriesAbove(path).forEach(add);
    add(path);
    return formers;
  }
}

function isLocal(rules: IgnoreRules, { origin, isDirectory, depth }: Reason): boolean {
  return rules.ignoredLocallyBy(origin, isDirectory, depth) !== null;
}

/** Innermost first, with the root. */
function directoriesAbove(path: string): string[] {
  const directories: string[] = [];
  for (let level = path; level !== ''; directories.push(level)) level = parentOf(level);
  return directories;
}
