// The directory of a keeper. Files have the names that they have in the group. What has no place there (earlier versions, removed files,
// and names that are taken or that the disk refuses) lies in a hidden directory in it. That one also tells the directory from the
// empty place where its disk is to be mounted.
//
//   srv/lab/report.pdf             the newest version
//   srv/lab/notes/plan.txt         the same of a file that the group calls notes∕plan.txt
//   srv/lab/.mt-kept/lab/4f0c…     what else is kept of the group "lab"
import { hash } from 'node:crypto';
import { existsSync, linkSync, lstatSync, renameSync, unlinkSync } from 'node:fs';
import { access, constants, mkdir, readdir, rename, unlink } from 'node:fs/promises';
import { basename, dirname, join, sep } from 'node:path';
import { isMtError, MtError } from '../../codec/errors.ts';
import { nameOfPath, pathOfName } from '../../codec/folder-names.ts';
import type { FileRef } from '../../codec/ids.ts';
import { shellWord } from '../../codec/system/shell-word.ts';
import { isUntouched } from '../download/newer-version.ts';
import { belowHome, homeOf } from '../store/left-names.ts';
import type { ServableShare } from '../store/share-store.ts';
import { setAttributes } from '../system/attributes.ts';
import { fileError } from '../system/disk-error.ts';
import { type FileIdentity, identityOf, sameFile } from '../system/file-identity.ts';
import { type DirectoryIdentity, HeldDirectory } from '../system/held-directory.ts';
import { ownName } from '../system/own-name.ts';
import type { SmallFile } from '../transfer/ports.ts';
import { removeStaging } from '../tree/unpack.ts';
import { leaveWay, makeWay, reach, type Spot } from './spots.ts';

const HIDDEN = '.mt-kept';
const UNFINISHED = '.new';
/** Of one name and day. */
const REVEALED_MAX = 100;
const IN_HIDDEN = /(^|\/)\.[^/]*\//;

/** What a share is on the disk. */
export type Placed = Omit<ServableShare, 'manifest'>;

export class Shelf {
  /** Both stay open until `close`. */
  readonly #directory: HeldDirectory;
  readonly #hidden: HeldDirectory;
  readonly #within: string;

  private constructor(directory: HeldDirectory, hidden: HeldDirectory) {
    this.#directory = directory;
    this.#hidden = hidden;
    this.#within = join(directory.path, sep);
  }

  /**
   * Makes the directory a keeper's, and itself if only it is missing.
   * @param typed absolute. @throws MtError PATH_NOT_FOUND, PERMISSION, INVALID_ARGUMENT, DISK_FULL
   */
  static async prepare(typed: string, groupId: string): Promise<DirectoryIdentity> {
    try {
      const parent = await HeldDirectory.named(dirname(typed));
      await mkdir(parent.at(basename(typed)))
        .catch(ignoring('EEXIST'))
        .finally(() => parent.close());
      const directory = await HeldDirectory.named(typed);
      try {
        await access(directory.root, constants.W_OK | constants.X_OK);
        await mkdir(directory.at(HIDDEN)).catch(ignoring('EEXIST'));
        const hidden = await directory.enter(HIDDEN);
        await mkdir(hidden.at(groupId))
          .catch(ignoring('EEXIST'))
          .finally(() => hidden.close());
        return { path: directory.path, inode: directory.inode };
      } finally {
        await directory.close();
      }
    } catch (error) {
      if (isMtError(error)) throw error;
      if ((error as NodeJS.ErrnoException).code !== 'ENOTDIR') throw fileError(error, typed);
      throw new MtError('INVALID_ARGUMENT', `${typed} is not a directory`, 'Name a directory for the files.');
    }
  }

  /** @throws MtError PATH_NOT_FOUND when it is away, or another one is there; PERMISSION … */
  static async open(identity: DirectoryIdentity, groupId: string): Promise<Shelf> {
    let directory: HeldDirectory | null = null;
    try {
      directory = await HeldDirectory.again(identity);
      const all = await directory.enter(HIDDEN);
      const hidden = await all.enter(groupId).finally(() => all.close());
      return new Shelf(directory, hidden);
    } catch (error) {
      await directory?.close();
      if (isMtError(error)) throw error;
      const { code } = error as NodeJS.ErrnoException;
      if (code !== 'ENOENT' && code !== 'ENOTDIR') throw fileError(error, identity.path);
      throw new MtError(
        'PATH_NOT_FOUND',
        directory
          ? `The directory ${identity.path} is not the one that was kept there: its disk may not be mounted`
          : `The directory ${identity.path} is gone: its disk may not be mounted`,
        `Mount it. To begin anew there: mt keep ${groupId} ${shellWord(identity.path)}`,
      );
    }
  }

  static isHiddenPlace(path: string): boolean {
    return basename(dirname(dirname(path))) === HIDDEN;
  }

  get path(): string {
    return this.#directory.path;
  }

  /** Whether something at this path is in the keeper's hands. */
  holds(path: string): boolean {
    if (this.isHidden(path)) return true;
    // In a hidden subdirectory lies what another keeper has.
    return path.startsWith(this.#within) && !IN_HIDDEN.test(belowHome(path, this.path));
  }

  /** The same, unless a keeper's directory within this one has it: this one was kept somewhere in it before. */
  has(share: Placed): boolean {
    const { path } = share;
    if (!this.holds(path)) return false;
    if (this.isHidden(path) || path === this.placeOf(share.fileName)) return true;
    const home = shelfPathOf(share);
    return home === this.path || !existsSync(join(home, HIDDEN, share.groupId));
  }

  isHidden(path: string): boolean {
    return dirname(path) === this.#hidden.path;
  }

  /** Where the group's file of this name belongs. */
  placeOf(fileName: string): string {
    return join(this.#directory.path, pathOfName(fileName));
  }

  /** The name of a file that belongs there; null: none does. */
  nameAt(path: string): string | null {
    return this.isHidden(path) ? null : nameOfPath(belowHome(path, this.path));
  }

  /** Earlier versions of this program had all files at the top, whatever their names. */
  isLeftAtTop({ path, fileName }: Placed): boolean {
    return pathOfName(fileName) !== fileName && path === join(this.#directory.path, fileName);
  }

  hiddenPlaceOf({ fileName }: FileRef, manifestHash: Uint8Array): string {
    return join(
      this.#hidden.path,
      hash('sha256', `${Buffer.from(manifestHash).toString('hex')} ${fileName}`).slice(0, 32),
    );
  }

  /** Whether nothing lies at this place of the shelf. */
  isFree(path: string): boolean {
    try {
      return reach([this.#spotOf(path)], inodeAt) === null;
    } catch (error) {
      return (error as NodeJS.ErrnoException).code === 'ENOENT';
    }
  }

  async isOnDiskOf({ handle }: HeldDirectory): Promise<boolean> {
    return (await handle.stat()).dev === (await this.#directory.handle.stat()).dev;
  }

  /**
   * Moves something to another place on this shelf. Nothing is ever overwritten, and a move that a crash cut in two is finished.
   * @param successor takes the old place: of files in the same moment, so that there is always one.
   * @param from where it is, when that is not on this shelf.
   * @returns null: it is there; else why not.
   */
  move(share: Placed, to: string, successor: Placed | null = null, from = this.#spotOf(share.path)): string | null {
    if (share.path === to) return null;
    const [target, next] = [this.#spotOf(to), this.#spotOf(successor?.path ?? to)];
    try {
      makeWay(target);
      return reach([from, target, next], (...at) => moveFile(share, at as [string, string, string], successor));
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'ENOTDIR' || code === 'ELOOP') return 'a file or a link is where its directory should be';
      return fileError(error, to).code === 'PATH_NOT_FOUND' ? 'it is gone' : 'the disk does not take its name';
    } finally {
      leaveWay(from);
      leaveWay(target);
    }
  }

  /**
   * Makes a file in the hidden directory, with another ending until it is whole.
   * @returns what it is. Its bytes survive a power loss then. @throws NodeJS.ErrnoException
   */
  async write(path: string, { content, attributes }: Omit<SmallFile, 'manifest'>): Promise<FileIdentity> {
    const { O_WRONLY, O_CREAT, O_EXCL } = constants;
    const name = `${basename(path)}${UNFINISHED}`;
    await unlink(this.#hidden.at(name)).catch(ignoring('ENOENT'));
    const file = await this.#hidden.openFile(name, O_WRONLY | O_CREAT | O_EXCL, 0o666);
    try {
      await file.writeFile(content);
      if (attributes) setAttributes(file.fd, attributes);
      await file.datasync();
      const identity = identityOf(await file.stat({ bigint: true }));
      // What lies there is a damaged copy.
      await rename(this.#hidden.at(name), this.#hidden.at(basename(path)));
      return identity;
    } catch (error) {
      await unlink(this.#hidden.at(name)).catch(() => {});
      throw error;
    } finally {
      await file.close();
    }
  }

  /**
   * A program that had a file open went on writing to it after it was put aside. People get to see it under a name of its own. What was
   * not written to is a damaged copy.
   */
  reveal(hidden: string, fileName: string, userId: string): void {
    const stats = reach([this.#spotOf(hidden)], (at) => lstatSync(at, { bigint: true, throwIfNoEntry: false }));
    if (!stats?.isFile() || stats.mtimeNs !== stats.ctimeNs) return;
    const written: Placed = {
      ...identityOf(stats),
      groupId: '',
      fileName,
      path: hidden,
      manifestHash: new Uint8Array(),
    };
    for (let number = 1; number <= REVEALED_MAX; number++) {
      const whose = { userId, changedAt: stats.mtime, number };
      const path = ownName(pathOfName(fileName), whose, (path) => nameOfPath(path) !== null);
      if (this.move(written, join(this.path, path)) === null) return;
    }
  }

  /** Before a copy is put aside: what has its name there is an older one of the same content, or was that. */
  clear(hidden: string, { fileName, inode, userId }: Placed & { readonly userId: string }): void {
    this.reveal(hidden, fileName, userId);
    reach([this.#spotOf(hidden)], (at) => {
      const stats = lstatSync(at, { bigint: true, throwIfNoEntry: false });
      if (stats?.isFile() && stats.ino !== inode) unlinkSync(at);
    });
  }

  /** Takes away what a crash left unfinished. Nothing is written meanwhile. */
  async sweep(): Promise<void> {
    for (const name of await readdir(this.#hidden.root)) {
      if (name.endsWith(UNFINISHED)) await unlink(this.#hidden.at(name));
    }
  }

  /** Takes a copy off the disk that was given up. */
  async discard(share: Placed): Promise<void> {
    await discardFrom(this.#spotOf(share.path), share);
  }

  async close(): Promise<void> {
    await this.#hidden.close();
    await this.#directory.close();
  }

  #spotOf(path: string): Spot {
    if (this.isHidden(path)) return { directory: this.#hidden, path: basename(path) };
    return { directory: this.#directory, path: belowHome(path, this.path) };
  }
}

/** @param at where it is, where it is to be, and where its successor is. */
function moveFile(share: Placed, [from, target, next]: [string, string, string], successor: Placed | null) {
  const there = inodeAt(target);
  if (there !== null && there !== share.inode) return 'another file has its name there';
  // Somebody may have saved it in this moment.
  const stats = share.tree ? undefined : lstatSync(from, { bigint: true, throwIfNoEntry: false });
  if (stats && !sameFile(identityOf(stats), share)) return 'it was changed';
  if (there === null && share.tree) renameSync(from, target);
  else if (there === null) linkOrRename(from, target);
  const isLeft = !share.tree && inodeAt(from) === share.inode;
  if (isLeft && (!successor || successor.tree)) unlinkSync(from);
  if (successor) renameSync(next, from);
  return null;
}

/** Whether a keeper of this group has put files there. What lies elsewhere, its user has moved. */
export function isKeepersDirectory(directory: HeldDirectory, groupId: string): boolean {
  return basename(dirname(directory.path)) === HIDDEN || existsSync(`${directory.at(HIDDEN)}/${groupId}`);
}

/** The directory of the keeper that put it there, unless its user has moved it since. */
export function shelfPathOf({ path, fileName }: Placed): string {
  return homeOf(path, fileName) ?? dirname(path);
}

/** Takes a kept copy off the disk; what its user has changed since stays. */
export async function discardFrom(spot: Spot, share: Placed): Promise<void> {
  if (share.tree) {
    if (await isUntouched(share)) await removeStaging({ parent: spot.directory, name: spot.path, inode: share.inode });
  } else if (inodeOf(spot) !== null) {
    reach([spot], (at) => {
      const stats = lstatSync(at, { bigint: true, throwIfNoEntry: false });
      if (stats?.isFile() && sameFile(identityOf(stats), share)) unlinkSync(at);
    });
  }
  leaveWay(spot);
}

/** Null: nothing is there. */
function inodeOf(spot: Spot): bigint | null {
  try {
    return reach([spot], inodeAt);
  } catch {
    return null;
  }
}

function inodeAt(path: string): bigint | null {
  return lstatSync(path, { bigint: true, throwIfNoEntry: false })?.ino ?? null;
}

/** A link fails where a name is taken, and a rename does not; some disks know no links. */
function linkOrRename(from: string, to: string): void {
  try {
    linkSync(from, to);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'EEXIST' || code === 'EINVAL' || code === 'ENAMETOOLONG') throw error;
    renameSync(from, to);
  }
}

function ignoring(code: string): (error: NodeJS.ErrnoException) => void {
  return (error) => {
    if (error.code !== code) throw error;
  };
}
