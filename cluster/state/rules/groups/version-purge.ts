// Purging the earlier versions of a file that stays. The versions are deleted, and the table `purges` records their
// contents, as in purge.ts. The spans stay, so that a rewind finds a version without content, and not a time without
// the file.
import { MtError } from '../../../../codec/errors.ts';
import { changedSincePreview } from '../../../../codec/tracker/version-purge-rpc.ts';
import type { Rules, Transaction } from '../../access/transaction.ts';
import { fromHex } from '../../base/bytes.ts';
import type { Actor } from '../../log/types.ts';
import type { File } from '../../model/entry.ts';
import type { Daemon, Group } from '../../model/records.ts';
import type { Span } from '../../model/spans.ts';
import { filesWith, type State } from '../../model/state.ts';
import { changeTree } from '../../model/tree-records.ts';
import { removedField } from '../../queries/authors.ts';
import { makeAvailabilityOf } from '../../queries/availability.ts';
import { completeHolders } from '../../queries/counted-copies.ts';
import { earlierNamesOf, itemCandidatesOf, requirePurgeableItems, wholeItemsOf } from '../../queries/purge-items.ts';
import { isUsed, pathOfSpan } from '../../queries/purge-plan.ts';
import { allPiecesServable, type ParamsOf, requireMemberIn } from '../../queries/queries.ts';
import { hasLeftover } from '../../queries/store-queries.ts';
import { planVersionPurge, type VersionPurgePlan } from '../../queries/version-purge-plan.ts';
import { editsInPlace, mayConfirm } from '../../tree/confirmers.ts';
import { linksEndedBy } from '../../tree/link-losses.ts';
import { deleteVersion, eventFileFields, mayBeHalfSaved, ownEarlierVersions } from '../../tree/versions.ts';
import { requireCallerInGroup } from '../files/files.ts';
import { revokePurgedLinks } from '../gateway/links.ts';

/** The most other paths that a preview names. With the longest paths they still fit a frame. */
const KEPT_LISTED_MAX = 30;

export const versionPurgeRules = {
  purge_versions(tx, payload) {
    const { state } = tx;
    const { daemon, group } = requireCallerInGroup(tx, payload.group_id);
    const plan = planVersionPurge(state, group, daemon.user, payload);
    const { current, purged, oldestKept } = plan;
    const { revision, versions } = payload.expect;
    if (revision !== current.pathRevision || versions !== purged.length) throw changedSincePreview(current.path);
    if (mayBeHalfSaved(current, tx.now)) {
      const message = `Nothing was purged, because an app has just emptied "${current.path}", and may still be saving it`;
      throw new MtError('NEEDS_ATTENTION', message, 'Try again in a minute.');
    }
    const bundles = requirePurgeableItems(state, group, payload.items).filter(({ path }) => path !== current.path);
    if (oldestKept === null) return;

    changeTree(state, group.tree!, { revision: tx.index, purged: tx.index });
    const spans = [...plan.spans, ...bundles.flatMap((bundle) => spansOfVersion(state, bundle))];
    for (const version of [...purged, ...bundles]) deleteVersion(state, version);
    recordContents(tx, plan, { versions: [...purged, ...bundles], spans });
    for (const fileClass of payload.file_classes) state.purges.addFileClass(group, fileClass);
    state.purges.addCutoff(current, oldestKept.publishedAt);

    // A new epoch invalidates the tickets for the purged contents.
    state.setEpoch(group, tx.index);
    tx.emit({ type: 'path_purged', ...eventFileFields(current), user_id: daemon.user.id, version: oldestKept.version });
    tx.emit({ type: 'contents_purged', group_id: group.id });
    revokePurgedLinks(tx, group, null, spans);
  },
} satisfies Partial<Rules>;

function spansOfVersion(state: State, version: File): Span[] {
  return state.spans.at(version).filter(({ hash }) => hash === version.content.manifestHash);
}

/** Records the purged contents under each of their paths, except those that another path still has. */
function recordContents(
  { state }: Transaction,
  { current, prefixes }: VersionPurgePlan,
  { versions, spans }: { readonly versions: readonly File[]; readonly spans: readonly Span[] },
): void {
  const { group } = current;
  const contents = [
    ...versions.map(({ content, path }) => ({ hash: content.manifestHash, path })),
    ...spans.map((span) => ({ hash: span.hash, path: pathOfSpan(state, span) })),
  ];
  for (const { hash, path } of contents) if (!isUsed(state, group, hash)) state.purges.add(group, hash, path);
  for (const prefix of prefixes) state.purges.add(group, prefix, current.path);
}

/** Returns which versions a purge would delete, what would stay, and who could confirm the current version. */
export function previewVersionPurge(
  state: State,
  actor: Actor,
  params: ParamsOf<'preview_purge_versions'>,
  servablePiecesOf = allPiecesServable,
) {
  const { daemon, group } = requireMemberIn(state, actor, params.group_id);
  const { current, earlier, purged, oldestKept, spans } = planVersionPurge(state, group, daemon.user, params);
  const { path } = current;
  const availabilityOf = makeAvailabilityOf(servablePiecesOf);

  const describe = ({ version, content, by, publishedAt: at, began }: File) => ({
    version,
    size: content.size,
    user_id: by,
    ...removedField(state, by, { at, log_index: began }),
    at,
  });
  const own = new Set(ownEarlierVersions(state, current).map(({ retired }) => retired));
  const staying = [current, ...earlier.flatMap(({ file, stays_for }) => (stays_for === null ? [] : file))];

  // A displaced directory may have a deleted file of this very path.
  const isElsewhere = ({ dir, leaf }: File): boolean => dir !== current.dir || leaf !== current.leaf;
  const kept = purged.flatMap(({ version, content }) => {
    // An empty file reveals nothing.
    const twin = content.size > 0 && filesWith(state, group, content.manifestHash).find(isElsewhere);
    return twin ? { version, used_by: twin.path, current: twin.retired === 0 } : [];
  });

  // The file's first contents may be inside the bundle from which it was unpacked, under any name that it has had.
  const formerPaths = state.spans.allOfEntry(group, current.id).map((span) => ({ path: pathOfSpan(state, span) }));
  const names = oldestKept === null ? [] : [path, ...earlierNamesOf(formerPaths, path)];
  const items = names.flatMap((name) => itemCandidatesOf(state, group, name, availabilityOf));

  const keepers = completeHolders(current.sharers).filter((holder) => isKeeper(state, group, holder));
  return {
    revision: current.pathRevision,
    current: describe(current),
    hash: fromHex(current.content.manifestHash),
    earlier: earlier
      .map(({ file, ...outcome }) => ({ ...describe(file), of_deleted_file: !own.has(file.retired), ...outcome }))
      .reverse(),
    staying_sha1s: [...new Set(staying.map(({ content }) => content.sha1))],
    kept: kept.slice(0, KEPT_LISTED_MAX),
    ended_links: [...linksEndedBy(state, group, spans)].map(({ terms }) => ({
      link_id: terms.id,
      user_id: terms.maker.id,
    })),
    items: items.filter(({ is_current }) => !is_current),
    whole_items: wholeItemsOf({ path, versions: purged, spans: [] }, availabilityOf),
    keepers: keepers.map(({ fingerprint }) => fingerprint),
    is_keeper: keepers.includes(daemon),
    has_leftover: hasLeftover(group),
  };
}

/** Reports whether the daemon is the store or a keeper, whose copies no user edits. */
function isKeeper(state: State, group: Group, daemon: Daemon): boolean {
  return mayConfirm(state, group, daemon) && !editsInPlace(daemon, group);
}
