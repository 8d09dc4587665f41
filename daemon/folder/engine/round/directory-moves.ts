// Makes the moves of whole directories before any other step. A step at a directory's old or new path would otherwise
// create that path, and the directory would end as two. This file only decides the order: the reconciler decides each
// step, and a directory that cannot move now is reconciled like any other row.
//
// Such a directory moves file by file, and leaves its ignored files and its ACL behind. That happens when it has a
// keeper's own change, when the user may not rename some of its files, and when two directories swap names. In a swap,
// the permission bits stay with the names.

import { parentOf } from '../../../../codec/group-path.ts';
import { ancestorsOf } from '../../core/ancestors.ts';
import type { Row } from '../../core/entries.ts';
import { hasLeftDisk, isUnsettled, remoteMove } from '../../core/moves.ts';
import { reconcile } from '../../core/reconcile.ts';
import { WAITING } from '../../core/states.ts';
import type { Workspace } from '../workspace/workspace.ts';
import type { Guard } from './guard.ts';

type WorkspacePart = Pick<Workspace, 'clock' | 'fullScan' | 'isActive' | 'policy' | 'trees'>;

/** The operations of the current round that `DirectoryMoves` uses. */
export interface Stepper {
  /** Reconciles a dirty row, and applies its steps or queues them for the next commit. */
  reconcile(path: string): void;
  pause(): Promise<void>;
  /** Reports whether no further step may be decided in this round. */
  needsCheckpoint(): boolean;
}

/** `queued`: for the next commit, or for the next round. `later`: it may still turn out to be a move. */
type Outcome = 'moved' | 'queued' | 'later' | 'none';

export class DirectoryMoves {
  readonly #workspace: WorkspacePart;
  readonly #guard: Guard;
  /** The trees' `changeCount` after the last run. A refused move is not sent again until that has risen. */
  #ranAt = -1;
  /** The arrivals that are left from a search that queued a move of the user's, the next one last. */
  #untried: string[] = [];

  constructor(workspace: WorkspacePart, guard: Guard) {
    this.#workspace = workspace;
    this.#guard = guard;
  }

  /**
   * Renames the directories that the group has moved, and then queues one that the user has moved.
   * @returns whether a move is queued. No other step may be decided in this round then.
   */
  async run(stepper: Stepper): Promise<boolean> {
    const { trees, isActive } = this.#workspace;
    const later = new Set<string>();
    let outcome: Outcome = isActive ? 'moved' : 'none';
    // One move may free the name that another one needs.
    while (outcome === 'moved') {
      later.clear();
      outcome = await this.#searchGroupMoves(stepper, later);
      if (outcome === 'none') outcome = await this.#searchUserMoves(stepper, later);
    }
    this.#ranAt = trees.changeCount;
    if (outcome === 'queued') return true;
    for (const path of trees.arrivals.all) if (!later.has(path)) trees.arrivals.delete(path);
    return false;
  }

  /**
   * Expands the split moves that the other side has not followed whole, so that their rows are reconciled one by one.
   * @returns whether there was one.
   */
  expandStuck(): boolean {
    const { trees, fullScan } = this.#workspace;
    const isStuck = !fullScan.isRunning && trees.expand('', ({ from }) => isUnsettled(trees.get(from)));
    if (isStuck) this.#guard.invalidate();
    return isStuck;
  }

  async #searchGroupMoves(stepper: Stepper, later: Set<string>): Promise<Outcome> {
    const { trees, clock } = this.#workspace;
    const { arrivals } = trees;
    for (const path of arrivals.remote) {
      if (clock.isSliceOver()) await stepper.pause();
      const { local, remote } = trees.get(path);
      if (local || !remote) arrivals.remote.delete(path);
    }
    const paths = arrivals.withAncestors(arrivals.remote);
    return await this.#search(paths, stepper, later, (row) => this.#followGroup(row, stepper));
  }

  /**
   * Each move of the user's takes a round, so the search continues where it has stopped, instead of reading every
   * arrival again. Only a search of all of them shows that no move is left.
   */
  async #searchUserMoves(stepper: Stepper, later: Set<string>): Promise<Outcome> {
    const { arrivals } = this.#workspace.trees;
    const follow = (row: Row): Outcome => this.#followUser(row, stepper);
    while (this.#untried.length > 0) {
      // An ancestor may have arrived meanwhile, and moves first.
      const paths = arrivals.withAncestors([this.#untried.pop()!]);
      const outcome = await this.#search(paths, stepper, later, follow);
      if (outcome !== 'none') return outcome;
    }

    const paths = [...arrivals.all].sort();
    const outcome = await this.#search(paths, stepper, later, follow);
    if (outcome === 'queued') this.#untried = paths.reverse();
    return outcome;
  }

  /**
   * Tries `follow` on newly arrived directories.
   * @param paths parents first.
   * @param later collects the paths with that outcome, and those below them.
   */
  async #search(
    paths: readonly string[],
    stepper: Stepper,
    later: Set<string>,
    follow: (row: Row) => Outcome,
  ): Promise<Outcome> {
    const { trees, clock } = this.#workspace;
    let hasMoved = false;
    for (const path of paths) {
      if (clock.isSliceOver()) await stepper.pause();
      const row = trees.get(path);
      if (row.base || (row.state !== 'dirty' && !WAITING.includes(row.state))) continue;
      const isDue = !later.has(parentOf(path)) && (row.state === 'dirty' || this.#ranAt !== trees.changeCount);
      const outcome = isDue ? follow(row) : 'later';
      if (outcome === 'queued') return outcome;
      if (outcome === 'later') later.add(path);
      hasMoved ||= outcome === 'moved';
    }
    return hasMoved ? 'moved' : 'none';
  }

  #followGroup(row: Row, stepper: Stepper): Outcome {
    const { trees, policy } = this.#workspace;
    const step = row.remote && !row.local ? remoteMove(row, row.remote, trees, policy) : null;
    if (!step) return 'none';
    const ancestors = ancestorsOf(row.path, trees);
    // The user's move of the new parent comes first.
    if (step.op === 'rest' || ancestors.some(hasLeftDisk)) return 'later';
    for (const { path, local, state } of ancestors) if (!local && state === 'dirty') stepper.reconcile(path);
    return this.#step(row, stepper);
  }

  #followUser(row: Row, stepper: Stepper): Outcome {
    const { trees, policy } = this.#workspace;
    if (row.local?.kind !== 'directory') return 'none';
    const step = reconcile(row, trees, policy);
    if (step.op === 'rest' && step.state === 'moving') return 'later';
    if (step.op !== 'move' && step.op !== 'rebase') return 'none';
    // The guard may be waiting for the entries that are missing in a new directory of the old name. They are part of
    // this move.
    if (trees.get(step.from).local) this.#guard.invalidate();
    return this.#step(row, stepper);
  }

  #step({ path }: Row, stepper: Stepper): Outcome {
    const { trees } = this.#workspace;
    trees.setState(path, 'dirty');
    stepper.reconcile(path);
    const { base, state } = trees.get(path);
    return state === 'publishing' || stepper.needsCheckpoint() ? 'queued' : base ? 'moved' : 'later';
  }
}
