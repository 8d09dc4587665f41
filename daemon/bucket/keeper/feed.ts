// Learns from the trackers which contents the group has: the current ones from the change feed, and the earlier ones
// from the listing of versions.

import { MtError } from '../../../codec/errors.ts';
import { fileNameOfPath, pathOfFileName } from '../../../codec/group-path.ts';
import { FILES_LISTED_MAX } from '../../../codec/limits.ts';
import type { Change } from '../../../codec/tracker/tree-rpc.ts';
import { hexOf } from '../../base/system/hex.ts';
import { listingOf } from '../../folder/core/retention.ts';
import type { ListedVersion } from '../../folder/ports/trackers.ts';
import { type Content, type ContentChange, NEVER } from '../index/contents.ts';
import { isRetained } from '../plan/verdict.ts';
import { type GroupContext, retentionOf } from './ports.ts';

/** Reads the feed to its end. @throws MtError */
export async function readFeed(context: GroupContext): Promise<void> {
  const { index, group, owner, trackers, identity, ports } = context;
  for (let after: string | null = null; ;) {
    const { epoch, joined, purged, revision: since, cursor } = group.progress;
    const page = await trackers.changes({ since, after, ...(cursor && { cursor }) });
    if (page.settings && page.settings.created_at !== identity.createdAtMs)
      throw new MtError('NO_SUCH_GROUP', `Another group has the name ${identity.groupId} now`);

    // After a restore or a new membership, the group may lack contents that nobody has deleted.
    const isRewound = page.epoch !== epoch || page.forked === true || page.revision < since;
    const isForgotten = isRewound || page.joined !== joined;
    if (isRewound && epoch !== null) owner.onRewound();
    const mustReload: boolean = (isForgotten && (since > 0 || after !== null)) || (since > 0 && page.horizon > since);
    index.transaction(() => {
      if (isForgotten) {
        group.contents.forgetStandings();
        group.contents.claimAll();
        group.save({ isDeclared: false, applied: 0 });
        if (group.progress.listingCount > 0) group.save({ surveyedWait: null });
      }
      if (isForgotten || mustReload || (page.purged ?? 0) !== purged) group.save({ reviewedAtMs: null });
      const next = { revision: page.revision, at: page.revision_at };
      group.save({ epoch: page.epoch, joined: page.joined, purged: page.purged ?? 0, cursor: next });
      if (mustReload) group.save({ revision: 0 });
      else for (const change of page.changes) applyChange(context, change, page.revision_at || ports.clock.wallMs());
    });
    after = mustReload ? null : page.next;
    if (mustReload) continue;

    // The feed has only each path's present state. A review that is due lists all versions anyway.
    const files = group.progress.reviewedAtMs === null ? [] : page.changes.filter(({ kind }) => kind !== 'directory');
    for (let start = 0; start < files.length; start += FILES_LISTED_MAX) {
      const names = files.slice(start, start + FILES_LISTED_MAX).map(({ path }) => fileNameOfPath(path));
      await readVersions(context, names);
    }
    if (after === null) return group.save({ revision: page.revision });
  }
}

function applyChange({ group: { contents }, ports }: GroupContext, change: Change, versionAtMs: number): void {
  const { path, size, revision } = change;
  const hash = change.hash && change.kind !== 'removed' ? hexOf(change.hash) : null;
  // The trackers may thin a replaced version before a review sees it. The review finds out if it has another path.
  for (const replaced of contents.at(path, 'current')) {
    const retiredAtMs = Math.max(ports.clock.wallMs(), versionAtMs);
    if (replaced.hash !== hash) contents.update(replaced, { standing: 'retired', retiredAtMs, isReviewDue: 1 });
  }
  if (hash === null) return;

  const known = contents.get(hash);
  const isPending = known !== undefined && known.state !== 'stored' && known.standing === 'current';
  contents.put(
    { hash, size },
    {
      ...wantedAgain(known),
      path,
      modifiedAtMs: change.mtime_ms,
      isExecutable: change.executable ? 1 : 0,
      isBundle: change.kind === 'bundle' ? 1 : 0,
      versionAtMs,
      revision: isPending ? Math.min(known.revision, revision) : revision,
      standing: 'current',
      retiredAtMs: null,
      // The trackers may have forgotten the content and its holders since the last reading.
      isClaimDue: known?.state === 'stored' || known?.isClaimDue ? 1 : 0,
    },
  );
}

/** Adds the retired versions that the store should have, and notes each claim that differs from the index. */
export async function readVersions(context: GroupContext, fileNames?: string[]): Promise<void> {
  for await (const page of context.trackers.listVersions(fileNames)) {
    context.index.transaction(() => {
      for (const version of page) applyVersion(context, version);
    });
  }
}

function applyVersion({ group, ports }: GroupContext, version: ListedVersion): void {
  const { contents } = group;
  const { hash, sizeBytes: size, isCurrent, isCounted, retiredAtMs } = version;
  const known = contents.get(hash);
  const path = pathOfFileName(version.fileName);
  const isWanted = isRetained(
    { listing: listingOf(retiredAtMs), isPinned: version.inSnapshot === true },
    retentionOf(ports),
  );

  if (known === undefined || known.path === null) {
    if (!known && !isCounted && (isCurrent || !isWanted)) return;
    const found: ContentChange = {
      path,
      isBundle: version.treeBytes > 0 ? 1 : 0,
      versionAtMs: retiredAtMs === null ? null : retiredAtMs - 1,
      revision: group.progress.applied + 1,
      isReviewDue: 1,
    };
    contents.put({ hash, size }, { ...found, ...(!known && isCounted && { state: 'unsure', hasObjects: 1 }) });
  } else if (known.state !== 'stored' && known.path !== path && (isCurrent || known.standing !== 'current')) {
    // A fetch needs a name under which the trackers locate the content.
    contents.update(known, { path });
  }

  if (known?.state === 'deleting' && isWanted) contents.update(known, { intent: null });
  // Only the bucket's response justifies a release: the index may be outdated, and a listing may have omitted it.
  if (known?.state === 'wanted' && isCounted) contents.update(known, { state: 'unsure', hasObjects: 1, dueAtMs: 0 });
  else if (known && isCounted !== (known.state === 'stored')) contents.update(known, { isClaimDue: 1, hasObjects: 1 });
  if (known?.standing === 'unlisted') contents.update(known, { isReviewDue: 1 });
}

/** Ends a content's intent and its backoff. A deletion or an attempt that has begun is finished first. */
function wantedAgain(known: Content | undefined): ContentChange {
  const keepsTime = known?.state === 'deleting' || known?.dueAtMs === NEVER;
  return { intent: null, isLost: 0, dueAtMs: keepsTime ? known.dueAtMs : 0 };
}
