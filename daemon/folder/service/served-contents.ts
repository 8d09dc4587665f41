// What the data plane sees of the user's folders: their files and archives by content, and their files by name.

import { lstatSync } from 'node:fs';
import { join } from 'node:path';
import type { FileRef } from '../../../codec/ids.ts';
import { orNull } from '../../../codec/or-null.ts';
import { identityOf } from '../../base/system/file-identity.ts';
import { hexOf } from '../../base/system/hex.ts';
import { isSilent, probeDisks } from '../../base/system/network-disks.ts';
import type { NamedFolderFiles } from '../../network/flow/folder-ports.ts';
import type { ServableShare } from '../../storage/database/share-table.ts';
import type { ContentKey, CopyClaim, CopyPurpose, Holder, LocalCopy } from '../../storage/local-content/holder.ts';
import { diskPathWithin } from '../disk/root.ts';
import { isReceiver } from '../rules/settings.ts';
import { type FolderFiles, identityIn, versionOf, withManifest } from './files.ts';
import type { Folder, RunningFolders } from './folder.ts';
import { hasProbe } from './shared-directory.ts';

export class ServedContents implements Holder, NamedFolderFiles {
  readonly #folders: RunningFolders;
  readonly #files: FolderFiles;

  constructor(folders: RunningFolders, files: FolderFiles) {
    this.#folders = folders;
    this.#files = files;
  }

  *find({ groupId, manifestHash, absentFrom }: ContentKey, purpose: CopyPurpose): Generator<LocalCopy> {
    for (const folder of this.#offering(groupId, purpose)) {
      if (folder.disk.root !== absentFrom) yield* copiesIn(folder, hexOf(manifestHash));
      if (purpose === 'peer') yield* stagedIn(folder, hexOf(manifestHash));
    }
  }

  *bundles(groupId: string): Generator<LocalCopy> {
    for (const folder of this.#offering(groupId, 'own')) {
      // A search reads the index of every bundle, and must not walk every archived directory for that.
      for (const hash of folder.signal.aborted ? [] : folder.view.contents.bundles())
        yield* copiesIn(folder, hash, { usesStoredIndex: true });
    }
  }

  probe(groupId: string): Promise<void> {
    return probeDisks(this.#folders.of(groupId).map(({ disk }) => disk.root));
  }

  confirm(groupId: string, claims: readonly CopyClaim[]): boolean[] {
    const answers = this.#offering(groupId, 'peer').map(({ engine }) => engine.confirm(claims));
    const folders = this.#folders.of(groupId);
    return claims.map(
      (claim, index) =>
        answers.some((answer) => answer[index] === true) || folders.some(({ record }) => hasProbe(record, claim)),
    );
  }

  copiesOf(file: FileRef, which: 'intact' | 'all'): ServableShare[] {
    const files = this.#files;
    const found = which === 'all' ? files.named(file) : [files.intact(file)];
    return found.flatMap((match) => (match && withManifest(match.folder, versionOf(match))) ?? []);
  }

  isUnpublished(absolute: string): boolean {
    return this.#folders.all.some(({ record, view, signal }) => {
      const receives = !signal.aborted && isReceiver(record);
      const path = receives ? diskPathWithin(record.path, absolute)?.normalize() : undefined;
      if (!path || view.rules().ignoredBy(path, false)) return false;
      const stats = lstatSync(absolute, { bigint: true, throwIfNoEntry: false });
      if (!stats?.isFile()) return false;
      const base = view.rows.get(path).base?.local;
      return base?.inode !== String(stats.ino) || base.ctime !== String(stats.ctimeNs);
    });
  }

  /**
   * Returns the group's folders that may serve content. A paused folder sends nothing to peers. A missing one may not
   * be the directory that its rows describe.
   */
  #offering(groupId: string, purpose: CopyPurpose): Folder[] {
    const isOffering = ({ record, view, signal }: Folder): boolean =>
      !signal.aborted && view.failure?.code !== 'PATH_NOT_FOUND' && (purpose === 'own' || !record.isPaused);
    return this.#folders.of(groupId).filter(isOffering);
  }
}

function* copiesIn(folder: Folder, hash: string, { usesStoredIndex = false } = {}): Generator<LocalCopy> {
  const { view, disk, engine, signal } = folder;
  // The caller may wait between two copies, and a folder that has closed meanwhile has no database.
  for (const { diskPath, local } of signal.aborted ? [] : view.holdings.find(hash)) {
    const identity = identityIn(folder, local);
    let tree: Uint8Array | null = null;
    yield {
      ...identity,
      // On demand, because it may need the disk, and most searches read no copy.
      get tree() {
        if (!identity.tree || usesStoredIndex || signal.aborted || isSilent(disk.root)) return identity.tree;
        tree ??= view.holdings.indexes.of(diskPath, local);
        return tree;
      },
      path: join(disk.root, diskPath),
      within: { root: disk.root, relative: diskPath },
      manifest: () => (signal.aborted ? null : (view.contents.get(hash)?.manifest ?? null)),
      report: () => void (signal.aborted || engine.reportChanged(hash)),
    };
    if (signal.aborted) return;
  }
}

/** Yields a download that is verified and not installed yet, so that the next fetcher need not wait for that. */
function* stagedIn({ disk, engine, signal }: Folder, hash: string): Generator<LocalCopy> {
  const staged = signal.aborted ? null : engine.stagedWith(hash);
  if (!staged || isSilent(disk.root)) return;
  const path = join(disk.root, staged.diskPath);
  const stats = orNull(() => lstatSync(path, { bigint: true }));
  if (!stats?.isFile()) return;
  const within = { root: disk.root, relative: staged.diskPath };
  yield { ...identityOf(stats), path, within, manifest: () => staged.manifest, report: () => {} };
}
