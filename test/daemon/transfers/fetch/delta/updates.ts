// A file that is to be brought up to date from a basis.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { encodeManifest, manifestHash } from '../../../../../codec/content/manifest.ts';
import type { PieceDisk } from '../../../../../daemon/storage/disk/piece-disk.ts';
import type { PieceFile } from '../../../../../daemon/storage/disk/piece-file.ts';
import { Basis } from '../../../../../daemon/transfers/fetch/delta/basis.ts';
import { openPartFile } from '../../../../../daemon/transfers/fetch/part-file.ts';
import { manifestOf } from '../../../../harness/files.ts';

interface Update {
  /** For the unfinished file. */
  readonly dir: string;
  /** Of the older copy. */
  readonly path: string;
  /** What is to become of it. */
  readonly after: Buffer;
  readonly pieceSize: number;
}

/** Nothing of the new version is there yet. */
export async function openUpdate(
  disk: PieceDisk,
  { dir, path, after, pieceSize }: Update,
): Promise<{ file: PieceFile; old: Basis; partPath: string }> {
  const manifest = manifestOf(after, pieceSize);
  const partPath = join(dir, 'part');
  const mapPath = join(dir, 'map');
  writeFileSync(partPath, '');
  const content = { manifest, manifestHash: manifestHash(encodeManifest(manifest)) };
  const { file } = await openPartFile(disk, { partPath, mapPath }, content);
  return { file, old: (await Basis.open({ path } as never))!, partPath };
}
