// Copies of the files that a fixed link shows or a snapshot has. A user edits a file in place, so without a copy that
// version would be gone with the first edit. A copy is an ordinary archived version, and this file only remembers for
// which links or snapshots it was made: once those have ended and the folder's file still equals it, it is redundant.
// The drive makes such copies too, before it changes a file that another mount may be reading.

import { isMtError } from '../../../../codec/errors.ts';
import { join } from '../../../../codec/group-path.ts';
import { SMALL_FILE_BYTES_MAX } from '../../../../codec/limits.ts';
import { BATCH_ITEMS_MAX } from '../../../../codec/tracker/tree-rpc.ts';
import { isErrno } from '../../../base/system/disk-error.ts';
import { hashBytes, withManifestHash } from '../../../storage/disk/hash-bytes.ts';
import { isIntact, type Local, mtimeMsOf } from '../../core/entries.ts';
import { ARCHIVE_SHARE_DEFAULT, CURRENT, diskReserveOf } from '../../core/retention.ts';
import { hashBytesOf } from '../../ports/trackers.ts';
import type { ArchivedFile } from '../database/archive-table.ts';
import { PathRecords } from '../database/path-records.ts';
import type { Hasher } from '../scan/hasher.ts';
import type { Workspace } from '../workspace/workspace.ts';
import { type Archive, newArchiveName } from './archive.ts';
import type { Destroyer } from './destroyer.ts';
import type { Holding, Holdings } from './holdings.ts';

/** The parts of the engine that archive copies of the versions that a fixed public link shows. */
export interface LinkCopyDeps {
  readonly workspace: Workspace;
  readonly archive: Archive;
  readonly holdings: Holdings;
  readonly hasher: Hasher;
  readonly destroyer: Destroyer;
}

/** Copies the files of one link or snapshot, a batch at a time. */
export class LinkCopier {
  readonly #deps: LinkCopyDeps;
  /** Null for copies that stay like any earlier version. */
  readonly #linkId: string | null;
  readonly #serialized: <T>(work: () => Promise<T>) => Promise<T>;
  #leftBytes: number;
  /** The bytes left under the archive's limit; null until the first batch. */
  #archiveFreeBytes: number | null = null;

  /** @param serialized runs work between two rounds of the engine, and makes it durable. */
  constructor(
    deps: LinkCopyDeps,
    link: { id: string | null; bytesMax: number },
    serialized: <T>(work: () => Promise<T>) => Promise<T>,
  ) {
    this.#deps = deps;
    this.#linkId = link.id;
    this.#leftBytes = link.bytesMax;
    this.#serialized = serialized;
  }

  /**
   * Copies these contents to the archive.
   * @returns those of the contents that the archive has now. A folder that has failed keeps none.
   */
  keep(hashes: readonly string[]): Promise<ReadonlySet<string>> {
    return this.#serialized(() => this.#keep([...new Set(hashes)])).catch(() => new Set());
  }

  async #keep(hashes: readonly string[]): Promise<ReadonlySet<string>> {
    const { workspace, archive, holdings } = this.#deps;
    const { db, disk, archived, marker, clock } = workspace;
    if (hashes.length === 0 || workspace.failure || workspace.record.movingFrom || db.progress.generation === 0)
      return new Set();
    marker.require(db.progress.generation);

    const found: ArchivedFile[] = [];
    const staged: { diskPath: string; source: Holding }[] = [];
    for (const hash of hashes) {
      if (clock.isSliceOver()) await workspace.pause();
      // An evicted file is about to be deleted.
      const twin = archived.withContent(hash).find((file) => file.disposition !== 'evicted' && archive.check([file]));
      if (twin) found.push(twin);
      const source = twin ? undefined : [...holdings.find(hash)].find(({ path }) => path !== null);
      const diskPath = source && this.#fits(source.local) ? await this.#stage(source) : null;
      if (diskPath !== null) staged.push({ diskPath, source: source! });
    }

    // A torn file in the archive would return to the folder as a conflict copy.
    const stagedPaths = staged.map(({ diskPath }) => diskPath);
    await disk.flush(stagedPaths, []);
    const made = staged.map(({ diskPath, source }) =>
      archive.adoptHashed(diskPath, source.path!, source.local.content),
    );

    const kept = new Set([...found, ...staged.map(({ source }) => source)].map(({ local }) => local.content));
    if (this.#linkId === null) return kept;

    // A twin that was not made for a link is an ordinary version, which must not go when the link ends.
    const records = recordsOf(workspace);
    const copies = new Set([...records.all.values()].flat());
    const names = [...made, ...found.flatMap(({ name }) => (copies.has(name) ? name : []))];
    if (names.length > 0) records.set(this.#linkId, [...(records.all.get(this.#linkId) ?? []), ...names]);
    return kept;
  }

  /**
   * Reserves space for a copy, and reports whether it fits. A copy displaces nothing: it stays within the archive's
   * limit and above the disk's reserve.
   */
  #fits({ kind, size }: Local): boolean {
    const { disk, db, archived } = this.#deps.workspace;
    const { capacityBytes, freeBytes, serverBytes = 0 } = disk.space();
    if (this.#archiveFreeBytes === null) {
      this.#archiveFreeBytes = db.progress.archiveLimitBytes ?? (capacityBytes ?? Infinity) * ARCHIVE_SHARE_DEFAULT;
      for (const { local } of archived.all()) this.#archiveFreeBytes -= local.size;
    }
    const spareBytes = capacityBytes === null ? Infinity : freeBytes - diskReserveOf(capacityBytes) - serverBytes;
    if (kind !== 'file' || size > Math.min(this.#leftBytes, this.#archiveFreeBytes, spareBytes)) return false;
    this.#leftBytes -= size;
    this.#archiveFreeBytes -= size;
    return true;
  }

  /**
   * Copies a file to the staging area.
   * @returns the verified copy in the staging area; null if the file has changed or cannot be copied.
   */
  async #stage({ diskPath, local }: Holding): Promise<string | null> {
    const { workspace, hasher } = this.#deps;
    const { disk, signal } = workspace;
    const copy = join(workspace.stagingDirectory, newArchiveName(local));
    try {
      await disk.clone(diskPath, copy, signal);
      const hashed =
        local.size <= SMALL_FILE_BYTES_MAX
          ? hashBytes(disk.read(copy))
          : withManifestHash(await disk.hash(copy, local.size, signal));
      disk.setAttributes(copy, { mtimeMs: mtimeMsOf(local), executable: local.executable });
      const isSame =
        disk.stat(copy)?.size === local.size && hasher.identify(hashed, [local.content]).hash === local.content;
      if (isSame) return copy;
    } catch (error) {
      if (!isErrno(error) && !isMtError(error)) throw error;
    }
    if (disk.stat(copy)) disk.unlink(copy);
    return null;
  }
}

/**
 * Deletes the copies of expired or revoked links that the folder's files still equal. The others stay, as earlier
 * versions.
 * @throws MtError
 */
export async function dropEndedLinkCopies({ workspace, holdings, destroyer }: LinkCopyDeps): Promise<void> {
  const { trackers, trees, archived, inUse, clock } = workspace;
  const records = recordsOf(workspace);
  if (records.all.size === 0) return;

  workspace.disk.release();
  const alive = await trackers.listLinkIds();
  const needed = new Set([...records.all].flatMap(([id, names]) => (alive.has(id) ? names : [])));
  const ended = [...new Set([...records.all.values()].flat())].filter((name) => !needed.has(name));
  const isInFolder = ({ path, diskPath, local }: Holding): boolean =>
    path !== null && isIntact(trees.get(path)) && holdings.isUnchanged(diskPath, local);

  const inSnapshots = new Set<string>();
  for (let start = 0; start < ended.length; start += BATCH_ITEMS_MAX) {
    const files = ended.slice(start, start + BATCH_ITEMS_MAX).flatMap((name) => archived.get(name) ?? []);
    const { retired_at, pinned } = await trackers.checkContents(files.map(({ local }) => hashBytesOf(local.content)));
    // `pinned` leaves out a snapshot's current versions. Others may have freed such a one because this archive has it.
    const located = await workspace.ports.proof.locate(files.map(({ local }) => local.content));

    inUse.reset();
    for (const [index, file] of files.entries()) {
      // Another computer may rely on this copy for a path with the same content that this folder lacks.
      const isWanted = trees.pathsWanting(file.local.content).length > 0;
      const isLinkEnded = !isWanted && [...holdings.find(file.local.content)].some(isInFolder);
      const isPinned = pinned[index]! || Boolean(located?.snapshots?.[index]);
      if (isPinned && retired_at[index] === null) inSnapshots.add(file.name);
      if (isLinkEnded && retired_at[index] === null)
        destroyer.destroy(file, { listing: CURRENT, isPinned, isLinkEnded });
      if (clock.isSliceOver()) await workspace.pause();
    }
  }

  records.deleteIf((names, id) => !alive.has(id) && !names.some((name) => inSnapshots.has(name)));
}

/**
 * Returns the archive names of each link's copies, by link id. They are read anew for each use, since they are rarely
 * needed and may be many.
 */
function recordsOf({ db }: Workspace): PathRecords<string[]> {
  return new PathRecords(db, 'link', { isTransient: true });
}
