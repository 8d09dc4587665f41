// What this folder ignores: what its rules and .gitignore files match, and its private files, which a rule has matched
// before.

import type { IgnoreRule } from '../../../../codec/control/folder-api.ts';
import { isBelow, isInsideSymlink, join, leafName, parentOf } from '../../../../codec/group-path.ts';
import { directoriesAbove, isMissingMount } from '../../core/ancestors.ts';
import { isLostCopy, isSame, type Local, type Row, type UnappliedGitignore } from '../../core/entries.ts';
import { MESSAGES } from '../../core/messages.ts';
import { describeFlaw, flawOf, GITIGNORE, isDotName, listGitignore } from '../../rules/gitignore.ts';
import type { IgnoreRules, Rules } from '../../rules/ignore.ts';
import { type ExclusionRecord, INHERITED_MARK } from '../../rules/inheritance.ts';
import type { FolderContext } from '../base/folder-context.ts';
import { Crossings } from './crossings.ts';
import { Departures } from './departures.ts';
import { GitignoreFiles } from './gitignore-files.ts';
import { isOwnDotName, PrivateFiles } from './private-files.ts';

export class Exclusions {
  readonly gitignores: GitignoreFiles;
  readonly departures: Departures;
  readonly privateFiles: PrivateFiles;
  readonly crossings: Crossings;
  readonly #workspace: FolderContext;
  /** Set before the first scan. */
  #rules: IgnoreRules | undefined;
  /** A row may rest as ignored because of a former path or pattern. */
  #hasLookedBack = false;

  constructor(workspace: FolderContext) {
    this.#workspace = workspace;
    this.gitignores = new GitignoreFiles(workspace);
    this.departures = new Departures(workspace);
    this.privateFiles = new PrivateFiles(workspace, this.gitignores);
    this.crossings = new Crossings(workspace, this.gitignores, this.privateFiles);
  }

  /** The adopted rules. */
  get rules(): IgnoreRules | undefined {
    return this.#rules;
  }

  /**
   * Returns the records that another folder inherits.
   * @param rules the current rules, which a folder whose directory is missing has not adopted.
   */
  records(rules: IgnoreRules | null): ExclusionRecord[] {
    const { table, lookBack } = this.privateFiles;
    const marks = [...table.byPath()].map(([path, value]) => {
      // `cp -a *` makes a copy without the marker. The .gitignore files protect it only where their lines still match.
      const found = rules?.matchesAt(path, value.isDirectory, this.gitignores.current) ?? [];
      const isOfLine = found.length > 0 && found.every(({ source }) => source === 'gitignore' || source === 'dot-name');
      return { kind: INHERITED_MARK, path, value, isOfRule: !isOfLine };
    });
    const { kind, all } = lookBack.moves;
    return [...marks, ...[...all].map(([path, value]) => ({ kind, path, value, isOfRule: false }))];
  }

  /** Returns these rules, with the folder's .gitignore files and private files. */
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
      ignoredBy: (path, isDirectory) => {
        const rule = this.privateFiles.matchingRuleOf(rules, path, isDirectory);
        if (rule !== null) return rule;
        const former = this.privateFiles.markedRuleOf(rules, path, isDirectory);
        this.#hasLookedBack ||= former !== null && this.privateFiles.lookBack.isActive;
        return former;
      },
    };
  }

  adopt(rules: IgnoreRules): Rules {
    this.#rules = rules;
    this.privateFiles.adopt(rules);
    return this.over(rules);
  }

  /**
   * Carries the private marks along after the daemon has renamed an entry. The caller requests a scan of `to` and its
   * descendants.
   */
  onMoved(from: string, to: string): void {
    this.privateFiles.onMoved(from, to, false);
  }

  /**
   * Carries the private marks to a directory that the scanner has found. If the row lacked the directory, the user or a
   * crashed run may have renamed it.
   */
  onDirectoryFound(row: Row, found: Local): void {
    const { path, local } = row;
    const { privateFiles } = this;
    const { lookBack } = privateFiles;
    this.crossings.onDirectoryFound(row, found);
    const sources =
      local?.inode === found.inode ? [] : [...lookBack.sourcesOf(row, found), this.departures.of(found)?.path ?? path];
    for (const from of [...sources, ...privateFiles.onDirectoryFound(row, found)]) {
      const isKnown = from === path || lookBack.formerPaths(path).some((former) => former.from === from);
      if (!isKnown) privateFiles.onMoved(from, path, this.#workspace.policy.ignoredBy(from, true) !== null);
    }
  }

  /**
   * Updates a directory's rules and private marks before the scanner reads its entries.
   * @param names its listing, which spares most directories the search for a .gitignore.
   */
  onReading(directory: string, names?: readonly string[]): void {
    const isListed = names?.some((name) => name.startsWith('.') && name.toLowerCase() === GITIGNORE) ?? true;
    if (isListed || this.usesGitignore || this.gitignores.current(directory)) this.refresh(directory);
    this.crossings.onReading(directory);
    this.privateFiles.onReading(directory);
  }

  /** Records an ignored entry that the scanner has found. */
  onIgnored({ path, base }: Row, isDirectory: boolean): void {
    const { trees } = this.#workspace;
    // After a new rule or a directory's move, the row of an unchanged entry is still synced.
    if (base && trees.get(path).state === 'synced') trees.setState(path, 'dirty');
    this.privateFiles.onIgnored(path, isDirectory);
    if (!base) this.privateFiles.onSeenInside(path, isDirectory);
  }

  /**
   * Preserves what keeps a local entry private before the entry is replaced by `next`. An ignored row loses
   * `unapplied`, so a private mark takes its place.
   */
  onReplacing(row: Row, next: Local | null): void {
    const { path, base, local, marks } = row;
    this.departures.note(row, next);
    this.crossings.onReplacing(row, next);
    if (base || typeof marks.unapplied !== 'object' || !this.#workspace.hasMarker) return;
    const isDirectory = local?.kind === 'directory';
    const parent = this.#workspace.trees.get(parentOf(path));
    const waitsWithParent =
      !parent.base && typeof parent.marks.unapplied === 'object' && this.#rules?.ignoredBy(parent.path, true);
    if (!this.#rules?.ignoredBy(path, isDirectory) || waitsWithParent) return;
    this.privateFiles.add(path, { rule: MESSAGES.unappliedRule, isDirectory });
  }

  /**
   * Marks a symlink as private if it led out of the folder before its directory was moved, and reports whether it did.
   */
  marksSymlink(path: string, target: string): boolean {
    const wasOutside = this.privateFiles.lookBack.formerPaths(path).some(({ from }) => !isInsideSymlink(from, target));
    if (wasOutside) this.privateFiles.add(path, { rule: MESSAGES.outsideSymlinkRule, isDirectory: false });
    return wasOutside;
  }

  /**
   * Reads the directory's .gitignore if it counts and has changed.
   * @returns whether everything below must be scanned again.
   */
  refresh(directory: string): boolean {
    const isChanged = this.#readsGitignores && this.gitignores.refresh(directory);
    this.#hasLookedBack ||= isChanged;
    return isChanged;
  }

  /**
   * Whether .gitignore files count as rules. True also until the scan after `--gitignore off` has finished. False
   * before the first scan.
   */
  get usesGitignore(): boolean {
    const { formerRules } = this.privateFiles.lookBack;
    return this.#rules?.usesGitignore === true || formerRules.some(({ rules }) => rules.usesGitignore);
  }

  /** Whether .gitignore files are read. A folder that publishes always needs them for new dot names. */
  get #readsGitignores(): boolean {
    return this.usesGitignore || (this.#rules !== undefined && this.#workspace.record.mode !== 'receive');
  }

  /** Reports whether the .gitignore in a directory above the path could keep the path from being published. */
  #mayApply(directory: string, path: string): boolean {
    if (this.usesGitignore) return path !== join(directory, GITIGNORE);
    const levels = [path, ...directoriesAbove(path)].filter((level) => level.length > directory.length);
    const isLacking = (level: string): boolean => {
      const row = this.#workspace.trees.get(level);
      return !this.privateFiles.lookBack.isInGroup(level) || isDeletedInGroup(row) || isOwnDotName(row);
    };
    return levels.some((level) => isDotName(leafName(level)) && isLacking(level));
  }

  /**
   * Makes the dot names at and above a changed entry new ones, if the group has deleted them and a line names them.
   * Otherwise an edit would bring back a `.env` that the group has removed in order to keep it private.
   */
  forgetDeletedDotNames(row: Row): void {
    const { trees } = this.#workspace;
    if (row.remote || isSame(row.local, row.base?.local) || isLostCopy(row)) return;
    for (const path of [...directoriesAbove(row.path), row.path].filter((level) => isDotName(leafName(level)))) {
      const level = trees.get(path);
      if (!isDeletedInGroup(level)) continue;
      const rule = this.privateFiles.lookBack.dotNameLineOf(this.#rules!, path, level.local?.kind === 'directory');
      if (rule !== undefined) trees.update(path, { base: null, state: 'dirty' });
    }
  }

  /**
   * Returns why a .gitignore above the path cannot be applied whole, now or before a change that has not been scanned.
   */
  flawAbove(path: string): UnappliedGitignore | null {
    const { db, trees } = this.#workspace;
    if (!db.progress.mayHaveUnapplied) return null;
    const formerPaths = this.privateFiles.lookBack.formerPaths(path).map(({ from }) => from);
    for (const from of formerPaths) {
      const { unapplied } = trees.get(from).marks;
      if (typeof unapplied === 'object') return unapplied;
    }

    const { current, former } = this.gitignores;
    for (const entryPath of [path, ...formerPaths])
      for (const directory of directoriesAbove(entryPath)) {
        const flaw = flawOf(current(directory)) ?? flawOf(former(directory));
        if (flaw && this.#mayApply(directory, entryPath)) return { flaw: describeFlaw(directory, flaw) };
      }
    return null;
  }

  /** Returns one note for each .gitignore that cannot be applied whole. */
  flaws(): string[] {
    const entries = this.usesGitignore ? 'New files' : 'New files whose names begin with a dot';
    return [...this.gitignores.records.all].flatMap(([directory, { patterns }]) => {
      const flaw = flawOf(patterns);
      return flaw ? `${describeFlaw(directory, flaw)}. ${entries} in and below its directory wait.` : [];
    });
  }

  /**
   * Reports whether the group has a .gitignore above this path that is still to be fetched. A new entry is not
   * published before that.
   */
  awaitsGitignore(path: string): boolean {
    const { trees, hasMarker, policy } = this.#workspace;
    if (!this.#readsGitignores || !hasMarker || leafName(path) === GITIGNORE) return false;
    return directoriesAbove(path).some((directory) => {
      if (!this.#mayApply(directory, path)) return false;
      const row = trees.get(join(directory, GITIGNORE));
      const { path: file, base, local, remote, state } = row;
      if (remote?.kind !== 'file' || state === 'ignored' || isSame(local, remote)) return false;
      // A deselected .gitignore is fetched only where those files count as rules, and for the drive.
      const isFetched = policy.isInDrive ? policy.want(row) !== 'evict' : policy.isSelected(file);
      if (!this.#rules!.usesGitignore && !isFetched) return false;
      return !isSame(remote, base?.remote) && (!local || state !== 'problem');
    });
  }

  /**
   * Marks the .gitignore rows at and above a directory dirty if the entries that stay at a deselected path have
   * changed.
   */
  reviewGitignores(directory: string): void {
    const { trees, policy } = this.#workspace;
    if (!this.#rules?.usesGitignore || policy.mode !== 'two-way') return;
    for (const level of directoriesAbove(join(directory, GITIGNORE))) {
      const row = trees.get(join(level, GITIGNORE));
      const isLeftOut = row.state === 'unselected' || row.state === 'leaving';
      if (row.remote?.kind !== 'file' || !(isLeftOut || (row.state === 'synced' && row.local))) continue;
      if (isLeftOut !== (policy.want(row) === 'evict')) trees.setState(row.path, 'dirty');
    }
  }

  /**
   * Rereads the .gitignore files above a path.
   * @returns the directories above a path whose .gitignore has changed since the scan.
   */
  refreshAbove(path: string): string[] {
    const mayApply = (directory: string): boolean => this.usesGitignore || this.#mayApply(directory, path);
    return directoriesAbove(path).filter((directory) => mayApply(directory) && this.refresh(directory));
  }

  /** Ends the look-back once every requested scan has finished. @param isFull the whole folder was scanned. */
  onScanned(isFull: boolean): void {
    const { trees, isActive } = this.#workspace;
    const { gitignores, privateFiles } = this;
    const { lookBack } = privateFiles;
    // An inactive folder does not scan ignored entries.
    if (!isActive) return;

    // What the scan could not read has no marks yet, so it takes over the former rules before they are dropped.
    const changed = gitignores.changed();
    const hasFormerRules = lookBack.formerRules.length > 0;
    const roots = hasFormerRules ? [''] : changed;
    const moves = [...lookBack.moves.all];
    const unread = [
      ...roots.flatMap((root) => [trees.get(root), ...trees.irregularBelow(root)]),
      ...moves.flatMap(([to]) => [trees.get(to), ...trees.unscannedBelow(to)]),
    ].filter(isUnread);
    for (const { path } of unread) privateFiles.onUnreadable(path);
    if (roots.length > 0) this.crossings.onRulesScanned();

    const finished = moves.filter(([to]) => trees.get(to).local?.kind !== 'unsettled');
    for (const [to] of finished) lookBack.moves.delete(to);
    for (const directory of changed) gitignores.dropFormer(directory);
    // Their adoption has requested a full scan, which has finished too.
    if (hasFormerRules) lookBack.dropFormerRules();
    if (isFull) for (const part of [this.departures, lookBack, privateFiles, this.crossings]) part.onFullScan();
    if (!this.#readsGitignores) gitignores.clear();

    // The look-back of an unfinished move still needs the .gitignore files at its old path.
    const isMoving = (path: string): boolean =>
      [...lookBack.moves.all.values()].flat().some(({ from }) => from === path || isBelow(path, from));
    for (const root of isFull ? [''] : finished.flatMap(([, some]) => some.map(({ from }) => from)))
      gitignores.prune(root, isMoving);

    if (roots.length > 0 || (this.#hasLookedBack && (finished.length > 0 || !lookBack.isActive)))
      trees.wake(['ignored']);
    this.#hasLookedBack &&= lookBack.isActive;
  }

  /** Reads the stored records again after a rollback, or after records were inherited. */
  reload(): void {
    for (const part of [this.gitignores, this.privateFiles]) part.reload();
  }
}

/** Reports whether the group has deleted a synced entry, and has neither lost it nor keeps it in a bundle. */
function isDeletedInGroup({ base, remote, marks }: Row): boolean {
  return base !== null && remote === null && !marks.lost && !marks.unpacked && !marks.pendingPart;
}

/**
 * Reports whether the scan could not read the entry. An unsettled file has an inode, and was matched against the rules.
 * An unsettled directory has just disappeared.
 */
function isUnread(row: Row): boolean {
  const isVanishing = row.local?.kind === 'unsettled' && row.local.inode === '' && row.base?.local.kind !== 'file';
  return isVanishing || row.local?.kind === 'problem' || isMissingMount(row);
}
