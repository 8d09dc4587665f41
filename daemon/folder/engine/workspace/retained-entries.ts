// The stored reasons for which an entry stays ignored although no rule may match its present path. An entry can have several, and each
// ends by itself: otherwise the end of one rule would publish a file that another rule, or a wait for confirmation, still covers.

import { isBelow } from '../../../../codec/group-path.ts';
import { isWithinDepth } from '../../rules/ignore.ts';
import type { ExclusionRecord } from '../../rules/inheritance.ts';
import { firstOfLevels } from '../../rules/matcher.ts';
import type { FolderDb } from '../store/folder-db.ts';
import { PathRecords } from '../store/path-records.ts';

export interface Reason {
  readonly rule: string;
  /** The path that the rule matched. */
  readonly origin: string;
  readonly isDirectory: boolean;
  /** `uncovered`: by a .gitignore that another member has changed since, so it waits for `mt sync --confirm`. */
  readonly cause: 'rules' | 'gitignore' | 'uncovered' | 'link';
  /** Only this many of the origin's last levels count. Default: all. */
  readonly depth?: number | undefined;
}

export function isWait({ cause }: Reason): boolean {
  return cause === 'uncovered';
}

export class RetainedEntries {
  /** A single reason is stored without a list, as in releases before 0.5.0. */
  readonly records: PathRecords<Reason | readonly Reason[]>;

  constructor(db: FolderDb) {
    this.records = new PathRecords(db, 'retained');
  }

  /** @param root only the reasons at and below this path. */
  *all(root = ''): Generator<[path: string, reason: Reason]> {
    for (const path of this.records.all.keys())
      if (path === root || isBelow(path, root)) for (const reason of this.#of(path)) yield [path, reason];
  }

  /** The reasons of the path's ancestors, outermost first, and its own. @param depth only this many of its last levels count. */
  covering(path: string, depth?: number): Reason[] {
    const reasons: Reason[] = [];
    if (this.records.all.size === 0) return reasons;
    firstOfLevels(path, false, (level) => {
      if (this.records.all.has(level) && isWithinDepth(level, path, depth)) reasons.push(...this.#of(level));
      return null;
    });
    return reasons;
  }

  waitOf(path: string): Reason | undefined {
    return this.#of(path).find(isWait);
  }

  /** An entry has one wait at most. The wait is the last reason, so that a rule is named first. */
  add(path: string, reason: Reason): void {
    const known = this.#of(path);
    const isEqual = ({ cause, origin, depth }: Reason): boolean =>
      cause === reason.cause && (isWait(reason) || (origin === reason.origin && depth === reason.depth));
    if (!known.some(isEqual))
      this.#set(
        path,
        [...known, reason].sort((a, b) => Number(isWait(a)) - Number(isWait(b))),
      );
  }

  endWait(path: string): void {
    this.#deleteAt(path, isWait);
  }

  deleteIf(isMeant: (reason: Reason, path: string) => boolean): void {
    for (const path of this.records.all.keys()) this.#deleteAt(path, isMeant);
  }

  /** For another folder to inherit. It takes the first record of a path that holds in its directory. */
  inheritable(isReleased: (reason: Reason, path: string) => boolean): ExclusionRecord[] {
    const { kind, all } = this.records;
    return [...all.keys()].flatMap((path) => {
      const reasons = this.#of(path).filter((reason) => !isReleased(reason, path));
      const ofRules = reasons.filter(({ cause }) => cause === 'rules');
      return [
        ...(reasons.length > ofRules.length ? [{ kind, path, value: storedFormOf(reasons), isOfRule: false }] : []),
        ...(ofRules.length > 0 ? [{ kind, path, value: storedFormOf(ofRules), isOfRule: true }] : []),
      ];
    });
  }

  #of(path: string): readonly Reason[] {
    return [this.records.all.get(path) ?? []].flat();
  }

  #deleteAt(path: string, isMeant: (reason: Reason, path: string) => boolean): void {
    const known = this.#of(path);
    const left = known.filter((reason) => !isMeant(reason, path));
    if (left.length < known.length) this.#set(path, left);
  }

  #set(path: string, reasons: readonly Reason[]): void {
    if (reasons.length > 0) this.records.set(path, storedFormOf(reasons));
    else this.records.delete(path);
  }
}

function storedFormOf(reasons: readonly Reason[]): Reason | readonly Reason[] {
  return reasons.length === 1 ? reasons[0]! : reasons;
}
