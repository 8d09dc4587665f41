// Holds back the deletion of an entry that the user has moved into another folder of this daemon, until that folder has
// published it. If it may not, the deletion waits for confirmation, because neither group would have the entry.
//
// The entry is found by its inode. So a move to another disk is an ordinary deletion, as is a move into `.git`, an
// ended watch or a missing folder, or beyond the search of unscanned-entries.ts. On a disk without events, the deletion
// can be published before the other folder has found the entry.
import { because } from '../../../../codec/causes/causes.ts';
import { getOrInsert } from '../../../../codec/maps.ts';
import { ancestorsOf } from '../../core/ancestors.ts';
import type { Local, Row } from '../../core/entries.ts';
import { isRenamed } from '../../core/moves.ts';
import type { Sibling } from '../base/sibling.ts';
import { identityKey } from '../private/identity.ts';
import type { Workspace } from '../workspace/workspace.ts';

type WorkspacePart = Pick<
  Workspace,
  'clock' | 'exclusions' | 'groupId' | 'pause' | 'siblings' | 'trees' | 'waitingEntries'
>;

type Verdict =
  | { readonly outcome: 'publish' }
  /** `pending`: that group's folder is still scanning or publishing. */
  | { readonly outcome: 'pending' | 'refused'; readonly groupId: string };

export class OutgoingMoves {
  readonly #workspace: WorkspacePart;
  /** The deletions that are held back, by path. Each start reviews them again. */
  readonly #held = new Map<string, Verdict>();
  /** The groups that those wait for. */
  readonly #groupIds = new Set<string>();
  #checkedVersion = '';
  /** The results of `searchUnscanned` by folder id. They serve until a scan finds another entry gone. */
  readonly #unscanned = new Map<string, ReadonlyMap<string, string>>();
  #searchedForMs = 0;

  constructor(workspace: WorkspacePart) {
    this.#workspace = workspace;
  }

  /** Whether a folder that a deletion waits for has changed since the last `recheck`. */
  get isDue(): boolean {
    return this.#held.size > 0 && this.#version() !== this.#checkedVersion;
  }

  /** Reviews the deletion of a missing entry, and makes a refused one a problem of its row. */
  review(row: Row): Verdict['outcome'] {
    const verdict = this.#judge(row);
    if (verdict.outcome === 'publish') return 'publish';
    this.#held.set(row.path, verdict);
    this.#groupIds.add(verdict.groupId);
    this.#checkedVersion = '';
    if (verdict.outcome === 'pending') return 'pending';
    this.#trace(row);
    const { trees, groupId } = this.#workspace;
    const problem = { code: 'NEEDS_ATTENTION', ...because('moved_away', { group: groupId, to: verdict.groupId }) };
    trees.update(row.path, { state: 'problem', problem, marks: { ...row.marks, movedTo: verdict.groupId } });
    return 'refused';
  }

  /** Has the rows reconciled again whose verdict has changed. */
  async recheck(): Promise<void> {
    const { trees, clock } = this.#workspace;
    this.#checkedVersion = this.#version();
    for (const [path, before] of this.#held) {
      if (clock.isSliceOver()) await this.#workspace.pause();
      const row = trees.get(path);
      // The guard may have held the deletion while its verdict was pending.
      const isHeld = row.base && !row.local && ['waiting', 'problem', 'held'].includes(row.state);
      if (isHeld && row.marks.movedTo) this.#trace(row);
      if (isHeld && isSameVerdict(before, this.#judge(row))) continue;
      this.#held.delete(path);
      if (isHeld) trees.setState(path, 'dirty');
    }
    if (this.#held.size === 0) this.#groupIds.clear();
  }

  /** Records where a refused entry is now, so that `--undo` can make it wait there. */
  #trace(row: Row): void {
    const key = identityKey(row.base!.local);
    const [unscanned] = [...this.#unscanned].flatMap(([folderId, paths]) =>
      paths.has(key) ? { folderId, path: paths.get(key)!, key } : [],
    );
    this.#workspace.waitingEntries.undoneMoves.traces.follow(row, row.marks.movedTo ? undefined : unscanned);
  }

  #judge(row: Row): Verdict {
    const { trees, siblings } = this.#workspace;
    const { movedTo, isMoveConfirmed } = row.marks;
    if (isMoveConfirmed || (siblings.length === 0 && !movedTo) || isRenamed(row, trees)) return { outcome: 'publish' };

    const ancestors = ancestorsOf(row.path, trees);
    const levels = [row, ...ancestors].flatMap(({ base }) => base?.local ?? []);
    const departed = ancestors.flatMap(({ base, local }) => (base && !local ? base.local : []));
    for (const sibling of siblings) {
      const { groupId } = sibling;
      const reception = movedTo || sibling.hasUnpublished ? sibling.receptionOf(row.base!.local) : null;
      if (reception === 'published') return { outcome: 'publish' };
      // A deletion that was refused once stays refused until the entry is published, or the user decides.
      if (reception) return { outcome: movedTo ? 'refused' : reception, groupId };
      if (levels.some((entry) => sibling.excludes(entry))) return { outcome: 'refused', groupId };
      // A save that replaced the file has given it another inode, so only its directory shows where it went.
      for (const directory of !movedTo && sibling.hasUnpublished ? departed : []) {
        const outcome = sibling.receptionOf(directory);
        if (outcome && outcome !== 'published') return { outcome, groupId };
      }
    }

    // Removing the entry from the other folder is no confirmation.
    if (movedTo) return { outcome: 'refused', groupId: movedTo };
    // No folder knows the entry, but one with a scan ahead may still find it.
    const behind = siblings.find((sibling) => this.#isBehind(sibling));
    return behind
      ? { outcome: 'pending', groupId: behind.groupId }
      : this.#judgeUnscanned([row.base!.local, ...departed]);
  }

  /** Looks for a missing entry, or for its missing directories, where the other folders do not scan. */
  #judgeUnscanned(entries: readonly Local[]): Verdict {
    const { siblings, exclusions } = this.#workspace;
    const { lastDepartureMs } = exclusions.crossings;
    if (lastDepartureMs !== this.#searchedForMs) this.#unscanned.clear();
    this.#searchedForMs = lastDepartureMs;
    // A key without a time may belong to a new entry that reuses the inode.
    const keys = entries.map(identityKey).filter((key) => !key.endsWith('/'));
    const holder = siblings.find((sibling) => {
      const found = getOrInsert(this.#unscanned, sibling.folderId, () => sibling.searchUnscanned());
      return keys.some((key) => found.has(key));
    });
    // An ended folder's directory may be an active folder's now.
    if (!holder || siblings.some((sibling) => sibling.receptionOf(entries[0]!) === 'published'))
      return { outcome: 'publish' };
    return { outcome: 'refused', groupId: holder.groupId };
  }

  #isBehind(sibling: Sibling): boolean {
    return sibling.isBehind(this.#workspace.exclusions.crossings.lastDepartureMs);
  }

  #version(): string {
    const awaited = this.#workspace.siblings.filter(({ groupId }) => this.#groupIds.has(groupId));
    return JSON.stringify(awaited.map((sibling) => [sibling.version, this.#isBehind(sibling)]));
  }
}

function isSameVerdict(a: Verdict, b: Verdict): boolean {
  return a.outcome !== 'publish' && a.outcome === b.outcome && a.groupId === b.groupId;
}
