// Finds a group's content on this computer, for the data plane to serve and for a folder to copy instead of fetching it.

import { lstatSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { FileRef } from '../../../codec/ids.ts';
import { SMALL_FILE_BYTES_MAX } from '../../../codec/limits.ts';
import type { Claim } from '../../copies/holder.ts';
import type { Shares } from '../../shares/registry.ts';
import type { ServableShare } from '../../store/share-store.ts';
import type { FileAttributes } from '../../system/attributes.ts';
import { attributesOf } from '../../system/attributes.ts';
import type { ContentFile, FolderContents } from '../../transfer/folder-ports.ts';
import { diskPathWithin } from '../disk/root.ts';
import type { Holding } from '../engine/engine.ts';
import { hashBytesOf } from '../ports/trackers.ts';
import type { FolderRecord } from '../rules/settings.ts';
import { describe, type FolderFiles, versionOf, withManifest } from './files.ts';
import type { Folder } from './folder.ts';

export class ServedContents implements FolderContents {
  readonly #all: () => readonly Folder[];
  readonly #files: FolderFiles;
  readonly #shares: Shares;

  constructor(all: () => readonly Folder[], files: FolderFiles, shares: Shares) {
    this.#all = all;
    this.#files = files;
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
    const files = this.#files;
    const found = which === 'all' ? files.named(file) : [files.intact(file)];
    return found.flatMap((one) => (one && withManifest(one.folder, versionOf(one))) ?? []);
  }

  isUnpublished(absolute: string): boolean {
    return this.#all().some((folder) => {
      const { record, view, signal } = folder;
      const receives = record.isActive && record.mode !== 'send' && !signal.aborted;
      const path = receives ? diskPathWithin(record.path, absolute)?.normalize() : undefined;
      if (!path || view.rules().ignoredBy(path, false)) return false;
      const stats = lstatSync(absolute, { bigint: true, throwIfNoEntry: false });
      if (!stats?.isFile()) return false;
      const base = view.rows.get(path).base?.local;
      return base?.inode !== String(stats.ino) || base.ctime !== String(stats.ctimeNs);
    });
  }

  reportChanged(groupId: string, hash: string): void {
    for (const { engine } of this.#foldersOf(groupId)) engine.reportChanged(hash);
  }

  confirm(groupId: string, copies: readonly Claim[]): boolean[] {
    const answers = this.#foldersOf(groupId).map(({ engine }) => engine.confirm(copies));
    return copies.map((_, index) => answers.some((answer) => answer[index] === true));
  }

  /** For this user's own commands, so also from a paused folder: an absolute path that has the content. The caller verifies it. */
  findOwn(groupId: string, hash: string): string | null {
    for (const { view, disk } of this.#foldersOf(groupId).filter(({ view }) => !view.failure)) {
      for (const { diskPath, local } of view.holdings.find(hash)) {
        if (orNull(() => view.holdings.isUnchanged(diskPath, local))) return join(disk.root, diskPath);
      }
    }
    return this.#findSingle(groupId, hash)?.path ?? null;
  }

  attributesBeside({ groupId }: FolderRecord, hash: string): FileAttributes | null {
    const share = this.#findSingle(groupId, hash);
    return share && orNull(() => attributesOf(statSync(share.path, { bigint: true })));
  }

  /** Whether another folder of the group, or a single share, has the content. */
  isHeldBeside({ id, groupId }: FolderRecord, hash: string): boolean {
    const isInFolder = this.#foldersOf(groupId).some(
      ({ record, view }) => record.id !== id && view.holdings.counts(hash),
    );
    return isInFolder || this.#findSingle(groupId, hash) !== null;
  }

  /** The unverified bytes of a small content from there. */
  readBeside({ id, groupId }: FolderRecord, hash: string): Uint8Array | null {
    for (const { record, view } of this.#foldersOf(groupId)) {
      const bytes = record.id === id || view.failure ? null : view.holdings.read(hash);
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
    return this.#all().filter(({ record, signal }) => record.groupId === groupId && !signal.aborted);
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
      if (folder.record.isPaused || folder.view.failure?.code === 'PATH_NOT_FOUND') continue;
      for (const holding of folder.view.holdings.find(hash)) yield [folder, holding];
    }
  }
}

function orNull<T>(read: () => T): T | null {
  try {
    return read();
  } catch {
    return null;
  }
}
