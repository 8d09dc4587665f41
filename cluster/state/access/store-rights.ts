// Restricts commands by and about the store's account. Both are denied by default, so a new command is safe.

import { MtError } from '../../../codec/errors.ts';
import type { Command, CommandType, Payloads } from '../log/types.ts';
import type { Group, User } from '../model/records.ts';
import { findSession, notAPerson } from './guards.ts';
import type { Transaction } from './transaction.ts';

type Allowed = { readonly [T in CommandType]?: (payload: Payloads[T]) => boolean };

const always = (): boolean => true;

/**
 * The commands that the store may send, all about its own session and copies. commit-plan.ts limits its commits' steps.
 */
const ALLOWED: Allowed = {
  resume: always,
  logout: always,
  name_computer: always,
  keep_group: always,
  unkeep_group: always,
  begin_download: always,
  record_share: always,
  record_shares: always,
  stop_share: always,
  drop_copy: always,
  give_up_copy: always,
  commit: ({ folder, steps }) => folder.mode === 'receive' || (folder.mode === 'off' && steps.length === 0),
};

/** Throws FORBIDDEN if the command targets the store's account, or comes from the store and is not in ALLOWED. */
export function requireStoreRights({ state, actor }: Transaction, { type, payload }: Command): void {
  if (state.store === null) return;
  const { user } = state.store;
  // A failed login as the store counts like any other.
  if ('user_id' in payload && payload.user_id === user.id && type !== 'login_failed') throw notAPerson(user.id);
  if (findSession(state, actor)?.daemon.user !== user || ALLOWED[type]?.(payload as never)) return;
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
