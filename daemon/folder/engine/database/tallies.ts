// The figures of a folder's table that every status needs. An open page polls each second, so they are counted once,
// and then follow the changes of the rows.

import { parentOf } from '../../../../codec/group-path.ts';
import { hasContent, isIdentical, type Row } from '../../core/entries.ts';

/**
 * The SQL condition for the group's files that have a base here, whatever their state. `isShared` tests the same on a
 * row.
 */
export const IS_SHARED = `base IS NOT NULL AND size IS NOT NULL AND (marks IS NULL OR marks ->> 'stopped' IS NULL)`;

/** The queries from which `Tallies` computes its initial counts. */
export interface TallySource {
  sharedCount(): number;
  outdatedPaths(): string[];
  ignoredPaths(): string[];
}

/** A folder's counts of shared, outdated and ignored entries, updated incrementally as rows change. */
export class Tallies {
  readonly #source: TallySource;
  #shared: { count: number; readonly outdated: Set<string> } | null = null;
  #ignored: Outermost | null = null;

  constructor(source: TallySource) {
    this.#source = source;
  }

  /** The number of shared files, and the paths of those whose remote entry differs from the base's. */
  get shared(): { readonly count: number; readonly outdated: ReadonlySet<string> } {
    this.#shared ??= { count: this.#source.sharedCount(), outdated: new Set(this.#source.outdatedPaths()) };
    return this.#shared;
  }

  /** The number of ignored entries. An ignored directory counts once, without its descendants. */
  get ignoredCount(): number {
    this.#ignored ??= new Outermost(this.#source.ignoredPaths());
    return this.#ignored.count;
  }

  /** Updates the counts for a written row. @param before what the table had; null for no row. */
  onWritten(before: Row | null, row: Row): void {
    this.#ignored?.set(row.path, row.state === 'ignored');
    if (this.#shared === null) return;
    this.#shared.count += Number(isShared(row)) - Number(before !== null && isShared(before));
    if (isShared(row) && !isIdentical(row.remote, row.base!.remote)) this.#shared.outdated.add(row.path);
    else this.#shared.outdated.delete(row.path);
  }

  forgetIgnored(): void {
    this.#ignored = null;
  }

  forget(): void {
    this.#shared = null;
    this.forgetIgnored();
  }
}

/** Counts the paths of a set whose parent is not in it. */
class Outermost {
  count = 0;
  readonly #paths = new Set<string>();
  readonly #childCounts = new Map<string, number>();

  constructor(paths: readonly string[]) {
    for (const path of paths) this.set(path, true);
  }

  set(path: string, isIn: boolean): void {
    if (this.#paths.has(path) === isIn) return;
    const parent = parentOf(path);
    const sign = isIn ? 1 : -1;
    if (isIn) this.#paths.add(path);
    else this.#paths.delete(path);
    this.count += sign * (Number(!this.#paths.has(parent)) - (this.#childCounts.get(path) ?? 0));
    const siblingCount = (this.#childCounts.get(parent) ?? 0) + sign;
    if (siblingCount === 0) this.#childCounts.delete(parent);
    else this.#childCounts.set(parent, siblingCount);
  }
}

function isShared({ base, remote, marks }: Row): boolean {
  return base !== null && hasContent(remote) && !marks.stopped;
}
