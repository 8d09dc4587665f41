// The command `commit` (codec/tracker/tree-rpc.ts): a folder's report, its steps, and what it holds, in one atomic log
// entry.

import { withCause } from '../../../../codec/causes/causes.ts';
import { MtError, withCommand } from '../../../../codec/errors.ts';
import { fileNameOfPath, isBelow } from '../../../../codec/group-path.ts';
import { MINUTE_MS } from '../../../../codec/time.ts';
import { RULES_SINCE } from '../../../../codec/versions.ts';
import { isProtectedFrom } from '../../access/access.ts';
import { needsNewerTrackers, requireTreeRules } from '../../access/guards.ts';
import { defaultPublisher } from '../../access/store-rights.ts';
import type { Rules, Transaction } from '../../access/transaction.ts';
import { toHex } from '../../base/bytes.ts';
import { hasLost, NO_CONTENT, withPast } from '../../base/past-contents.ts';
import { type LoggedStep, needsProofRules } from '../../log/commit-payload.ts';
import type { Payloads } from '../../log/types.ts';
import { type Entry, type File, isHiddenName } from '../../model/entry.ts';
import type { Daemon, Group, User } from '../../model/records.ts';
import { Folder } from '../../model/tree-records.ts';
import { enforceMetadataQuota } from '../../old-rules/version-counts.ts';
import { receiversOf } from '../../tree/confirmers.ts';
import { hasMissedReopening, isForked } from '../../tree/cursors.ts';
import { addFolder, folderToDrop, isReceivingMode, removeFolder } from '../../tree/folders.ts';
import {
  addCompleteShare,
  fallBack,
  hasUnseenRetirement,
  holdContent,
  inheritHolders,
  isEvictionProven,
  markFallback,
  mayEvict,
  releaseContent,
  shareLimitOf,
  unheldWith,
} from '../../tree/holding.ts';
import { hasHoldJob, isReleasing } from '../../tree/holding-jobs.ts';
import { markFound } from '../../tree/lost-contents.ts';
import { move, wholeEntryFields } from '../../tree/moves.ts';
import { addToPast, createDirectory, createSymlink, ensureTree, touchEntry } from '../../tree/tree.ts';
import { enforceVersionLimit } from '../../tree/version-limit.ts';
import { emitVersionEvent, publishNextVersion } from '../../tree/versions.ts';
import { limitPublisherClaims, publisherOf, refusalsOf } from './commit-plan.ts';
import { contentIn, dropEntry, emitCommitted, publish, requireCallerInGroup } from './files.ts';
import { emitFetches } from './holding-job.ts';
import { setKeeping } from './keeping.ts';
import { hasLinksOrAppPasswords, noteMerged, noteReplaced } from './replacements.ts';

type Commit = Payloads['commit'];
type StepOf<Op> = Extract<LoggedStep, { op: Op }>;

/** A directory that is removed within this time of its contents counts as part of the same deletion. */
const SAME_DELETION_MS_MAX = MINUTE_MS;

export const commitRules = {
  commit(tx, commit) {
    const { state } = tx;
    requireTreeRules(state, 'A synced folder');
    const { daemon, group } = requireCallerInGroup(tx, commit.group_id);
    if (group.createdAt !== commit.created_at) throw replacedGroup(group);
    if (state.version < RULES_SINCE.freshProof && needsProofRules(commit)) throw needsNewerTrackers('This commit');
    if (commit.cursor && isForked(state, group, commit.cursor)) throw wentBack();

    const report = commit.folder;
    const known = state.folders.get({ group, daemon, id: report.id });
    if (known !== undefined && known.token !== report.previous) {
      return { outcome: 'other_token', token: known.token, revision: known.revision };
    }

    // The steps may be from a time when the user was no member, which the folder has not noticed yet.
    const isForgotten = known === undefined && report.previous !== 0 && state.version >= RULES_SINCE.forgottenFolders;
    if (isForgotten && commit.steps.length > 0) throw forgottenFolder();
    if (commit.steps.length > 0 && hasMissedReopening(group, commit.cursor)) throw missedReopening();

    const others = daemon.folders.filter((other) => other.group === group && other !== known);
    const keeps = [report, ...others].some(({ mode }) => isReceivingMode(mode));
    const shareLimit = shareLimitOf(state, daemon.user, keeps || state.keepers.hasUser(daemon.user));
    const steps = limitPublisherClaims(state, group, commit.steps);
    const refusals = refusalsOf(state, group, { daemon, shareLimit, seenRevision: commit.cursor?.revision }, steps);
    if (refusals.length > 0) return { outcome: 'refused', refusals };

    // The last thing that can throw, and it does so before it changes anything.
    setKeeping(tx, group, daemon, keeps);
    const folder = known ?? newFolder(tx, group, daemon, report.id);
    const publishers = new Set<User>([defaultPublisher(group, daemon.user)]);
    if (commit.replaced) applyReplacements(tx, group, daemon, commit.replaced);
    if (commit.merged && steps.length > 0) noteMerged(tx, group, commit.merged);
    for (const step of steps) applyStep(tx, group, daemon, step, publishers);
    const kept = applyHoldings(tx, group, daemon, commit, publishers);
    for (const publisher of publishers) enforceMetadataQuota(state, publisher);

    const reported = known === undefined || !isSameReport(folder, report);
    recordReport(tx, group, folder, commit, kept);
    if (isReceivingMode(report.mode) && state.version >= RULES_SINCE.soleReceiver) endReceivers(tx, others);
    emitCommitted(tx, group, daemon, { steps: commit.steps.length, reported });
    return { outcome: 'applied', revision: folder.revision, is_new: known === undefined, kept };
  },
} satisfies Partial<Rules>;

/** A daemon has one receiving folder for a group. Another has ended, although a restored backup may not know it. */
function endReceivers({ state }: Transaction, folders: readonly Folder[]): void {
  for (const folder of folders.filter(({ mode }) => isReceivingMode(mode)))
    state.records.change(folder, { mode: 'off' });
}

function applyReplacements(tx: Transaction, group: Group, { user }: Daemon, entryIds: readonly number[]): void {
  // A reader publishes nothing, so what happens on its disk concerns no link and no app password.
  const mayPublish = !group.isArchived && !group.memberOrStore(user.id)!.isReader;
  if (!hasLinksOrAppPasswords(tx.state, group) || !mayPublish) return;

  const replaced = entryIds.flatMap((id) => tx.state.entries.withId(group, id) ?? []);
  noteReplaced(tx, group, replaced);
}

function isSameReport(folder: Folder, { mode, name, applied, state, write_back, full }: Commit['folder']): boolean {
  if (folder.isWriteBack !== (write_back === true) || folder.isFull !== (full === true)) return false;
  return folder.mode === mode && folder.name === name && folder.applied === applied && folder.state === (state ?? null);
}

/** Updates the folder's record after its commit. @param kept the indexes of the refused evictions. */
function recordReport(tx: Transaction, group: Group, folder: Folder, commit: Commit, kept: readonly number[]): void {
  const { mode, name, applied, next: token, state = null, versions = 0 } = commit.folder;
  const revision = group.tree?.revision ?? 0;
  tx.state.records.update(folder);
  Object.assign(folder, { mode, name, applied, token, revision, seenAt: tx.now, state });
  folder.isWriteBack = commit.folder.write_back === true;
  folder.isFull = commit.folder.full === true;
  const { watch_rules = null } = commit.folder;
  folder.hasWatchRules = watch_rules === 'group' ? false : watch_rules;
  if (folder.hasWatchRules) tx.state.addWatchRules(group, folder.daemon.user);
  if (watch_rules === 'group') tx.state.addWatchMarks(group, folder.daemon.user);

  // Both fields came with the state, in rules 4, and stay 0 for a folder that reports none.
  if (state === null) {
    folder.versions = 0;
    folder.evictedAt = 0;
    return;
  }
  folder.versions = versions;

  // After an eviction, this daemon's earlier confirmations no longer count: see `isEvictionProven`.
  const hasEvictedOnProof = commit.evict.some(({ by }, index) => by?.length && !kept.includes(index));
  if (hasEvictedOnProof) folder.evictedAt = tx.index;
}

function forgottenFolder(): MtError {
  return new MtError(
    'VERSION_CONFLICT',
    'The trackers have no record of this folder, so it reads the group again first',
  );
}

function missedReopening(): MtError {
  return new MtError('VERSION_CONFLICT', 'The group was archived meanwhile, so the folder reads it again first');
}

function newFolder(tx: Transaction, group: Group, daemon: Daemon, id: string): Folder {
  const dropped = folderToDrop(tx.state, group, daemon.user);
  if (dropped !== undefined) {
    const { daemon: other } = dropped;
    removeFolder(tx.state, dropped);
    if (other !== daemon && receiversOf(other, group).length === 0) setKeeping(tx, group, other, false);
  }
  const folder = new Folder(group, daemon, id);
  addFolder(tx.state, folder);
  return folder;
}

/**
 * Applies one checked step, which gives its path the commit's revision.
 * @param publishers collects the users whose metadata may have grown.
 */
export function applyStep(
  tx: Transaction,
  group: Group,
  daemon: Daemon,
  step: LoggedStep,
  publishers: Set<User>,
): void {
  const { state } = tx;
  ensureTree(state, group);
  if (step.op === 'put') return void publishers.add(put(tx, group, daemon, step).publisher);

  const entry = state.entries.at(group, step.path);
  switch (step.op) {
    case 'move':
      return move(tx, entry!, step.to, daemon.user);
    case 'touch':
      return touch(tx, entry as File, step);
    case 'link':
      return putSymlink(tx, group, daemon, step, entry);
    case 'mkdir':
      return putDirectory(tx, group, daemon, step, entry);
    case 'remove':
      if (step.former && entry) addFormer(tx, entry, toHex(step.former));
      if (entry) removeInFolder(tx, entry, daemon.user);
  }
}

/**
 * Removes an entry. A directory gets an event, so that Undo can restore it. It needs none if it goes together with its
 * contents, because undoing their deletion brings it back.
 */
function removeInFolder(tx: Transaction, entry: Entry, user: User): void {
  const { state } = tx;
  const hasRow =
    entry.kind === 'directory' &&
    state.version >= RULES_SINCE.contentlessEvents &&
    !state.spans.wasChangedBelow(entry, state.stamp.by, state.now - SAME_DELETION_MS_MAX);
  dropEntry(tx, entry, user);
  if (hasRow)
    tx.emit({ type: 'directory_removed', ...wholeEntryFields(entry.group, entry.name, { user, entryCount: 1 }) });
}

function putSymlink(tx: Transaction, group: Group, daemon: Daemon, step: StepOf<'link'>, entry?: Entry): void {
  const { state } = tx;
  if (entry?.kind === 'link') {
    // Record that it had another target, or a reinstalled folder would make its outdated symlink a conflict copy.
    const past = step.target === entry.target ? entry.past : withPast(entry.past, NO_CONTENT);
    return touchEntry(state, entry, { target: step.target, origin: tx.index, past });
  }

  if (entry) dropEntry(tx, entry, daemon.user);
  const maker = defaultPublisher(group, daemon.user);
  createSymlink(state, state.entries.ensurePlace(group, step.path), step.target, maker);
}

function putDirectory(tx: Transaction, group: Group, daemon: Daemon, step: StepOf<'mkdir'>, entry?: Entry): void {
  const { state } = tx;
  // An implicit directory (origin 0) becomes explicit, so that it stays when it is emptied.
  if (entry?.kind === 'directory') return touchEntry(state, entry, { origin: entry.origin || tx.index });

  if (entry) dropEntry(tx, entry, daemon.user);
  const maker = defaultPublisher(group, daemon.user);
  createDirectory(state, state.entries.ensurePlace(group, step.path), { maker, origin: tx.index });

  for (const { path, hash } of step.former ?? []) {
    if (isBelow(path, step.path) && state.entries.at(group, path) === undefined)
      addToPast(state, state.entries.ensurePlace(group, path), hash ? toHex(hash) : NO_CONTENT);
  }
}

function addFormer({ state }: Transaction, entry: Entry, hash: string): void {
  markFound(state, entry, hash);
  addToPast(state, entry, hash);
}

function put(tx: Transaction, group: Group, daemon: Daemon, step: StepOf<'put'>): File {
  const file = putVersion(tx, group, daemon, step);
  markFound(tx.state, file, file.content.manifestHash);
  if (step.former) addFormer(tx, file, toHex(step.former));
  // Only at this path: the editor may have missed a rename, and the file under its new name is then still lost.
  if (step.edited && hasLost(file.past, toHex(step.edited))) addToPast(tx.state, file, toHex(step.edited));

  addCompleteShare(tx, file, daemon);
  const twin = inheritHolders(tx, file);
  // If the daemon holds one twin, it holds all: walking them for each of many identical files would be quadratic.
  const hash = file.content.manifestHash;
  const lacksTwins = twin !== undefined && !twin.sharers.get(daemon)?.complete;
  if (lacksTwins || isReleasing(tx.state, group, daemon, hash))
    holdContent(tx, group, daemon, hash, { isFetch: false });
  return file;
}

/** Publishes the step's content without adding a holder. */
export function putVersion(tx: Transaction, group: Group, daemon: Daemon, step: StepOf<'put'>): File {
  const name = fileNameOfPath(step.path);
  const content = contentIn(step);
  const attributes = { mtime: step.mtime_ms, executable: step.executable };
  let file = tx.state.entries.file(group, name);
  if (file === undefined) {
    const publisher = publisherOf(group, step, daemon.user);
    file = publish(tx, group, name, content, daemon.user, { ...attributes, hidden: isHiddenName(name) }, publisher);
  } else if (file.content.manifestHash === content.manifestHash) {
    touch(tx, file, step);
  } else {
    const before = file;
    file = publishNextVersion(tx, file, content, daemon.user, file.publisher, { ...attributes, hidden: file.hidden });
    if (step.fallback) markFallback(tx.state, file, before, file.began);
    emitVersionEvent(tx, 'file_replaced', file, daemon.user);
    enforceVersionLimit(tx.state, file);
  }
  return file;
}

function touch({ state }: Transaction, file: File, step: { mtime_ms: number; executable: boolean }): void {
  touchEntry(state, file, { mtime: step.mtime_ms, executable: step.executable });
}

/** Applies a commit's holds, evictions and releases. @returns the indexes of the refused evictions. */
function applyHoldings(tx: Transaction, group: Group, daemon: Daemon, commit: Commit, publishers: Set<User>): number[] {
  const held = [...new Set(commit.hold.map(toHex))];
  const fetched = held.flatMap((hash) => holdContent(tx, group, daemon, hash, { isFetch: true }));
  emitFetches(tx, group, daemon.user, fetched);

  const kept = applyEvictions(tx, group, daemon, commit);
  applyReleases(tx, group, daemon, commit, publishers);
  return kept;
}

/** Releases each content that enough other daemons have. @returns the indexes of the refused evictions. */
function applyEvictions(tx: Transaction, group: Group, daemon: Daemon, { evict, proof, cursor }: Commit): number[] {
  const isAllowed = (hash: string, { others, by = [] }: Commit['evict'][number]): boolean => {
    if (!proof) return mayEvict(tx.state, group, daemon, hash, others);
    if (by.length === 0 && cursor && hasUnseenRetirement(tx.state, group, hash, cursor.revision)) return false;
    const confirmers = by.map((at) => proof.confirmers[at]);
    return isEvictionProven(tx.state, group, daemon, hash, others, { ...proof, confirmers });
  };

  const kept: number[] = [];
  // A content that is listed twice keeps its first verdict.
  const verdicts = new Map<string, boolean>();
  for (const [index, eviction] of evict.entries()) {
    const hash = toHex(eviction.hash);
    if (!verdicts.has(hash)) {
      verdicts.set(hash, isAllowed(hash, eviction));
      if (verdicts.get(hash)) releaseContent(tx, group, daemon, hash);
    }
    if (!verdicts.get(hash)) kept.push(index);
  }
  return kept;
}

/** Releases the contents that a folder no longer has. A file that loses its last copy may get an earlier version. */
function applyReleases(tx: Transaction, group: Group, daemon: Daemon, commit: Commit, publishers: Set<User>): void {
  const { state } = tx;
  const released = [...new Set(commit.release.map(toHex))];
  const fallsBack = commit.folder.mode === 'two-way' && !commit.ignored;
  const lastCopies = released.flatMap((hash) => releaseContent(tx, group, daemon, hash, fallsBack));
  if (!fallsBack) return;

  // A job decides about its own files, and one that is still adding a holder leaves none of them lost.
  const settled = released.filter(
    (hash) => !isReleasing(state, group, daemon, hash) && !hasHoldJob(state, group, hash),
  );
  // Since rules 4, a folder may report a content as gone after releasing it for another reason.
  const lost =
    state.version < RULES_SINCE.freshProof ? lastCopies : settled.flatMap((hash) => unheldWith(state, group, hash));

  // After all releases, so that no version is chosen that the same commit releases.
  for (const file of lost)
    if (!isProtectedFrom(file, daemon.user) && fallBack(tx, file, daemon.user)) publishers.add(file.publisher);
}

function wentBack(): MtError {
  return new MtError(
    'VERSION_CONFLICT',
    'The trackers went back to an earlier state, so the revisions of this commit no longer apply',
    'The folder compares itself with the group again.',
  );
}

function replacedGroup({ id }: Group): MtError {
  return new MtError(
    'NO_SUCH_GROUP',
    withCause(`The group ${id} was deleted, and another group has its name now`, 'group_ended', { group: id }),
    withCommand('To sync with the new one: ', `mt sync ${id} <directory>`),
  );
}
