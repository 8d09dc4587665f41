// Opens a content in remote storage for a swarm. A dialler takes a late welcome for a dead peer, so the admission must
// not wait for slow storage. The trackers then supply the manifest, and the reads wait for the storage instead.

import { decodeManifest, manifestHash } from '../../../../codec/content/manifest.ts';
import type { FileAttributes } from '../../../base/system/attributes.ts';
import { sameBytes } from '../../../base/system/same-bytes.ts';
import type { PieceFileContent } from '../../../storage/disk/piece-file.ts';
import type { RemoteCopy, RemoteFile } from '../../../storage/local-content/holder.ts';

/** Storage that is faster than this costs the trackers no query. */
const HEAD_START_MS = 500;

/** Opens a remote copy, or returns a file that is still opening. @throws MtError OVERLOADED */
export async function openRemote(
  copy: RemoteCopy,
  hash: Uint8Array,
  fetchManifest: () => Promise<Uint8Array>,
): Promise<RemoteFile> {
  const opening = copy.open(fetchManifest);
  const first = Promise.withResolvers<RemoteFile>();
  opening.then(first.resolve, first.reject);

  const hedge = async (): Promise<void> => {
    const manifest = await fetchManifest();
    if (sameBytes(manifestHash(manifest), hash))
      first.resolve(new OpeningFile({ manifest: decodeManifest(manifest), manifestHash: hash }, opening));
  };
  // If the trackers fail, the storage's answer decides.
  using _timer = setTimeout(() => hedge().catch(() => {}), HEAD_START_MS);
  return await first.promise;
}

class OpeningFile implements RemoteFile {
  readonly content: PieceFileContent;
  readonly #opening: Promise<RemoteFile>;
  #file: RemoteFile | 'opening' | 'failed' = 'opening';

  constructor(content: PieceFileContent, opening: Promise<RemoteFile>) {
    this.content = content;
    this.#opening = opening;
    opening.then(
      (file) => (this.#file = file),
      () => (this.#file = 'failed'),
    );
  }

  get comingBytes(): number | null {
    if (this.#file === 'opening') return 0;
    return this.#file === 'failed' ? null : this.#file.comingBytes;
  }

  locate(piece: number): { position: number; size: number } {
    const { pieceSize, size } = this.content.manifest;
    return { position: piece * pieceSize, size: Math.min(pieceSize, size - piece * pieceSize) };
  }

  readQuickly(...range: Parameters<RemoteFile['readQuickly']>): Promise<void> | null {
    if (typeof this.#file === 'object') return this.#file.readQuickly(...range);
    return this.#opening.then((file) => file.readQuickly(...range) ?? undefined);
  }

  expect(position: number, size: number): void {
    this.#opening.then((file) => file.expect(position, size)).catch(() => {});
  }

  tryRead(into: Uint8Array, position: number): Promise<boolean> {
    return this.#opening.then(
      (file) => file.tryRead(into, position),
      () => false,
    );
  }

  async attributes(): Promise<FileAttributes | null> {
    return await (await this.#opening).attributes();
  }

  needsReopening(): boolean {
    return typeof this.#file === 'object' ? this.#file.needsReopening() : this.#file === 'failed';
  }

  /** Does not wait for storage that may never answer. */
  async close(): Promise<void> {
    this.#opening.then((file) => file.close()).catch(() => {});
  }
}
