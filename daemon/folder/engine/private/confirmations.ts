// The entries that wait for `mt sync --confirm`, because something that happened elsewhere or by accident could
// otherwise publish them.
//
//   uncovered   it is a private file that has lost its rule. It stays ignored (private-files.ts)
//   meanwhile   it was created or edited while the user was no member (round/membership.ts)
//   moved       its deletion waits, because it is now in a folder that may not publish it (siblings/outgoing-moves.ts)
//   moved_in    a reader moved it in from another folder, or its move was undone there (undone-moves.ts)
//   unapplied   it is new, and a .gitignore above it cannot be applied whole
//   purged      the owner has purged its content, and it was here before the folder learned of that. Or it may be an
//               old copy, and is where a purged bundle was
//
// All but the first are problems of their rows. Marks or waiting-entries.ts remember them, so that they follow renames.

import { withCause } from '../../../../codec/causes/causes.ts';
import type { WaitingEntry } from '../../../../codec/control/folder-api.ts';
import type { Reason } from '../../../../codec/errors.ts';
import type { PurgeVerdict } from '../../../../codec/tracker/purge-rpc.ts';
import { ancestorsOf } from '../../core/ancestors.ts';
import {
  isLostCopy,
  isMovedAway,
  type Local,
  type Marks,
  mtimeMsOf,
  type Problem,
  type PurgeCheck,
  type Row,
  type UnappliedGitignore,
} from '../../core/entries.ts';
import { confirmationOf } from '../../core/guard.ts';
import { MESSAGES } from '../../core/messages.ts';
import { unconfirmedBase } from '../../core/reconcile.ts';
import type { PublishStep } from '../../core/steps.ts';
import type { FolderContext } from '../base/folder-context.ts';
import type { Exclusions } from './exclusions.ts';
import type { WaitingEntries } from './waiting-entries.ts';

const CODE = 'NEEDS_ATTENTION';

export class Confirmations {
  readonly #workspace: FolderContext;
  readonly #exclusions: Exclusions;
  readonly #entries: WaitingEntries;

  constructor(workspace: FolderContext, exclusions: Exclusions, entries: WaitingEntries) {
    this.#entries = entries;
    this.#workspace = workspace;
    this.#exclusions = exclusions;
  }

  /**
   * Returns the mark for an entry that the scanner has found or that is about to be published. Another member's change
   * does not clear the mark.
   */
  markOfNew(row: Row): Pick<Marks, 'unapplied'> | null {
    // Beside an entry of the group it may become a conflict copy, which is new. An edit of a file that the group has
    // deleted is new too.
    if ((row.base && (row.remote || row.marks.unpacked)) || row.marks.unapplied) return null;
    const unapplied = this.#markBeforeRename(row) ?? this.#exclusions.flawAbove(row.path);
    return unapplied && { unapplied };
  }

  /**
   * Returns the `unapplied` mark that the entry had under its former name. Another member may have repaired the
   * .gitignore since.
   */
  #markBeforeRename({ local }: Row): UnappliedGitignore | null {
    if (!local?.inode || !this.#workspace.db.progress.mayHaveUnapplied) return null;
    const rows = this.#workspace.trees.withInode(local.inode).filter((other) => other.local?.inode === local.inode);
    const marks = rows.map((other) => other.marks.unapplied);
    return marks.find((mark) => typeof mark === 'object') ?? this.#exclusions.departures.of(local)?.unapplied ?? null;
  }

  /**
   * Decides whether a step needs confirmation, and makes the row wait if so. `ask`: the caller must query the trackers,
   * and pass their verdict to `onChecked`.
   */
  review(row: Row, { op }: PublishStep): 'publish' | 'wait' | 'ask' {
    if (op === 'move-aside' && this.#isMeanwhile(row)) {
      // The group's file keeps its name, and the waiting directory becomes the conflict copy.
      this.#workspace.trees.update(row.path, { marks: { ...row.marks, unmovable: true }, state: 'dirty' });
      return 'wait';
    }
    const isWrite = op === 'put' || op === 'mkdir' || op === 'link';
    if (!isWrite && !(op === 'remove' && this.#isMeanwhile(row))) return 'publish';
    const marks = { ...row.marks, ...this.markOfNew(row) };
    const reason = this.#reasonOf({ ...row, marks });
    if (!reason) return op === 'put' && this.#needsCheck(row) ? 'ask' : 'publish';
    const problem: Problem = { code: CODE, ...this.#withAdvice(reason.text, reason.cause) };
    this.#entries.onWaiting(row);
    this.#workspace.trees.update(row.path, { state: 'problem', problem, marks });
    return 'wait';
  }

  /**
   * Exempts the parts of a bundle that is being unpacked from confirmation. They are not new, and would be missing from
   * the group while they wait.
   */
  exempt(paths: readonly string[]): void {
    const { trees } = this.#workspace;
    for (const path of paths) {
      const row = trees.get(path);
      this.#entries.release(row);
      if (row.local && (typeof row.marks.unapplied === 'object' || this.markOfNew(row)))
        trees.update(path, { marks: { ...row.marks, unapplied: 'confirmed' }, state: 'dirty' });
    }
  }

  /** Records the trackers' purge verdict for a row for which `review` returned `ask`. */
  onChecked(asked: Row, { purged, at_path }: PurgeVerdict, how: Pick<PurgeCheck, 'isPart' | 'isGuess'>): void {
    const { trees, db } = this.#workspace;
    // The trackers would have called a lost copy an old one, unless the group had it after the purge, or the purge
    // followed their response.
    const waits = at_path ? !isLostCopy(asked) || db.progress.isPurgedSinceLoss === true : purged;
    const purge = {
      content: asked.local!.content,
      seenAtMs: db.progress.purgeSeenAtMs!,
      waits,
      ...how,
    };
    trees.update(asked.path, { marks: { ...trees.get(asked.path).marks, purge }, state: 'dirty' });
  }

  /**
   * Yields the status entries of the waiting private files, whose rows have no problem.
   * @param which `blocking`: only those that keep one of the group's entries from being fetched.
   */
  *problems(which: 'waiting' | 'blocking' = 'waiting'): Generator<{ file: string } & Reason> {
    for (const { path, mark } of this.#exclusions.privateFiles[which]()) {
      const { rule, groupId } = mark;
      const lost = rule === MESSAGES.unappliedRule ? MESSAGES.onceUnapplied : MESSAGES.uncovered(rule);
      const arrived =
        groupId && (rule === MESSAGES.namesakeRule ? MESSAGES.namesake(groupId) : MESSAGES.movedIn(rule, groupId));
      const why = arrived || lost;
      const { local, remote } = this.#workspace.trees.get(path);
      const advice = remote && !local ? MESSAGES.waitsAbsent(this.#workspace.record.groupId) : undefined;
      yield { file: path, ...this.#withAdvice(why, 'uncovered', advice) };
    }
  }

  /** Whether an entry waits to be published. It may also be one that has been deleted since. */
  get hasWaiting(): boolean {
    return !this.#entries.isEmpty || !this.#exclusions.privateFiles.waiting().next().done;
  }

  /** Returns the waiting entries. Deletions come first, so that even a partial list shows them. */
  waiting(): WaitingEntry[] {
    const uncovered = [...this.#exclusions.privateFiles.waiting()].map(
      ({ path, mark }): WaitingEntry => ({ path, cause: 'uncovered', ...(mark.groupId && { from: mark.groupId }) }),
    );
    const rows = this.#workspace.trees.withProblem().flatMap((row): WaitingEntry | [] => {
      if (isMovedAway(row)) return { path: row.path, cause: 'moved' };
      const cause = row.problem!.code === CODE && this.#reasonOf(row)?.cause;
      if (cause === 'moved_in') return { path: row.path, cause, from: this.#entries.movedFrom(row)! };
      return cause ? { path: row.path, cause } : [];
    });
    const isDeletion = ({ cause }: WaitingEntry): boolean => cause === 'moved';
    return [...rows.filter(isDeletion), ...uncovered, ...rows.filter((entry) => !isDeletion(entry))];
  }

  /**
   * Lets waiting entries sync. An entry with a second cause then waits for that one.
   * @param only those that the user was shown. Default: all. @returns all that it has released.
   */
  confirm(only?: readonly WaitingEntry[]): WaitingEntry[] {
    const { trees } = this.#workspace;
    const shown = only && new Map(only.map(({ path, cause }) => [path, cause]));
    const released = this.waiting().filter(({ path, cause }) => !shown || shown.get(path) === cause);
    for (const { path, cause } of released) {
      const row = trees.get(path);
      if (cause === 'uncovered') this.#exclusions.privateFiles.release(path);
      else if (cause === 'purged') this.#addMarks(row, { purge: { ...row.marks.purge!, waits: false } });
      else if (cause === 'unapplied') this.#addMarks(row, { unapplied: 'confirmed' });
      else if (cause === 'moved') {
        for (const level of this.#missingLevels(row))
          this.#addMarks(level, { movedTo: undefined, isMoveConfirmed: true, confirmed: confirmationOf(level) });
      } else {
        this.#entries.release(row);
        this.#addMarks(row, { confirmed: confirmationOf(row) });
      }
    }
    trees.wake(['ignored']);
    return released;
  }

  /** Has the entries whose deletion waits fetched again. @returns their number. */
  undoMoves(): number {
    const { trees } = this.#workspace;
    const rows = trees.withProblem().filter(isMovedAway);
    const levels = new Map(rows.flatMap((row) => this.#missingLevels(row)).map((level) => [level.path, level]));
    for (const level of levels.values()) {
      const { path, base, marks } = level;
      this.#entries.undoneMoves.add(level);
      trees.update(path, { base: unconfirmedBase(base!), marks: { ...marks, movedTo: undefined }, state: 'dirty' });
    }
    return rows.length;
  }

  /** Whether the row's change waits with a cause whose confirmation also satisfies the guard. */
  holdsBack(row: Row): boolean {
    return isMovedAway(row) || this.#isMeanwhile(row);
  }

  /** The row of a missing entry, and those of the directories that have left with it. */
  #missingLevels(row: Row): Row[] {
    return [row, ...ancestorsOf(row.path, this.#workspace.trees)].filter(({ base, local }) => base && !local);
  }

  #addMarks({ path, marks }: Row, added: Marks): void {
    this.#workspace.trees.update(path, { marks: { ...marks, ...added }, state: 'dirty' });
  }

  /** An unchanged file that has left the group with its user is published again. */
  #isMeanwhile(row: Row): boolean {
    return this.#entries.isMeanwhile(row) && !isLostCopy(row);
  }

  /** Records that the folder continues in a copy, whose files' times do not show that they predate a purge. */
  onCopied(): void {
    const { db, clock } = this.#workspace;
    if (db.progress.purgeSeenAtMs !== undefined) db.progress.purgeSeenAtMs = Math.floor(clock.wallMs());
  }

  #reasonOf(row: Row): { cause: WaitingEntry['cause']; text: string } | null {
    if (this.#isMeanwhile(row)) {
      const from = this.#entries.movedFrom(row);
      if (from !== undefined) return { cause: 'moved_in', text: MESSAGES.movedInMeanwhile(from) };
      return { cause: 'meanwhile', text: MESSAGES.meanwhile };
    }
    const { unapplied, purge } = row.marks;
    const isNew = !row.remote && !isLostCopy(row);
    if (typeof unapplied === 'object' && isNew)
      return { cause: 'unapplied', text: MESSAGES.unapplied(this.#exclusions.flawAbove(row.path) ?? unapplied) };
    if (!purge?.waits || purge.content !== row.local?.content) return null;
    return { cause: 'purged', text: purge.isGuess ? MESSAGES.inPurgedBundle : MESSAGES.purged };
  }

  #needsCheck({ local, marks }: Row): boolean {
    const { purged, purgeSeenAtMs: seenAtMs } = this.#workspace.db.progress;
    // An empty file reveals nothing.
    if (purged === undefined || seenAtMs === undefined || local!.size === 0) return false;
    if (marks.purge?.content === local!.content && marks.purge.seenAtMs === seenAtMs) return false;
    return marks.preexisting === true || mayPredate(local!, seenAtMs);
  }

  #withAdvice(why: string, cause: WaitingEntry['cause'], special?: string): Reason {
    const { groupId, mode } = this.#workspace.record;
    const inFolder = cause === 'purged' ? MESSAGES.waitsPurged : MESSAGES.waitsForConfirm;
    const advice = special ?? (mode === 'send' ? MESSAGES.waitsInWatch : inFolder(groupId));
    return withCause(`${why}. ${advice}`, 'needs_confirmation', { why });
  }
}

/**
 * Reports whether an entry may be older than `atMs`. It uses the file's own times, which also cover a file that was
 * ignored, unreadable or renamed meanwhile. A bundle has no times.
 */
function mayPredate(local: Local, atMs: number): boolean {
  const times = [local.mtime, local.birth || local.ctime];
  return local.kind !== 'file' || times.some((mtime) => mtimeMsOf({ mtime }) <= atMs);
}
