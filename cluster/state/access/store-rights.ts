// What the store's account may do, and what may be done to it. Both are refused by default, so a new command needs no thought about it.

import { MtError } from '../../../codec/errors.ts';
import type { Command, CommandType, Payloads } from '../log/types.ts';
import type { Group, User } from '../model/records.ts';
import { findSession, notAPerson } from './guards.ts';
import type { Transaction } from './transaction.ts';

type Allowed = { readonly [T in CommandType]?: (payload: Payloads[T]) => boolean };

const always = (): boolean => true;

/** Its session and its copies. commit-plan.ts limits the steps of its commits. */
const ALLOWED: Allowed = {
  resume: always,
  logout: always,
  name_computer: always,
  keep_group: always,
  unkeep_group: always,
  begin_download: always,
  record_share: always,
  stop_share: always,
  drop_copy: always,
  give_up_copy: always,
  commit: ({ folder, steps }) => folder.mode === 'receive' || (folder.mode === 'off' && steps.length === 0),
};

/** @throws MtError FORBIDDEN */
export function requireStoreRights({ state, actor }: Transaction, { type, payload }: Command): void {
  if (state.store === null) return;
  const { user } = state.store;
  // A guess at its password counts like any other.
  if ('user_id' in payload && payload.user_id === user.id && type !== 'login_failed') throw notAPerson(user.id);
  if (findSession(state, actor)?.daemon.user !== user || ALLOWED[type]?.(payload as never)) return;
  throw new MtError(
    'FORBIDDEN',
    "The server's store only keeps copies, and cannot do this",
    'Use a daemon at which a person is logged in.',
  );
}

/** To whom a new entry belongs that names no publisher. The store owns nothing. */
export function makerIn(group: Group, author: User): User {
  return author.isStore ? group.owner : author;
}
