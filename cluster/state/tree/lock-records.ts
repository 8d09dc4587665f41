// The records of locks, which follow their entries through changes of the tree. The commands are in
// rules/files/locks.ts.

import type { LockRow } from '../../../codec/tracker/lock-api.ts';
import { compareText } from '../base/sorted-list.ts';
import type { State } from '../model/state.ts';
import type { Lock } from '../model/tree-records.ts';

/** Pairs each lock with its file, ordered by `compare`, then by path. */
export function withFiles(state: State, locks: readonly Lock[], compare = (_a: Lock, _b: Lock) => 0) {
  return locks
    .map((lock) => ({ lock, file: state.entries.withId(lock.tree.group, lock.entry)! }))
    .sort((a, b) => compare(a.lock, b.lock) || compareText(a.file.path, b.file.path));
}

export function removeLock(state: State, lock: Lock): void {
  lock.tree.locks.delete(lock.entry);
  state.locks.delete(lock);
  state.records.delete(lock);
}

export function lockRowOf({ now, elapsed }: State, path: string, { user, since, endsAt, automatic }: Lock): LockRow {
  return { path, user_id: user.id, since, expires_at: Math.max(0, now + endsAt - elapsed), automatic };
}
