// One batch of the engine: reconciles dirty rows, and hands each step to the part that applies it.

import { MtError } from '../../../../codec/errors.ts';
import { parentOf } from '../../../../codec/group-path.ts';
import { BATCH_ITEMS_MAX } from '../../../../codec/tracker/tree-rpc.ts';
import { formerRows, mayPrecedeScan } from '../../core/during-scan.ts';
import {
  hasContent,
  isDelayedEviction,
  isIntact,
  isLostCopy,
  isSame,
  isUnchangedBundlePart,
  isUnpacking,
  lastingMarks,
  mayBeLostCopy,
  type Row,
} from '../../core/entries.ts';
import { reconcile, unconfirmedBase } from '../../core/reconcile.ts';
import { isRemoval, type PublishStep, rest, type Step } from '../../core/steps.ts';
import { StaleScan } from '../../ports/disk.ts';
import { hashBytesOf } from '../../ports/trackers.ts';
import { isLeftoverRule } from '../../rules/ignore.ts';
import { attemptOnDisk } from '../apply/attempt.ts';
import { adoptMove } from '../apply/rebase.ts';
import { onUnpackingQueued, prepareUnpacking } from '../apply/unpacking.ts';
import { hasPurgedMember, inPurgedBundles, suspectedOf } from '../bundles/origins.ts';
import { noteSucceededBundles } from '../bundles/successors.ts';
import { isOwnDotName } from '../private/private-files.ts';
import { UnscannableEntries } from '../scan/strays.ts';
import { isFormerDirectory, markOfFormer } from '../workspace/former-directories.ts';
import { noteIfReplaced } from '../workspace/replacements.ts';
import type { Deps } from './deps.ts';
import type { Stepper } from './directory-moves.ts';
import { checkOldCopies } from './old-copies.ts';

/** A row needs at most a step for each missing ancestor, and a few of its own. */
const STEPS_PER_ROW_MAX = 80;
/**
 * Clears the marks of a possibly lost entry once the group has it. They would otherwise pass to the next entry at its
 * path.
 */
const VERIFIED_MARKS = { lost: undefined, unverified: undefined, listedAtMs: undefined } as const;

export class Batch {
  readonly #deps: Deps;
  readonly #removals: boolean;
  readonly #unverified: Row[] = [];
  /** Files that are published unless their content was purged. */
  readonly #suspects: Row[] = [];
  /**
   * The files of a bundle that this batch unpacks, wherever they are now. They come next and end the commit, or the
   * group could lack them meanwhile.
   */
  #followers: string[] | null = null;
  readonly #strays: UnscannableEntries;
  /**
   * A file of a bundle that is being unpacked has changed since its scan. The commit waits for the next scan, or it
   * would lack that file.
   */
  #hasStalePart = false;
  /**
   * A rename of the user's is overruled, which ends the batch. Once the directory has the group's name, only its stored
   * mark shows that.
   */
  #needsCheckpoint = false;

  /** @param state of the rows to take. Those in the state `removing` are taken children first. */
  constructor(deps: Deps, state: 'dirty' | 'removing') {
    this.#deps = deps;
    this.#removals = state === 'removing';
    this.#strays = new UnscannableEntries(deps.workspace);
  }

  /**
   * Reconciles one batch of rows, and commits their steps.
   * @returns the published paths that only wait for the feed's echo.
   */
  async run(): Promise<string[]> {
    const { workspace, publisher, preconditions, guard, directoryMoves } = this.#deps;
    await guard.review();
    preconditions.reset();
    workspace.inUse.reset();

    const stepper: Stepper = {
      reconcile: (path) => this.#reconcile(path),
      pause: () => this.#pause(),
      needsCheckpoint: () => this.#needsCheckpoint,
    };
    const isOver = !this.#removals && !workspace.fullScan.isRunning && (await directoryMoves.run(stepper));
    if (!isOver && !directoryMoves.expandStuck()) await this.#reconcileRows();

    let published: string[] = [];
    if (guard.admitsCommit() && !this.#hasStalePart) published = await publisher.flush();
    else for (const { paths } of publisher.clear()) for (const path of paths) workspace.trees.setState(path, 'dirty');

    if (this.#unverified.length > 0) await checkOldCopies(this.#deps, this.#unverified);
    if (this.#suspects.length > 0) await this.#checkSuspects();
    return published;
  }

  /**
   * Records the feed's echo of a commit. It changes nothing on the disk, so it needs no checkpoint first. A row with
   * another step stays dirty.
   */
  recordEcho(paths: readonly string[]): void {
    const { workspace, preconditions } = this.#deps;
    preconditions.reset();
    workspace.inUse.reset();
    for (const path of paths) {
      const { state, local, remote } = workspace.trees.get(path);
      if (state === 'dirty' && isSame(local, remote)) this.#reconcile(path, isEcho);
    }
  }

  async #reconcileRows(): Promise<void> {
    const { workspace } = this.#deps;
    const state = this.#removals ? 'removing' : 'dirty';
    const rows = workspace.trees.inState(state, BATCH_ITEMS_MAX, this.#removals ? 'DESC' : 'ASC');
    await noteSucceededBundles(workspace, rows);
    for (const { path } of rows) {
      if (this.#followers || this.#isOver) break;
      if (workspace.trees.get(path).state === state) this.#reconcile(path);
      if (workspace.inUse.isSliceOver()) await this.#pause();
    }
    for (const path of this.#followers ?? []) {
      if (this.#isOver) break;
      if (workspace.trees.get(path).state === 'dirty') this.#reconcile(path);
      if (workspace.inUse.isSliceOver()) await this.#pause();
    }
  }

  get #isOver(): boolean {
    return this.#deps.publisher.isFull || this.#needsCheckpoint;
  }

  async #pause(): Promise<void> {
    const { workspace, preconditions } = this.#deps;
    await workspace.pause();
    preconditions.reset();
    workspace.inUse.reset();
  }

  /**
   * Defers a row if necessary, and reports whether it did. During a full scan, a row waits for the next step to read
   * its directories, or else for the scan's end.
   */
  #awaitsScan(row: Row): boolean {
    const { fullScan, trees } = this.#deps.workspace;
    // Hurrying each directory of a new folder would read all of them in one step. The scanner wakes the row when its
    // turn comes.
    if (fullScan.isOfNewFolder && !row.base && !row.remote && fullScan.isUnread(row.path)) {
      trees.update(row.path, { state: 'unsettled' });
      return true;
    }
    const sources = formerRows(row, trees);
    if ([row, ...sources].filter(({ path }) => fullScan.prioritize(path)).length > 0) return true;
    if (mayPrecedeScan(row, trees, fullScan)) return false;
    trees.update(row.path, { state: 'unsettled' });
    // The source of the group's move waits too, or its file would be removed before it can be renamed.
    for (const { path, state } of sources)
      if (state === 'dirty' || state === 'removing') trees.update(path, { state: 'unsettled' });
    return true;
  }

  /**
   * Reconciles a row and applies its steps until it rests or waits.
   * @param isAllowed it stops before the first step for which this is false.
   */
  #reconcile(path: string, isAllowed?: (step: Step) => boolean): void {
    const { workspace, fetcher } = this.#deps;
    if (workspace.fullScan.isRunning && this.#awaitsScan(workspace.trees.get(path))) return;
    const staleCount = workspace.stale.size;
    attemptOnDisk(this.#deps, path, () => {
      for (let count = 0; count < STEPS_PER_ROW_MAX; count++) {
        const row = workspace.trees.get(path);
        const step = workspace.isActive ? reconcile(row, workspace.trees, workspace.policy) : onlySeed(row);
        if (isAllowed?.(step) === false) return;
        if (!workspace.isActive) recountIfUnpublished(workspace, row);
        if (step.op !== 'pull' && step.op !== 'record' && !(step.op === 'rest' && step.state === 'waiting'))
          fetcher.drop(path);
        if (!this.#apply(row, step)) return;
      }
      throw new Error(`the reconciler does not come to rest at ${path}`);
    });
    this.#hasStalePart ||=
      workspace.stale.size > staleCount && workspace.trees.get(path).marks.pendingPart !== undefined;
  }

  /** Applies or queues one step. @returns whether the row is to be reconciled again at once. */
  #apply(row: Row, step: Step): boolean {
    const { workspace, executor } = this.#deps;
    const { trees } = workspace;
    const { path } = row;
    // Another row may turn out to be this entry's new place, so removals have a later batch of their own.
    if (isRemoval(step, row) && !this.#removals) {
      trees.setState(path, 'removing');
      return false;
    }

    switch (step.op) {
      case 'rest':
        this.#rest(step.state === 'synced' ? this.#checkUse(row) : row, step);
        return false;
      case 'problem':
        trees.update(path, { state: 'problem', problem: step.problem, marks: { ...row.marks, rule: undefined } });
        return false;
      case 'record':
        this.#record(row, step);
        return true;
      case 'rebase':
        adoptMove(workspace, step.from, step.to ?? path);
        this.#needsCheckpoint ||= step.to !== undefined;
        return step.to === undefined;
      case 'ask':
        this.#unverified.push(row);
        trees.setState(path, 'publishing');
        return false;
      case 'ignore':
        this.#ignore(row, step.rule);
        return false;
      case 'unpack-base':
        noteIfReplaced(workspace, row);
        this.#deps.bundles.unpackBase(row);
        this.#deps.guard.invalidate();
        return true;
      case 'mark-lost':
        this.#deps.bundles.markLost(row);
        return true;
      case 'pull':
        // The file that the pull displaces would become a conflict copy, whose name no line matches.
        if (isOwnDotName(row) && this.#awaitsRules(row)) return false;
        return executor.apply(row, step);
      case 'attributes':
      case 'rename':
      case 'delete':
        return executor.apply(row, step);
      default:
        this.#publish(row, step);
        return false;
    }
  }

  #publish(row: Row, step: PublishStep): void {
    const { workspace, guard, publisher, scanner } = this.#deps;
    const instead = isUnpacking(row) && prepareUnpacking(workspace, scanner, row);
    if (instead) return void this.#apply(row, instead);
    if (!row.remote && step.op !== 'move' && !isUnchangedBundlePart(row) && this.#awaitsRules(row)) return;
    if (this.#awaitsConfirmation(row, step)) return;

    // A missing entry may have got a name that cannot be scanned, or have moved into another group's folder.
    const isDeletion = step.op === 'remove' && !row.local;
    const mayBeRenamed = isDeletion && this.#strays.has(row.base!.local);
    const move = isDeletion ? this.#deps.outgoingMoves.review(row) : 'publish';
    if (move === 'refused') return;

    const state = mayBeRenamed ? 'waiting' : (guard.blocks(step) ?? (move === 'pending' ? 'waiting' : null));
    if (state) workspace.trees.update(row.path, { state, problem: null });
    else publisher.add(row, step);

    // The publisher leaves a row for the next commit if this one is full.
    if (workspace.trees.get(row.path).state !== 'publishing') return;
    guard.onPublishing(row, step);
    if (isUnpacking(row)) this.#followers = [...(this.#followers ?? []), ...onUnpackingQueued(workspace, row)];
  }

  #awaitsConfirmation(row: Row, step: PublishStep): boolean {
    const { confirmations, trees } = this.#deps.workspace;
    const verdict = confirmations.review(row, step);
    if (verdict === 'ask') {
      this.#suspects.push(row);
      trees.setState(row.path, 'publishing');
    }
    return verdict !== 'publish';
  }

  async #checkSuspects(): Promise<void> {
    const { confirmations, disk, trackers } = this.#deps.workspace;
    disk.release();
    const items = this.#suspects.map(({ path, local }) => ({ path, hash: hashBytesOf(local!.content) }));
    const verdicts = await trackers.checkPurged(items, true);
    const hashes = this.#suspects.map(({ local }) => local!.content);
    const bundled = await inPurgedBundles(this.#deps.workspace, hashes);
    const suspected = await suspectedOf(this.#deps.workspace, hashes);

    for (const [index, row] of this.#suspects.entries()) {
      const { kind, content } = row.local!;
      const isWhole = verdicts[index]!.purged || bundled.has(content);
      const isPart = !isWhole && kind === 'bundle' && (await hasPurgedMember(this.#deps.workspace, content));
      // The group had a lost copy, so somebody has confirmed it.
      const isGuess = !isWhole && !isLostCopy(row) && suspected.has(content);
      const verdict = { ...verdicts[index]!, purged: isWhole || isPart || isGuess };
      confirmations.onChecked(row, verdict, { ...(isPart && { isPart }), ...(isGuess && { isGuess }) });
      if (isPart) this.#deps.scanner.requestDeep(row.path);
    }
  }

  /**
   * Defers a new entry until the .gitignore files above it are fetched and read, and reports whether it did.
   * @throws StaleScan
   */
  #awaitsRules(row: Row): boolean {
    const { path, local, problem } = row;
    const { workspace, scanner } = this.#deps;
    for (const directory of workspace.exclusions.refreshAbove(path)) scanner.requestDeep(directory);
    workspace.exclusions.forgetDeletedDotNames(row);
    if (isOwnDotName(row)) workspace.exclusions.privateFiles.markOwnDotName(row, false);
    if (workspace.policy.ignoredBy(path, local?.kind === 'directory' || local?.kind === 'bundle'))
      throw new StaleScan(path);
    this.#deps.driveRecords.fetchGitignoresAbove(path);
    const isWaiting = workspace.exclusions.awaitsGitignore(path);
    if (!isWaiting) return false;
    // A refusal stands meanwhile, or each retry of the .gitignore would report two states to the trackers.
    workspace.trees.update(
      path,
      problem?.retry === 'tracker' ? { state: 'problem' } : { state: 'waiting', problem: null },
    );
    workspace.exclusions.reviewGitignores(parentOf(path));
    return true;
  }

  /**
   * Checks whether a synced file is in use.
   * @returns the row, without `replacedWhileOpen` once the editor has closed the file.
   * @throws MtError while its database has unpublished changes; StaleScan
   */
  #checkUse(row: Row): Row {
    const { workspace, preconditions } = this.#deps;
    const obstacle = workspace.isActive && workspace.inUse.obstacleToRest(row);
    if (obstacle) throw new MtError('OVERLOADED', obstacle);
    if (!row.marks.replacedWhileOpen || workspace.inUse.mayBeInEditor(row.path)) return row;
    // The editor may have saved just before it closed.
    preconditions.require(row);
    return { ...row, marks: { ...row.marks, replacedWhileOpen: undefined } };
  }

  #rest(row: Row, { state, forget, rule }: Extract<Step, { op: 'rest' }>): void {
    const isAgreed = state === 'synced' && isSame(row.local, row.remote);
    // A keeper's own file has no base either, and may be published after a change of the mode.
    const kept = { spelling: row.marks.spelling, wasIn: row.local ? row.marks.wasIn : undefined, rule };
    // A directory's mark `wasIn` ends with its scan.
    const agreed = isAgreed && { ...VERIFIED_MARKS, ...(row.local?.kind !== 'directory' && { wasIn: undefined }) };
    const marks = forget ? kept : { ...row.marks, rule, ...agreed };
    // An eviction that is tried again keeps its reason meanwhile.
    const problem = state === 'leaving' && row.problem && isDelayedEviction(row.problem) ? row.problem : null;
    this.#deps.workspace.trees.update(row.path, { state, problem, marks, ...(forget && { base: null }) });

    // Until that scan, the mark also covers what the user writes there from now on.
    if (marks.wasIn && row.local?.kind === 'directory' && (state === 'synced' || state === 'lingering'))
      this.#deps.scanner.requestDeep(row.path);
    if (state === 'synced' || state === 'lingering') this.#deps.workspace.waitingEntries.release(row);
    if (state === 'waiting') this.#deps.holdings.onWaiting(row);
    if (state === 'lingering') this.#deps.workspace.exclusions.reviewGitignores(row.path);
    if (isAgreed) this.#wakeRedundant(row);
  }

  /** Has a keeper's files that are in the way reconciled again, once their content is synced under another name. */
  #wakeRedundant({ local }: Row): void {
    const { trees, policy } = this.#deps.workspace;
    if (policy.mode !== 'receive' || local?.kind !== 'file' || !trees.has('problem')) return;
    for (const { path, state } of trees.stalledWith(local.content))
      if (state === 'problem') trees.setState(path, 'dirty');
  }

  /**
   * Records a row as ignored. The base is unconfirmed, so that a file that is deleted while it is ignored is fetched
   * again.
   */
  #ignore(row: Row, rule: string): void {
    const { workspace, scanner } = this.#deps;
    const base = row.base && (row.local || row.remote) ? unconfirmedBase(row.base) : null;
    const lost = mayBeLostCopy(row) ? row.marks.lost : undefined;
    const placed = row.marks.unverified ? undefined : row.marks.placed;
    const incoming = row.local && !placed ? row.marks.incoming : undefined;
    const { spelling, wasIn } = row.marks;
    const marks = base ? { ...row.marks, rule } : { spelling, wasIn, rule, lost, incoming, placed };
    workspace.trees.update(row.path, { state: 'ignored', problem: null, marks, base });

    // A move may have brought the base to a path that the scanner did not read.
    if (base && row.local?.kind === 'ignored') scanner.requestDeep(row.path);
    // Such a rule spares the entries that the group has, and another member has published this path.
    if (row.remote && row.local?.kind === 'ignored' && isLeftoverRule(rule, workspace.record.mode))
      scanner.requestDeep(row.path);
    if (workspace.exclusions.privateFiles.review(row)) scanner.requestDeep(row.path);
  }

  #record(row: Row, { base, marks = lastingMarks(row.marks) }: Extract<Step, { op: 'record' }>): void {
    const { workspace } = this.#deps;
    noteIfReplaced(workspace, row);
    const former = isFormerDirectory(workspace, row) && { wasIn: markOfFormer(workspace.trees, row) };
    // The user's file becomes the base, so it must survive a power cut as it is.
    const isKnown = base && row.base && isSame(row.base.local, base.local) && row.base.local.inode === base.local.inode;
    if (!isKnown) workspace.relyOn(workspace.diskPath(row.path), row.local?.kind === 'file');
    workspace.trees.update(row.path, { base, marks: { ...marks, ...former } });
  }
}

function isEcho(step: Step): boolean {
  return step.op === 'record' || (step.op === 'rest' && step.state === 'synced');
}

/**
 * Makes an inactive folder decide again whether it counts as a copy of a content that the row has under an unpublished
 * name. An active folder counts and serves such a file, and an inactive one does not even watch it.
 */
function recountIfUnpublished({ contents }: Deps['workspace'], row: Row): void {
  if (hasContent(row.local) && !isIntact(row) && contents.isClaimed(row.local!.content))
    contents.claim(row.local!.content);
}

/** Returns the step of an inactive folder: it reports which of its files are unchanged, and nothing else. */
function onlySeed({ base, local }: Row): Step {
  return rest(base && isSame(base.local, local) ? 'synced' : 'unselected');
}
