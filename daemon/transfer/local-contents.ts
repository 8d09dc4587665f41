// Finds a group's content on this computer by its hash: in the share registry, in a synced folder, or in the registry under another name,
// since the trackers may have renamed the file.

import { decodeManifest } from '../../codec/content/manifest.ts';
import { isMtError, MtError } from '../../codec/errors.ts';
import type { FileRef } from '../../codec/ids.ts';
import { PieceFile } from '../disk/piece-file.ts';
import type { ServableShare } from '../store/share-store.ts';
import { isErrno, transientError } from '../system/disk-error.ts';
import { sameFile } from '../system/file-identity.ts';
import { hexOf } from '../system/hex.ts';
import type { DataPlanePorts } from './ports.ts';

export interface LocalContent {
  readonly share: ServableShare;
  /** It belongs to a folder, not to the registry. */
  readonly isInFolder: boolean;
}

export class LocalContents {
  readonly #ports: Pick<DataPlanePorts, 'shares' | 'folders'>;

  constructor(ports: Pick<DataPlanePorts, 'shares' | 'folders'>) {
    this.#ports = ports;
  }

  /** The preferred copy. */
  find(file: FileRef, hash: Uint8Array): LocalContent | null {
    return this.#copies(file, hash).next().value ?? null;
  }

  /** The registry's copies, under any name. */
  *registryCopies(groupId: string, hash: Uint8Array): Generator<ServableShare, undefined> {
    const { shares } = this.#ports;
    for (const fileName of shares.namesOf(groupId, hash)) {
      const share = shares.find({ groupId, fileName }, hash);
      if (share) yield share;
    }
  }

  /**
   * Opens the first copy that is unchanged, and reports the others.
   * @throws MtError OVERLOADED if the disk or the system refuses at the moment.
   */
  async open(file: FileRef, hash: Uint8Array): Promise<{ content: LocalContent; pieceFile: PieceFile } | null> {
    for (const found of this.#copies(file, hash)) {
      for (let content: LocalContent | null = found; content; ) {
        const opened = await openContent(content);
        if (opened instanceof PieceFile) return { content, pieceFile: opened };
        const moved = this.current(content);
        const hasMoved: boolean = moved !== null && moved.share.path !== content.share.path;
        if (!hasMoved) this.report(content, opened);
        content = hasMoved && content === found ? moved : null;
      }
    }
    return null;
  }

  /** The owner's current record of the file, which a folder may have renamed. null if it is no longer served. */
  current({ share, isInFolder }: LocalContent): LocalContent | null {
    const { shares, folders } = this.#ports;
    const now = isInFolder
      ? folders.findShare(share.groupId, share.fileName, hexOf(share.manifestHash))
      : shares.find(share, share.manifestHash);
    return now && sameFile(now, share) ? { share: now, isInFolder } : null;
  }

  report({ share, isInFolder }: LocalContent, state: 'missing' | 'changed'): void {
    if (isInFolder) this.#ports.folders.reportChanged(share.groupId, hexOf(share.manifestHash));
    else this.#ports.shares.reportChanged(share, state, share.manifestHash);
  }

  *#copies(file: FileRef, hash: Uint8Array): Generator<LocalContent, undefined> {
    const { groupId, fileName } = file;
    const named = this.#ports.shares.find({ groupId, fileName }, hash);
    if (named) yield { share: named, isInFolder: false };
    const inFolder = this.#ports.folders.findShare(groupId, fileName, hexOf(hash));
    if (inFolder) yield { share: inFolder, isInFolder: true };
    for (const share of this.registryCopies(groupId, hash)) {
      if (share.fileName !== fileName) yield { share, isInFolder: false };
    }
  }
}

async function openContent({ share, isInFolder }: LocalContent): Promise<PieceFile | 'missing' | 'changed'> {
  const content = { manifest: decodeManifest(share.manifest), manifestHash: share.manifestHash };
  try {
    return (await PieceFile.openShare(share.path, content, share, { followsLinks: !isInFolder })) ?? 'changed';
  } catch (error) {
    if (!isErrno(error) && !isMtError(error)) throw error;
    // The message goes to a peer, so it names no path.
    if (transientError(error, '')) throw new MtError('OVERLOADED', 'The file cannot be opened there at the moment');
    return 'missing';
  }
}
