// Finds a group's content on this computer, for the data plane to serve and for a folder to copy instead of fetching it.
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { SMALL_FILE_BYTES_MAX } from '../../codec/limits.ts';
import type { Shares } from '../shares/registry.ts';
import type { ServableShare } from '../store/share-store.ts';
import type { ContentFile, FolderContents } from '../transfer/folder-ports.ts';
import type { Folder } from './folder.ts';
import type { Holding } from './holdings.ts';
import type { FolderRecord } from './store/folder-records.ts';
import { hashBytesOf } from './tracker-port.ts';

export type SingleShares = Shares;

export class ServedContents implements FolderContents {
  readonly #foldersOf: (groupId: string) => readonly Folder[];
  readonly #shares: SingleShares;

  constructor(foldersOf: (groupId: string) => readonly Folder[], shares: SingleShares) {
    this.#foldersOf = (groupId) => foldersOf(groupId).filter(({ signal }) => !signal.aborted);
    this.#shares = shares;
  }

  findFile(groupId: string, hash: string): ContentFile | null {
    for (const [{ disk }, { diskPath, local }] of this.#find(groupId, hash)) {
      if (local.kind !== 'file') return null;
      return {
        root: disk.root,
        relative: diskPath,
        inode: BigInt(local.inode),
        sizeBytes: local.size,
        mtimeNs: BigInt(local.mtime),
      };
    }
    return null;
  }

  findShare(groupId: string, fileName: string, hash: string): ServableShare | null {
    for (const [{ disk, engine }, { diskPath, local }] of this.#find(groupId, hash)) {
      const content = engine.space.contents.get(hash);
      if (!content) continue;
      const identity = {
        inode: BigInt(local.inode),
        sizeBytes: local.size,
        mtimeNs: local.kind === 'file' ? BigInt(local.mtime) : 0n,
      };
      return {
        groupId,
        fileName,
        path: join(disk.root, diskPath),
        manifestHash: hashBytesOf(hash),
        ...content,
        ...identity,
      };
    }
    return null;
  }

  reportChanged(groupId: string, hash: string): void {
    for (const [folder, { path }] of this.#find(groupId, hash)) {
      if (path !== null) folder.engine.parts.scanner.request(path);
      else folder.change(({ parts, space }) => parts.archive.check(space.archived.withContent(hash))).catch(() => {});
      folder.wake();
    }
  }

  /** Whether another folder of the group, or a single share, has the content. */
  isHeldBeside({ id, groupId }: FolderRecord, hash: string): boolean {
    const isInFolder = this.#foldersOf(groupId).some(
      ({ record, engine }) => record.id !== id && engine.holdings.has(hash),
    );
    return isInFolder || this.#findSingle(groupId, hash) !== null;
  }

  /** The unverified bytes of a small content from there. */
  readBeside({ id, groupId }: FolderRecord, hash: string): Uint8Array | null {
    for (const { record, engine, failure } of this.#foldersOf(groupId)) {
      const bytes = record.id === id || failure ? null : engine.holdings.read(hash);
      if (bytes) return bytes;
    }
    const share = this.#findSingle(groupId, hash);
    try {
      const stats = share && statSync(share.path);
      return stats?.isFile() && stats.size <= SMALL_FILE_BYTES_MAX ? readFileSync(share!.path) : null;
    } catch {
      return null; // a peer has it
    }
  }

  #findSingle(groupId: string, hash: string): ServableShare | null {
    const manifestHash = hashBytesOf(hash);
    for (const fileName of this.#shares.namesOf(groupId, manifestHash)) {
      const share = this.#shares.find({ groupId, fileName }, manifestHash);
      if (share) return share;
    }
    return null;
  }

  /** A paused folder sends nothing, and one that has failed may not be the directory that its rows describe. */
  *#find(groupId: string, hash: string): Generator<[Folder, Holding]> {
    for (const folder of this.#foldersOf(groupId)) {
      if (folder.record.isPaused || folder.failure?.code === 'PATH_NOT_FOUND') continue;
      for (const holding of folder.engine.holdings.find(hash)) yield [folder, holding];
    }
  }
}
