// Wraps a tree so that rclone never mixes two versions of a file. rclone reads an open file with many requests, each by
// its path and with no validator, and takes its size from an earlier listing. So a path here means the version that was
// last listed, and a listing keeps that version while a program has it open.
import type {
  ByteRange,
  ByteSink,
  FileNode,
  FileTree,
  ListCursor,
  TreeNode,
  TreePage,
} from '../../codec/content/file-tree.ts';
import { directoryPages, versionTagOf } from '../../codec/content/file-tree.ts';
import { parentOf } from '../../codec/group-path.ts';

/**
 * A listing is reused for this multiple of the time that it took. rclone counts a listing's age from its request, so a
 * listing that takes longer than rclone caches it would otherwise be requested again for every file.
 */
const REUSE_FACTOR = 4;

interface Listing {
  /** The directory's entries, by path. */
  readonly nodes: ReadonlyMap<string, TreeNode>;
  /** When the listing expires, on the `performance.now()` clock. */
  readonly reuseUntilMs: number;
}

export class PinnedTree implements FileTree {
  readonly #tree: FileTree;
  readonly #openPaths: () => Promise<ReadonlySet<string>>;
  /** The last listing of each directory. */
  readonly #listings = new Map<string, Listing>();

  /**
   * @param openPaths the tree's paths that programs have open now. It is called only when a listed file has changed.
   */
  constructor(tree: FileTree, openPaths: () => Promise<ReadonlySet<string>>) {
    this.#tree = tree;
    this.#openPaths = openPaths;
  }

  async find(path: string, signal: AbortSignal): Promise<TreeNode> {
    return this.#listings.get(parentOf(path))?.nodes.get(path) ?? (await this.#tree.find(path, signal));
  }

  /** Lists the whole directory as one page. */
  async list(path: string, _cursor: ListCursor | null, signal: AbortSignal): Promise<TreePage> {
    const last = this.#listings.get(path);
    const listing = last && performance.now() < last.reuseUntilMs ? last : await this.#listAgain(path, signal);
    this.#listings.set(path, listing);
    return { nodes: [...listing.nodes.values()], next: null };
  }

  read(file: FileNode, range: ByteRange, sink: ByteSink, signal: AbortSignal): Promise<void> {
    return this.#tree.read(file, range, sink, signal);
  }

  async #listAgain(path: string, signal: AbortSignal): Promise<Listing> {
    const beganMs = performance.now();
    const nodes = new Map<string, TreeNode>();
    for await (const page of directoryPages(this.#tree, path, signal))
      for (const node of page.nodes) nodes.set(node.path, node);
    const before = [...(this.#listings.get(path)?.nodes.values() ?? [])];
    const outdated = before.filter((node) => node.kind === 'file' && !isSame(node, nodes.get(node.path)));
    const open = outdated.length > 0 ? await this.#openPaths() : null;
    for (const file of outdated) if (open!.has(file.path)) nodes.set(file.path, file);
    const nowMs = performance.now();
    return { nodes, reuseUntilMs: nowMs + REUSE_FACTOR * (nowMs - beganMs) };
  }
}

function isSame(file: FileNode, node: TreeNode | undefined): boolean {
  return node?.kind === 'file' && versionTagOf(node) === versionTagOf(file);
}
