// Finds a group's content on this computer, for the data plane to serve and for a folder to copy instead of fetching it.
import { lstatSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { FileRef } from '../../codec/ids.ts';
import { SMALL_FILE_BYTES_MAX } from '../../codec/limits.ts';
import type { Shares } from '../shares/registry.ts';
import type { ServableShare } from '../store/share-store.ts';
import type { ContentFile, FolderContents } from '../transfer/folder-ports.ts';
import { describe, versionOf, withManifest } from './files.ts';
import type { Folder } from './folder.ts';
import type { Folders } from './folders.ts';
import type { Holding } from './holdings.ts';
import { diskPathWithin } from './import.ts';
import type { FolderRecord } from './store/folder-records.ts';
import { hashBytesOf } from './tracker-port.ts';

export class ServedContents implements FolderContents {
  readonly #folders: Folders;
  readonly #shares: Shares;

  constructor(folders: Folders, shares: Shares) {
    this.#folders = folders;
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
    for (const [folder, { diskPath, local }] of this.#find(groupId, hash)) {
      const share = withManifest(
        folder,
        describe(folder, { groupId, fileName }, join(folder.disk.root, diskPath), local),
      );
      if (share) return share;
    }
    return null;
  }

  copiesOf(file: FileRef, which: 'intact' | 'all'): ServableShare[] {
    const { files } = this.#folders;
    const found = which === 'all' ? files.named(file) : [files.intact(file)];
    return found.flatMap((one) => (one && withManifest(one.folder, versionOf(one))) ?? []);
  }

  isUnpublished(absolute: string): boolean {
    return this.#folders.all.some((folder) => {
      const { record, engine, signal } = folder;
      const receives = record.isActive && record.mode !== 'send' && !signal.aborted;
      const path = receives ? diskPathWithin(record.path, absolute)?.normalize() : undefined;
      if (!path || this.#folders.rulesOf(folder).ignoredBy(path, false)) return false;
      const stats = lstatSync(absolute, { bigint: true, throwIfNoEntry: false });
      if (!stats?.isFile()) return false;
      const base = engine.space.trees.get(path).base?.local;
      return base?.inode !== String(stats.ino) || base.ctime !== String(stats.ctimeNs);
    });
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
    const isInFolder = this.#foldersOf(groupId).some(({ record, engine }) => record.id !== id && engine.holds(hash));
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

  #foldersOf(groupId: string): Folder[] {
    return this.#folders.of(groupId).filter(({ signal }) => !signal.aborted);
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
