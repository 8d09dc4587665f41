// The versions of bundles that a purge may have to take. The trackers know no names inside a bundle, so a daemon reads
// the candidates' indexes, and names those that contain the purged path.
import { MtError } from '../../../codec/errors.ts';
import { isBelow, join, leafName, parentOf } from '../../../codec/group-path.ts';
import { getOrInsert } from '../../../codec/maps.ts';
import type { ItemCandidate, PurgedItem, WholeItem } from '../../../codec/tracker/purge-rpc.ts';
import { fromHex, toHex } from '../base/bytes.ts';
import { type File, unpackTime } from '../model/entry.ts';
import type { Group } from '../model/records.ts';
import { PLAIN_SHARE } from '../model/spans.ts';
import type { State } from '../model/state.ts';
import { isInSnapshot } from '../tree/confirmers.ts';
import type { AvailabilityOf } from './availability.ts';
import { findContentOutside, type PurgedPlace } from './purge-plan.ts';

/** The most earlier paths of one path that are examined. Each rename of a directory above it adds one. */
const FORMER_PATHS_MAX = 100;

/** Returns the versions of bundles above a path, or above where its directories were before they moved. */
export function itemCandidatesOf(
  state: State,
  group: Group,
  path: string,
  availabilityOf: AvailabilityOf,
): ItemCandidate[] {
  const candidates: ItemCandidate[] = [];
  for (const former of withFormerPaths(state, group, path)) {
    for (let above = parentOf(former); above !== ''; above = parentOf(above)) {
      // The present bundle contains only what is at the present path.
      for (const file of bundlesAt(state, group, above).filter(({ retired }) => retired !== 0 || former === path)) {
        const { manifestHash } = file.content;
        const twin = findContentOutside(state, group, manifestHash, above);
        candidates.push({
          path: above,
          hash: fromHex(manifestHash),
          version: file.version,
          inner: former.slice(above.length + 1),
          is_current: file.retired === 0,
          is_online: availabilityOf(file) === 'online',
          snapshot: snapshotWith(state, group, manifestHash),
          ...(twin && { twin: { used_by: twin.path, current: twin.retired === 0 } }),
        });
      }
    }
  }
  return candidates;
}

/**
 * Returns the bundles that files below a purged directory came from, before a directory at or below it moved.
 * @param candidatesOf as `itemCandidatesOf`. It runs once for each directory.
 */
export function candidatesBelow(
  root: string,
  files: readonly string[],
  candidatesOf: (path: string) => ItemCandidate[],
): ItemCandidate[] {
  const aboveRoot = new Set(candidatesOf(root).map(({ path }) => path));
  const isElsewhere = ({ path, is_current }: ItemCandidate): boolean =>
    !is_current && !aboveRoot.has(path) && path !== root && !isBelow(path, root);
  const byDirectory = new Map<string, string[]>();
  for (const path of files) if (isBelow(path, root)) getOrInsert(byDirectory, parentOf(path), () => []).push(path);
  return [...byDirectory.values()].flatMap((siblings) =>
    candidatesOf(siblings[0]!)
      .filter(isElsewhere)
      .flatMap((item) =>
        siblings.map((path) => ({ ...item, inner: join(parentOf(item.inner), leafName(path)), is_earlier_name: true })),
      ),
  );
}

/**
 * Returns the bundles among a purged place's versions. Of a single share that nobody has any more, only spans are left.
 * It counts as an unreadable bundle, unless they show that it was none.
 */
export function wholeItemsOf(
  { path, versions, spans }: Pick<PurgedPlace, 'path' | 'versions' | 'spans'>,
  availabilityOf: AvailabilityOf,
): WholeItem[] {
  if (versions.length === 0) {
    const shares = spans.filter(
      ({ hash, mtime, target }) => hash !== '' && unpackTime(mtime) === null && target !== PLAIN_SHARE,
    );
    return shares.map(({ hash, size }) => ({ path, hash: fromHex(hash), size, is_online: false }));
  }
  return versions
    .filter(({ treeSize }) => treeSize !== null)
    .map((file) => {
      const { manifestHash, size } = file.content;
      return { path, hash: fromHex(manifestHash), size, is_online: availabilityOf(file) === 'online' };
    });
}

/** Returns the earlier versions that a purge names. @throws MtError SNAPSHOT_EXISTS */
export function requirePurgeableItems(state: State, group: Group, items: readonly PurgedItem[]): File[] {
  const named = new Map(items.map(({ path, hash }) => [`${toHex(hash)} ${path}`, { path, hash: toHex(hash) }]));
  return [...named.values()].flatMap(({ path, hash }) => {
    const snapshot = snapshotWith(state, group, hash);
    if (snapshot !== null)
      throw new MtError('SNAPSHOT_EXISTS', `"${path}" is in the snapshot ${snapshot}, so it cannot be purged`);
    return bundlesAt(state, group, path).filter(
      ({ retired, content }) => retired !== 0 && content.manifestHash === hash,
    );
  });
}

/** Returns the paths that the purged entries had outside the purged path. */
export function earlierNamesOf(contents: readonly { readonly path: string }[], root: string): string[] {
  return [...new Set(contents.map(({ path }) => path))].filter((path) => path !== root && !isBelow(path, root));
}

function bundlesAt({ entries }: State, group: Group, path: string): File[] {
  const current = entries.at(group, path);
  const versions = entries.versions(entries.place(group, path)).filter(({ retired }) => retired !== 0);
  return [...versions, ...(current?.kind === 'file' ? [current as File] : [])].filter(
    ({ treeSize }) => treeSize !== null,
  );
}

function snapshotWith({ spans }: State, group: Group, hash: string): string | null {
  const pins = spans.pinsOf(group, hash);
  return group.tree?.snapshots.find((snapshot) => isInSnapshot(snapshot, [], pins))?.name ?? null;
}

function withFormerPaths({ entries, directories }: State, group: Group, path: string): Set<string> {
  const paths = new Set([path]);
  for (const known of paths) {
    for (let below = known; parentOf(below) !== ''; below = parentOf(below)) {
      const dir = entries.place(group, below)?.dir;
      const rest = leafName(below) + known.slice(below.length);
      for (const move of dir ? directories.moves.select('dir', 'dir = ? ORDER BY revision', dir.id) : []) {
        if (paths.size < FORMER_PATHS_MAX)
          paths.add(`${directories.get(move.old_parent).prefix}${move.old_name}/${rest}`);
      }
    }
  }
  return paths;
}
