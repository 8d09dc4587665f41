// What `mt server status` and `mt server bucket` ask of the keeper.
import { type BucketApi, LISTED_CONTENTS_MAX } from '../../../codec/control/bucket.ts';
import { MtError, withCommand } from '../../../codec/errors.ts';
import type { BucketStatus } from '../../../codec/tracker/bucket-status.ts';
import type { Result } from '../../../codec/wire/rpc.ts';
import {
  type Content,
  type ContentState,
  type Selection,
  type Standing,
  sumOf,
  type Totals,
} from '../index/contents.ts';
import type { Keeper } from './keeper.ts';
import type { DirectoryContext } from './ports.ts';
import { withPaths } from './review.ts';

type Files = Result<BucketApi, 'bucket_forget'>['files'];

/** The status names this many of the versions that stop a sweep. */
const UNREADABLE_MAX = 10;
const IN_BUCKET = ['stored', 'away'] as const;

/** Reads the status from the index alone. */
export function statusOf(keeper: Keeper): Omit<Result<BucketApi, 'bucket_status'>, 'address' | 'only_here'> {
  const running = keeper.groups().map(({ context }) => context);
  const ended = keeper.ended();
  const stored = totalsOf([...running, ...ended], ['stored']);
  const unstored = totalsOf(running, ['wanted', 'unsure', 'deleting'], ['current']).count;
  // Work that has no row yet counts as one content for each group.
  const behind = keeper.groups().filter(({ reporter }) => reporter.isBehind).length + Number(!keeper.knowsGroups);
  const leftovers = ended.flatMap(({ group }) => {
    const { count, size } = group.contents.totals(IN_BUCKET);
    const { identity } = group.progress;
    return identity && count > 0 ? { group_id: identity.groupId, size } : [];
  });
  return {
    is_owner: keeper.owner.isOwner,
    contents: stored.count,
    size: [...running, ...ended].reduce((sum, { group }) => sum + group.size, 0),
    groups: running.flatMap(({ group }) => {
      const { identity } = group.progress;
      return identity ? { group_id: identity.groupId, size: group.size } : [];
    }),
    pending: Math.max(unstored, behind),
    is_uploading: keeper.health.isUploading,
    unlisted: totalsOf(running, IN_BUCKET, ['unlisted']).count,
    damaged: totalsOf(running, ['away']).count,
    unreadable: [...running, ...ended]
      .flatMap((context) => unreadableOf(context, ended.includes(context)))
      .slice(0, UNREADABLE_MAX),
    leftovers,
    checked_at: keeper.checkedAtMs,
    full_check_days: keeper.fullScrubDays(stored),
    problem: keeper.health.problem ?? keeper.groups().find(({ uploads }) => uploads.refusal)?.uploads.refusal ?? null,
  };
}

/** @throws MtError */
export async function check(
  keeper: Keeper,
  { isAll, signal }: { isAll: boolean; signal: AbortSignal },
  onProgress: (progress: { done: number; total: number }) => void,
): Promise<Result<BucketApi, 'bucket_check'>> {
  await keeper.withGroups(async () => {});
  const read = { count: 0, size: 0 };
  await keeper.check(isAll, signal, ({ size }, total) => {
    read.count++;
    read.size += size;
    onProgress({ done: read.count, total: Math.max(total, read.count) });
  });

  const running = keeper.groups().map(({ context }) => context);
  const unfinished = unfinishedStoppersOf(running, () => true);
  return {
    contents: totalsOf(running, IN_BUCKET).count,
    read: read.count,
    read_size: read.size,
    damaged: totalsOf(running, ['away']).count + unfinished.length,
    files: [...(await listFiles(running, 'away')), ...unfinished].slice(0, LISTED_CONTENTS_MAX),
  };
}

/**
 * Deletes the contents of the ended groups of one name or, with null, the unlisted contents of the others. An outage,
 * or a sweep that waits, only delays that. @throws MtError
 */
export function forget(
  keeper: Keeper,
  { groupId, createdAtMs, isDryRun }: { groupId: string | null; createdAtMs?: number | undefined; isDryRun: boolean },
): Promise<Result<BucketApi, 'bucket_forget'>> {
  return keeper.withGroups(async () => {
    const running = groupId === null ? keeper.groups() : [];
    const ended = keeper
      .ended()
      .filter(({ group }) => groupId !== null && group.progress.identity?.groupId === groupId)
      .filter(({ group }) => createdAtMs === undefined || group.progress.identity!.createdAtMs === createdAtMs);
    if (groupId !== null && ended.length === 0) throw notEnded(groupId, keeper.group(groupId) !== undefined);
    if (!isDryRun) await keeper.requireMayDelete();
    // A content may have become known since the last review.
    for (const group of running) await group.runRound(() => group.context.group.save({ reviewedAtMs: null }));

    const contexts = [...ended, ...running.map(({ context }) => context)];
    const selection = groupId === null ? 'unlisted' : 'all';
    const whole = totalsOf(contexts, IN_BUCKET, groupId === null ? ['unlisted'] : undefined);
    const unfinished = unfinishedStoppersOf(contexts, ({ standing }) => groupId !== null || standing === 'unlisted');
    const { count, size } = sumOf([whole, ...unfinished.map((file) => ({ count: 1, size: file.size }))]);
    const files = [...(await listFiles(contexts, selection)), ...unfinished].slice(0, LISTED_CONTENTS_MAX);
    const result = { contents: count, size, files };
    if (isDryRun) return result;

    for (const context of ended) markForgotten(context, selection);
    for (const group of running) await group.runRound(() => markForgotten(group.context, selection));
    for (const group of running) await group.runSweeps();
    await keeper.destroyEnded();
    const isPending = contexts.some(({ group }) => group.contents.hasUndeleted('forgotten'));
    return isPending ? { ...result, is_pending: true } : result;
  });
}

function markForgotten({ index, group: { contents } }: DirectoryContext, selection: Selection): void {
  for (const page of contents.pages(selection)) {
    index.transaction(() => {
      for (const content of page) contents.update(content, { intent: 'forgotten' });
    });
  }
}

async function listFiles(contexts: readonly DirectoryContext[], selection: Selection): Promise<Files> {
  const files: Files = [];
  for (const context of contexts) {
    const [page = []] = context.group.contents.pages(selection, 0, LISTED_CONTENTS_MAX - files.length);
    const inBucket = page.filter(({ state }) => state === 'stored' || state === 'away');
    const group_id = context.group.progress.identity?.groupId ?? null;
    for (const { path, size } of await withPaths(context, inBucket)) files.push({ group_id, path, size });
  }
  return files;
}

/** Returns the versions whose unreadable head has stopped a sweep. */
function stoppersOf({ group: { contents, families } }: DirectoryContext, limit: number): Content[] {
  return families.stoppers(limit).flatMap((hash) => contents.get(hash) ?? []);
}

function unreadableOf(context: DirectoryContext, hasEnded: boolean): BucketStatus['unreadable'] {
  const standings = { new: 'earlier', retired: 'earlier', current: 'current', unlisted: 'unlisted' } as const;
  return stoppersOf(context, UNREADABLE_MAX).map(({ size, versionAtMs, standing }) => ({
    group_id: context.group.progress.identity?.groupId ?? null,
    size,
    saved_at: versionAtMs === null ? null : Math.max(0, Math.floor(versionAtMs)),
    standing: hasEnded ? 'left' : standings[standing],
  }));
}

/** Lists the versions that stop a sweep and were never found whole, since no total counts them. */
function unfinishedStoppersOf(contexts: readonly DirectoryContext[], isSelected: (content: Content) => boolean): Files {
  return contexts.flatMap((context) => {
    const group_id = context.group.progress.identity?.groupId ?? null;
    return stoppersOf(context, LISTED_CONTENTS_MAX)
      .filter((content) => (content.state === 'wanted' || content.state === 'unsure') && isSelected(content))
      .map(({ path, size }) => ({ group_id, path, size }));
  });
}

function totalsOf(
  contexts: readonly DirectoryContext[],
  states: readonly ContentState[],
  standings?: readonly Standing[],
): Totals {
  return sumOf(contexts.map(({ group }) => group.contents.totals(states, standings)));
}

function notEnded(groupId: string, isStored: boolean): MtError {
  if (!isStored) {
    const advice = withCommand('The groups that it has left are named by: ', 'mt server status');
    return new MtError('NO_SUCH_GROUP', `The bucket has nothing of a group ${groupId}`, advice);
  }
  const advice = withCommand('Its owner can end that with: ', `mt store ${groupId} off`);
  return new MtError('INVALID_ARGUMENT', `The server still stores ${groupId}`, advice);
}
