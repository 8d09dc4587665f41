// Compares contents with the trackers, and records each one's standing and the intent to delete it.
import { forEachConcurrently } from '../../base/system/concurrently.ts';
import { listingOf, VERSIONS_PER_FILE_MAX } from '../../folder/core/retention.ts';
import { hashBytesOf } from '../../folder/ports/trackers.ts';
import { type Content, PAGE_ROWS } from '../index/contents.ts';
import { type Facts, judge, withThinning } from '../plan/verdict.ts';
import { readVersions } from './feed.ts';
import { markAwayIfLoss } from './marks.ts';
import { type DirectoryContext, type GroupContext, retentionOf } from './ports.ts';
import { hashesOf } from './reporter.ts';

export const REQUESTS_AT_ONCE = 32;

/** Reviews the whole group, which finds what has expired or was purged. @throws MtError */
export async function reviewAll(context: GroupContext): Promise<void> {
  const { group, ports } = context;
  await readVersions(context);
  for (const page of group.contents.pages('all')) await review(context, page);
  for (const path of group.contents.crowdedPaths(VERSIONS_PER_FILE_MAX)) {
    const versions = group.contents.at(path, 'retired');
    record(context, versions, withThinning(versions, await readFacts(context, versions), ports.clock.lowerBoundMs()));
  }
  group.save({ reviewedAtMs: ports.clock.wallMs() });
}

/** @throws MtError */
export async function review(context: GroupContext, contents: readonly Content[]): Promise<void> {
  record(context, contents, await readFacts(context, contents));
}

async function readFacts(context: GroupContext, contents: readonly Content[]): Promise<Facts[]> {
  const { trackers, group, ports } = context;
  const facts: Facts[] = [];
  for (let start = 0; start < contents.length; start += PAGE_ROWS) {
    const page = contents.slice(start, start + PAGE_ROWS);
    const { retired_at, pinned, lost } = await trackers.checkContents(hashesOf(page));

    // Only a content that the trackers no longer know can have been purged.
    const unknown = await withPaths(
      context,
      page.filter((_, index) => retired_at[index] === 0),
    );
    const items = unknown.map(({ path, hash }) => ({ path, hash: hashBytesOf(hash) }));
    const verdicts = group.progress.purged > 0 ? await trackers.checkPurged(items) : [];
    const purges = new Map(unknown.map(({ hash }, index) => [hash, verdicts[index]]));

    for (const [index, { hash }] of page.entries()) {
      const listing = listingOf(retired_at[index]);
      const isRevived = listing.state === 'retired' && ports.isRevived(hash, listing.atMs);
      facts.push({ listing, isRevived, isPinned: pinned[index]!, isLost: lost[index]!, purge: purges.get(hash) });
    }
  }
  return facts;
}

function record({ index, group: { contents }, ports }: GroupContext, all: readonly Content[], facts: Facts[]): void {
  const retention = retentionOf(ports);
  index.transaction(() => {
    for (const [at, { hash }] of all.entries()) {
      const content = contents.get(hash);
      if (!content) continue;
      const verdict = judge(content, facts[at]!, retention);
      const isLost = facts[at]!.isLost && content.state !== 'stored' ? 1 : 0;
      // A deletion that has begun goes on. Without an intent the content is stored again afterwards.
      const isGone = content.state === 'deleting' && facts[at]!.listing.state !== 'current';
      const intent = isGone ? (content.intent ?? verdict.intent) : verdict.intent;
      // The eviction may have been applied, or the trackers have learned of the content since its claim.
      const isSpared = content.intent !== null && intent === null;
      const isListed = content.standing === 'unlisted' && verdict.standing !== 'unlisted';
      const isUncounted = facts[at]!.isLost && facts[at]!.listing.state !== 'unknown' && content.state === 'stored';
      const isClaimDue = isSpared || isListed || isUncounted ? 1 : content.isClaimDue;

      const change = { ...verdict, intent, isLost, isClaimDue, isReviewDue: 0 } as const;
      if (Object.entries(change).some(([name, value]) => content[name as keyof Content] !== value))
        contents.update(content, change);
    }
  });
}

/**
 * Returns the contents with their paths. Those that only a listing has shown get them from their trailers.
 * One that cannot be read now stays without, so that it does not stop its group.
 */
export async function withPaths(context: DirectoryContext, contents: readonly Content[]): Promise<Content[]> {
  const { group, objects, signal } = context;
  const nameless = contents.filter(({ path, state }) => path === null && (state === 'stored' || state === 'away'));
  await forEachConcurrently(nameless, REQUESTS_AT_ONCE, async (content) => {
    try {
      const { path, versionAtMs, group: identity } = await objects.trailer(content, signal);
      group.contents.update(content, { path, versionAtMs });
      if (group.progress.identity === null) group.save({ identity });
    } catch (error) {
      if (!markAwayIfLoss(context, content, error)) throw error;
    }
  }).catch(() => signal.throwIfAborted());
  return contents.map((content) => group.contents.get(content.hash) ?? content);
}
