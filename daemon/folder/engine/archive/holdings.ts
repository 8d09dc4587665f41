// Finds a content by its hash among a folder's files and in its archive.

import { join } from '../../../../codec/group-path.ts';
import type { CopyClaim } from '../../../storage/local-content/holder.ts';
import { heldContentOf, isOfferedChange } from '../../core/copies.ts';
import { hasContent, isIntact, isSame, type Local, type Row } from '../../core/entries.ts';
import { successorsOf } from '../../core/moves.ts';
import { UNRECONCILED } from '../../core/states.ts';
import { hasStamp } from '../../ports/disk.ts';
import { isReceiver } from '../../rules/settings.ts';
import { extrasIn } from '../bundles/contents.ts';
import type { Workspace } from '../workspace/workspace.ts';
import { CopyIndexes } from './copy-indexes.ts';

/** Where a folder has a content: in one of its files, or in its archive. */
export interface Holding {
  readonly diskPath: string;
  /** The path in the trees; null if the file is archived. */
  readonly path: string | null;
  readonly local: Local;
}

export class Holdings {
  readonly indexes: CopyIndexes;
  readonly #workspace: Workspace;

  constructor(workspace: Workspace) {
    this.#workspace = workspace;
    this.indexes = new CopyIndexes(workspace);
  }

  /** Reports whether the trackers should count this folder as a copy. */
  counts(hash: string): boolean {
    return !this.#workspace.db.progress.isWithdrawn && this.has(hash);
  }

  /** Reports whether the folder may release a content that it lacks. */
  mayRelease(): boolean {
    return this.#workspace.db.progress.isWithdrawn === true || this.isReconciled();
  }

  /**
   * Reports whether every row is scanned, reconciled and published. Until then nothing is released, since any row may
   * have the content.
   */
  isReconciled(): boolean {
    const { trees, db } = this.#workspace;
    return db.progress.firstScan === null && !UNRECONCILED.some((state) => trees.has(state));
  }

  has(hash: string): boolean {
    const { trees, archived } = this.#workspace;
    const isInRow = trees.holding(hash).some((row) => !this.#isEditedElsewhere(row));
    return isInRow || archived.withContent(hash).length > 0 || this.#renamed(hash).length > 0;
  }

  /** Reports whether a change that may still be published has replaced the content. */
  withholds(hash: string): boolean {
    const { trees } = this.#workspace;
    return trees.withholds(hash) || trees.holding(hash).some((row) => this.#isEditedElsewhere(row));
  }

  /** Reports whether a missing file waits for its new name, under which it has another content by now. */
  #isEditedElsewhere(row: Row): boolean {
    if (row.local || row.state !== 'waiting' || row.base!.local.kind !== 'file') return false;
    const successors = successorsOf(row, this.#workspace.trees);
    return (
      successors.length > 0 && successors.every(({ local }) => hasContent(local) && !isSame(local, row.base!.local))
    );
  }

  /**
   * Returns the files that have a content of the group under a name which cannot be published. No base may be left for
   * such a file, as when the group has moved its entry too, and it may be the last copy. It only keeps a claim alive,
   * so it never discloses a new content. Nobody edits in the store, whose files need no claim: after a restore, the
   * group may list one under an earlier name.
   */
  #renamed(hash: string): Row[] {
    const { trees, contents, settings } = this.#workspace;
    const rows = trees.stalledWith(hash).filter(isOfferedChange);
    return rows.length > 0 && (settings.isStore || contents.isClaimed(hash)) ? rows : [];
  }

  /** Returns the files that have a missing file's content under its new name. */
  renamedFrom(row: Row): Row[] {
    if (row.local || row.base?.local.kind !== 'file') return [];
    return successorsOf(row, this.#workspace.trees).filter(({ local }) => isSame(local, row.base!.local));
  }

  /**
   * Claims a waiting row's content again. If the row waits for its new name, the content may have been released while
   * the folder was inactive, or overwritten under that name.
   */
  onWaiting(row: Row): void {
    const { contents, trees, ports } = this.#workspace;
    if (row.local || !row.remote) return;
    const hash = heldContentOf(trees.get(row.path));
    if (hash === null) return;
    const isOutdated = contents.isClaimed(hash)
      ? !this.has(hash) && !ports.isHeldElsewhere(hash)
      : this.renamedFrom(row).length > 0;
    if (isOutdated) contents.claim(hash);
  }

  /**
   * Deletes the manifest of a content that is not held. That of a lost or changed bundle stays: unlike a file's, it
   * cannot be computed again.
   */
  deleteManifest(hash: string): void {
    const { contents, trees } = this.#workspace;
    if (!contents.get(hash)?.tree || !trees.needsBundle(hash)) contents.delete(hash);
  }

  /** Deletes the manifests that only unpublished files had. A claimed content keeps its own until it is released. */
  dropAbandoned(): void {
    const { contents } = this.#workspace;
    for (const hash of contents.abandoned)
      if (!contents.isClaimed(hash) && !this.has(hash) && !this.withholds(hash)) this.deleteManifest(hash);
    contents.abandoned.clear();
  }

  /** Returns the places that had the content when they were last scanned. Unpublished contents are never among them. */
  *find(hash: string): Generator<Holding> {
    const workspace = this.#workspace;
    for (const row of workspace.trees.holding(hash)) {
      // A renamed file is served under its old name until the new one is published.
      for (const { path, local } of row.local ? [row] : successorsOf(row, workspace.trees))
        if (isSame(local, row.base!.local)) yield { diskPath: workspace.diskPath(path), path, local: local! };
    }
    for (const { name, local } of workspace.archived.withContent(hash)) {
      yield { diskPath: join(workspace.archiveDirectory, name), path: null, local };
    }
    for (const { path, local } of this.#renamed(hash))
      yield { diskPath: workspace.diskPath(path), path, local: local! };
  }

  /** Gives fresh proof for another daemon: whether the disk has each copy now, readable and with its stamp. */
  confirm(copies: readonly CopyClaim[]): boolean[] {
    const { record, failure, fullScanCount, hasMarker, marker, db, disk, evicting } = this.#workspace;
    // The user may delete the files of a watch or an inactive folder without notifying the group, so no folder relies
    // on them.
    if (!isReceiver(record) && !copies.every(({ isForDownload }) => isForDownload)) return [];
    try {
      disk.release();
      const isProven = !hasMarker || marker.compare(db.progress.generation) === 'same';
      if (record.isPaused || record.movingFrom || failure || fullScanCount === 0 || !isProven) return [];
    } catch {
      return [];
    }
    return copies.map(
      (claim) =>
        !evicting.has(claim.hash) &&
        this.#witnesses(claim.hash, claim.path).some((witness) => this.#isSound(witness, claim)),
    );
  }

  /**
   * Returns the files that can prove a copy. An ignored file cannot, since its user may change it without publishing
   * anything. Nor can one whose content is only assumed.
   */
  #witnesses(hash: string, path: string | null): Pick<Holding, 'diskPath' | 'local'>[] {
    const workspace = this.#workspace;
    const rows = path === null ? workspace.trees.holding(hash) : [workspace.trees.get(path)];
    // A new rule marks a synced row only once its file changes.
    const isIgnored = (row: Row): boolean =>
      row.marks.rule !== undefined || workspace.policy.ignoredBy(row.path, row.local!.kind === 'bundle') !== null;
    const isWitness = (row: Row): boolean =>
      heldContentOf(row) === hash && isIntact(row) && !isIgnored(row) && !workspace.assumed.mustAwait(row.local);
    const files = workspace.archived.withContent(hash).filter(({ isVerified }) => isVerified);
    return [
      ...rows.filter(isWitness).map((row) => ({ diskPath: workspace.diskPath(row.path), local: row.local! })),
      ...files.map(({ name, local }) => ({ diskPath: join(workspace.archiveDirectory, name), local })),
    ];
  }

  #isSound({ diskPath, local }: Pick<Holding, 'diskPath' | 'local'>, { isForReading }: CopyClaim): boolean {
    try {
      // Such a mount reads a file from its cache, whether or not the upload will ever succeed.
      if (!isForReading && this.#workspace.disk.isWriteBack(diskPath)) return false;
      if (local.kind === 'file') this.#workspace.disk.readHead(diskPath, 1);
      return this.isUnchanged(diskPath, local);
    } catch {
      return false;
    }
  }

  /** Reports whether the disk has this file or bundle with its stamp now. @throws NodeJS.ErrnoException */
  isUnchanged(diskPath: string, local: Local): boolean {
    const { disk } = this.#workspace;
    if (local.kind === 'bundle') return extrasIn(this.#workspace, diskPath, local) !== null;
    return hasStamp(disk.stat(diskPath), local);
  }

  /** Returns the bytes of a small file that had the content. The caller verifies them. */
  read(hash: string): Uint8Array | null {
    const { disk } = this.#workspace;
    for (const { diskPath, local } of this.find(hash)) {
      try {
        const stat = disk.stat(diskPath);
        if (stat?.kind === 'file' && stat.size === local.size && stat.mtime === local.mtime) return disk.read(diskPath);
      } catch {
        // Another place or a peer has it.
      }
    }
    return null;
  }
}
