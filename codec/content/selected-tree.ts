// A tree that lists only a selection, so that its entries can be sent as one ZIP archive.
import { commonDirectoryOf, parentOf } from '../group-path.ts';
import { isWithin } from '../selection.ts';
import type { FileTree } from './file-tree.ts';

export class SelectedTree implements FileTree {
  /** The deepest directory that contains the whole selection. */
  readonly top: string;
  readonly find: FileTree['find'];
  readonly read: FileTree['read'];
  readonly #tree: FileTree;
  readonly #paths: ReadonlySet<string>;
  readonly #ancestors = new Set<string>();
  readonly #unlisted: Set<string>;

  constructor(tree: FileTree, paths: readonly string[]) {
    this.top = commonDirectoryOf(paths);
    this.find = (...request) => tree.find(...request);
    this.read = (...request) => tree.read(...request);
    this.#tree = tree;
    this.#paths = new Set(paths);
    this.#unlisted = new Set(paths);
    for (const path of paths)
      for (let above = parentOf(path); above !== this.top; above = parentOf(above)) this.#ancestors.add(above);
  }

  /** The selected paths that no listing has had so far. After a walk, the tree lacks them. */
  get unlisted(): string[] {
    return [...this.#unlisted];
  }

  readonly list: FileTree['list'] = async (...request) => {
    const page = await this.#tree.list(...request);
    const nodes = page.nodes.filter(
      ({ path, kind }) => isWithin(path, this.#paths) || (kind === 'directory' && this.#ancestors.has(path)),
    );
    for (const { path } of nodes) this.#unlisted.delete(path);
    return { ...page, nodes };
  };
}
