// Answers questions of the tracker itself about the state: logins, leases, watch streams. Answers for daemons are
// in queries.ts, which also checks who may see them.

import type { Address } from '../../codec/ids.ts';
import type { PeerInfo } from '../../codec/tracker/reach.ts';
import { findSession, isRetiredFrom, requireSession } from './access/guards.ts';
import { fromHex } from './base/bytes.ts';
import type { Actor, PasswordHash } from './log/types.ts';
import type { File } from './model/entry.ts';
import type { Link } from './model/gateway-records.ts';
import { addressOf } from './model/records.ts';
import type { State } from './model/state.ts';
import { type MissingPiecesOf, peerInfo } from './queries/queries.ts';

export { isKnownDevice, loginWaitMs, tooManyAttempts } from './access/attempts.ts';
export { elapsedAfter } from './model/clock.ts';

/** What a password is verified against; pass `version` on as password_version. Null for an unknown user, and for the store. */
export function credentials(state: State, userId: string): (PasswordHash & { readonly version: number }) | null {
  const user = state.users.get(userId);
  if (user === undefined || user.isStore) return null;
  const { n, r, p, salt, hash, version } = user.password;
  return { n, r, p, salt: fromHex(salt), hash: fromHex(hash), version };
}

export interface SessionInfo {
  readonly user_id: string;
  readonly fingerprint: string;
  readonly online: boolean;
  /** Where peers reach the daemon, as it said when it logged in or resumed. */
  readonly address: Address;
  /** Presence epoch: a heartbeat or an expiry of another one is out of date. */
  readonly epoch: number;
}

/** The session that is named, if it exists and is this daemon's. */
export function sessionInfo(state: State, actor: Actor): SessionInfo | null {
  const session = findSession(state, actor);
  if (session === undefined) return null;
  const { daemon, online, epoch } = session;
  return { user_id: daemon.user.id, fingerprint: daemon.fingerprint, online, address: addressOf(session), epoch };
}

/** The same. @throws MtError NOT_LOGGED_IN when there is none. */
export function requireSessionInfo(state: State, actor: Actor): SessionInfo {
  requireSession(state, actor);
  return sessionInfo(state, actor)!;
}

/** Every session that a lease must keep alive: a new leader starts all of them afresh. */
export function* onlineSessions(state: State): IterableIterator<{ readonly session: string; readonly epoch: number }> {
  for (const { id, online, epoch } of state.sessions.values()) if (online) yield { session: id, epoch };
}

/** The groups of a user with their epochs, for the first event of watch_session. */
export function* groupsOf(
  state: State,
  userId: string,
): IterableIterator<{ readonly group_id: string; readonly epoch: number }> {
  for (const { id, epoch } of state.users.get(userId)?.groups ?? []) yield { group_id: id, epoch };
}

export function isMember(state: State, groupId: string, userId: string): boolean {
  return state.groups.get(groupId)?.memberOrStore(userId) !== undefined;
}

/** Whether the session's user is a member, and its computer was not retired from the group. */
export function mayUse(state: State, groupId: string, actor: Actor): boolean {
  const group = state.groups.get(groupId);
  const daemon = findSession(state, actor)?.daemon;
  return (
    group !== undefined &&
    daemon !== undefined &&
    group.memberOrStore(daemon.user.id) !== undefined &&
    !isRetiredFrom(group, daemon)
  );
}

/** Whether whoever holds a ticket of this group on that daemon is still logged in there, and a member. A link or an app password counts as its maker's login. */
export function standingOfBearer(
  state: State,
  { user_id, fingerprint, group_id }: Omit<ShareKey, 'file_name'>,
): 'valid' | 'logged_out' | 'left' {
  const daemon = state.users.get(user_id)?.daemons.get(fingerprint);
  if (!daemon?.session) {
    const isMeant = ({ terms, suspension }: Link) =>
      terms.fingerprint === fingerprint && terms.maker.id === user_id && suspension === null;
    const isApp = state.appPasswords.withKey(user_id, fingerprint).some(({ terms }) => terms.group.id === group_id);
    return isApp || state.gateway.linksIn(group_id).some(isMeant) ? 'valid' : 'logged_out';
  }
  return isMember(state, group_id, user_id) && !isRetiredFrom(state.groups.get(group_id)!, daemon) ? 'valid' : 'left';
}

/** Names one sharer of one file. */
export interface ShareKey {
  readonly group_id: string;
  readonly file_name: string;
  readonly user_id: string;
  readonly fingerprint: string;
}

export function isSharer(state: State, { group_id, file_name, user_id, fingerprint }: ShareKey): boolean {
  const file = listedFile(state, group_id, file_name);
  return file?.sharers.has({ user: { id: user_id }, fingerprint }) ?? false;
}

/** This daemon as a source of this file; null when it does not share it, is offline or has lost it. */
export function peerOf(
  state: State,
  { group_id, file_name, user_id, fingerprint }: ShareKey,
  missingPiecesOf?: MissingPiecesOf,
): PeerInfo | null {
  const file = listedFile(state, group_id, file_name);
  const share = file?.sharers.get({ user: { id: user_id }, fingerprint });
  return file && share ? peerInfo(file, share, missingPiecesOf) : null;
}

function listedFile(state: State, groupId: string, name: string): File | undefined {
  const group = state.groups.get(groupId);
  return group && state.entries.file(group, name);
}
