import { decodeManifest } from '../../../codec/content/manifest.ts';
import { MtError } from '../../../codec/errors.ts';
import { PieceFile } from '../../storage/disk/piece-file.ts';
import { hashSourceOf, type PieceChecker } from '../../transfers/shares/integrity/check-pieces.ts';
import type { ScrubCall, ScrubResult } from '../../transfers/shares/integrity/scrubber.ts';
import type { Row } from '../core/entries.ts';
import { errnoOf } from '../ports/disk.ts';
import { type FolderFile, versionOf, withManifest } from '../service/files.ts';
import type { Folder } from '../service/folder.ts';

/**
 * Verifies a file's pieces against its manifest, and marks the file corrupt if they differ.
 * @param file its local entry equals its base.
 * @returns null if it was changed in the ordinary way.
 * @throws NodeJS.ErrnoException, MtError
 */
export async function scrubFile(checker: PieceChecker, file: FolderFile, call: ScrubCall): Promise<ScrubResult | null> {
  const { folder, row } = file;
  const share = folder.view.holdings.isUnchanged(folder.view.diskPath(row.path), row.local!)
    ? withManifest(folder, versionOf(file))
    : null;
  const manifest = share && decodeManifest(share.manifest);
  const opened =
    manifest && (await PieceFile.openShare(share.path, { ...share, manifest }, share, { followsSymlinks: false }));

  let damaged = 0;
  try {
    const matches = opened && checker.startPass(hashSourceOf(opened), manifest, call.pace);
    for (let piece = 0; matches && piece < manifest.pieceCount; piece++) {
      // A second read distinguishes a damaged file from a transient fault of cable or memory.
      if (!(await matches(piece)) && !(await matches(piece))) damaged++;
      call.onProgress(Math.min(manifest.size, (piece + 1) * manifest.pieceSize), manifest.size);
    }
  } finally {
    await opened?.close();
  }
  if (opened && damaged === 0) return { pieces: manifest.pieceCount, damaged };

  const actual = opened && row.local!.kind === 'file' ? await actualManifest(folder, row) : null;
  if (opened && (await folder.engine.markCorrupt(row, actual))) return { pieces: manifest.pieceCount, damaged };
  // The user has changed the file, so it is scanned like any edit.
  await folder.engine.refresh(row.path);
  return null;
}

/** Hashes the file's actual bytes; null if the disk cannot read them. */
function actualManifest({ disk, view, signal }: Folder, { path, local }: Row): Promise<Uint8Array | null> {
  return disk.hash(view.diskPath(path), local!.size, signal).catch((error: unknown) => {
    if (errnoOf(error) === 'EIO' || error instanceof MtError) return null;
    throw error;
  });
}
