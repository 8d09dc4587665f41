// One batch of the engine: reconciles dirty rows, and hands each step to the part that applies it.

import { isMtError } from '../../../codec/errors.ts';
import { BATCH_ITEMS_MAX } from '../../../codec/tree-rpc.ts';
import { fileError, isErrno } from '../../system/disk-error.ts';
import { type Base, hasContent, isSame, type Problem, type Row } from '../core/entries.ts';
import { baseAfterAsking, reconcile, unconfirmed } from '../core/reconcile.ts';
import { isRemoval, type PublishStep, rest, type Step } from '../core/steps.ts';
import { errnoOf, StaleScan } from '../ports/disk.ts';
import { hashBytesOf } from '../ports/trackers.ts';
import { rebase } from './apply/rebase.ts';
import type { Parts } from './parts.ts';

/** A row needs at most a step for each missing ancestor, and a few of its own. */
const STEPS_PER_ROW_MAX = 80;
const LAST_COPY: Problem = {
  code: 'LAST_COPY',
  message: 'It stays on this computer until another one that is online has a copy',
  retry: 'tracker',
};

const KEEPS_CHANGING: Problem = {
  code: 'TIMEOUT',
  message: 'It changed on the disk while it was being synced. The daemon tries again',
  retry: 'disk',
};

/** @param removals whether to take the rows in the state `removing`, children first, instead of the dirty ones. */
export async function runBatch(parts: Parts, removals: boolean): Promise<void> {
  await parts.guard.review();
  await new Batch(parts, removals).run();
}

class Batch {
  readonly #parts: Parts;
  readonly #removals: boolean;
  readonly #asked: Row[] = [];
  readonly #evicted: Row[] = [];

  constructor(parts: Parts, removals: boolean) {
    this.#parts = parts;
    this.#removals = removals;
  }

  async run(): Promise<void> {
    const { space, publisher, preconditions } = this.#parts;
    const state = this.#removals ? 'removing' : 'dirty';
    preconditions.reset();
    for (const { path } of space.trees.inState(state, BATCH_ITEMS_MAX, this.#removals ? 'DESC' : 'ASC')) {
      if (space.trees.get(path).state === state) this.#reconcile(path);
      if (publisher.isFull) break;
      if (!space.clock.isSliceOver()) continue;
      await space.pause();
      preconditions.reset();
    }
    await publisher.flush();
    if (this.#asked.length > 0) await this.#ask();
    if (this.#evicted.length > 0) await this.#evict();
  }

  #reconcile(path: string): void {
    const { space, fetcher } = this.#parts;
    this.#attempt(path, () => {
      for (let count = 0; count < STEPS_PER_ROW_MAX; count++) {
        const row = space.trees.get(path);
        const step = space.isActive ? reconcile(row, space.trees, space.policy) : onlySeed(row);
        if (step.op !== 'pull' && step.op !== 'record' && !(step.op === 'rest' && step.state === 'waiting'))
          fetcher.drop(path);
        if (!this.#apply(row, step)) return;
      }
      throw new Error(`the reconciler does not come to rest at ${path}`);
    });
  }

  /** @returns whether the row is to be reconciled again at once. */
  #apply(row: Row, step: Step): boolean {
    const { space, executor } = this.#parts;
    const { trees } = space;
    const { path } = row;
    if (isRemoval(step, row) && !this.#removals) {
      trees.setState(path, 'removing');
      return false;
    }
    switch (step.op) {
      case 'rest':
        this.#rest(row, step);
        return false;
      case 'problem':
        trees.update(path, { state: 'problem', problem: step.problem });
        return false;
      case 'record':
        this.#record(row, step.base);
        return true;
      case 'rebase':
        for (const moved of [path, step.from]) space.relyOn(space.diskPath(moved));
        rebase(trees, step.from, path);
        return true;
      case 'ask':
        this.#asked.push(row);
        trees.setState(path, 'publishing');
        return false;
      case 'evict':
        return this.#queueEviction(row);
      case 'pull':
      case 'attributes':
      case 'rename':
      case 'delete':
        return executor.apply(row, step);
      default:
        this.#publish(row, step);
        return false;
    }
  }

  #publish(row: Row, step: Exclude<PublishStep, { op: 'evict' }>): void {
    const { space, guard, publisher } = this.#parts;
    const state = guard.blocks(step);
    if (state) space.trees.update(row.path, { state, problem: null });
    else publisher.add(row, step);
    if (space.trees.get(row.path).state === 'publishing') guard.onPublishing(row, step);
  }

  #rest(row: Row, { state, forget, rule }: Extract<Step, { op: 'rest' }>): void {
    const { space } = this.#parts;
    const isIgnored = forget && state === 'ignored' && row.remote !== null && row.local?.kind !== 'special';
    const lastAgreed = isIgnored ? space.onIgnored(row) : undefined;
    const marks = forget ? { spelling: row.marks.spelling, rule, lastAgreed } : { ...row.marks, rule };
    space.trees.update(row.path, { state, problem: null, marks, ...(forget && { base: null }) });
  }

  #record(row: Row, base: Base | null): void {
    const { space } = this.#parts;
    // The user's file becomes the base, so it must survive a power cut as it is.
    const isKnown = base && row.base && isSame(row.base.local, base.local) && row.base.local.inode === base.local.inode;
    if (!isKnown) space.relyOn(space.diskPath(row.path), row.local?.kind === 'file');
    space.trees.update(row.path, { base, marks: { spelling: row.marks.spelling } });
  }

  async #ask(): Promise<void> {
    const { space } = this.#parts;
    const items = this.#asked.map(({ path, local }) => ({
      path,
      hash: hasContent(local) ? hashBytesOf(local!.content) : null,
    }));
    space.disk.release();
    const past = await space.trackers.checkPast(items);
    for (const [index, { path }] of this.#asked.entries()) {
      const row = space.trees.get(path);
      const outdated = past[index] ? true : undefined;
      if (!row.local) continue;
      if (outdated) space.relyOn(space.diskPath(path), row.local.kind === 'file');
      const marks = { ...row.marks, unverified: undefined, outdated } as const;
      space.trees.update(path, { base: baseAfterAsking(row, past[index]!), marks, state: 'dirty' });
    }
  }

  #queueEviction(row: Row): boolean {
    const { space, executor } = this.#parts;
    const others = space.trees.holding(row.local!.content).filter(({ path }) => path !== row.path);
    if (others.some((other) => other.state === 'synced' && isSame(other.local, row.local))) {
      executor.delete(row, 'released');
      return true;
    }
    // If the daemon dies after deleting the file, its absence must not look like the user's deletion.
    space.trees.update(row.path, { base: unconfirmed(row.base!), state: 'publishing' });
    this.#evicted.push(row);
    return false;
  }

  async #evict(): Promise<void> {
    const { space, evictor, executor, preconditions } = this.#parts;
    const hashes = new Set(this.#evicted.map(({ local }) => local!.content));
    const released = await evictor.release(
      [...hashes].map((hash) => ({ hash, others: space.quota?.othersFor(hash) ?? 1 })),
    );
    preconditions.reset();
    for (const { path, local } of this.#evicted) {
      if (released.has(local!.content)) this.#attempt(path, () => executor.delete(space.trees.get(path), 'released'));
      else space.trees.update(path, { state: 'problem', problem: LAST_COPY });
    }
  }

  /** A failure of the disk concerns only this row. */
  #attempt(path: string, work: () => void): void {
    const { space, scanner, preconditions } = this.#parts;
    try {
      work();
    } catch (error) {
      if (error instanceof StaleScan) {
        scanner.request(error.path, true);
        // The scan may find nothing new if the change has been undone, so the row is tried again in any case: once at once, then with a pause.
        if (space.stale.has(path)) space.trees.update(path, { state: 'problem', problem: KEEPS_CHANGING });
        else space.trees.setState(path, 'dirty');
        space.stale.add(path);
        return;
      }
      if (!isErrno(error) && !isMtError(error)) throw error;
      preconditions.reset();
      scanner.request(path);
      space.trees.update(path, { state: 'problem', problem: diskProblem(error, path) });
    }
  }
}

/** The step of a folder that was ended: it reports which of its files are unchanged, and nothing else. */
function onlySeed({ base, local }: Row): Step {
  return rest(base && isSame(base.local, local) ? 'synced' : 'unselected');
}

function diskProblem(error: unknown, path: string): Problem {
  if (['EINVAL', 'EILSEQ', 'ENAMETOOLONG'].includes(errnoOf(error))) {
    return {
      code: 'INVALID_NAME',
      message: 'This disk does not allow its name. Rename it on another computer',
      retry: 'disk',
    };
  }
  const { code, message, suggestion } = fileError(error, path);
  return { code, message: suggestion ? `${message}. ${suggestion}` : message, retry: 'disk' };
}
