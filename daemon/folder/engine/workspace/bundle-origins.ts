// Which bundle a file's content came from. The trackers know only the bundle's hash, so a purge of it would otherwise miss the files of a
// bundle that was edited here: they would stay in the archive, or be published one by one.

import { hashBytesOf } from '../../ports/trackers.ts';
import type { Workspace } from './workspace.ts';

/** A bundle's directory has changed, so its files become entries of their own. */
export function noteBundleOrigins({ contents }: Workspace, bundle: string): void {
  // A bundle that is its own origin has been noted.
  if (contents.originOf(bundle) !== null) return;
  const files = contents.members(bundle).flatMap(([, kind, hash]) => (kind === 'file' ? hash : []));
  if (files.length > 0) contents.setOrigin([bundle, ...files], bundle);
}

/** Those of the contents that came from a purged bundle, and that the group does not know by themselves. @throws MtError */
export async function inPurgedBundles(
  { contents, trackers }: Workspace,
  hashes: readonly string[],
): Promise<Set<string>> {
  const members = hashes.filter((hash) => contents.originOf(hash) !== null);
  if (members.length === 0) return new Set();
  const verdicts = await trackers.checkPurged(
    members.map((hash) => ({ path: null, hash: hashBytesOf(contents.originOf(hash)!) })),
  );
  const { retired_at, pinned } = await trackers.checkContents(members.map(hashBytesOf));
  return new Set(members.filter((_, index) => verdicts[index]!.purged && retired_at[index] === 0 && !pinned[index]));
}

/** Whether one of the bundle's files may have been purged, after another member unpacked the bundle. @throws MtError */
export async function hasPurgedMember({ contents, trackers }: Workspace, bundle: string): Promise<boolean> {
  const files = contents.members(bundle).filter(([, kind, , size]) => kind === 'file' && size > 0);
  const items = files.map(([, , hash]) => ({ path: null, hash: hashBytesOf(hash) }));
  return (await trackers.checkPurged(items, true)).some(({ purged }) => purged);
}

/** Those of the contents that came from a bundle in a snapshot. @throws MtError */
export async function inPinnedBundles(
  { contents, trackers }: Workspace,
  hashes: readonly string[],
): Promise<Set<string>> {
  const members = hashes.filter((hash) => contents.originOf(hash) !== null);
  if (members.length === 0) return new Set();
  const { pinned } = await trackers.checkContents(members.map((hash) => hashBytesOf(contents.originOf(hash)!)));
  return new Set(members.filter((_, index) => pinned[index]));
}
