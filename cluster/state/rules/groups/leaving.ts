// What becomes of a group's files when a member leaves, and of a user's files when the account is removed. Both take
// effect at once, and a job deals with the files one by one.

import { RULES_SINCE } from '../../../../codec/versions.ts';
import { closingOf } from '../../access/people.ts';
import type { Transaction } from '../../access/transaction.ts';
import { hasOldRules } from '../../base/limits.ts';
import { byNameAndAge } from '../../model/entries.ts';
import type { Entry, File } from '../../model/entry.ts';
import { type Job, startJob } from '../../model/jobs.ts';
import type { Daemon, Group, User } from '../../model/records.ts';
import type { State } from '../../model/state.ts';
import { reassignEntriesAtOnce } from '../../old-rules/leaving.ts';
import { LIMIT, storedName } from '../../storage/database.ts';
import { hasHoldJob } from '../../tree/holding-jobs.ts';
import { forgetLost } from '../../tree/versions.ts';
import { loseFile, setPublisher } from '../files/files.ts';
import { holdAheadOfJobs } from '../files/holding-job.ts';

/** What losing a file takes of a command's budget: it leaves a version, a span, a tombstone and an event. */
const ROWS_PER_ORPHAN = 2;
/** What a step costs besides, in a group that follows another. One person's removal may start 200 such jobs. */
const ROWS_PER_FOLLOWER = 20;

/**
 * Takes the user's daemons out of the group's sets of sharers, and starts the job for the versions that only they had.
 */
export function endShares({ state }: Transaction, group: Group, user: User): void {
  if (removeSharers(state, group, user.daemons.items(), user))
    startJob(state, { kind: 'orphans', tree: group.number, subject: user.id }, { by: state.stamp.by || user.id });
}

/**
 * Removes daemons from the group's sharer sets, without rewriting any version.
 * @param leaver as for `SharerSets.remove`.
 * @returns whether the daemons shared anything in the group.
 */
export function removeSharers(state: State, group: Group, all: readonly Daemon[], leaver: User | null): boolean {
  const daemons = all.filter(({ shareCount }) => shareCount > 0);
  const mayBeRetiredHolder =
    leaver !== null && group.retirements !== null && state.version >= RULES_SINCE.retiredHolders;
  if (daemons.length === 0 && !mayBeRetiredHolder) return false;
  state.tidy();
  const held = new Set<number>();
  for (const { sharers, kind, count } of state.tallies.of({ id: group.number })) {
    const set = state.sharerSets.get(sharers);
    if (mayBeRetiredHolder && set.retiredHolders.includes(leaver.id)) held.add(sharers);
    for (const daemon of daemons.filter((candidate) => set.has(candidate))) {
      state.countShares(daemon, -count, kind === 'file');
      held.add(sharers);
    }
  }
  for (const id of held) state.sharerSets.remove(state.sharerSets.get(id), daemons, leaver);
  for (const daemon of daemons) state.dropIdle(daemon);
  return held.size > 0;
}

/**
 * Runs a step of the job for versions whose last copy left with a member. Each current version falls back to an earlier
 * one, or is removed.
 * @returns whether the job is done.
 */
export function settleOrphans(tx: Transaction, group: Group, { subject: id }: Job): boolean {
  const { state } = tx;
  const limit = Math.ceil(state.budget / ROWS_PER_ORPHAN);
  const condition = `sharers > 0 AND sharers = ? ORDER BY dir, name, retired ${LIMIT}`;
  const files: File[] = [];

  state.tidy();
  const leftBy = `tree = ? AND left_by = ? ORDER BY id ${LIMIT}`;
  for (const set of state.sharerSets.table.select('tree', leftBy, group.number, id, limit)) {
    if (files.length < limit)
      files.push(...(state.entries.select('sharers', condition, set.id, limit - files.length) as File[]));
  }

  // These sets are not marked with the member's id, so the next step does not find the same versions.
  for (const file of files)
    state.entries.update(file, {
      sharers: state.sharerSets.of(group, file.sharers.values(), file.sharers.retiredHolders),
    });

  for (const file of files.sort(byNameAndAge)) {
    if (file.isDeleted) continue;
    if (hasHoldJob(state, group) && isHeldAfterAll(tx, file)) continue;
    if (file.retired > 0) forgetLost(state, file);
    else loseFile(tx, file, { id }, { hasLeft: true });
  }

  state.budget -= files.length * ROWS_PER_ORPHAN;
  if (state.followings.of(group).length > 0) state.budget -= ROWS_PER_FOLLOWER;
  return files.length < limit;
}

/**
 * Applies pending hold jobs to this version, or else to its possible fallbacks, and reports whether it now has a copy.
 */
function isHeldAfterAll(tx: Transaction, file: File): boolean {
  holdAheadOfJobs(tx, file);
  if (file.completeCount > 0) return true;
  for (const version of tx.state.entries.versions(file)) holdAheadOfJobs(tx, version);
  return false;
}

/**
 * Disables an account that has no sessions or memberships left, and starts the job that removes it. The name stays
 * taken until the user's files are reassigned.
 */
export function closeAccount(tx: Transaction, user: User): void {
  const { state } = tx;
  if (hasOldRules(state)) reassignEntriesAtOnce(state, user);
  state.setPassword(user, { ...user.password, hash: '0'.repeat(user.password.hash.length), version: tx.index });
  startJob(state, closingOf(user));
}

/** The group's id; whether its earlier versions are being read; and the last key that was read. */
type Position = [group: string, isRetired: boolean, age: number, dir: number, name: string];

/**
 * Runs a step of the job that reassigns a closed account's entries to their groups' owners and then removes the
 * account.
 * @returns whether the job is done.
 */
export function reassignEntries(tx: Transaction, job: Job): boolean {
  const { state } = tx;
  const user = state.users.get(job.subject)!;
  let position = job.position<Position>(['', false, 0, 0, '']);
  while (user.metadataBytes > 0 && state.budget > 0) position = reassignBatch(state, user, position);
  job.setPosition(position);
  if (user.metadataBytes > 0) return false;
  state.removeUser(user);
  tx.emit({ type: 'user_removed', user_id: user.id });
  return true;
}

/**
 * Reassigns one batch of entries, and returns the next position. Members may move files meanwhile, so the scan wraps
 * around until none is left.
 */
function reassignBatch(state: State, user: User, [id, isRetired, age, dir, name]: Position): Position {
  const group = state.groups.get(id);
  state.settle();
  state.budget--;
  if (group === undefined || !state.tallies.of({ id: group.number }).some(({ owner }) => owner === user.id)) {
    return [state.groupsInOrder.page(id, 1)[0]?.id ?? '', false, 0, 0, ''];
  }

  const [index, rows, key] = isRetired
    ? (['versions', 'stage = 2', 'retired'] as const)
    : (['feed', 'retired = 0', 'revision'] as const);
  const condition = `${rows} AND tree = ? AND (${key}, dir, name) > (?, ?, ?) ORDER BY ${key}, dir, name ${LIMIT}`;
  const after = [age, dir, storedName(name)];
  const entries = state.entries.select(index, condition, group.number, ...after, Math.max(1, state.budget));

  const last: Entry | undefined = entries.at(-1);
  // Before `setPublisher`, which changes an entry's revision.
  const next: Position = last ? [id, isRetired, last[key], last.dir.id, last.leaf] : [id, !isRetired, 0, 0, ''];
  const keepsAuthor = state.version >= RULES_SINCE.leavers;
  for (const entry of entries) if (entry.publisher === user) setPublisher(state, entry, group.owner, { keepsAuthor });
  state.budget -= entries.length;
  return next;
}
