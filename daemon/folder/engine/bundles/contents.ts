// Compares a bundle with its directory in a folder. An ignored entry that is not part of the bundle, such as an
// editor's swap file, does not change the bundle.
import { decodeTree } from '../../../../codec/content/tree.ts';
import { isBelow, join, leafName } from '../../../../codec/group-path.ts';
import { readTreeIndex } from '../../../storage/disk/tree/tree-index.ts';
import type { Local, Row } from '../../core/entries.ts';
import { isJunkName, PRIVATE_DIRECTORY } from '../../rules/ignore.ts';
import type { BundleMember } from '../database/contents.ts';
import type { Workspace } from '../workspace/workspace.ts';
import { bundleStamp, type StampOptions } from './stamp.ts';

type WorkspacePart = Pick<Workspace, 'contents' | 'disk' | 'policy' | 'record' | 'rules'>;

/** An ignored entry in a bundle's directory that the bundle does not have. */
export interface BundleExtra {
  readonly diskPath: string;
  readonly isDirectory: boolean;
}

/** Returns a bundle's entries, parents first. A file's content is '' until the bundle has been hashed file by file. */
export function membersOf({ contents }: WorkspacePart, hash: string): BundleMember[] {
  const members = contents.members(hash);
  const tree = members.length > 0 ? null : contents.get(hash)?.tree;
  if (!tree) return members;
  return decodeTree(readTreeIndex(tree).document).entries.map(({ path, kind, size }) => [
    path,
    kind === 'directory' ? kind : 'file',
    '',
    size,
    false,
  ]);
}

/** Returns a predicate for extras below `root`. In the archive there are none. */
export function extrasTest(
  workspace: WorkspacePart,
  root: string,
  hash: string,
): NonNullable<StampOptions['isLeftOut']> {
  if (isBelow(root, PRIVATE_DIRECTORY)) return () => false;
  // A folder serves its files, and continues its move, before its first round has set the policy.
  const rules = workspace.policy ?? workspace.rules();
  let names: Set<string> | undefined;
  return (diskPath, isDirectory) => {
    const isJunk = workspace.record.mode === 'receive' && isJunkName(leafName(diskPath), isDirectory);
    if (!isJunk && rules.ignoredBy(diskPath.normalize(), isDirectory) === null) return false;
    names ??= new Set(membersOf(workspace, hash).map(([inner]) => inner));
    return !names.has(diskPath.slice(root.length + 1).normalize());
  };
}

/**
 * Compares a bundle with its directory.
 * @returns the extras, or null if the bundle has changed.
 * @throws NodeJS.ErrnoException
 */
export function extrasIn(
  workspace: WorkspacePart,
  root: string,
  bundle: Local,
  onDirectory?: StampOptions['onDirectory'],
): BundleExtra[] | null {
  const isExtra = extrasTest(workspace, root, bundle.content);
  const extras: BundleExtra[] = [];
  const isLeftOut = (diskPath: string, isDirectory: boolean): boolean =>
    isExtra(diskPath, isDirectory) && extras.push({ diskPath, isDirectory }) > 0;
  return bundleStamp(workspace.disk, root, { isLeftOut, onDirectory }) === bundle.mtime ? extras : null;
}

/**
 * Reports whether an unchanged bundle that the group has unpacked, or replaced by a file, is to be treated as a
 * directory. Its ignored files then stay where they are, instead of moving to the archive with the whole. So is an
 * unpublished one with a purged file, so that only that file waits.
 */
export function mustUnpack(
  workspace: WorkspacePart,
  { path, base, remote, marks }: Row,
  extras: readonly BundleExtra[],
): boolean {
  if (!base && marks.purge?.isPart && marks.purge.waits) return true;
  if (base?.local.kind !== 'bundle' || !remote || remote.kind === 'bundle') return false;
  const isIgnored = ([inner, kind]: BundleMember): boolean =>
    workspace.policy.ignoredBy(join(path, inner), kind === 'directory') !== null;
  return extras.length > 0 || (remote.kind === 'directory' && membersOf(workspace, base.local.content).some(isIgnored));
}
