// Reads a directory's content while it is still packed in its part file.

import { constants } from 'node:fs/promises';
import { basename } from 'node:path';
import { decodeManifest } from '../../../../codec/content/manifest.ts';
import { isMtError, MtError } from '../../../../codec/errors.ts';
import { type PackedTree, readDocument } from '../../../storage/disk/unpack.ts';
import type { Target } from '../context.ts';
import type { BasisReferences } from '../delta/basis-references.ts';
import { inPlaceOf } from '../directory.ts';
import { requireNames } from './names.ts';

export function isDirectory(target: Target): boolean {
  return target.manifest.length > 0 && decodeManifest(target.manifest).treeSize !== undefined;
}

/** Returns an upper bound on the extra disk space for unpacking. Unchanged files are shared with the basis. */
export function roomToFinish(target: Target, references: BasisReferences | null): number {
  return isDirectory(target) ? target.sizeBytes - (references?.willBeRemoved ? references.sizeBytes : 0) : 0;
}

/**
 * Checks the names in the tree document, which is fetched before the rest.
 * @throws MtError INVALID_NAME if the destination's file system rejects a name; INTEGRITY as `blamingPublisher`.
 */
export async function requireListedNames(target: Target): Promise<void> {
  const { tree } = await blamingPublisher(target, () => documentOf(target));
  const paths = tree.entries.map(({ path }) => path);
  await inPlaceOf(target, (place) => requireNames(place, target.destination, paths));
}

/** Runs `work`, and turns an invalid tree document into an INTEGRITY error that names the publisher. */
export async function blamingPublisher<T>({ fileName, publisher }: Target, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!isMtError(error, 'PROTOCOL')) throw error;
    throw new MtError(
      'INTEGRITY',
      `"${fileName}" cannot be unpacked: ${error.message}`,
      `Ask ${publisher} to share it again.`,
    );
  }
}

export async function documentOf(target: Target): ReturnType<typeof readDocument> {
  return await inPlaceOf(target, async (place) => {
    const part = await place.openFile(basename(target.partPath), constants.O_RDONLY);
    return await readDocument(packedOf(target, part.fd)).finally(() => part.close());
  });
}

export function packedOf(target: Target, fd: number): PackedTree {
  return { fd, size: target.sizeBytes, treeSize: decodeManifest(target.manifest).treeSize! };
}
