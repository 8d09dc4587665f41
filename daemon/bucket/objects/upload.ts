// The source of an upload, and its verification. A content is completed only if every byte has matched its manifest.
import { createHash } from 'node:crypto';
import { decodeManifest, type Manifest, manifestHash, pieceSha256 } from '../../../codec/content/manifest.ts';
import { hexOf } from '../../base/system/hex.ts';
import type { StoredContent, Trailer } from './format.ts';
import { BucketError } from './storage.ts';

export interface Upload {
  readonly trailer: Trailer;
  /** Fills a buffer of at most 8 MiB. Calls come one at a time. After a few samples, their positions rise. */
  read(into: Buffer, position: number): Promise<void>;
  /** Writes every object. Otherwise those that the bucket has already are kept. */
  readonly isRepair?: boolean;
}

/** @throws BucketError `source` if the trailer has another content's manifest. */
export function manifestOf(content: StoredContent, trailer: Trailer): Manifest {
  const manifest = decodeManifest(trailer.manifest);
  if (hexOf(manifestHash(trailer.manifest)) !== content.hash || manifest.size !== content.size) throw wrongSource();
  return manifest;
}

/** Returns a function that takes each piece's bytes in order, and throws at the end of a wrong piece. */
export function pieceVerifier(manifest: Manifest): (bytes: Buffer, start: number) => void {
  const { pieceSize, size } = manifest;
  let digest = createHash('sha256');
  return (bytes, start) => {
    for (let at = 0; at < bytes.length; at += pieceSize) {
      const part = bytes.subarray(at, at + pieceSize);
      const end = start + at + part.length;
      digest.update(part);
      if (end % pieceSize !== 0 && end !== size) continue;
      if (!digest.digest().equals(pieceSha256(manifest, Math.ceil(end / pieceSize) - 1))) throw wrongSource();
      digest = createHash('sha256');
    }
  };
}

function wrongSource(): BucketError {
  return new BucketError('source', 'A content was not uploaded to the bucket, because it does not match its hash');
}
