// A group as a read-only tree of files and directories: what `mt cat`, the WebDAV server and previews read. The daemon
// implements it (daemon/transfers/reader/group-tree.ts), and `mt` reaches that over the control socket
// (cli/read/remote-tree.ts).
import * as v from 'valibot';
import { pathTextSchema } from '../entry-order.ts';
import { MtError } from '../errors.ts';
import { countSchema, fileNameSchema } from '../ids.ts';
import { mtimeSchema } from '../mtime.ts';
import { pagesOf } from '../pages.ts';

/**
 * The fields of every node. `path` is as requested, even if it leads through a symlink or into a bundle. `changed_at`
 * is in Unix ms.
 */
const common = {
  path: v.string(),
  changed_at: mtimeSchema,
  /** The availability of a file or bundle at the time of listing. Present if details were requested. */
  availability: v.optional(v.picklist(['online', 'offline', 'gone'])),
};

/** One version of a file. Reading it yields that version or fails, whatever its path holds by then. */
export const fileNodeSchema = v.strictObject({
  ...common,
  kind: v.literal('file'),
  size: countSchema,
  executable: v.boolean(),
  /**
   * The content that holds the file's bytes: its name at the trackers, its manifest hash in hex, and the file's offset
   * in a bundle.
   */
  file_name: fileNameSchema,
  hash: v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/)),
  offset: countSchema,
  /** The history no longer has the version of the requested moment, and this is an older one. */
  thinned: v.boolean(),
  /** In hex. Present if details were requested, except for a file in a bundle, whose hash the trackers lack. */
  sha1: v.optional(v.string()),
});
export type FileNode = v.InferOutput<typeof fileNodeSchema>;

export const treeNodeSchema = v.variant('kind', [
  fileNodeSchema,
  v.strictObject({ ...common, kind: v.literal('directory') }),
]);
/** A file or directory of a `FileTree`. */
export type TreeNode = v.InferOutput<typeof treeNodeSchema>;

/** The numbers of entries that a link withholds from a listing. A directory counts as one. */
export const leftOutSchema = v.strictObject({ hidden: countSchema, deleted: countSchema });
export type LeftOut = v.InferOutput<typeof leftOutSchema>;

/** Returns a sentence for a link's visitor, or '' if nothing is left out. */
export function describeLeftOut({ hidden, deleted }: LeftOut): string {
  const kinds = [hidden > 0 && `${hidden} hidden`, deleted > 0 && `${deleted} deleted`].filter(Boolean).join(' and ');
  return kinds && `${kinds} ${hidden + deleted === 1 ? 'entry is' : 'entries are'} left out.`;
}

/** Where a listing continues. All of its pages show the same revision. */
export const listCursorSchema = v.strictObject({ revision: countSchema, from: pathTextSchema });
export type ListCursor = v.InferOutput<typeof listCursorSchema>;

export const treePageSchema = v.strictObject({ nodes: v.array(treeNodeSchema), next: v.nullable(listCursorSchema) });
/** One page of a directory's children. */
export type TreePage = PageOf<TreeNode>;

/** A node of an exact copy, in which a symlink is not replaced by its target. */
export type ExactNode =
  TreeNode | { readonly kind: 'link'; readonly path: string; readonly changed_at: number; readonly target: string };

export interface PageOf<Node> {
  readonly nodes: Node[];
  readonly next: ListCursor | null;
  /** Only through a link. */
  readonly left_out?: LeftOut | undefined;
}

export interface ByteRange {
  readonly first: number;
  readonly length: number;
}

/** Receives the next bytes of a read. They are valid until the promise resolves, and the read waits for that. */
export type ByteSink = (bytes: Uint8Array) => Promise<void>;

/** Read-only access to a group's files and directories, without syncing them. */
export interface FileTree {
  /** Returns the node at a path. @param path '' for the root. @throws MtError NO_SUCH_FILE */
  find(path: string, signal: AbortSignal): Promise<TreeNode>;
  /** Returns one page of a directory's children. @throws MtError NO_SUCH_FILE */
  list(path: string, cursor: ListCursor | null, signal: AbortSignal): Promise<TreePage>;
  /**
   * Sends verified bytes to the sink, in order. If access ends, it fails without waiting for the sink.
   * @throws MtError NO_SEEDERS, DISK_FULL, `contentGoneError`, or the trackers' refusal; the signal's reason; what the
   * sink throws.
   */
  read(file: FileNode, range: ByteRange, sink: ByteSink, signal: AbortSignal): Promise<void>;
}

/** Returns the error for a version that no computer holds. Unlike NO_SEEDERS, it is permanent. */
export function contentGoneError(path: string): MtError {
  return new MtError('PATH_NOT_FOUND', `No computer has this version of "${path}" any more`);
}

/** Returns a tag that identifies a file's bytes. */
export function versionTagOf({ hash, offset }: Pick<FileNode, 'hash' | 'offset'>): string {
  return `${hash}-${offset}`;
}

export function directoryPages(tree: FileTree, path: string, signal: AbortSignal): AsyncGenerator<TreePage> {
  return pagesOf<TreePage, ListCursor>((cursor) => tree.list(path, cursor, signal));
}
