// The tree as rclone must see it. rclone reads an open file with many requests, each by its path and with no validator, and takes its size from
// an earlier listing. So a path here means the version that was last listed, and a listing keeps that version while a program has it open.
import type { ByteRange, ByteSink, FileNode, FileTree, ListCursor, TreeNode, TreePage } from '../../codec/file-tree.ts';
import { pagesOf, versionTagOf } from '../../codec/file-tree.ts';
import { parentOf } from '../../codec/group-path.ts';

export class PinnedTree implements FileTree {
  readonly #tree: FileTree;
  readonly #openPaths: () => Promise<ReadonlySet<string>>;
  /** The files of each directory's last listing, by path. */
  readonly #listed = new Map<string, ReadonlyMap<string, FileNode>>();

  /** @param openPaths the tree's paths that programs have open now. It is called only when a listed file has changed. */
  constructor(tree: FileTree, openPaths: () => Promise<ReadonlySet<string>>) {
    this.#tree = tree;
    this.#openPaths = openPaths;
  }

  async find(path: string, signal: AbortSignal): Promise<TreeNode> {
    return this.#listed.get(parentOf(path))?.get(path) ?? (await this.#tree.find(path, signal));
  }

  /** The whole directory, as one page. */
  async list(path: string, _cursor: ListCursor | null, signal: AbortSignal): Promise<TreePage> {
    const nodes = new Map<string, TreeNode>();
    for await (const page of pagesOf(this.#tree, path, signal)) for (const node of page) nodes.set(node.path, node);
    const outdated = [...(this.#listed.get(path)?.values() ?? [])].filter(
      (file) => !isSame(file, nodes.get(file.path)),
    );
    const open = outdated.length > 0 ? await this.#openPaths() : null;
    for (const file of outdated) if (open!.has(file.path)) nodes.set(file.path, file);
    const files = [...nodes.values()].filter((node) => node.kind === 'file');
    this.#listed.set(path, new Map(files.map((file) => [file.path, file])));
    return { nodes: [...nodes.values()], next: null };
  }

  read(file: FileNode, range: ByteRange, sink: ByteSink, signal: AbortSignal): Promise<void> {
    return this.#tree.read(file, range, sink, signal);
  }
}

function isSame(file: FileNode, node: TreeNode | undefined): boolean {
  return node?.kind === 'file' && versionTagOf(node) === versionTagOf(file);
}
