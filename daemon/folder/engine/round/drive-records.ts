// Records in the rows what the user has done through the drive, which a scan could not tell: that an entry was removed
// on purpose, and which version of an absent file was replaced. Calls of programs cannot wait for a round, so the facts
// are collected in memory, and each round records them before it scans.
//
// A crash loses the facts of the last moment, and never a file: a deleted file is absent again, and an overwrite
// becomes a conflict copy.

import { directoriesAbove } from '../../core/ancestors.ts';
import { type Base, NO_LOCAL } from '../../core/entries.ts';
import { GITIGNORE, isDotName } from '../../rules/gitignore.ts';
import type { Scanner } from '../scan/scanner.ts';
import type { Workspace } from '../workspace/workspace.ts';
import type { Guard } from './guard.ts';

/** While `rm -r` runs, its deletions are recorded this often. Each round makes the guard count all of them again. */
const RECORD_INTERVAL_MS = 200;

interface Fact {
  /** The base for a row that has none: the entry that the drive has shown. */
  readonly base: Base | null;
  readonly isRemoved: boolean;
}

export class DriveRecords {
  readonly #workspace: Workspace;
  readonly #scanner: Scanner;
  readonly #guard: Guard;
  readonly #pending = new Map<string, Fact>();
  #recordedAtMs = Number.NEGATIVE_INFINITY;

  constructor(workspace: Workspace, scanner: Scanner, guard: Guard) {
    this.#workspace = workspace;
    this.#scanner = scanner;
    this.#guard = guard;
  }

  /** When the next round is to record the pending facts, on the monotonic clock. Infinite without any. */
  get dueMs(): number {
    return this.hasPending ? this.#recordedAtMs + RECORD_INTERVAL_MS : Number.POSITIVE_INFINITY;
  }

  get hasPending(): boolean {
    return this.#pending.size > 0;
  }

  /** Reports whether the user has removed the entry at a path, and its row does not show that yet. */
  isRemoved(path: string): boolean {
    return this.#pending.get(path)?.isRemoved === true;
  }

  /** Notes that the user has deleted or renamed an entry. @param base only for an absent one. */
  onRemoved(path: string, base: Base | null = null): void {
    this.#pending.set(path, { base: this.#pending.get(path)?.base ?? base, isRemoved: true });
  }

  /** Notes that the disk has, or is about to get, an entry in the place of an absent one. */
  onPlaced(path: string, base: Base): void {
    this.#pending.set(path, { base, isRemoved: false });
  }

  /** Writes the pending facts into the rows. Call it within a transaction, before a scan. */
  record(): void {
    if (!this.hasPending) return;
    const facts = [...this.#pending];
    this.#pending.clear();
    this.#recordedAtMs = this.#workspace.clock.monotonicMs();
    for (const [path, fact] of facts) {
      if (fact.base) this.#adopt(path, fact.base, fact);
      if (fact.isRemoved) this.#markRemoved(path);
    }
    this.#guard.invalidate();
  }

  /**
   * Has the absent .gitignore files above a new dot name fetched. The drive shows them, so its user expects their lines
   * to keep a `.env` private.
   */
  fetchGitignoresAbove(path: string): void {
    const { trees, policy } = this.#workspace;
    if (!policy.isInDrive || !path.split('/').some(isDotName)) return;
    for (const directory of directoriesAbove(path)) {
      const row = trees.get(directory === '' ? GITIGNORE : `${directory}/${GITIGNORE}`);
      const isAbsent = row.remote?.kind === 'file' && !row.base && !row.local;
      if (isAbsent && policy.want(row) === 'evict')
        trees.update(row.path, { marks: { ...row.marks, deselected: 'stays' }, state: 'dirty' });
    }
  }

  /** Gives a row the state of a synced entry that has just changed, so that it is debounced and guarded like one. */
  #adopt(path: string, base: Base, { isRemoved }: Fact): void {
    const { trees, policy } = this.#workspace;
    const row = trees.get(path);
    if (row.base) return;
    const deselected = isRemoved || policy.isSelected(path) ? undefined : 'stays';
    const marks = { spelling: row.marks.spelling, deselected } as const;
    trees.update(path, { base, local: row.local ?? NO_LOCAL, marks, problem: null, state: 'dirty' });
    if (base.local.kind === 'directory') this.#workspace.relyOn(this.#workspace.diskPath(path));
    this.#scanner.requestDeep(path);
  }

  /** Sets the mark without which a missing entry is no deletion. The scanner clears it if it finds an entry there. */
  #markRemoved(path: string): void {
    const { trees } = this.#workspace;
    const { base, marks } = trees.get(path);
    if (!base) return;
    trees.update(path, { marks: { ...marks, removed: true } });
    this.#scanner.request(path);
  }
}
