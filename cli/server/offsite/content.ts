// Checks whether a file or directory on the disk has the content of an entry, by computing its manifest hash.
import { createHash } from 'node:crypto';
import { lstatSync, readdirSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { encodeManifest, manifestHash } from '../../../codec/content/manifest.ts';
import { decodeTree, encodeTree, type TreeEntry } from '../../../codec/content/tree.ts';
import type { InventoryEntry } from '../../../codec/control/inventory.ts';
import { MtError } from '../../../codec/errors.ts';
import { orNull } from '../../../codec/or-null.ts';
import { openDescriptor } from '../../../codec/system/base/descriptor.ts';

const READ_SIZE = 2 ** 20;
/** The files that file managers add to a directory. */
const OS_METADATA = /(^|\/)(\.DS_Store|Thumbs\.db|desktop\.ini)$/;

/** An entry of a bundle, with its location on the disk. */
export interface Member extends TreeEntry {
  /** The member's full path, as spelled on the disk. */
  readonly source: string;
}

/**
 * Reports whether the file at `path` has the entry's content.
 * @throws MtError INTERRUPTED
 * @throws NodeJS.ErrnoException
 */
export async function fileMatchesEntry(entry: InventoryEntry, path: string, signal: AbortSignal): Promise<boolean> {
  const stat = lstatSync(path);
  return stat.isFile() && stat.size === entry.size && (await hasHash(entry, chunksOf(path, stat.size), signal));
}

/**
 * Verifies a directory against a bundle's entry.
 * @returns the bundle's members, parents first; null if the directory is not that bundle.
 * @throws as `fileMatchesEntry`
 */
export async function membersOfBundle(
  entry: InventoryEntry,
  root: string,
  signal: AbortSignal,
): Promise<Member[] | null> {
  const all = orNull(() => membersBelow(root, '')) ?? [];
  const document = [all, all.filter(({ path }) => !OS_METADATA.test(path))]
    .map((some) => orNull(() => encodeTree(some)))
    .find((candidate) => candidate?.length === entry.tree_size);
  if (!document) return null;
  const byPath = new Map(all.map((member) => [member.path, member]));
  const members = decodeTree(document).entries.map(({ path }) => byPath.get(path)!);
  function* chunks(): Generator<Uint8Array> {
    yield document!;
    for (const { source, size } of members) if (size > 0) yield* chunksOf(source, size);
  }
  return (await hasHash(entry, chunks(), signal)) ? members : null;
}

function membersBelow(directory: string, prefix: string): Member[] {
  return readdirSync(directory).flatMap((name): Member[] => {
    const source = join(directory, name);
    const path = prefix + name.normalize();
    const stat = lstatSync(source);
    if (stat.isDirectory()) return [{ source, path, kind: 'directory', size: 0 }, ...membersBelow(source, `${path}/`)];
    return stat.isFile() ? [{ source, path, kind: stat.mode & 0o100 ? 'executable' : 'file', size: stat.size }] : [];
  });
}

/** Yields a file's content. The buffer is reused, so each chunk is valid only until the next is read. */
function* chunksOf(path: string, size: number): Generator<Uint8Array> {
  using file = openDescriptor(path, 'r');
  const buffer = Buffer.allocUnsafe(Math.min(size + 1, READ_SIZE));
  for (let count = readSync(file.fd, buffer); count > 0; count = readSync(file.fd, buffer))
    yield buffer.subarray(0, count);
}

async function hasHash(entry: InventoryEntry, chunks: Iterable<Uint8Array>, signal: AbortSignal): Promise<boolean> {
  const { piece_size: pieceSize, tree_size: treeSize } = entry;
  const newPiece = () => [createHash('sha1'), createHash('sha256')];
  const whole = createHash('sha1');
  const rows: Buffer[] = [];
  let piece = newPiece();
  let size = 0;
  for (let chunk of chunks) {
    await nextTurn();
    if (signal.aborted) throw new MtError('INTERRUPTED', 'Interrupted');
    while (chunk.length > 0) {
      const part = chunk.subarray(0, pieceSize - (size % pieceSize));
      for (const hash of [whole, ...piece]) hash.update(part);
      size += part.length;
      chunk = chunk.subarray(part.length);
      if (size % pieceSize !== 0 && size !== entry.size) continue;
      rows.push(Buffer.concat(piece.map((hash) => hash.digest())));
      piece = newPiece();
    }
  }
  const manifest = { size, pieceSize, pieceCount: rows.length, sha1: whole.digest(), rows: Buffer.concat(rows) };
  const encoded = encodeManifest(treeSize > 0 ? { ...manifest, treeSize } : manifest);
  return Buffer.from(manifestHash(encoded)).toString('hex') === entry.hash;
}
