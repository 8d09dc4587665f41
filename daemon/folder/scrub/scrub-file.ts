import { join } from 'node:path';
import { decodeManifest } from '../../../codec/content/manifest.ts';
import { MtError } from '../../../codec/errors.ts';
import { PieceFile } from '../../storage/disk/piece-file.ts';
import { hashSourceOf, type PieceChecker } from '../../transfers/shares/integrity/check-pieces.ts';
import type { ScrubCall, ScrubResult } from '../../transfers/shares/integrity/scrubber.ts';
import type { Row } from '../core/entries.ts';
import type { ArchivedCopy } from '../engine/engine.ts';
import { errnoOf } from '../ports/disk.ts';
import { hashBytesOf } from '../ports/trackers.ts';
import { type FolderFile, identityIn } from '../service/files.ts';
import type { Folder } from '../service/folder.ts';

/**
 * Verifies a file's pieces against its manifest, and marks the file corrupt if they differ.
 * @param file its local entry equals its base.
 * @returns null if it was changed in the ordinary way.
 * @throws NodeJS.ErrnoException, MtError
 */
export async function scrubFile(checker: PieceChecker, file: FolderFile, call: ScrubCall): Promise<ScrubResult | null> {
  const { folder, row } = file;
  const found = await checkCopy(checker, folder, { diskPath: folder.view.diskPath(row.path), local: row.local! }, call);
  if (found?.damaged === 0) return found;

  const actual = found && row.local!.kind === 'file' ? await actualManifest(folder, row) : null;
  if (found && (await folder.engine.markCorrupt(row, actual))) return found;
  // The user has changed the file, so it is scanned like any edit.
  await folder.engine.refresh(row.path);
  return null;
}

/** As `scrubFile`, for an earlier version in the archive. */
export async function scrubArchived(
  checker: PieceChecker,
  folder: Folder,
  file: ArchivedCopy,
  call: ScrubCall,
): Promise<void> {
  if (file.isCorrupt) return await folder.engine.recheckCorruptArchived(file.name);
  const found = await checkCopy(checker, folder, file, call);
  if (found === null) folder.engine.reportChanged(file.local.content);
  else if (found.damaged > 0) await folder.engine.markCorruptArchived(file.name, found.damaged);
}

/** Counts the pieces that differ from the manifest. @returns null if the file has a new stamp. */
async function checkCopy(
  checker: PieceChecker,
  folder: Folder,
  { diskPath, local }: Pick<ArchivedCopy, 'diskPath' | 'local'>,
  call: ScrubCall,
): Promise<ScrubResult | null> {
  const content = folder.view.holdings.isUnchanged(diskPath, local) ? folder.view.contents.get(local.content) : null;
  if (!content) return null;
  const manifest = decodeManifest(content.manifest);
  const tree = content.tree && folder.view.holdings.indexes.of(diskPath, local);
  const identity = { ...identityIn(folder, local), tree };
  const share = { ...identity, manifest, manifestHash: hashBytesOf(local.content) };
  const path = join(folder.disk.root, diskPath);
  await using opened = await PieceFile.openShare(path, share, identity, { followsSymlinks: false });
  if (!opened) return null;

  let damaged = 0;
  const matches = checker.startPass(hashSourceOf(opened), manifest, call.pace);
  for (let piece = 0; piece < manifest.pieceCount; piece++) {
    // A second read distinguishes a damaged file from a transient fault of cable or memory.
    if (!(await matches(piece)) && !(await matches(piece))) damaged++;
    call.onProgress(Math.min(manifest.size, (piece + 1) * manifest.pieceSize), manifest.size);
  }
  return { pieces: manifest.pieceCount, damaged };
}

/** Hashes the file's actual bytes; null if the disk cannot read them. */
function actualManifest({ disk, view, signal }: Folder, { path, local }: Row): Promise<Uint8Array | null> {
  return disk.hash(view.diskPath(path), local!.size, signal).catch((error: unknown) => {
    if (errnoOf(error) === 'EIO' || error instanceof MtError) return null;
    throw error;
  });
}
