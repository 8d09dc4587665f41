// Moves out of a download's way what it may not destroy: a content that the gate keeps, and the user's own changes.
// Without --force, those changes are refused instead.

import { accessSync, constants, mkdirSync, renameSync, rmdirSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { prefixReason } from '../../../codec/causes/causes.ts';
import { isMtError, MtError, withCommand } from '../../../codec/errors.ts';
import { FILE_NAME_BYTES_MAX } from '../../../codec/limits.ts';
import { orNull } from '../../../codec/or-null.ts';
import { errnoOf } from '../../../codec/system/base/errno.ts';
import type { PathResolver } from '../../base/system/directory-handle.ts';
import { directoriesAbove } from '../../folder/core/ancestors.ts';
import { diskPathWithin } from '../../folder/disk/root.ts';
import { hashBytesOf } from '../../folder/ports/trackers.ts';
import { PRIVATE_DIRECTORY } from '../../folder/rules/ignore.ts';
import { SET_ASIDE_DIRECTORY } from '../../storage/disk/tree/system-files.ts';
import { lastCopiesWarning } from '../../transfers/download/results.ts';
import { type Candidate, type HashedCopy, statOrNull } from '../base/inspect.ts';
import type { DownloadPorts } from '../base/ports.ts';
import { joinWarnings, LISTED_MAX, listed, makeDirectory, treeError } from '../base/write-subtree.ts';

/** The errors after which a place inside the directory may still work. */
const UNREACHABLE = ['EXDEV', 'EACCES', 'EPERM', 'EROFS', 'ENAMETOOLONG'];

interface Policy extends Pick<DownloadPorts, 'folderRoots' | 'shares'> {
  readonly force: boolean;
  /** Inside a synced folder, even --force is refused. */
  readonly refusesInFolder?: boolean;
}

interface Report {
  warning: string | null;
  last_copies_replaced?: number;
  kept_in?: string;
  kept?: string[];
  kept_count?: number;
}

export class SetAside {
  /** Where entries were moved to; null while none was. */
  #keptIn: string | null = null;
  /** The user's changes are moved, not refused. */
  readonly mayMove: boolean;
  readonly #shares: Policy['shares'];
  readonly #root: string;
  readonly #folder: string | undefined;
  readonly #isBarred: boolean;
  readonly #moved: string[] = [];
  /** The new paths of the contents that had no proof. */
  readonly #lastCopies: string[] = [];

  constructor(root: string, { force, folderRoots, shares, refusesInFolder = false }: Policy) {
    this.#shares = shares;
    this.#root = root;
    this.#folder = folderRoots.find((folder) => folder === root || diskPathWithin(folder, root) !== null);
    this.#isBarred = refusesInFolder && this.#folder !== undefined;
    this.mayMove = force && !this.#isBarred;
  }

  get isInFolder(): boolean {
    return this.#folder !== undefined;
  }

  /** Returns the response's fields about what was set aside. */
  report(): Report {
    const report: Report = { warning: lastCopiesWarning(this.#lastCopies.toSorted()) };
    if (this.#lastCopies.length > 0) report.last_copies_replaced = this.#lastCopies.length;
    if (this.#moved.length === 0) return report;
    const kept = this.#moved.toSorted().slice(0, LISTED_MAX);
    return { ...report, kept_in: this.#keptIn!, kept, kept_count: this.#moved.length };
  }

  refusal(paths: readonly string[]): MtError {
    const place = this.#container() ?? `${this.#root}.old`;
    const advice = this.#isBarred
      ? `Move them away yourself. ${this.#root}.old would be in a folder, which could publish them.`
      : withCommand('Move them away, or add ', '--force', `, which moves them to ${place}.`);
    return new MtError('DESTINATION_EXISTS', `Files in ${this.#root} were changed or added: ${listed(paths)}`, advice);
  }

  /** Converts the error that ends a run, and adds what the run has set aside before. */
  explain(cause: unknown): unknown {
    const error = treeError(cause, this.#root);
    const changes = `Your changes to ${listed(this.#moved.toSorted())} were moved to ${this.#keptIn}.`;
    const lead = joinWarnings(this.#moved.length > 0 ? changes : null, this.report().warning);
    if (lead === null || !isMtError(error)) return error;
    return new MtError(error.code, prefixReason(`${lead} `, error.reason), error.advice);
  }

  /** Moves a change of the user's. */
  moveAside(path: string, resolver: PathResolver): void {
    this.#move(path, resolver.at(path));
    this.#moved.push(path);
  }

  /**
   * Moves a content that the gate has refused to let go. @returns its new path.
   * @param duplicate describes `source`, if that is a duplicate of `copy`.
   */
  keepLastCopy(path: string, source: string, copy: Candidate, duplicate?: HashedCopy): string {
    const kept = this.#move(path, source);
    this.#lastCopies.push(kept);
    followCopies(copy, { ...duplicate, path: kept }, this.#shares);
    return kept;
  }

  #move(path: string, source: string): string {
    // A download that outlives its command may find that the user has deleted the directory.
    if (this.#keptIn !== null && statOrNull(this.#keptIn)) return moveInto(this.#keptIn, path, source);
    try {
      return this.#moveFirst(this.#container(), path, source);
    } catch (error) {
      // Only the rename reveals a bind mount of the parent's own file system.
      if (!UNREACHABLE.includes(errnoOf(error))) throw error;
      return this.#moveFirst(join(this.#root, SET_ASIDE_DIRECTORY), path, source);
    }
  }

  /** Returns the directory that gets the numbered ones; null if they go beside the root. */
  #container(): string | null {
    if (this.#folder) return join(this.#folder, PRIVATE_DIRECTORY, SET_ASIDE_DIRECTORY);
    const parent = dirname(this.#root);
    const isWritable = orNull(() => accessSync(parent, constants.W_OK)) !== null;
    const isMountPoint = statSync(parent).dev !== statSync(this.#root).dev;
    return isWritable && !isMountPoint ? null : join(this.#root, SET_ASIDE_DIRECTORY);
  }

  /** Moves an entry into a new directory, and returns its path there. A failure leaves no empty directory behind. */
  #moveFirst(container: string | null, path: string, source: string): string {
    // A watch may have no private directory yet.
    if (container) for (const level of [dirname(container), container]) makeDirectory(level);
    const directory = firstFree((number) =>
      container ? join(container, String(number)) : numbered(`${this.#root}.old`, number),
    );
    // The files may have been protected by the modes of their directories.
    mkdirSync(directory, { mode: 0o700 });
    try {
      const target = moveInto(directory, path, source);
      this.#keptIn = directory;
      return target;
    } catch (error) {
      for (const level of directoriesAbove(path)) orNull(() => rmdirSync(join(directory, level)));
      if (container) orNull(() => rmdirSync(container));
      throw error;
    }
  }
}

/** Lets the shares of a copy follow it to its new path, so that the group can still fetch it. */
export function followCopies({ hash, inode }: Candidate, place: Partial<HashedCopy>, shares: Policy['shares']): void {
  const manifestHash = hashBytesOf(hash);
  for (const groupId of shares.groups()) {
    for (const fileName of shares.namesOf(groupId, manifestHash)) {
      const share = shares.find({ groupId, fileName }, manifestHash);
      // While an upload waits for the trackers, a content can be both a share and an earlier copy.
      const earlier = shares.versions.find({ groupId, fileName }, manifestHash);
      if (share?.inode === inode && shares.shareOf(share)) shares.relocate(share, { ...share, ...place });
      if (share && earlier?.inode === inode) shares.versions.add({ ...earlier, ...place });
    }
  }
}

/** Returns the first unused of `NAME.old-1`, `NAME.old-2` and so on. */
export function freeOldName(path: string): string {
  return firstFree((number) => {
    const name = [...basename(path)];
    while (Buffer.byteLength(`${name.join('')}.old-${number}`) > FILE_NAME_BYTES_MAX) name.pop();
    return join(dirname(path), `${name.join('')}.old-${number}`);
  });
}

function moveInto(directory: string, path: string, source: string): string {
  for (const level of directoriesAbove(path).reverse()) makeDirectory(join(directory, level));
  // A program may write a path again after it was moved aside.
  const target = firstFree((number) => numbered(join(directory, path), number));
  renameSync(source, target);
  return target;
}

function numbered(path: string, number: number): string {
  return number === 1 ? path : `${path}-${number}`;
}

function firstFree(pathOf: (number: number) => string): string {
  let number = 1;
  while (statOrNull(pathOf(number))) number++;
  return pathOf(number);
}
