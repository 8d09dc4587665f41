// Keeps the local tree equal to the disk. Events and other parts of the engine request paths; `scan` reads them and
// marks the rows that changed dirty. A request for the whole folder is served in steps, one for each round. It changes
// nothing on the disk and publishes nothing.

import { join, leafName, parentOf } from '../../../../codec/group-path.ts';
import { orNull } from '../../../../codec/or-null.ts';
import { conflictOriginalOf } from '../../../base/system/conflict-name.ts';
import { ancestorsOf } from '../../core/ancestors.ts';
import {
  entryMarks,
  hasContent,
  isIdentical,
  isSame,
  type Local,
  type Marks,
  mayBeLostCopy,
  NO_BIRTH,
  NO_LOCAL,
  type Row,
  withheldStamp,
} from '../../core/entries.ts';
import { isReplaced } from '../../core/moves.ts';
import { unconfirmedBase } from '../../core/reconcile.ts';
import { stateAfterLoss } from '../../core/steps.ts';
import { errnoOf } from '../../ports/disk.ts';
import { GITIGNORE } from '../../rules/gitignore.ts';
import { isLeftoverRule, PRIVATE_DIRECTORY } from '../../rules/ignore.ts';
import { resolveNames } from '../../rules/spellings.ts';
import { Debounce } from '../base/debounce.ts';
import type { Bundles } from '../bundles/bundles.ts';
import { hasStoredStamp } from '../database/row-codec.ts';
import { keepMarkIfIgnored, markOfMoved, noteRootOrigin, passMarkDown } from '../workspace/former-directories.ts';
import { renumberedBase } from '../workspace/replacements.ts';
import type { Workspace } from '../workspace/workspace.ts';
import { EventCoalescer } from './bursts.ts';
import { ExcludedEntries } from './excluded-entries.ts';
import type { Hasher } from './hasher.ts';
import { isFinishedSave } from './lone-edits.ts';
import { needsListing } from './names.ts';
import { isOtherFolder, type ObserverDeps, observe, unreadableEntry } from './observer.ts';
import { formerRowOf } from './renames.ts';

/** Changes between two checkpoints of a long scan, which bounds the database's log. */
const CHANGES_PER_CHECKPOINT = 20_000;
/** A step of a full scan ends with the directory that reaches this many entries: about 0.1 s on a local disk. */
const STEP_ENTRIES = 2_000;

export class Scanner {
  readonly debounce: Debounce;
  readonly bursts = new EventCoalescer();
  readonly excluded = new ExcludedEntries();
  readonly #workspace: Workspace;
  readonly #deps: ObserverDeps;
  /** The requests, by path: whether everything below it is to be scanned too. */
  #requests = new Map<string, boolean>();
  /** The directories that the current scan has listed to find single names. */
  readonly #listings = new Map<string, Map<string, string>>();
  /** The paths that the current scan has read in place of a requested path below them. */
  readonly #scannedAncestors = new Set<string>();
  /** A part of the engine has made one of the requests, and not only the watcher. */
  #isUrgent = false;
  /** When the oldest request was made, of those that wait and of those that are being served. */
  #requestedAtMs = Number.POSITIVE_INFINITY;
  #servingSinceMs = Number.POSITIVE_INFINITY;
  #checkpointAt = 0;
  #visitCount = 0;

  constructor(workspace: Workspace, hasher: Hasher, bundles: Bundles) {
    this.#workspace = workspace;
    this.debounce = new Debounce(workspace.clock);
    this.#deps = {
      workspace,
      debounce: this.debounce,
      excluded: this.excluded,
      hasher,
      bundles,
      rescan: (path) => this.request(path),
    };
  }

  /** When the oldest unfinished request was made, on the monotonic clock. A full scan's later steps do not count. */
  get oldestRequestMs(): number {
    return Math.min(this.#requestedAtMs, this.#servingSinceMs);
  }

  get hasRequests(): boolean {
    return this.#requests.size > 0 || this.#workspace.fullScan.isRunning;
  }

  /** Whether a scan of the whole folder is requested and has not begun. A missing entry may turn up in it. */
  get isFullScanPending(): boolean {
    return this.#requests.has('');
  }

  /** Whether a scan is to follow at once. The watcher's events wait for `bursts.dueMs`. */
  get isDue(): boolean {
    return this.#isUrgent || this.#workspace.fullScan.isRunning;
  }

  /** When the next scan is needed, on the monotonic clock. */
  get nextDueMs(): number {
    const { bursts, debounce } = this;
    return Math.min(bursts.dueMs, debounce.nextDueMs, this.hasRequests ? Number.POSITIVE_INFINITY : debounce.loneDueMs);
  }

  /** Requests a scan of a path. */
  request(path: string): void {
    this.#isUrgent = true;
    this.#add(path, false);
  }

  /** Requests a scan of a path and of everything below it. @param path '' for the whole folder. */
  requestDeep(path: string): void {
    this.#isUrgent = true;
    this.#add(path, true);
  }

  #add(path: string, isDeep: boolean): void {
    if (this.#requests.size === 0) this.#requestedAtMs = this.#workspace.clock.monotonicMs();
    this.#requests.set(path, isDeep || (this.#requests.get(path) ?? false));
  }

  /** Queues a scan for a watcher's event. */
  notify(diskPath: string, isDeep: boolean): void {
    const path = diskPath.normalize();
    const { clock, flushes, signal, trees } = this.#workspace;
    flushes.onChange();
    this.bursts.onEvent(clock.monotonicMs(), () => !signal.aborted && trees.get(path).base?.local.kind === 'file');
    this.#add(path, isDeep);
    this.#workspace.fullScan.report(path);
    if (path !== diskPath) this.#add(join(parentOf(path), leafName(diskPath)), false);
  }

  /**
   * Scans the requested and due paths.
   * @param extent how much of a full scan it does. The caller ends that scan once nothing is unread.
   */
  async scan(extent: 'none' | 'step' | 'all'): Promise<void> {
    const { fullScan, clock, trees } = this.#workspace;
    for (const path of this.debounce.due()) this.request(path);
    // If only the watcher has made requests, a burst of its events is scanned together.
    const mayWait = extent === 'step' && !this.isDue;
    if (mayWait && this.hasRequests && this.bursts.isCollecting(clock.monotonicMs())) return;

    this.bursts.onScan();
    this.#readGitignores();
    // Requests that arrive during this scan are left for the next.
    const requests = this.#requests;
    this.#requests = new Map();
    this.#servingSinceMs = this.#requestedAtMs;
    this.#requestedAtMs = Number.POSITIVE_INFINITY;
    this.#isUrgent = false;
    this.#checkpointAt = trees.changeCount + CHANGES_PER_CHECKPOINT;

    try {
      const isBeginning = requests.delete('');
      if (isBeginning) fullScan.begin([...requests.keys(), ...this.debounce.paths]);
      if (extent !== 'none') await this.#continueFullScan(extent === 'all' || fullScan.isStarving);
      // The whole folder has just been read, and with it every requested path.
      if (isBeginning && !fullScan.hasUnread) return;
      if (isBeginning && this.#workspace.fullScanCount === 0) await this.#watchKnown();

      for (const path of [...requests.keys()].sort()) {
        if (fullScan.hasUnread) await this.#readAbove(parentOf(path));
        await this.#scanPath(path, requests.get(path)!);
        if (clock.isSliceOver()) await this.#pause();
      }
      if (!this.hasRequests) await this.#scanLoneEdit();
    } finally {
      this.#servingSinceMs = Number.POSITIVE_INFINITY;
      this.#listings.clear();
      this.#scannedAncestors.clear();
    }
  }

  async #scanLoneEdit(): Promise<void> {
    const path = this.debounce.releaseLone((changed, stat) => isFinishedSave(this.#workspace, changed, stat));
    if (path !== null) await this.#scanPath(path, false);
  }

  async #continueFullScan(isToEnd: boolean): Promise<void> {
    const { fullScan, ports, clock } = this.#workspace;
    const beganMs = clock.monotonicMs();
    const endCount = this.#visitCount + (ports.scanStepEntries ?? STEP_ENTRIES);
    for (const path of fullScan.takeUrgent()) await this.#readAbove(path);
    while (fullScan.hasUnread && (isToEnd || this.#visitCount < endCount)) await this.#readUnread(fullScan.take());
    fullScan.costMs += clock.monotonicMs() - beganMs;
  }

  /**
   * Watches all known directories after a start. Otherwise an edit in a directory that the scan has not reached would
   * have no event, and so would wait for the scan's end.
   */
  async #watchKnown(): Promise<void> {
    const workspace = this.#workspace;
    for (const path of workspace.disk.events === 'exact' ? workspace.trees.directories() : []) {
      if (path !== '' && workspace.trees.get(path).local?.kind === 'directory')
        orNull(() => workspace.disk.watch(workspace.diskPath(path)));
      if (workspace.clock.isSliceOver()) await this.#pause();
    }
  }

  /** Reads the directories at and above a path that the full scan has not reached, outermost first. */
  async #readAbove(path: string): Promise<void> {
    const { fullScan } = this.#workspace;
    for (let next = fullScan.takeAbove(path); next !== null; next = fullScan.takeAbove(path))
      await this.#readUnread(next);
  }

  async #readUnread(path: string): Promise<void> {
    const { fullScan, trees, disk } = this.#workspace;
    this.#visitCount++;
    if (path === '') {
      disk.watch('');
      return fullScan.add(await this.#scanEntries('', disk.list('')));
    }
    // The directory may have gone since it was found. If it returns, all of it is scanned like a new directory.
    const isThere = [...ancestorsOf(path, trees), trees.get(path)].every(({ local }) => local?.kind === 'directory');
    if (isThere) fullScan.add(await this.#readDirectory(path));
    if (fullScan.isOfNewFolder && trees.get(path).state === 'unsettled') trees.setState(path, 'dirty');
  }

  /** Reads the changed .gitignore files before any other path, which their rules may cover. */
  #readGitignores(): void {
    const { exclusions, trees } = this.#workspace;
    for (const path of [...this.#requests.keys()]) {
      const directory = leafName(path) === GITIGNORE ? parentOf(path) : null;
      if (directory === null) continue;
      const isScanned = directory === '' || trees.get(directory).local?.kind === 'directory';
      const isKnown = exclusions.gitignores.current(directory) !== undefined;
      if ((isScanned || isKnown) && exclusions.refresh(directory)) this.requestDeep(directory);
    }
  }

  async #scanPath(path: string, isDeep: boolean): Promise<void> {
    const { trees } = this.#workspace;
    const parent = parentOf(path);
    // Such an ancestor is scanned instead, once for all paths below it. If it has become a directory, all its entries
    // are read.
    const above = ancestorsOf(path, trees).find(({ local }) => local?.kind !== 'directory');
    if (above) {
      this.debounce.forget(path);
      // The engine may have removed the directory before it had noticed that this entry was gone.
      if (!above.local || above.local.kind === 'file' || above.local.kind === 'link')
        this.#store(trees.get(path), null, undefined);
      const isMarker = isOtherFolder(above.local) && path === join(above.path, PRIVATE_DIRECTORY);
      if ((above.local?.kind === 'ignored' && !isMarker) || this.#scannedAncestors.has(above.path)) return;
      this.#scannedAncestors.add(above.path);
      return await this.#scanPath(above.path, false);
    }

    let spelling: string | undefined;
    try {
      spelling = this.#spellingOf(parent, leafName(path));
    } catch (error) {
      // This rethrows whatever is not an error of the disk.
      unreadableEntry(error);
      this.debounce.forget(path);
      return this.requestDeep(parent);
    }

    const row = trees.get(path);
    if (this.#visit(row, spelling, isDeep)) await this.#scanDirectory(path);
  }

  /** Returns the name on the disk that stands for `name`, if the directory may have one. */
  #spellingOf(parent: string, name: string): string | undefined {
    const { disk } = this.#workspace;
    const directory = this.#workspace.diskPath(parent);
    if (!needsListing(disk, directory, name)) return name;
    const listing = this.#listings.get(parent) ?? resolveNames(disk.stat(directory) ? disk.list(directory) : []);
    this.#listings.set(parent, listing);
    return listing.get(name);
  }

  async #scanDirectory(path: string): Promise<void> {
    for (const directory of await this.#readDirectory(path)) await this.#scanDirectory(directory);
  }

  /** Watches a directory and scans its entries. @returns its subdirectories, as does `#scanEntries`. */
  async #readDirectory(path: string): Promise<string[]> {
    const { disk, trees } = this.#workspace;
    const diskPath = this.#workspace.diskPath(path);
    let names: string[];
    try {
      // Watched first, so that nothing is created unnoticed between the listing and the watch.
      disk.watch(diskPath);
      names = disk.list(diskPath);
    } catch (error) {
      const isGone = errnoOf(error) === 'ENOENT' || errnoOf(error) === 'ENOTDIR';
      if (isGone) this.requestDeep(path);
      this.#store(trees.get(path), isGone ? NO_LOCAL : unreadableEntry(error), leafName(diskPath));
      return [];
    }
    return await this.#scanEntries(path, names);
  }

  async #scanEntries(path: string, names: readonly string[]): Promise<string[]> {
    const { trees, clock, fullScan } = this.#workspace;
    // The entries of a new directory have no events of their own.
    const isReported = path !== '' && fullScan.isReported(path) && !trees.get(path).base;
    const { stamps, others } = trees.stampedChildren(path);
    const known = new Map(others.map((row) => [leafName(row.path), row]));
    const directories: string[] = [];
    const diskPath = this.#workspace.diskPath(path);
    this.#workspace.exclusions.onReading(path, names);

    for (const [name, spelling] of resolveNames(names)) {
      const child = join(path, name);
      const stamp = stamps.get(name);
      if (isReported) fullScan.report(child);
      if (stamp === undefined || name !== spelling || !this.#visitIfUnchanged(child, join(diskPath, name), stamp)) {
        const row = known.get(name) ?? (stamp === undefined ? trees.absent(child) : trees.get(child));
        if (this.#visit(row, spelling, true)) directories.push(child);
      }
      if (!stamps.delete(name)) known.delete(name);
      if (clock.isSliceOver()) await this.#pause();
    }

    // The rows that are left were not in the listing.
    const missing = [...known.values(), ...Array.from(stamps.keys(), (name) => trees.get(join(path, name)))];
    for (const row of missing) this.#visit(row, undefined, true);
    if (path !== '') passMarkDown(this.#workspace, path);
    return directories;
  }

  /**
   * The fast path of `#visit`: handles a plain file that has its stored stamp.
   * @returns false if the path needs a full visit.
   */
  #visitIfUnchanged(path: string, diskPath: string, stamp: string): boolean {
    const workspace = this.#workspace;
    const stat = orNull(() => workspace.disk.stat(diskPath));
    if (!stat || !hasStoredStamp(stamp, stat) || workspace.policy.ignoredBy(path, false)) return false;
    this.#visitCount++;
    this.debounce.forget(path);
    return true;
  }

  /**
   * Observes one path.
   * @param spelling undefined: the directory has no such name.
   * @returns whether its entries are to be scanned.
   */
  #visit(row: Row, spelling: string | undefined, isDeep: boolean): boolean {
    const workspace = this.#workspace;
    this.#visitCount++;
    if (!workspace.isActive && !row.base) return false;

    const diskPath = join(workspace.diskPath(parentOf(row.path)), spelling ?? '');
    let local = spelling === undefined ? null : observe(this.#deps, row, diskPath);
    if (local?.kind === 'bundle') this.#deps.bundles.onSeen(diskPath, local);
    if (local?.kind === 'ignored' && !row.base && !row.marks.lost && this.#isInIgnored(row)) local = null;
    if (local?.kind === 'directory') this.#followRename(row, local);
    else if (!row.local && row.base?.local.kind === 'directory') this.#forgetOrphans(row.path);

    if (this.#isVanishing(row, local) && this.debounce.missing(row.path) !== 'quiet') {
      local = NO_LOCAL;
    } else if (local?.kind !== 'unsettled') {
      this.debounce.forget(row.path);
    }

    this.#store(row, local, spelling);
    if (isOtherFolder(local)) this.#watchMarker(row.path, diskPath);
    if ((local ?? row.local)?.kind === 'ignored') workspace.inUse.onIgnoredSeen(row.path, local !== null);
    return local?.kind === 'directory' && (isDeep || !isIdentical(row.local, local));
  }

  /** Watches another folder's directory, which syncs once the user deletes its marker. */
  #watchMarker(path: string, diskPath: string): void {
    const { disk } = this.#workspace;
    orNull(() => disk.watch(diskPath));
    // A deletion just before the watch has no event.
    if (orNull(() => !disk.stat(join(diskPath, PRIVATE_DIRECTORY)))) this.request(path);
  }

  /**
   * Moves the local entries below a renamed directory before it is read, so that only those that have changed are
   * written.
   */
  #followRename(row: Row, found: Local): void {
    const workspace = this.#workspace;
    const source = formerRowOf(workspace, row, found);
    if (!source) return;
    workspace.trees.split({ from: source.path, to: row.path, side: 'local', revision: 0 });
    workspace.disk.unwatch(workspace.diskPath(source.path), true);
    this.#visit(source, undefined, false);
    // The other entries get rows too, or the scan would miss the plain rows below one that has gone. A base brings its
    // marks later.
    for (const below of workspace.trees.irregularBelow(source.path)) {
      const { path, base, local, marks } = below;
      const arrived = row.path + path.slice(source.path.length);
      // Its own directory may have left in an earlier rename. No scan would reach the row then.
      const isOrphan = parentOf(path) !== source.path && !workspace.trees.get(parentOf(arrived)).local;
      if (!local || (local.kind === 'ignored' && !marks.wasIn) || isOrphan) continue;
      const own = base
        ? { spelling: marks.spelling, wasIn: marks.wasIn, withheld: marks.withheld ?? withheldStamp(below) }
        : { ...marks, incoming: undefined };
      workspace.trees.update(arrived, { local, marks: own, state: 'dirty' });
    }
  }

  /**
   * Clears the local entries left below a moved directory. A split move takes a plain directory's local entry away at
   * once. The irregular rows below it keep theirs until its path is scanned.
   */
  #forgetOrphans(directory: string): void {
    const { trees } = this.#workspace;
    for (const { path, local } of trees.irregularBelow(directory))
      if (local) this.#store(trees.get(path), null, undefined);
  }

  /** Records what a scan has found at the row's path, if that has changed. */
  #store(row: Row, local: Local | null, spelling: string | undefined): void {
    const workspace = this.#workspace;
    const spelled = spelling === leafName(row.path) ? undefined : spelling;
    const isUnchanged = isIdentical(row.local, local) && (local === null || spelled === row.marks.spelling);
    // The marks `vanishing` and `removed` must end, even if the entry is as before.
    const isBack =
      (row.marks.deselected === 'vanishing' && local?.kind !== 'unsettled') ||
      (row.marks.removed && local !== null && !isVanished(local));
    if (isUnchanged && !isBack) return;

    workspace.flushes.onChange();
    workspace.fullScan.onChanged(row.path);
    workspace.exclusions.onReplacing(row, local);
    if (local) workspace.waitingEntries.onFound(row, local);
    else keepMarkIfIgnored(workspace, row);
    if (local?.kind !== 'directory') this.#leaveDirectory(row, local);

    // The group has published a directory that a default rule ignored, and its entries were ignored along with it.
    const wasLeftover = row.local?.kind === 'ignored' && isLeftoverRule(row.local.note, workspace.record.mode);
    if (wasLeftover && local?.kind === 'directory')
      for (const { path, state } of [...workspace.trees.below(row.path)])
        if (state === 'ignored') workspace.trees.setState(path, 'dirty');

    // A removal may wait for this refused name (strays.ts), and no event may have reported where it is now.
    const isStrayGone = row.local?.kind === 'problem' && !local && !workspace.fullScan.isRunning;
    if (isStrayGone && !this.isFullScanPending && this.#mayRemoveSoon()) this.requestDeep('');

    const isUnverified = this.#needsVerifying(row, local);
    const marks = local ? this.#marksOfFound(row, local, spelled, isUnverified) : marksOfMissing(row);
    noteRootOrigin(workspace, { ...row, local, marks });
    const base = renumberedBase(workspace, { ...row, local });
    workspace.trees.update(row.path, {
      base,
      local,
      marks,
      state: local ? 'dirty' : stateAfterLoss({ ...row, local }),
    });
  }

  /** Reports whether the trackers must be queried about a new entry, since it may be an old copy. */
  #needsVerifying(row: Row, local: Local | null): boolean {
    const { policy, db } = this.#workspace;
    // A crashed run may have moved an earlier version here, and inode numbers may have changed since.
    const wasFile = row.remote?.kind === 'file' || row.marks.incoming !== undefined;
    const mayBeMoved = wasFile && (local?.kind === 'file' || local?.kind === 'unsettled') && !row.local;
    // A watch shares an old copy again, unless it was purged.
    const isAsked = policy.mode !== 'send' || db.progress.purged !== undefined;
    return (mayBeMoved || this.#mayBeOld(row)) && !row.base && isAsked;
  }

  /** Returns the marks of a new or changed entry. A mark that is not named here keeps its value. */
  #marksOfFound(row: Row, local: Local, spelling: string | undefined, isUnverified: boolean): Marks {
    const { trees, db, exclusions, confirmations } = this.#workspace;
    const mayBeInstalled = row.marks.rule === undefined && Boolean(row.remote || row.marks.incoming);
    const isPlaced = local.kind === 'ignored' && !row.base && !mayBeInstalled && !this.#mayBeOld(row);
    return {
      ...row.marks,
      spelling,
      corrupt: undefined,
      movedTo: undefined,
      removed: isVanished(local) ? row.marks.removed : undefined,
      interrupted: local.kind === 'unsettled' ? row.marks.interrupted : undefined,
      bornTogether: this.#isBornTogether(row.base, local),
      placed: isPlaced || undefined,
      deselected: this.#deselected(row, local),
      ...(isUnverified && { unverified: true }),
      withheld: exclusions.departures.withheldOf(row, local),
      ...this.#marksOfConflictCopy(row, local),
      ...markOfMoved(trees, row, local),
      ...(!row.base && db.progress.firstScan !== null && { preexisting: true }),
      ...confirmations.markOfNew({ ...row, local }),
    };
  }

  /**
   * Returns the mark `bornTogether` for a directory with the base's birth time but another inode. Birth times advance
   * in ticks of some milliseconds, so the directories of one copy or download share theirs.
   */
  #isBornTogether(base: Row['base'], local: Local): true | undefined {
    const { db, disk } = this.#workspace;
    if (local.kind !== 'directory' || base?.local.ctime !== local.ctime || local.ctime === NO_BIRTH) return undefined;
    return (base.local.inode !== local.inode && !db.progress.staleIdentities && !disk.mayRenumber) || undefined;
  }

  /** Reports whether a removal is blocked, due, or being debounced. */
  #mayRemoveSoon(): boolean {
    const { trees } = this.#workspace;
    if (trees.hasBlockedChange() || trees.has('removing')) return true;
    return [...this.debounce.paths].some((path) => trees.get(path).local?.inode === '');
  }

  /**
   * Reports whether the entry's disappearance must be debounced. A directory that another one has replaced is debounced
   * like a missing one: a program that rebuilds it may be about to delete the renamed original. That covers the entries
   * below it.
   */
  #isVanishing(row: Row, local: Local | null): boolean {
    const { path, base, local: before, marks } = row;
    // An entry that waits for confirmation keeps its mark while an editor saves it, or a rename is being scanned.
    const isWaiting = typeof marks.unapplied === 'object' || this.#workspace.waitingEntries.isMeanwhile(row);
    if (before === null || (base === null && !isWaiting)) return false;
    const isNewDirectory =
      local?.kind === 'directory' &&
      !isIdentical(before, local) &&
      isReplaced({ base, local, marks: { bornTogether: this.#isBornTogether(base, local) } });
    return (local === null || isNewDirectory) && !isReplaced(this.#workspace.trees.get(parentOf(path)));
  }

  /**
   * Returns the marks that a conflict copy inherits from its original. A run that crashed may have made an entry, or
   * its directory, a conflict copy. Without the original's marks, a keeper would not republish a lost entry, and a link
   * could show it.
   */
  #marksOfConflictCopy({ path, base, local }: Row, found: Local): Marks | undefined {
    const { policy, trees, exclusions } = this.#workspace;
    if (base || local) return undefined;
    for (let copy = path; copy !== ''; copy = parentOf(copy)) {
      const original = conflictOriginalOf(copy);
      if (original === null) continue;
      const { wasIn, lost: own } = trees.get(original + path.slice(copy.length)).marks;
      const lost = policy.mode === 'receive' ? (own ?? exclusions.departures.lostOf(found)) : undefined;
      if (lost || wasIn) return { ...(lost && { lost }), ...(wasIn && { wasIn }) };
    }
    return undefined;
  }

  /**
   * Reports whether the entry's parent is ignored. An ignored directory is read only for the entries that have a base,
   * or that the group has lost.
   */
  #isInIgnored({ path }: Row): boolean {
    const parent = parentOf(path);
    return parent !== '' && this.#workspace.policy.ignoredBy(parent, true) !== null;
  }

  /**
   * Returns the mark `deselected` for a scanned entry. What the user creates or edits in a place that is not selected
   * stays there. A first scan finds only what is older than the selection.
   */
  #deselected({ path, base, local: before, marks }: Row, local: Local): Marks['deselected'] {
    const { policy, db } = this.#workspace;
    if (policy.mode !== 'two-way' || policy.isSelected(path)) return undefined;
    if (marks.deselected === 'stays') return 'stays';
    if (marks.deselected === 'vanishing' && local.kind === 'unsettled' && local.inode === '') return 'vanishing';
    const isOlder = marks.deselected !== undefined || db.progress.firstScan !== null;
    if (local.kind === 'unsettled') return isOlder ? 'leaves' : undefined;
    const isChange =
      !isSame(local, base?.local) && !isSame(local, before) && local.kind !== 'problem' && local.kind !== 'ignored';
    return isChange && !isOlder ? 'stays' : undefined;
  }

  /**
   * Reports whether the entry may be an old copy: a safe first sync has found it, or it is in an ignored directory or
   * in a bundle that a crashed run installed.
   */
  #mayBeOld(row: Row): boolean {
    const { db, trees } = this.#workspace;
    if (db.progress.firstScan !== null || (row.local?.kind === 'ignored' && !row.marks.placed)) return true;
    const parent = parentOf(row.path);
    if (parent === '') return false;
    const { local, marks } = trees.get(parent);
    if (marks.unverified) return true;
    // On a disk that was renumbered or copied since, the inode does not rule that bundle out.
    return marks.staged !== undefined && (marks.staged.inode === local?.inode || Boolean(db.progress.staleIdentities));
  }

  /**
   * Updates the watches and descendants of a path that is no longer a directory. While it is unsettled or unreadable,
   * its descendants keep their last known state.
   */
  #leaveDirectory(row: Row, local: Local | null): void {
    const { trees, disk } = this.#workspace;
    const was = row.local?.kind;
    // A bundle is still a directory on the disk.
    if (local?.kind !== 'bundle' && (was === 'directory' || was === 'bundle' || isOtherFolder(row.local)))
      disk.unwatch(this.#workspace.diskPath(row.path));
    const mayHaveChildren = was === 'directory' || was === 'problem' || was === 'unsettled' || was === 'ignored';
    if (!mayHaveChildren || local?.kind === 'unsettled' || local?.kind === 'problem') return;
    if (trees.hasChildren(row.path)) this.#forgetBelow(row.path, local);
  }

  /** Clears the local entries below a path. @param local what the disk has at the path itself. */
  #forgetBelow(path: string, local: Local | null): void {
    const { trees, disk } = this.#workspace;
    const below = [...(trees.splitOf(path, 'local') ? trees.irregularBelow(path) : trees.below(path))].reverse();
    for (const child of below) {
      if (child.local?.kind === 'directory' || isOtherFolder(child.local))
        disk.unwatch(this.#workspace.diskPath(child.path));
      this.debounce.forget(child.path);
      this.#workspace.exclusions.onReplacing(child, null);
      // Only its mark distinguishes an entry that the group has lost from one that the user of a keeper has made.
      if (local?.kind === 'ignored' && !child.base && mayBeLostCopy(child)) {
        trees.update(child.path, { local, state: 'dirty' });
        continue;
      }
      // Ignoring publishes nothing, and neither does a symlink or a socket in a directory's place.
      const kept = local?.kind === 'special' ? null : child.base;
      const base = kept && local?.kind === 'ignored' ? unconfirmedBase(kept) : kept;
      const missing = { ...child, base, local: null };
      trees.update(child.path, { base, local: null, marks: marksOfMissing(missing), state: stateAfterLoss(missing) });
    }
  }

  async #pause(): Promise<void> {
    const workspace = this.#workspace;
    if (workspace.trees.changeCount >= this.#checkpointAt) {
      await workspace.checkpoint();
      this.#checkpointAt = workspace.trees.changeCount + CHANGES_PER_CHECKPOINT;
    }
    await workspace.pause();
  }
}

/** Reports whether the entry stands for an absence that is being debounced. */
function isVanished({ kind, inode }: Local): boolean {
  return kind === 'unsettled' && inode === '';
}

function marksOfMissing({ base, marks }: Row): Marks {
  const { incoming, formerIncoming, rule, interrupted, removed, unverified, listedAtMs } = marks;
  const doubt = hasContent(base?.local) && { unverified, listedAtMs, wasMissing: unverified };
  const deletion = marks.deselected === 'vanishing' && ({ deselected: 'stays' } as const);
  // The file manager confirms a deletion before the scan finds it.
  const confirmation = marks.confirmed === '' && { confirmed: '' };
  const ofBase = base && { rule, interrupted, removed, ...entryMarks(marks), ...deletion, ...doubt, ...confirmation };
  return { incoming, formerIncoming, ...ofBase };
}
