// Applies the table of rights (rights.ts) to every command before its rule runs, and checks locks for the rules.

import { withCause } from '../../../codec/causes/causes.ts';
import { MtError, withCommand } from '../../../codec/errors.ts';
import type { Command } from '../log/types.ts';
import type { Entry, File } from '../model/entry.ts';
import type { User } from '../model/records.ts';
import type { Lock } from '../model/tree-records.ts';
import { requireNotArchived } from './archived.ts';
import { findSession, requireNotRetired } from './guards.ts';
import { requireGuestRights } from './guest-rights.ts';
import { allows } from './rights.ts';
import { requireStoreRights } from './store-rights.ts';
import type { Transaction } from './transaction.ts';

/**
 * Checks the caller's role and the named file's lock. A commit names many paths, so commit-plan.ts checks its locks.
 * Non-members are left to the command's own rule.
 * @throws MtError FORBIDDEN for a reader, a retired computer or an archived group; LOCKED for another member's lock.
 */
export function requireAccess(tx: Transaction, command: Command): void {
  requireStoreRights(tx, command);
  requireGuestRights(tx, command);

  const { payload } = command;
  const group = 'group_id' in payload && payload.group_id !== null && tx.state.groups.get(payload.group_id);
  const daemon = group && findSession(tx.state, tx.actor)?.daemon;
  const member = group && daemon && group.memberOrStore(daemon.user.id);
  if (!member) return;
  requireNotRetired(group, daemon);

  const { user } = daemon;
  const caller = { state: tx.state, user };
  const isForReaders = allows('reader', command, caller);
  // Records the author, also of a change that is refused.
  if (!isForReaders) tx.session();

  // The store only gives back what a restore has lost.
  if (!allows('archived', command, caller) && !user.isStore) requireNotArchived(group);
  if (member.isReader && !isForReaders) {
    throw new MtError(
      'FORBIDDEN',
      `You are a reader of ${group.id}, and cannot change it`,
      withCommand(`Its owner, ${group.owner.id}, can allow that: `, `mt change_role ${group.id} ${user.id} member`),
    );
  }
  if ('file_name' in payload && !allows('locked', command, caller))
    requireUnlocked(tx.state.entries.file(group, payload.file_name), user);
}

/** Returns the lock on an entry, if the entry is a current file and has one. */
export function lockOf(entry: Entry | undefined): Lock | undefined {
  return entry?.kind === 'file' && entry.retired === 0 ? entry.group.tree?.locks.get(entry.id) : undefined;
}

/** Reports whether somebody other than `user` holds the entry's lock. */
export function isLockedAgainst(entry: Entry | undefined, user: Pick<User, 'id'>): boolean {
  const lock = lockOf(entry);
  return lock !== undefined && lock.user.id !== user.id;
}

/** Throws LOCKED if another user has locked the entry. */
export function requireUnlocked(entry: Entry | undefined, user: User): void {
  if (!isLockedAgainst(entry, user)) return;
  const lockHolder = lockOf(entry)!.user.id;
  throw new MtError(
    'LOCKED',
    withCause(`"${entry!.path}" is locked by ${lockHolder}`, 'ask_to_unlock', { user: lockHolder }),
    withCommand(`Ask ${lockHolder} to unlock it. See when the lock expires: `, `mt list_locks ${entry!.group.id}`),
  );
}

/**
 * Reports whether the file must stay unchanged when this user drops its last copy. That holds for a reader, for the
 * store, in an archived group, and if another member has locked the file.
 */
export function isProtectedFrom(file: File, user: Pick<User, 'id'>): boolean {
  if (file.group.isArchived) return true;
  const { members, storeMember } = file.group;
  return members.get(user.id)?.isReader === true || storeMember?.user.id === user.id || isLockedAgainst(file, user);
}
