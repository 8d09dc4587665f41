// Resolves a user name that was typed with other capital letters. That happens before the log, whose commands name
// accounts exactly.
import { similarUserError } from '../../../codec/ids.ts';
import type { NameSubject } from '../../../codec/tracker/people-api.ts';
import type { State } from '../../state/model/state.ts';
import type { ServerContext } from './context.ts';

type Log = Pick<ServerContext, 'engine' | 'state'>;

/** The parameters that name an existing account. */
const USER_FIELDS = ['user_id', 'successor', 'by'] as const;
const USER_LIST_FIELDS = ['user_ids', 'other_user_ids', 'except'] as const;

/** Returns the other accounts whose names differ from this one only in case. */
export function similarUsers({ users }: State, userId: string): string[] {
  const lower = userId.toLowerCase();
  const similar: string[] = [];
  for (const id of users.keys()) {
    if (id.length === lower.length && id !== userId && id.toLowerCase() === lower) similar.push(id);
  }
  return similar;
}

/** Throws USER_EXISTS if another account's name differs from this one only in case. */
export function requireNoSimilarUser(state: State, userId: string): void {
  const [similar] = similarUsers(state, userId);
  if (similar !== undefined) throw similarUserError(userId, similar);
}

/** Returns the account with this name, else the only one that matches it in another case, else the name as typed. */
export async function resolveUserName({ engine, state }: Log, typed: string, timeoutMs: number): Promise<string> {
  if (state().users.has(typed)) return typed;
  // The account may have been made a moment ago, on another tracker.
  await engine.readBarrier(timeoutMs);
  const similar = state().users.has(typed) ? [] : similarUsers(state(), typed);
  return similar.length === 1 ? similar[0]! : typed;
}

/**
 * Returns a request's parameters with the accounts' own names. A removed account's name stays as typed, so that
 * repeating the removal of `zoe` does not remove `Zoe`.
 */
export async function withUserNames<P extends object>(log: Log, params: P, timeoutMs: number): Promise<P> {
  const fields = params as Readonly<Record<string, unknown>> & { readonly of?: NameSubject };
  let resolved =
    fields.of?.kind === 'user' ? { ...params, of: await withUserNames(log, fields.of, timeoutMs) } : params;
  for (const field of fields.kind === 'user' ? ['id'] : USER_FIELDS) {
    const typed = fields[field];
    if (typeof typed !== 'string' || log.state().users.has(typed)) continue;
    resolved = { ...resolved, [field]: await accountNameOf(log, typed, timeoutMs) };
  }
  for (const field of USER_LIST_FIELDS) {
    const names = fields[field] as readonly string[] | undefined;
    if (names === undefined) continue;
    resolved = { ...resolved, [field]: await Promise.all(names.map((typed) => accountNameOf(log, typed, timeoutMs))) };
  }
  return resolved;
}

async function accountNameOf(log: Log, typed: string, timeoutMs: number): Promise<string> {
  const id = await resolveUserName(log, typed, timeoutMs);
  const wasAccount = log.state().audit.beyond([-1, 0, 0], false, 1, ['user', typed]).length > 0;
  return wasAccount ? typed : id;
}
