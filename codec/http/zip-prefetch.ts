// Fetches the small files of a part of a ZIP archive together, for the gateway and for `mt web`. Read one by one, each
// would cost its own ticket and connection, or in a bundle the hash of a whole piece. Whatever does not arrive here is
// left to the tree, which tries again and explains a failure.
import type { FileNode, FileTree } from '../content/file-tree.ts';
import { isMtError } from '../errors.ts';

/** A content that is one whole file. */
export type SmallContent = Pick<FileNode, 'file_name' | 'hash' | 'size'>;

/** Fetches different contents in one batch. @returns the verified bytes of each, or null if it did not arrive. */
export type BatchReader = (
  contents: readonly SmallContent[],
  signal: AbortSignal,
) => Promise<readonly (Uint8Array | null)[]>;

type Fetched = Map<FileNode, Uint8Array>;

/** Fetches as many of the files as possible into memory. */
export async function prefetch(
  { tree, readBatch }: { readonly tree: FileTree; readonly readBatch?: BatchReader },
  files: readonly FileNode[],
  signal: AbortSignal,
): Promise<Fetched> {
  const fetched: Fetched = new Map();
  // A bundle begins with its tree document, so none of its files has offset 0.
  const whole = files.filter(({ offset }) => offset === 0);
  const bundled = files.filter(({ offset }) => offset > 0);
  try {
    if (readBatch && whole.length > 0) await readWhole(readBatch, whole, fetched, signal);
    for (const adjacent of groupAdjacent(bundled)) await readAdjacent(tree, adjacent, fetched, signal);
  } catch (error) {
    if (signal.aborted || !isMtError(error)) throw error;
  }
  return fetched;
}

/** Reads whole contents in one batch. Files of equal content are read once. */
async function readWhole(readBatch: BatchReader, files: readonly FileNode[], fetched: Fetched, signal: AbortSignal) {
  const filesByContent = [...Map.groupBy(files, ({ hash }) => hash).values()];
  const contents = filesByContent.map(([file]) => ({ file_name: file!.file_name, hash: file!.hash, size: file!.size }));
  for (const [index, bytes] of (await readBatch(contents, signal)).entries()) {
    if (bytes) for (const file of filesByContent[index]!) fetched.set(file, bytes);
  }
}

/** Reads contiguous files of a bundle as if they were one file. */
async function readAdjacent(tree: FileTree, files: readonly FileNode[], fetched: Fetched, signal: AbortSignal) {
  const first = files[0]!;
  const last = files.at(-1)!;
  const bytes = new Uint8Array(last.offset + last.size - first.offset);
  let filled = 0;
  const copy = async (part: Uint8Array): Promise<void> => {
    bytes.set(part, filled);
    filled += part.length;
  };
  await tree.read({ ...first, size: bytes.length }, { first: 0, length: bytes.length }, copy, signal);

  for (const file of files) {
    const start = file.offset - first.offset;
    fetched.set(file, bytes.subarray(start, start + file.size));
  }
}

/** Groups the files of bundles into runs whose bytes are contiguous. */
function groupAdjacent(files: readonly FileNode[]): FileNode[][] {
  const groups: FileNode[][] = [];
  for (const file of files) {
    const last = groups.at(-1)?.at(-1);
    if (last?.hash === file.hash && last.offset + last.size === file.offset) groups.at(-1)!.push(file);
    else groups.push([file]);
  }
  return groups;
}
