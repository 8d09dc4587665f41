// Resolves a path for an app password: to the group's entry, the password's numbered file, or its staged files.
import { join, leafName, parentOf } from '../../../codec/group-path.ts';
import type { AppStat } from '../../../codec/tracker/app-rpc.ts';
import { hexOf } from '../../base/system/hex.ts';
import type { StagedFile } from '../spool/staging.ts';
import type { AppAccess } from './app.ts';
import type { StagedDescendants, StagedFiles } from './staged-files.ts';
import { stagedRootOf } from './staged-names.ts';

/**
 * A resolved path in the password's directory. Below a staged directory, `directory` is the entry that contains the
 * staged directory.
 */
export interface DavResource extends Omit<AppStat, 'may_write'> {
  readonly path: string;
  /** The path of `entry`. It differs from `path` for an alias. */
  readonly entryPath: string;
  /** The staged file at the path, which hides an entry of the same name. */
  readonly staged: StagedFile | undefined;
  /** The staged files below the path. Empty unless this is a staged directory. */
  readonly below: StagedDescendants;
}

/** Resolves a WebDAV path to the group's entry, an add-only upload's alias, or staged files. */
export async function findResource(app: AppAccess, files: StagedFiles, path: string): Promise<DavResource> {
  const stat = await app.stat(path);
  const root = stagedRootOf(app, path);
  const { directory } = root === null || root === path ? stat : await app.stat(root);
  const staged = files.at(directory, path);
  const below = root === null || directory === null ? new Map() : files.below(files.keyOf(directory, path));
  const place = { ...stat, path, entryPath: path, directory, staged, below };
  if (staged) return { ...place, entry: null };
  const alias = app.view.add && stat.directory !== null && app.aliases.get(stat.directory, leafName(path));
  if (!alias) return place;
  const entryPath = join(parentOf(path), alias.stored);
  const { entry } = await app.stat(entryPath);
  return entry?.hash && hexOf(entry.hash) === alias.hash ? { ...place, entry, entryPath } : place;
}

/** Reports whether a WebDAV path has a published entry, a staged file, or staged files below it. */
export function exists({ entry, staged, below }: DavResource): boolean {
  return entry !== null || staged !== undefined || below.size > 0;
}

/** Reports whether a WebDAV path is a plain file or does not exist. */
export function isFileOrFree({ entry, below }: DavResource): boolean {
  return (entry?.kind ?? 'file') === 'file' && below.size === 0;
}
