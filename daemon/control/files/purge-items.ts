// Decides which earlier versions of items a purge takes, by reading their indexes. A version goes as a whole, so it
// stays while it has the only copy of another file.

import { createHash } from 'node:crypto';
import { withCause } from '../../../codec/causes/causes.ts';
import type { FileNode } from '../../../codec/content/file-tree.ts';
import type { ItemVersion } from '../../../codec/control/purge-api.ts';
import { isMtError, MtError, nullOn } from '../../../codec/errors.ts';
import { fileNameOfPath, isBelow, pathProblem } from '../../../codec/group-path.ts';
import { SMALL_FILE_BYTES_MAX, TREE_BYTES_MIN } from '../../../codec/limits.ts';
import { FILE_CLASS_COUNT, fileClassOf, type ItemCandidate, type WholeItem } from '../../../codec/tracker/purge-rpc.ts';
import { hexOf } from '../../base/system/hex.ts';
import type { CallSettings, TrackerClient } from '../../network/trackers/client.ts';
import { hashBytes } from '../../storage/disk/hash-bytes.ts';
import type { GroupTree } from '../../transfers/reader/group-tree.ts';
import { readStart } from '../base/group-lookups.ts';

/** Unrelated small files often have one size, so a purge reads this many for their hashes. */
const HASHED_FILES_MAX = 64;

export interface ItemReader {
  readonly client: TrackerClient;
  /** The group as it is now. */
  readonly tree: GroupTree;
  readonly groupId: string;
  readonly wait: CallSettings & { readonly signal: AbortSignal };
}

export interface JudgedItem extends ItemCandidate {
  /** Why the version stays without `with_item`; null if it goes. */
  readonly obstacle: ItemVersion['obstacle'];
  /** The snapshot's name, or the other file's path. */
  readonly needed_by: string | null;
}

/**
 * Returns the candidates that contain the purged path, or may.
 * @param stayingSha1s a version is no candidate if the path is a file with one of these contents, in hex.
 * @throws MtError FILE_EXISTS if an item's current version contains it.
 */
export async function judgeItems(
  reader: ItemReader,
  purged: string,
  candidates: readonly ItemCandidate[],
  stayingSha1s: ReadonlySet<string> = new Set(),
): Promise<JudgedItem[]> {
  const judged: JudgedItem[] = [];
  for (const same of Map.groupBy(candidates, ({ path, version }) => `${version} ${path}`).values()) {
    const item = same.find(({ is_earlier_name }) => !is_earlier_name) ?? same[0]!;
    const verdict = await judge(reader, purged, same, stayingSha1s).catch((error: unknown) => {
      if (!isMtError(error) || isMtError(error, 'FILE_EXISTS') || reader.wait.signal.aborted) throw error;
      return { obstacle: 'unreadable', needed_by: null } as const;
    });
    if (verdict && item.snapshot !== null) judged.push({ ...item, obstacle: 'snapshot', needed_by: item.snapshot });
    else if (verdict) judged.push({ ...item, ...verdict });
  }
  return judged;
}

/** Splits items' versions into those that a purge takes and those that stay, and describes all of them. */
export function sortItems(items: readonly JudgedItem[], withItem = false) {
  const stays = ({ obstacle, is_current }: JudgedItem): boolean =>
    obstacle !== null && (!withItem || is_current || obstacle === 'snapshot');
  const rows = items.map((item): ItemVersion => {
    const { path, version, obstacle, needed_by } = item;
    return { path, version, obstacle, needed_by, stays: stays(item) };
  });
  return { taken: items.filter((item) => !stays(item)), staying: items.filter(stays), rows };
}

/** Returns the classes of the files in these bundles. An unreadable one may have any file that fits into it. */
export async function fileClassesOf(
  reader: ItemReader,
  items: readonly (WholeItem | ItemCandidate)[],
): Promise<number[]> {
  const { tree, wait } = reader;
  const onError = (error: unknown): null => {
    if (!isMtError(error) || wait.signal.aborted) throw error;
    return null;
  };
  const classes = new Set<number>();
  let hashedCount = 0;
  for (const item of items) {
    const nodes = item.is_online ? await tree.nodesOfBundle(item, wait.signal).catch(onError) : null;
    const sizeMax = Math.min('size' in item ? item.size - TREE_BYTES_MIN : Infinity, FILE_CLASS_COUNT);
    if (nodes === null) for (let size = 1; size <= sizeMax; size++) classes.add(fileClassOf(size));

    for (const node of nodes ?? []) {
      if (node.kind !== 'file' || node.size === 0) continue;
      const isHashed = node.size <= SMALL_FILE_BYTES_MAX && hashedCount++ < HASHED_FILES_MAX;
      const bytes = isHashed ? await readStart(tree, node, node.size, wait.signal).catch(onError) : null;
      if (isHashed && bytes === null) hashedCount = HASHED_FILES_MAX;
      classes.add(fileClassOf(bytes ? hashBytes(bytes).hash : node.size));
    }
  }
  return [...classes];
}

/** @param same one version, with each path inside it that is purged. @returns null if it has none of them. */
async function judge(
  reader: ItemReader,
  purged: string,
  same: readonly ItemCandidate[],
  stayingSha1s: ReadonlySet<string>,
): Promise<Pick<JudgedItem, 'obstacle' | 'needed_by'> | null> {
  const { tree, groupId, wait } = reader;
  const item = same[0]!;
  if (!item.is_online) return { obstacle: 'unreadable', needed_by: null };
  const isPurged = ({ path }: { path: string }) => same.some(({ inner }) => path === inner || isBelow(path, inner));
  const nodes = await tree.nodesOfBundle(item, wait.signal);
  const [first, ...others] = nodes.filter(isPurged);
  if (first === undefined) return null;
  const mayStay = stayingSha1s.size > 0 && first.kind === 'file' && others.length === 0;
  if (mayStay && stayingSha1s.has(await sha1Of(reader, first))) return null;
  if (item.is_current) {
    const message = `"${purged}" is still in ${groupId}, inside "${item.path}", and only what was removed can be purged`;
    throw new MtError('FILE_EXISTS', withCause(message, 'purge_listed', { group: groupId, file: item.path }));
  }

  // The item's directory may have been renamed since.
  const homes = new Set([item.path]);
  if (purged.endsWith(`/${item.inner}`)) homes.add(purged.slice(0, -item.inner.length - 1));
  for (const node of item.snapshot === null ? nodes : []) {
    if (node.kind !== 'file' || node.size === 0 || isPurged(node)) continue;
    const paths = [...homes].map((home) => `${home}/${node.path}`);
    if (!(await hasOtherCopy(reader, node, paths))) return { obstacle: 'only_copy', needed_by: paths.at(-1)! };
  }
  return { obstacle: null, needed_by: null };
}

/** Reports whether a computer has the file's bytes as a version of one of these paths, or in a present item there. */
async function hasOtherCopy(reader: ItemReader, file: FileNode, paths: readonly string[]): Promise<boolean> {
  const { client, tree, groupId: group_id, wait } = reader;
  const sha1 = await sha1Of(reader, file);
  for (const path of paths.filter((candidate) => pathProblem(candidate) === null)) {
    const named = { group_id, file_name: fileNameOfPath(path) };
    const listed = await client.read('list_versions', named, wait).catch(nullOn('NO_SUCH_FILE'));
    if (listed?.versions.some((version) => version.copies > 0 && hexOf(version.sha1) === sha1)) return true;
    const now = await tree.find(path, wait.signal).catch(nullOn('NO_SUCH_FILE'));
    if (now?.kind === 'file' && now.size === file.size && (await sha1Of(reader, now)) === sha1) return true;
  }
  return false;
}

async function sha1Of({ tree, wait }: ItemReader, file: FileNode): Promise<string> {
  const hash = createHash('sha1');
  await tree.read(file, { first: 0, length: file.size }, async (bytes) => void hash.update(bytes), wait.signal);
  return hash.digest('hex');
}
