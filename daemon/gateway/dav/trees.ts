// The virtual trees that WebDAV clients see: an app password's view, and the list of groups.
import type { FileTree, TreeNode } from '../../../codec/content/file-tree.ts';
import { isBelow, join, leafName, parentOf } from '../../../codec/group-path.ts';
import type { StagedFile } from '../spool/staging.ts';
import { AliasedListing } from './aliases.ts';
import type { AppAccess } from './app.ts';
import { notFoundError } from './refusals.ts';
import { findResource } from './resources.ts';
import { isStagedNode, type StagedFiles, stagedNodeOf } from './staged-files.ts';
import { isBackupName } from './staged-names.ts';

/**
 * Returns the group as an app password sees it: the password's directory with its staged files and aliases. Each
 * ancestor lists only the next directory on the path, because GNOME and Windows walk the whole URL. The tree serves one
 * request, which lists one directory.
 */
export function treeOfApp(app: AppAccess, files: StagedFiles): FileTree {
  const group = app.tree();
  const childAbove = (groupPath: string): string => {
    const root = app.roots.find((candidate) => isBelow(candidate, groupPath));
    if (root === undefined) throw notFoundError();
    return join(groupPath, root.split('/')[groupPath === '' ? 0 : groupPath.split('/').length]!);
  };

  let aliased: AliasedListing | undefined;
  return {
    async find(groupPath, signal) {
      const path = app.pathOf(groupPath);
      if (path === null) return directoryAt(parentOf(childAbove(groupPath)));

      // Only these cases can involve a staged file or an alias, so the others skip the lookup.
      const resource =
        path !== '' && (app.view.add || files.kindOf(path) || isBackupName(path))
          ? await findResource(app, files, path)
          : null;
      if (resource?.staged) return stagedNodeOf(resource.staged, groupPath);
      if (resource?.below.size) return directoryAt(groupPath);
      return { ...(await group.find(resource?.entryPath ?? path, signal)), path: groupPath };
    },

    async list(groupPath, cursor, signal) {
      const path = app.pathOf(groupPath);
      if (path === null) return { nodes: [directoryAt(childAbove(groupPath))], next: null };

      const resource = app.view.add || files.all().length > 0 ? await findResource(app, files, path) : null;
      const id = resource?.entry?.id;
      const staged = childrenAmong(
        [...(resource?.below ?? []), ...(id === undefined ? [] : files.below(id))],
        groupPath,
      );
      // The directory exists only in the paths of staged files.
      if (resource?.below.size && id === undefined) return { nodes: [...staged.values()], next: null };

      const { nodes, next } = await group.list(path, cursor, signal);
      aliased ??= new AliasedListing(id === undefined ? [] : app.aliases.listIn(id));
      const published = aliased
        .page(nodes, next === null)
        .filter((node) => !staged.has(leafName(node.path)))
        .map((node) => ({ ...node, path: join(groupPath, leafName(node.path)) }));
      // A staged file hides the published one of its name, and is listed on the last page.
      return { nodes: [...published, ...(next === null ? staged.values() : [])], next };
    },
    read: (file, ...rest) => (isStagedNode(file) ? files : group).read(file, ...rest),
  };
}

/** Returns a tree whose root lists these directories. */
export function treeOfDirectories(names: readonly string[]): FileTree {
  const none = () => Promise.reject(notFoundError());
  return {
    find: async (path) => (path === '' ? directoryAt('') : none()),
    list: async () => ({ nodes: names.map(directoryAt), next: null }),
    read: none,
  };
}

/** Returns a directory's staged children, by name. @param below the staged descendants, by relative path. */
function childrenAmong(below: readonly [string, StagedFile][], groupPath: string): Map<string, TreeNode> {
  const children = new Map<string, TreeNode>();
  for (const [relative, staged] of below) {
    const name = relative.split('/', 1)[0]!;
    const path = join(groupPath, name);
    if (name !== '') children.set(name, name === relative ? stagedNodeOf(staged, path) : directoryAt(path));
  }
  return children;
}

function directoryAt(path: string): TreeNode {
  return { kind: 'directory', path, changed_at: 0 };
}
