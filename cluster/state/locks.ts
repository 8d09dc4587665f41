// File locks. A lock is a field of the file's entry, so it follows a move and ends with a removal. It is in force until a log entry ends
// it: the leader logs `expire` once the log's clock has passed its end, so no tracker or daemon judges a lock by its own clock.
import { MtError } from '../../codec/errors.ts';
import { fileNameOfPath } from '../../codec/group-path.ts';
import type { LockRow } from '../../codec/lock-api.ts';
import { requireUnlocked } from './access.ts';
import { memberOf } from './files.ts';
import { requireFile, requireOwner, requireTreeRules } from './guards.ts';
import { membersGroup, type OfGroup, type PageParams } from './queries.ts';
import type { Group, User } from './records.ts';
import type { State } from './state.ts';
import type { Rules, Transaction } from './transaction.ts';
import { amendEntry, fileOf, touchEntry } from './tree.ts';
import type { Entry } from './tree-records.ts';
import type { Actor } from './types.ts';
import { requireEditor } from './versions.ts';

/** Every folder checks its group's locks in each round. */
export const LOCKS_PER_GROUP_MAX = 1_000;
/** With the longest paths, a page still fits a frame. */
const LOCKS_PER_PAGE_MAX = 100;

export const lockRules = {
  /** The holder renews a lock by taking it again. An automatic request leaves the holder's manual lock as it is. */
  lock(tx, { group_id, path, life_ms, automatic }) {
    const { state } = tx;
    requireTreeRules(state, 'A lock');
    const { daemon, group } = memberOf(tx, group_id);
    const { user } = daemon;
    const entry = requireFileEntry(group, path);
    requireUnlocked(entry, user);
    requireEditor(
      fileOf(entry),
      daemon,
      'lock it',
      `The owner can let everybody edit: mt allow_edits ${group.id} everyone`,
    );
    const lock = { user, since: entry.lock?.since ?? tx.now, endsAt: tx.elapsed + life_ms, automatic };
    if (entry.lock === null) {
      if (entry.tree.locked.size >= LOCKS_PER_GROUP_MAX) throw tooManyLocks(group);
      touchEntry(state, entry, { lock });
      tx.emit({ type: 'file_locked', group_id, path, user_id: user.id });
    } else if (entry.lock.automatic || !automatic) amendEntry(state, entry, { lock });
    return rowOf(state, entry.tree.entries.get(path)!);
  },

  /** An automatic request ends only an automatic lock. */
  unlock(tx, { group_id, path, force, automatic }) {
    requireTreeRules(tx.state, 'A lock');
    const { daemon, group } = memberOf(tx, group_id);
    const entry = requireFileEntry(group, path);
    const { lock } = entry;
    if (force && lock?.user !== daemon.user) requireOwner(group, daemon.user);
    else requireUnlocked(entry, daemon.user);
    if (lock === null || (automatic && !lock.automatic)) return { user_id: null };
    endLock(tx, entry);
    return { user_id: lock.user.id };
  },
} satisfies Partial<Rules>;

/** The next lock to end, if its time is over. @param elapsedMs as `State.elapsed` */
export function expiredLock(state: State, elapsedMs: number): Entry | undefined {
  const first: Entry | undefined = state.locked.values().next().value;
  return first !== undefined && first.lock!.endsAt <= elapsedMs ? first : undefined;
}

export function expireLocks(tx: Transaction): void {
  for (let count = 0; count < LOCKS_PER_GROUP_MAX; count++) {
    const entry = expiredLock(tx.state, tx.elapsed);
    if (entry === undefined) return;
    endLock(tx, entry);
  }
}

/** The user has left the group, or has become a reader. */
export function endLocksOf(tx: Transaction, { tree }: Group, user: User): void {
  for (const entry of tree?.locked.items() ?? []) if (entry.lock!.user === user) endLock(tx, entry);
}

export function listLocks(state: State, actor: Actor, { group_id, after, limit }: PageParams & OfGroup) {
  const size = Math.min(limit, LOCKS_PER_PAGE_MAX);
  const page = membersGroup(state, actor, group_id).tree?.locked.page(after, size) ?? [];
  return { locks: page.map((entry) => rowOf(state, entry)), next: page.length === size ? page.at(-1)!.path : null };
}

function endLock(tx: Transaction, entry: Entry): void {
  touchEntry(tx.state, entry, { lock: null });
  tx.emit({ type: 'file_unlocked', group_id: entry.tree.group.id, path: entry.path, user_id: entry.lock!.user.id });
}

function rowOf({ now, elapsed }: State, { path, lock }: Entry): LockRow {
  const { user, since, endsAt, automatic } = lock!;
  return { path, user_id: user.id, since, expires_at: Math.max(0, now + endsAt - elapsed), automatic };
}

function requireFileEntry(group: Group, path: string): Entry {
  const entry = group.tree?.entries.get(path);
  if (entry === undefined) requireFile(group, fileNameOfPath(path));
  if (entry?.kind === 'file') return entry;
  throw new MtError(
    'INVALID_ARGUMENT',
    `"${path}" is a ${entry?.kind} in ${group.id}, and only files have locks`,
    `List the files with: mt list_files ${group.id}`,
  );
}

function tooManyLocks({ id }: Group): MtError {
  return new MtError(
    'FORBIDDEN',
    `${id} has ${LOCKS_PER_GROUP_MAX} locked files, the most that are allowed`,
    `Unlock some of them first: mt list_locks ${id}`,
  );
}
