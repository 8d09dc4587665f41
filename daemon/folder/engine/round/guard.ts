// The guard against mass changes: it reviews the pending changes before each batch, and stops publishing once too many
// of them delete or overwrite files. The hold is stored in the folder's database. core/guard.ts has the decisions.

import {
  GUARD_FILES_MIN,
  GUARD_SHARE_DIVISOR,
  GUARD_WINDOW_MS,
  type GuardHold,
} from '../../../../codec/control/folder-api.ts';
import { hasContent, mtimeMsOf, type Row } from '../../core/entries.ts';
import {
  classifyForGuard,
  confirmationOf,
  type GuardVerdict,
  guardVerdictOf,
  isAddition,
  isDestructive,
  isMassChange,
  undoFieldsOf,
} from '../../core/guard.ts';
import { isUnsettled, localMove, successorsOf } from '../../core/moves.ts';
import { type RowState, UNPUBLISHED } from '../../core/states.ts';
import type { Step } from '../../core/steps.ts';
import { adoptMove } from '../apply/rebase.ts';
import { abandonUnpacking, destroyedIn } from '../apply/unpacking.ts';
import { membersOf } from '../bundles/contents.ts';
import { RecentAdditions } from '../database/recent-additions.ts';
import { RecentChanges } from '../database/recent-changes.ts';
import { UnscannableEntries } from '../scan/strays.ts';
import type { Workspace } from '../workspace/workspace.ts';

export class Guard {
  readonly #workspace: Workspace;
  readonly #recent: RecentChanges;
  readonly #additions: RecentAdditions;
  readonly #weight: number;
  readonly #isPublished = (hash: string): boolean => this.#workspace.contents.isClaimed(hash);
  /**
   * The verdict of the last review. null: the disk or the policy has changed since the last review. Publishing only
   * moves files from `pending` to `published`.
   */
  #verdict: Exclude<GuardVerdict, 'hold'> | null = null;
  #addedCount = 0;
  /** By path, the steps of the next commit that destroy a file: whether each is a deletion. */
  #queued = new Map<string, boolean>();
  /** The files in the bundles that those steps remove. */
  #bundledCount = 0;

  constructor(workspace: Workspace) {
    this.#workspace = workspace;
    this.#recent = new RecentChanges(workspace.db);
    this.#additions = new RecentAdditions(workspace.db);
    this.#weight = workspace.ports.guardWeight ?? 1;
  }

  get isOn(): boolean {
    const { isGuarded, settings } = this.#workspace.db.progress;
    return isGuarded ?? settings?.team ?? false;
  }

  get isHolding(): boolean {
    return this.#workspace.db.progress.heldAtMs !== undefined;
  }

  /** Whether `undo` is allowed. A reader's changes are never published, so they can be undone without a hold. */
  get isUndoable(): boolean {
    const { db, record } = this.#workspace;
    return this.isHolding || (db.progress.settings?.reader === true && record.mode === 'two-way');
  }

  get hold(): GuardHold | null {
    const { db } = this.#workspace;
    if (db.progress.heldAtMs === undefined) return null;
    const { files: published, revision } = this.#recent.totals();
    return { since: db.progress.heldAtMs, ...this.#countUnpublished(), published, revision };
  }

  invalidate(): void {
    this.#verdict = null;
  }

  /** Counts the pending changes, and starts a hold if too many are destructive. Runs before each batch. */
  async review(): Promise<void> {
    this.#queued.clear();
    this.#bundledCount = 0;
    if (this.isHolding || !this.#isActive()) return;
    const { clock, db } = this.#workspace;
    const nowMs = clock.wallMs();
    const window = { fromMs: nowMs - GUARD_WINDOW_MS, toMs: nowMs + GUARD_WINDOW_MS };
    if (this.#verdict === null || this.#addedCount > 0) this.#recent.advance(window, this.#addedCount);
    if (this.#verdict === null) this.#additions.expire(window);
    this.#addedCount = 0;
    const verdict = this.#verdict ?? (await this.#evaluate());
    if (verdict === 'hold') db.progress.heldAtMs = Math.floor(nowMs);
    else this.#verdict = verdict;
  }

  /** Returns the state in which a row rests instead of publishing this step; null if it may be published. */
  blocks({ op }: Step): RowState | null {
    if (!this.isHolding && !(this.#verdict === 'wait' && this.#isActive())) return null;
    // The source of a move then keeps waiting for it, and is not mistaken for a deletion.
    if (op === 'move') return 'moving';
    // A file that was put back has a new mtime, which is no reason to keep holding.
    if (!this.isHolding || op === 'touch') return 'waiting';
    return 'held';
  }

  /** Counts a step that is queued for the next commit. */
  onPublishing(row: Row, step: Step): void {
    if (!this.#isActive()) return;
    if (step.op === 'put' && !row.remote) this.#addedCount++;
    const { trees, clock } = this.#workspace;
    if (step.op === 'put' && isAddition(row, trees)) this.#additions.add(row.path, row.local!.content, clock.wallMs());
    if (!isDestructive(row, step, trees, this.#isPublished)) return;
    if (row.remote!.kind === 'bundle' && step.op !== 'put') {
      const { files, destroyed } = destroyedIn(this.#workspace, row);
      for (const [path, isDeletion] of destroyed) this.#queued.set(path, isDeletion);
      this.#bundledCount += files;
    } else if (row.local || !this.#additions.spendOn(row.path, row.remote!.content))
      this.#queued.set(row.path, !hasContent(row.local));
  }

  /**
   * Checks the steps that the next commit really contains, whatever the review has foreseen.
   * @returns false if it holds them.
   */
  admitsCommit(): boolean {
    const { clock, db, trees } = this.#workspace;
    const queued = this.#queued;
    this.#queued = new Map();
    if (queued.size === 0) return true;
    const recent = this.#recent.totals();
    const count = recent.files + [...queued.keys()].filter((path) => !this.#recent.has(path)).length;
    const weight = this.#weight;
    // A deleted file that the group has again would count twice.
    const shrinkage = recent.shrinkage - [...queued.keys()].filter((path) => this.#recent.shrinks(path)).length;
    const files = count * weight < GUARD_FILES_MIN ? 0 : trees.fileCount(count * GUARD_SHARE_DIVISOR + 1) + shrinkage;
    if (isMassChange(count * weight, (files + Math.max(0, this.#bundledCount - 1)) * weight)) {
      db.progress.heldAtMs = Math.floor(clock.wallMs());
      return false;
    }
    for (const [path, isDeletion] of queued)
      this.#recent.add(path, { atMs: clock.wallMs(), revision: db.progress.revision, isDeletion });
    return true;
  }

  /** Ends a hold whose changes are gone, because the user has undone them or put the files back. */
  releaseIfEmpty(): void {
    const isLeft = (state: RowState): boolean => state !== 'waiting' && this.#workspace.trees.has(state);
    if (!this.isHolding || UNPUBLISHED.some(isLeft)) return;
    this.#release();
    // Removals that wait for a problem would start the same hold again. Their commit is still checked.
    this.#verdict = 'publish';
  }

  /**
   * Turns the guard on or off. Turning it off publishes the held changes. Call this, `confirm` and `undo` within a
   * transaction.
   */
  setEnabled(isOn: boolean): void {
    this.#workspace.db.progress.isGuarded = isOn;
    if (!isOn) this.#recent.clear();
    if (isOn) this.invalidate();
    else this.#release();
  }

  /** Publishes the changes that the scanner has seen so far. They do not count toward the next hold. */
  async confirm(): Promise<void> {
    const { trees } = this.#workspace;
    await this.#forEach(trees.changedHere(), (row) => {
      // The edit of a renamed file is published under its new name.
      for (const changed of row.base && !row.local ? [row, ...successorsOf(row, trees)] : [row])
        trees.update(changed.path, { marks: { ...changed.marks, confirmed: confirmationOf(changed) } });
    });
    this.#recent.clear();
    this.#release();
  }

  /**
   * Reverts every unpublished change, also one that a reader may not publish. The hold stays while files are unsettled,
   * because whatever changes them may still be running.
   * @returns the files that move to the archive, the latest edit first.
   */
  async undo(): Promise<string[]> {
    const workspace = this.#workspace;
    const { trees, policy } = workspace;
    await this.#forEach(trees.unpublished(), (row) => {
      const move = row.local && !row.base ? localMove(row, row.local, trees, policy) : null;
      if (move?.op === 'move') adoptMove(workspace, move.from, row.path);
    });
    let isChanging = false;
    const archived: Row[] = [];
    const refused = policy.isReader ? trees.withProblem().filter(({ state }) => state === 'problem') : [];
    await this.#forEach([...trees.unpublished(), ...refused.map(({ path }) => path)], (row) => {
      isChanging ||= isUnsettled(row);
      const change = undoFieldsOf(row, trees, policy);
      if (change?.marks.outdated && hasContent(row.local)) archived.push(row);
      if (change && row.local) workspace.relyOn(workspace.diskPath(row.path), row.local.kind === 'file');
      if (change) trees.update(row.path, { ...change, state: 'dirty' });
      if (change) abandonUnpacking(workspace, row);
    });
    if (!isChanging) this.#release();
    const writtenAt = ({ local }: Row): number => (local!.kind === 'file' ? mtimeMsOf(local!) : 0);
    return archived.sort((a, b) => writtenAt(b) - writtenAt(a)).map(({ path }) => path);
  }

  /**
   * Counts the unpublished changes. A bundle counts by its files. Those of a directory that is to be unpacked have
   * rows, which look like additions.
   */
  #countUnpublished(): Pick<GuardHold, 'deleted' | 'overwritten' | 'added'> {
    const { trees } = this.#workspace;
    const counts = trees.countUnpublished();
    for (const row of trees.changedBundles().filter(({ state }) => state === 'held')) {
      const { destroyed } = destroyedIn(this.#workspace, row);
      const deleted = [...destroyed.values()].filter(Boolean).length;
      const withRows =
        row.local?.kind === 'directory' ? membersOf(this.#workspace, row.remote!.content).length - deleted : 0;
      counts.deleted += deleted - Number(row.local === null);
      counts.overwritten += destroyed.size - deleted - Number(row.local !== null);
      counts.added = Math.max(0, counts.added - withRows);
    }
    return counts;
  }

  #isActive(): boolean {
    return this.isOn && this.#workspace.isActive && this.#workspace.policy.mode === 'two-way';
  }

  async #evaluate(): Promise<GuardVerdict> {
    const { trees, policy } = this.#workspace;
    const weight = this.#weight;
    const candidates = trees.changedHereCount();
    if (candidates === 0) return 'publish';

    // An upper bound comes first: most changes are too few, even if each deletes or overwrites a file.
    const recent = this.#recent.totals();
    const countMax = candidates + recent.files;
    if (countMax * weight < GUARD_FILES_MIN) return 'publish';
    // Counting stops where the exact number no longer matters, so a small change in a large folder stays cheap.
    const files = (trees.fileCount(countMax * GUARD_SHARE_DIVISOR + 1) + recent.shrinkage) * weight;
    if (!isMassChange(countMax * weight, files)) return 'publish';
    // The rest of the scan may show that missing files were renamed.
    if (this.#workspace.fullScan.isRunning) return 'wait';

    const strays = new UnscannableEntries(this.#workspace);
    const tally = { published: recent.files * weight, pending: 0, unsettled: 0, files };
    const offset = await this.#readOffsets();
    await this.#forEach(trees.changedHere(), (row) => {
      if (this.#workspace.confirmations.holdsBack(row)) return;
      let kind =
        !row.local && strays.has(row.base!.local) ? null : classifyForGuard(row, trees, policy, this.#isPublished);
      if (kind === 'pending' && !row.local) kind = offset(row);
      if (kind) tally[kind] += weight;
      // A file that changes again within the window counts once.
      if (kind && this.#recent.has(row.path)) tally.published -= weight;
    });
    return guardVerdictOf(tally);
  }

  /**
   * Returns a function that classifies each deletion in turn, after added files have offset deletions of the same
   * content. An added file that is not hashed yet may be a copy.
   */
  async #readOffsets(): Promise<(deleted: Row) => 'pending' | 'unsettled' | null> {
    const { trees } = this.#workspace;
    const balance = new Map<string, number>();
    const balanceOf = (hash: string): number => balance.get(hash) ?? this.#additions.count(hash);
    let unsettledCount = 0;
    await this.#forEach(trees.unpublished(), (row) => {
      if (!isAddition(row, trees)) return;
      if (isUnsettled(row)) unsettledCount++;
      else if (hasContent(row.local)) balance.set(row.local!.content, balanceOf(row.local!.content) + 1);
    });
    return ({ path, remote }) => {
      const hash = remote!.content;
      if (this.#additions.isSpentOn(path, hash)) return null;
      const left = balanceOf(hash);
      if (left === 0) return unsettledCount-- > 0 ? 'unsettled' : 'pending';
      balance.set(hash, left - 1);
      return null;
    };
  }

  #release(): void {
    delete this.#workspace.db.progress.heldAtMs;
    this.#workspace.trees.wake(['held', 'waiting', 'moving']);
    this.invalidate();
  }

  async #forEach(paths: readonly string[], visit: (row: Row) => void): Promise<void> {
    for (const path of paths) {
      visit(this.#workspace.trees.get(path));
      if (this.#workspace.clock.isSliceOver()) await this.#workspace.pause();
    }
  }
}
