// Moves a folder to the directory that `mt keep` has named. The record has both places from the start, and no round runs until the move is
// done, so it resumes after a crash. The base moves with the files, and no absence is published afterwards.
//
//   marker in the new root ──▶ move or copy each entry ──▶ store the new stamps ──▶ delete what was copied ──▶ remove the old marker
import { randomUUID } from 'node:crypto';
import { existsSync, lstatSync, readdirSync, rmdirSync, statSync, unlinkSync, writeFileSync } from 'node:fs';
import { join as joinPath } from 'node:path';
import { MtError } from '../../codec/errors.ts';
import { parentOf } from '../../codec/group-path.ts';
import { shellWord } from '../../codec/system/shell-word.ts';
import { fileError } from '../system/disk-error.ts';
import { conflictName } from './core/conflict-name.ts';
import { isIdentical, isSame, type Local, mtimeMsOf, type Row } from './core/entries.ts';
import { fileEntry, hasStamp, type Stat } from './disk.ts';
import { FolderMissing } from './engine.ts';
import type { Folder, FolderParts } from './folder.ts';
import { pathWithin } from './folders.ts';
import { GIT_EXCLUSION, PRIVATE_DIRECTORY, TEMPORARY_PREFIX } from './ignore.ts';
import { RealDisk } from './real-disk.ts';
import { Mover } from './relocate-files.ts';
import { bundleStamp } from './scan/bundle-stamp.ts';
import { makeDirectoryOnce, markerPath } from './scan/marker.ts';
import type { FolderRecord, MoveSource } from './store/folder-records.ts';
import { join, type Workspace } from './workspace.ts';

/** Whether a directory has the folder's marker. */
export function hasMarker(path: string, { groupId, id }: FolderRecord): boolean {
  return existsSync(joinPath(path, markerPath(groupId, id)));
}

/** Whether `path` has the folder's marker and is not `other` under a second name: a link, a bind mount, or another mount of one share. */
export function hasFilesApartFrom(path: string, other: string, record: FolderRecord): boolean {
  if (path === other || !hasMarker(path, record)) return false;
  if (!hasMarker(other, record)) return true;
  const [first, second] = [statSync(path, { bigint: true }), statSync(other, { bigint: true })];
  if (first.dev === second.dev) return first.ino !== second.ino;
  // Two mounts of one share have different device numbers, so only a new file can tell.
  const probe = joinPath(PRIVATE_DIRECTORY, `${TEMPORARY_PREFIX}${randomUUID()}`);
  try {
    writeFileSync(joinPath(other, probe), '', { flag: 'wx' });
    return !existsSync(joinPath(path, probe));
  } catch (error) {
    throw fileError(error, other);
  } finally {
    attempt(() => unlinkSync(joinPath(other, probe)));
  }
}

/** @param others the user's other folders. @throws MtError if the move would take their files, or mix the folder with itself. */
export function requireMovable({ record, disk, engine }: Folder, to: string, others: readonly FolderRecord[]): void {
  const { path: from, mode } = record;
  const refuse = (why: string, advice: string): never => {
    throw new MtError('INVALID_ARGUMENT', `${from} cannot be moved to ${to}: ${why}`, advice);
  };
  const isAffected = ({ path, mode: other }: FolderRecord): boolean =>
    mode === 'two-way' ? path === from || pathWithin(from, path) !== null : path === from && other === 'two-way';
  const sharer = others.find((other) => other.isActive && other.path !== to && isAffected(other));
  if (sharer)
    refuse(
      `${sharer.path} is in use for ${sharer.groupId} too`,
      'End that first with mt unsync, mt unkeep or mt unwatch.',
    );
  if (disk.hasMounts) refuse('another disk is mounted inside it', 'Move it yourself, then name the new place.');
  const inner = pathWithin(from, to);
  const isTaken = ({ base }: Row): boolean => base !== null;
  if (inner !== null && (mode === 'two-way' ? !isEmpty(to) : engine.space.trees.children(inner).some(isTaken)))
    refuse('that directory has files of the folder', 'Name an empty directory.');
  const top = pathWithin(to, from)?.split('/')[0];
  if (top !== undefined && !isEmpty(joinPath(from, top)))
    refuse(`its own "${top}" would take the place of the folder`, 'Move it to another directory first.');
}

/** True if nothing is there. */
function isEmpty(path: string): boolean {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  return !stats || (stats.isDirectory() && readdirSync(path).length === 0);
}

export class Relocation {
  readonly #folder: Folder;
  readonly #parts: FolderParts;
  readonly #space: Workspace;
  readonly #from: MoveSource;
  readonly #source: RealDisk;
  readonly #target: RealDisk;
  readonly #mover: Mover;
  /** Entries that were unmodified, with their stamps at the new place. */
  readonly #stamps = new Map<string, Local>();
  /** A keeper's files whose name is taken at the new place, by where they wait for the archive. */
  readonly #displaced = new Map<string, Row>();

  constructor(folder: Folder, parts: FolderParts, signal: AbortSignal) {
    const { record, watcher } = folder;
    const from = record.movingFrom!;
    this.#folder = folder;
    this.#parts = parts;
    this.#space = folder.engine.space;
    this.#from = from;
    this.#source = new RealDisk(() => ({ path: from.path, inode: BigInt(from.inode) }), watcher, parts.hasher);
    this.#target = new RealDisk(() => record, watcher, parts.hasher);
    const temporary = join(this.#space.stagingDirectory, 'moving');
    this.#mover = new Mover({ source: this.#source, target: this.#target, temporary, signal });
  }

  /** Moves everything but the old marker. @throws MtError, NodeJS.ErrnoException */
  async run(): Promise<void> {
    const { record } = this.#folder;
    if (!hasMarker(record.path, record)) throw new FolderMissing();
    if (!hasFilesApartFrom(this.#from.path, record.path, record)) {
      throw new MtError(
        'PATH_NOT_FOUND',
        `The directory ${this.#from.path} went missing while its files were being moved`,
        `Mount it. Or fetch the rest from the group: mt keep ${record.groupId} ${shellWord(record.path)}`,
      );
    }
    await this.#source.open();
    await this.#target.open();
    makeDirectoryOnce(this.#target, this.#space.stagingDirectory);
    await this.#folder.change(async (engine) => {
      await engine.space.disk.open();
      engine.unconfirmBases();
      // The new directory may have old copies of files that the group has removed.
      engine.space.db.progress.firstScan = 'new';
    });
    const archived = await this.#moveArchive();
    if (this.#from.isWhole) await this.#moveAll('');
    else await this.#moveSynced();
    await this.#mover.flush();
    await this.#folder.change(() => this.#storeStamps(archived));
    await this.#mover.deleteCopied();
    this.#removeDirectories();
    await this.#mover.flush();
  }

  /** Once the record no longer names the old directory. What cannot be removed is harmless. */
  async removeOldMarker(): Promise<void> {
    const { record } = this.#folder;
    const { stagingDirectory, archiveDirectory } = this.#space;
    const source = this.#source;
    await this.#parts.transfers.discardStaging(`${source.root}/${stagingDirectory}`, new Set()).catch(() => {});
    attempt(() => source.removeTree(stagingDirectory));
    attempt(() => source.unlink(markerPath(record.groupId, record.id)));
    attempt(() => source.removeDirectory(archiveDirectory));
    attempt(() => {
      if (source.list(PRIVATE_DIRECTORY).length === 1) source.unlink(GIT_EXCLUSION);
    });
    attempt(() => source.removeDirectory(PRIVATE_DIRECTORY));
    source.release();
    // Inside the folder, the empty directory would be published.
    if (pathWithin(record.path, source.root) !== null) attempt(() => rmdirSync(source.root));
  }

  /** @returns the new stamps by name. */
  async #moveArchive(): Promise<Map<string, Local>> {
    const stamps = new Map<string, Local>();
    for (const page of this.#space.archived.pages(1_000)) {
      for (const file of page) {
        const diskPath = this.#folder.engine.parts.archive.diskPathOf(file);
        const stamp = await this.#move(diskPath, diskPath, file.local);
        if (stamp) stamps.set(file.name, stamp);
      }
    }
    return stamps;
  }

  /** A two-way folder takes everything along. An entry that has one of its names at the new place becomes a conflict copy. */
  async #moveAll(directory: string): Promise<void> {
    const [source, target] = [this.#source, this.#target];
    for (const name of source.list(directory)) {
      const diskPath = join(directory, name);
      const stat = source.stat(diskPath);
      if (!stat || diskPath === PRIVATE_DIRECTORY || joinPath(source.root, diskPath) === target.root) continue;
      const { path, base } = this.#space.trees.get(diskPath.normalize());
      const isBundle = base?.local.kind === 'bundle';
      if (await this.#mover.isInTheWay(diskPath)) {
        const isTaken = (other: string): boolean => Boolean(source.stat(other) ?? target.stat(other));
        target.rename(diskPath, conflictName(diskPath, this.#space.conflictAuthor(), isTaken));
      }
      if (stat.kind === 'directory' && !isBundle) {
        this.#mover.makeDirectory(diskPath, stat);
        await this.#moveAll(diskPath);
      } else {
        const stamp = await this.#move(diskPath, diskPath, base?.local ?? null);
        if (stamp) this.#stamps.set(path, stamp);
      }
    }
  }

  /** A keeper takes only the group's files along, and leaves the entries of the new directory as they are. */
  async #moveSynced(): Promise<void> {
    const space = this.#space;
    for (const row of space.trees.below('')) {
      const diskPath = space.diskPath(row.path);
      const stat = row.base && isSame(row.local, row.base.local) ? this.#source.stat(diskPath) : null;
      if (!stat || !this.#isGroups(row.base!.local, diskPath, stat)) continue;
      const hasParent = this.#target.stat(parentOf(diskPath))?.kind === 'directory';
      const isFree = hasParent && !(await this.#mover.isInTheWay(diskPath));
      const { local } = row.base!;
      if (local.kind === 'directory') {
        if (isFree) this.#mover.makeDirectory(diskPath, stat);
      } else if (isFree) {
        const stamp = await this.#move(diskPath, diskPath, local);
        if (stamp) this.#stamps.set(row.path, stamp);
      } else if (local.kind !== 'link') {
        // Named as in the archive, where a sweep finds it after a crash.
        const waiting = join(space.archiveDirectory, `${local.content}-00000000`);
        const stamp = await this.#move(diskPath, waiting, local);
        this.#displaced.set(waiting, { ...row, local: stamp ?? local });
      }
    }
  }

  /** An interrupted move may have changed the ctime, and a copy keeps the mtime only to the millisecond. */
  #isGroups(local: Local, diskPath: string, stat: Stat): boolean {
    if (local.kind === 'bundle')
      return [this.#source, this.#target].some((disk) => bundleStamp(disk, diskPath) === local.mtime);
    if (local.kind !== 'file' || stat.kind !== 'file') return local.kind === stat.kind;
    return stat.size === local.size && mtimeMsOf(fileEntry(stat, '')) === mtimeMsOf(local);
  }

  /** @returns the entry's new stamp, if it was as `known` describes it. Any other entry is hashed by the next scan. */
  async #move(from: string, to: string, known: Local | null): Promise<Local | null> {
    const before = this.#source.stat(from);
    if (!before) return null;
    const isBundle = known?.kind === 'bundle' && bundleStamp(this.#source, from) === known.mtime;
    await this.#mover.move(from, to);
    const after = this.#target.stat(to);
    if (isBundle && after) return { ...known, inode: after.inode, mtime: bundleStamp(this.#target, to) };
    const isUnwritten = after?.size === before.size && (after.inode !== before.inode || after.mtime === before.mtime);
    return hasStamp(known, before) && isUnwritten ? fileEntry(after, known!.content) : null;
  }

  #storeStamps(archivedStamps: ReadonlyMap<string, Local>): void {
    const { trees, archived } = this.#space;
    for (const [path, local] of this.#stamps) {
      const row = trees.get(path);
      if (row.base && isIdentical(row.local, row.base.local))
        trees.update(path, { local, base: { ...row.base, local } });
    }
    for (const page of archived.pages(1_000)) {
      for (const file of page) {
        const local = archivedStamps.get(file.name);
        archived.put(local ? { ...file, local } : { ...file, isVerified: false });
      }
    }
    for (const [waiting, { path, local }] of this.#displaced)
      this.#folder.engine.parts.archive.adopt(waiting, path, local!);
  }

  /** A directory that still has the user's files stays. */
  #removeDirectories(): void {
    for (const path of this.#mover.directories.toReversed()) attempt(() => this.#source.removeDirectory(path));
  }
}

function attempt(work: () => void): void {
  try {
    work();
  } catch {
    // It stays.
  }
}
