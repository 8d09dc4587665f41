// Tells a removed account from a later one of the same name. Histories name their authors as text, and outlive them.

import type { State } from '../model/state.ts';

/** When something was done: Unix ms, and the log index if it is known. */
interface Moment {
  readonly at: number;
  readonly log_index?: number;
}

/** Reports whether the account that had this name at that moment has been removed. */
export function isRemovedAuthor({ users }: State, id: string, { at, log_index = 0 }: Moment): boolean {
  const user = users.get(id);
  if (user === undefined) return true;
  // The clock may have been set back. A password's version is a log index at which the account existed.
  return at < user.createdAt && log_index < user.password.version;
}

/** Reports whether the author is the person whom `name` means: the account that has it, or else the removed ones. */
export function isAuthorNamed(state: State, name: string, author: string, moment: Moment): boolean {
  return author === name && !(state.users.has(name) && isRemovedAuthor(state, name, moment));
}

/** Returns the field `user_removed` of a row that names an author. */
export function removedField(state: State, id: string | null, moment: Moment): { user_removed?: true } {
  return id && isRemovedAuthor(state, id, moment) ? { user_removed: true } : {};
}
