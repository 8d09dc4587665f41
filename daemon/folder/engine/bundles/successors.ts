// Distinguishes a directory unpacked from a bundle from one that only has a removed bundle's name. The feed shows both
// as a new entry, so the trackers are queried for the time of the bundle's removal.
import { isUnpackedOnBoth, type Row } from '../../core/entries.ts';
import { type FolderTrackers, hashBytesOf } from '../../ports/trackers.ts';
import { markAsFormer } from '../workspace/former-directories.ts';
import type { Workspace } from '../workspace/workspace.ts';

/**
 * The relation of a directory to the bundle that had its name. `unknown`: the trackers have forgotten the bundle, or
 * another path has kept it for longer.
 */
type Successor = 'unpacked' | 'other' | 'unknown';

/** Classifies, by path, the rows whose bundle is a directory both here and in the group. @throws MtError */
export async function bundleSuccessorsOf(
  { disk, trackers }: Workspace,
  all: readonly Row[],
): Promise<Map<string, Successor>> {
  const rows = all.filter(isUnpackedOnBoth);
  const successors = new Map<string, Successor>();
  if (rows.length === 0) return successors;
  disk.release();
  const { retired_at } = await trackers.checkContents(rows.map(({ base }) => hashBytesOf(base!.local.content)));
  for (const [index, { path, remote }] of rows.entries()) {
    successors.set(path, await successorOf(trackers, remote!.began, retired_at[index]!));
  }
  return successors;
}

/**
 * Classifies a directory by its first revision: an unpacking removes the bundle and creates the directory in one
 * commit.
 */
async function successorOf(trackers: FolderTrackers, began: number, endedAtMs: number | null): Promise<Successor> {
  const ended = endedAtMs && (await trackers.revisionAt(endedAtMs));
  if (!ended) return 'unknown';
  if (began > ended) return 'other';
  return began > (await trackers.revisionAt(endedAtMs - 1)) ? 'unpacked' : 'unknown';
}

/**
 * Marks the edited bundles whose name another directory has taken, so that the user's changes do not appear in a public
 * link to that directory. Call it before the rows are reconciled.
 * @throws MtError
 */
export async function noteSucceededBundles(workspace: Workspace, rows: readonly Row[]): Promise<void> {
  for (const [path, successor] of await bundleSuccessorsOf(workspace, rows))
    if (successor !== 'unpacked') markAsFormer(workspace, path);
}
