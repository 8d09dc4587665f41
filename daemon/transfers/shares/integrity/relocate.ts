// `mt relocate`: points a share at a new path. The size and every hash are verified first, and the file must not change
// meanwhile.

import { closing } from '../../../../codec/closing.ts';
import { encodeManifest, manifestHash } from '../../../../codec/content/manifest.ts';
import { MtError, withCommand } from '../../../../codec/errors.ts';
import type { FileRef } from '../../../../codec/ids.ts';
import type { LocalVersion } from '../../../storage/database/share-table.ts';
import type { FileHasher } from '../../../storage/disk/hash.ts';
import { notSharedHere } from '../errors.ts';
import { comparisonStartMs } from '../hidden-edits.ts';
import type { Shares } from '../registry.ts';
import { hashUpload, openUpload, skipsLike } from '../upload-source.ts';

/** A request to point a share at a new path that has the same content. */
export interface RelocateRequest {
  readonly file: FileRef;
  /** Absolute, with symlinks unresolved. */
  readonly path: string;
  /** The version that a folder has or had under that name. */
  readonly inFolder?: LocalVersion | undefined;
  readonly signal: AbortSignal;
  readonly onProgress: (bytesDone: number, size: number) => void;
}

/**
 * Serves the share from `path` from now on.
 * @returns that path, symlinks resolved.
 * @throws MtError NO_SUCH_SHARE, PATH_NOT_FOUND, PERMISSION, INVALID_ARGUMENT; INTEGRITY when it is another content.
 */
export async function relocateOne(
  { shares, hasher }: { shares: Shares; hasher: FileHasher },
  request: RelocateRequest,
): Promise<string> {
  const { file, path: typed, signal } = request;
  const record = shares.record(file) ?? request.inFolder;
  if (!record) throw notSharedHere(file);
  await using source = closing(await openUpload(typed, signal, skipsLike(record)));
  const { path, identity, tree } = source;
  const is = identity.sizeBytes;
  const was = record.sizeBytes;
  if (is !== was) throw otherContent(typed, record, `it has ${is} bytes instead of ${was}`);
  const onProgress = (bytesDone: number): void => request.onProgress(bytesDone, is);
  const copy = { path, ...identity, tree, comparedAtMs: comparisonStartMs() };
  const manifest = encodeManifest(await hashUpload(source, hasher, { signal, onProgress }));
  if (Buffer.compare(manifestHash(manifest), record.manifestHash) !== 0)
    throw otherContent(typed, record, 'its hashes differ');
  await source.requireUnchanged();
  if (shares.record(file)) shares.relocate(record, copy);
  else if (request.inFolder) await shares.addDownloaded({ ...request.inFolder, ...copy, manifest });
  else throw notSharedHere(file);
  return path;
}

function otherContent(typed: string, { fileName, groupId }: FileRef, why: string): MtError {
  return new MtError(
    'INTEGRITY',
    `${typed} is not the same file as "${fileName}" in ${groupId}: ${why}`,
    withCommand('Name the file that you shared. To share a different one, use ', 'mt upload_file', '.'),
  );
}
