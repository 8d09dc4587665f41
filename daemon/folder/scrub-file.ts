// Reads one file of a folder and compares it with its manifest. If the content differs although the stamp does not, the row is marked
// corrupt. The reconciler then fetches the group's version, and keeps the differing file as a conflict copy that stays on this computer:
// the cause may have been a write through mmap.
import { hash as digest } from 'node:crypto';
import { MtError } from '../../codec/errors.ts';
import { decodeManifest } from '../../codec/manifest.ts';
import { PieceFile } from '../disk/piece-file.ts';
import { type Pace, type PieceChecker, sourceOf } from '../shares/integrity/check-pieces.ts';
import { isIdentical, type Local, type Row } from './core/entries.ts';
import { unconfirmed } from './core/reconcile.ts';
import { errnoOf, hasStamp } from './disk.ts';
import { type FolderFile, versionOf, withManifest } from './files.ts';
import type { Folder } from './folder.ts';
import { bundleStamp } from './scan/bundle-stamp.ts';

export interface ScrubCall {
  readonly pace: Pace;
  readonly onProgress: (bytesDone: number, size: number) => void;
}

export interface Scrubbed {
  readonly pieces: number;
  readonly damaged: number;
}

/** @param file its local entry equals its base. @returns null if it was changed in the ordinary way. @throws NodeJS.ErrnoException, MtError */
export async function scrubFile(checker: PieceChecker, file: FolderFile, call: ScrubCall): Promise<Scrubbed | null> {
  const { folder, row } = file;
  const share = isUnchanged(folder, row) ? withManifest(folder, versionOf(file)) : null;
  const manifest = share && decodeManifest(share.manifest);
  const opened =
    manifest && (await PieceFile.openShare(share.path, { ...share, manifest }, share, { followsLinks: false }));
  let damaged = 0;
  try {
    for (let piece = 0; opened && piece < manifest.pieceCount; piece++) {
      const check = (): Promise<boolean> => checker.isRight(sourceOf(opened), manifest, piece, call.pace);
      // A second read tells a damaged file from a passing fault of cable or memory.
      if (!(await check()) && !(await check())) damaged++;
      call.onProgress(Math.min(manifest.size, (piece + 1) * manifest.pieceSize), manifest.size);
    }
  } finally {
    await opened?.close();
  }
  if (opened && damaged === 0) return { pieces: manifest.pieceCount, damaged };
  if (opened && (await markCorrupt(folder, row))) return { pieces: manifest.pieceCount, damaged };
  folder.engine.parts.scanner.request(row.path, true);
  folder.wake();
  return null;
}

function isUnchanged({ disk, engine }: Folder, { path, local }: Row): boolean {
  const diskPath = engine.space.diskPath(path);
  return local!.kind === 'bundle'
    ? bundleStamp(disk, diskPath) === local!.mtime
    : hasStamp(disk.stat(diskPath), local!);
}

/** @returns false if the file has a new stamp. */
async function markCorrupt(folder: Folder, row: Row): Promise<boolean> {
  const manifest = row.local!.kind === 'file' ? await actualManifest(folder, row) : null;
  // Content that cannot be hashed gets a hash that no version has.
  const content = digest('sha256', manifest ?? `corrupt ${row.local!.content}`, 'hex');
  return await folder.change(({ space }) => {
    const { base, local, marks } = space.trees.get(row.path);
    if (!base || !isIdentical(local, row.local) || !isUnchanged(folder, row)) return false;
    // The conflict copy of a bundle is a directory, whose files a sending folder would publish.
    if (local!.kind === 'bundle' && space.policy.mode !== 'receive') return true;
    if (manifest) space.contents.put(content, manifest);
    const actual: Local = { ...local!, content };
    space.trees.update(row.path, {
      local: actual,
      base: unconfirmed(base),
      marks: { ...marks, corrupt: true },
      state: 'dirty',
    });
    return true;
  });
}

/** null if the disk cannot read it. */
function actualManifest({ disk, engine, signal }: Folder, { path, local }: Row): Promise<Uint8Array | null> {
  return disk.hash(engine.space.diskPath(path), local!.size, signal).catch((error: unknown) => {
    if (errnoOf(error) === 'EIO' || error instanceof MtError) return null;
    throw error;
  });
}
