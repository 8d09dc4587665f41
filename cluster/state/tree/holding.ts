// Holding by content (log rules 3): a daemon with a folder has a content under every name and version of it in the
// group, and is a sharer of each of those.

import { RULES_SINCE } from '../../../codec/versions.ts';
import { isGuestComputer } from '../access/guest-rights.ts';
import type { Transaction } from '../access/transaction.ts';
import { JOB_ROWS_PER_COMMAND, KEEPER_QUOTA_FACTOR } from '../base/limits.ts';
import { withLost } from '../base/past-contents.ts';
import { byNameAndAge } from '../model/entries.ts';
import type { File } from '../model/entry.ts';
import type { Daemon, Group, User } from '../model/records.ts';
import { filesWith, type State, samplesWith } from '../model/state.ts';
import { countsForEviction, countsWithoutProof, receiversOf } from './confirmers.ts';
import { hasFolder } from './folders.ts';
import { isReleasing, versionsOrStartJob } from './holding-jobs.ts';
import { enforceVersionLimit } from './version-limit.ts';
import {
  emitShareStopped,
  emitVersionEvent,
  eventFileFields,
  forgetLost,
  ownEarlierVersions,
  publishNextVersion,
} from './versions.ts';

/** Returns how many current versions the user's daemons may share in total. */
export function shareLimitOf(state: State, user: User, keeps = state.keepers.hasUser(user)): number {
  if (user.isStore) return Number.POSITIVE_INFINITY;
  return state.limits.filesPerUser * (keeps ? KEEPER_QUOTA_FACTOR : 1);
}

/**
 * Makes the daemon a complete sharer, unless that exceeds its user's limit. The group then counts fewer copies than it
 * has, which is safe.
 * @returns whether the daemon has become a complete sharer.
 */
export function addHolder(tx: Transaction, file: File, daemon: Daemon): boolean {
  const { state } = tx;
  const { user } = daemon;
  const share = file.sharers.get(daemon);
  if (share?.complete) return false;
  const isFull = user.shareCount >= state.limits.filesPerUser && user.shareCount >= shareLimitOf(state, user);
  if (share === undefined && file.retired === 0 && isFull) return false;
  addCompleteShare(tx, file, daemon);
  return true;
}

/** Makes the daemon a complete sharer, ignoring its user's limit. */
export function addCompleteShare(tx: Transaction, file: File, daemon: Daemon): void {
  const share = file.sharers.get(daemon);
  if (share?.complete) return;
  const about = { ...eventFileFields(file), user_id: daemon.user.id, fingerprint: daemon.fingerprint };
  tx.state.entries.setShare(file, daemon, true);
  tx.emit(
    share && !share.away ? { type: 'share_completed', ...about } : { type: 'share_started', ...about, complete: true },
  );
}

/**
 * Adds the daemon as a holder of every file with this content.
 * @param isFetch record a fetch in the group's history.
 * @returns the current versions that the daemon did not have before, except those left to a job.
 */
export function holdContent(
  tx: Transaction,
  group: Group,
  daemon: Daemon,
  hash: string,
  { isFetch }: { isFetch: boolean },
): File[] {
  const files = versionsOrStartJob(tx.state, group, daemon, hash, { kind: 'hold', isFetch }).sort(byNameAndAge);
  // Of several versions of one name with the same content, the newest counts the holders.
  const counting = files.filter(({ dir, leaf }, i) => files[i + 1]?.dir !== dir || files[i + 1]?.leaf !== leaf);
  return counting.filter((file) => addHolder(tx, file, daemon) && file.retired === 0);
}

/**
 * Gives a new version the holders that its content has under another name.
 * @returns the version that they were taken from.
 */
export function inheritHolders(tx: Transaction, file: File): File | undefined {
  const twins = filesWith(tx.state, file.group, file.content.manifestHash).take(twinsExaminedMax(tx.state));
  const source = twins.find((twin) => twin !== file && twin.completeCount > 0);
  if (source) inheritFrom(tx, file, source);
  return source;
}

/**
 * Returns how many versions of one content are examined for holders. A folder holds a content under all of its names,
 * so the first versions suffice.
 */
function twinsExaminedMax({ version }: State): number {
  return version < RULES_SINCE.batchedReports ? Number.POSITIVE_INFINITY : JOB_ROWS_PER_COMMAND;
}

/** Copies the holders that have a folder from `source`, a version with the same content. */
export function inheritFrom(tx: Transaction, file: File, source: File): void {
  for (const { daemon, complete } of source.sharers.values()) {
    if (complete && hasFolder(daemon, file.group)) addHolder(tx, file, daemon);
  }
}

/**
 * Removes the daemon as a holder of every file with this content.
 * @param fallsBack whether a job replaces a version that loses its last copy with an earlier one.
 * @returns the current versions whose last copy this was, except those left to a job.
 */
export function releaseContent(tx: Transaction, group: Group, daemon: Daemon, hash: string, fallsBack = false): File[] {
  const files = versionsOrStartJob(tx.state, group, daemon, hash, { kind: 'release', fallsBack });
  return files.filter((file) => isHeldByFolder(file, daemon) && removeHolder(tx, file, daemon));
}

/** Reports whether a folder's release concerns the daemon's share. An away copy is outside its folders. */
export function isHeldByFolder({ sharers }: File, daemon: Daemon): boolean {
  const share = sharers.get(daemon);
  return share !== undefined && !share.away;
}

/** Removes the daemon's share of a version, and returns whether that was the last copy of a current version. */
export function removeHolder(tx: Transaction, file: File, daemon: Daemon): boolean {
  const share = file.sharers.get(daemon);
  if (share === undefined) return false;
  emitShareStopped(tx, file, daemon);
  tx.state.entries.setShare(file, daemon, null);
  if (file.retired > 0) forgetLost(tx.state, file);
  return file.retired === 0 && share.complete && !file.hasHolder;
}

/** Returns the current versions with this content that no daemon has. */
export function unheldWith(state: State, group: Group, hash: string): File[] {
  return [...filesWith(state, group, hash)].filter(({ retired, hasHolder }) => retired === 0 && !hasHolder);
}

/** Returns the other daemons with a complete copy of a content, except guests', each with a version that it has. */
export function otherHolders(state: State, group: Group, daemon: Daemon, hash: string): Map<Daemon, File> {
  const holders = new Map<Daemon, File>();
  for (const file of samplesWith(state, group, hash)) {
    for (const share of file.sharers.values()) {
      if (share.complete && share.daemon !== daemon && holders.get(share.daemon)?.retired !== 0)
        holders.set(share.daemon, file);
    }
  }
  for (const holder of holders.keys())
    if (isGuestComputer(holder) || isReleasing(state, group, holder, hash)) holders.delete(holder);
  return holders;
}

/**
 * Reports whether the daemons that confirmed their copies justify an eviction (log rules 4). A daemon that has evicted
 * anything since the proof was requested does not count: it may have deleted the confirmed file, and hold the content
 * only under another name.
 */
export function isEvictionProven(
  state: State,
  group: Group,
  daemon: Daemon,
  hash: string,
  others: number,
  proof: { readonly asked_at: number; readonly confirmers: readonly (string | undefined)[] },
  counts: typeof countsForEviction = countsForEviction,
): boolean {
  const named = new Set(proof.confirmers);
  // Current versions come first, so the first version shows whether the content needs a copy.
  const [first] = filesWith(state, group, hash);
  const requiredCount = Math.max(others, Number(needsCopy(state, first ? [first] : [])));
  if (named.size < requiredCount) return false;

  const isValid = (holder: Daemon): boolean =>
    named.has(holder.fingerprint) &&
    holder !== daemon &&
    !isReleasing(state, group, holder, hash) &&
    counts(state, group, holder) &&
    holder.evictedAt <= proof.asked_at &&
    holder.folders.every((folder) => folder.group !== group || folder.evictedAt <= proof.asked_at);

  // Every named daemon must still be a valid holder, so each one that is found leaves the set.
  let left = twinsExaminedMax(state);
  for (const { sharers } of filesWith(state, group, hash)) {
    for (const share of sharers.values())
      if (share.complete && isValid(share.daemon)) named.delete(share.daemon.fingerprint);
    if (named.size === 0 || --left === 0) break;
  }
  return named.size === 0;
}

/**
 * Reports whether a content was still current after the revision that a daemon has seen. The daemon has then judged it
 * by an earlier retirement, and does not know of its new undo period.
 */
export function hasUnseenRetirement(state: State, group: Group, hash: string, seenRevision: number): boolean {
  if (state.version < RULES_SINCE.unseenRetirements) return false;
  // `retired` may exceed the tree's revision, so it alone would refuse a daemon that has seen everything.
  return (group.tree?.revision ?? 0) > seenRevision && state.entries.hasRetiredAfter(group, hash, seenRevision);
}

/**
 * Reports whether a content must keep a copy, as a current version or in a snapshot.
 * @param files versions with that content.
 */
export function needsCopy(state: State, files: readonly File[]): boolean {
  return files.some(
    ({ retired, group, content }) => retired === 0 || state.spans.isPinned(group, content.manifestHash),
  );
}

/**
 * Reports whether enough other daemons have the content for an eviction without proof. A current version needs them
 * under its own name, as the log rules before fresh proof require.
 */
export function mayEvict(state: State, group: Group, daemon: Daemon, hash: string, others: number): boolean {
  const files = [...samplesWith(state, group, hash)];
  const held = files.filter(({ sharers }) => sharers.get(daemon)?.complete);
  const counts = countsWithoutProof(state, group, hash);
  const areEnough = (versions: readonly File[], needed: number) => {
    const shares = versions.flatMap(({ sharers }) => sharers.values());
    const holders = new Set(shares.filter((share) => share.complete).map((share) => share.daemon));
    for (const holder of holders) if (holder === daemon || !counts(holder)) holders.delete(holder);
    return needed === 0 || (holders.size >= needed && [...holders].some(({ session }) => session?.online));
  };
  if (held.length === 0) return true;
  const current = held.filter(({ retired }) => retired === 0);
  return (
    areEnough(files, Math.max(others, Number(state.spans.isPinned(group, hash)))) &&
    current.every((file) => areEnough([file], Math.max(others, 1)))
  );
}

/**
 * Replaces a lost current version with the newest earlier version that has a copy. Versions of a deleted file of the
 * same name do not count, or that file would come back.
 * @param cause the user whose release or departure lost the version.
 * @returns false if there is no such version.
 */
export function fallBack(tx: Transaction, file: File, cause: Pick<User, 'id'>): boolean {
  if (tx.state.version < RULES_SINCE.trees) return false;
  const held = ownEarlierVersions(tx.state, file).findLast(({ completeCount }) => completeCount > 0);
  if (held !== undefined) publishAgain(tx, file, held, cause, 'lost');
  return held !== undefined;
}

/**
 * Republishes an earlier version after the last holder stopped sharing the current one. A folder that never received
 * the current version still has the earlier, and would delete it if the file were removed.
 * @returns false if there is no such version.
 */
export function fallBackFromWithdrawn(tx: Transaction, file: File, holder: Daemon): boolean {
  // The holder's own folder would replace the withdrawn file, which has to stay on its disk.
  if (tx.state.version < RULES_SINCE.withdrawalFallback || receiversOf(holder, file.group).length > 0) return false;
  const isBehind = (daemon: Daemon): boolean =>
    receiversOf(daemon, file.group).some(({ applied }) => applied < file.began);
  const held = ownEarlierVersions(tx.state, file).findLast(({ sharers }) => sharers.hasCopyOn(isBehind));
  if (held !== undefined) publishAgain(tx, file, held, holder.user, 'withdrawn');
  return held !== undefined;
}

/**
 * Publishes `held` as the fallback for a lost or withdrawn version. A folder that turns out to have a lost version
 * publishes it again. If a guest may not read `held`, the file stays listed without a copy until a member restores it.
 */
function publishAgain(
  tx: Transaction,
  file: File,
  held: File,
  cause: Pick<User, 'id'>,
  outcome: 'lost' | 'withdrawn',
): void {
  if (predatesGuest(tx.state, held)) return;
  const next = publishNextVersion(tx, file, held.content, { id: held.by }, file.publisher, held);
  // A version that was retired before rules 3 has no `began`.
  const fallbackTo = held.fallbackTo || held.began || 1;
  if (outcome === 'lost') markFallback(tx.state, next, file, fallbackTo);
  else tx.state.entries.update(next, { fallbackTo });
  emitVersionEvent(tx, 'file_restored', next, cause);
  enforceVersionLimit(tx.state, next);
}

/** Reports whether a version that no snapshot has was retired before one of the group's guests joined. */
function predatesGuest({ version, spans }: State, { group, retired, content }: File): boolean {
  if (version < RULES_SINCE.guestHistory || spans.isPinned(group, content.manifestHash)) return false;
  return [...group.members.values()].some(({ user, joined }) => user.isGuest && retired <= joined);
}

/**
 * Flags a version as the fallback for a lost one. No user replaced the lost version, so a folder that still has it
 * keeps it.
 * @param fallbackTo as in `Entry`.
 */
export function markFallback(state: State, file: File, lost: File, fallbackTo: number): void {
  if (state.version < RULES_SINCE.fallbackTo) return;
  state.entries.update(file, { fallbackTo, past: withLost(file.past, lost.content.manifestHash) });
}
