// Restricts the store's account. It sends only what rights.ts allows, and no command names it.

import { MtError } from '../../../codec/errors.ts';
import type { Command } from '../log/types.ts';
import type { Group, User } from '../model/records.ts';
import { findSession, notAPerson } from './guards.ts';
import { allows } from './rights.ts';
import type { Transaction } from './transaction.ts';

/** Throws FORBIDDEN if the command targets the store's account, or is one that the store may not send. */
export function requireStoreRights({ state, actor }: Transaction, { type, payload }: Command): void {
  if (state.store === null) return;
  const { user } = state.store;
  // A failed login as the store counts like any other.
  if ('user_id' in payload && payload.user_id === user.id && type !== 'login_failed') throw notAPerson(user.id);
  if (findSession(state, actor)?.daemon.user !== user || allows('store', { type, payload }, { state, user })) return;
  throw new MtError(
    'FORBIDDEN',
    "The server's store only keeps copies, and cannot do this",
    'Use a daemon at which a person is logged in.',
  );
}

/**
 * Returns the publisher of a new entry that names none: its author, or the group's owner, since the store owns nothing.
 */
export function defaultPublisher(group: Group, author: User): User {
  return author.isStore ? group.owner : author;
}
