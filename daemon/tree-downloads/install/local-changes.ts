// Refuses the user's own changes in a tree download's directory, or with --force sets them aside.

import { accessSync, constants, mkdirSync, renameSync, rmdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { prefixReason } from '../../../codec/causes/causes.ts';
import { isMtError, MtError, withCommand } from '../../../codec/errors.ts';
import { orNull } from '../../../codec/or-null.ts';
import { errnoOf } from '../../../codec/system/base/errno.ts';
import type { PathResolver } from '../../base/system/directory-handle.ts';
import { directoriesAbove } from '../../folder/core/ancestors.ts';
import { diskPathWithin } from '../../folder/disk/root.ts';
import { PRIVATE_DIRECTORY } from '../../folder/rules/ignore.ts';
import { SET_ASIDE_DIRECTORY } from '../../storage/disk/tree/system-files.ts';
import { statOrNull } from '../base/inspect.ts';
import { LISTED_MAX, listed, makeDirectory, treeError } from '../base/write-subtree.ts';

/** The errors after which a place inside the directory may still work. */
const UNREACHABLE = ['EXDEV', 'EACCES', 'EPERM', 'EROFS', 'ENAMETOOLONG'];

interface Policy {
  readonly force: boolean;
  readonly folderRoots: readonly string[];
  /** Inside a synced folder, even --force is refused. */
  readonly refusesInFolder: boolean;
}

export class LocalChanges {
  /** Where changes were moved to; null while none was. */
  #keptIn: string | null = null;
  readonly mayMove: boolean;
  readonly #root: string;
  readonly #folder: string | undefined;
  readonly #isBarred: boolean;
  readonly #moved: string[] = [];

  constructor(root: string, { force, folderRoots, refusesInFolder }: Policy) {
    this.#root = root;
    this.#folder = folderRoots.find((folder) => folder === root || diskPathWithin(folder, root) !== null);
    this.#isBarred = refusesInFolder && this.#folder !== undefined;
    this.mayMove = force && !this.#isBarred;
  }

  /** Returns the response's fields about what was set aside. */
  report(): { kept_in?: string; kept?: string[]; kept_count?: number } {
    if (this.#keptIn === null) return {};
    return { kept_in: this.#keptIn, kept: this.#moved.toSorted().slice(0, LISTED_MAX), kept_count: this.#moved.length };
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
    if (this.#keptIn === null || !isMtError(error)) return error;
    const lead = `Your changes to ${listed(this.#moved.toSorted())} were moved to ${this.#keptIn}. `;
    return new MtError(error.code, prefixReason(lead, error.reason), error.advice);
  }

  moveAside(path: string, resolver: PathResolver): void {
    const source = resolver.at(path);
    if (this.#keptIn !== null) moveInto(this.#keptIn, path, source);
    else {
      try {
        this.#keptIn = this.#moveFirst(this.#container(), path, source);
      } catch (error) {
        // Only the rename reveals a bind mount of the parent's own file system.
        if (!UNREACHABLE.includes(errnoOf(error))) throw error;
        this.#keptIn = this.#moveFirst(join(this.#root, SET_ASIDE_DIRECTORY), path, source);
      }
    }
    this.#moved.push(path);
  }

  /** Returns the directory that gets the numbered ones; null if they go beside the root. */
  #container(): string | null {
    if (this.#folder) return join(this.#folder, PRIVATE_DIRECTORY, SET_ASIDE_DIRECTORY);
    const parent = dirname(this.#root);
    const isWritable = orNull(() => accessSync(parent, constants.W_OK)) !== null;
    const isMountPoint = statSync(parent).dev !== statSync(this.#root).dev;
    return isWritable && !isMountPoint ? null : join(this.#root, SET_ASIDE_DIRECTORY);
  }

  /** Moves an entry into a new directory, and returns that. A failure leaves no empty directory behind. */
  #moveFirst(container: string | null, path: string, source: string): string {
    if (container) makeDirectory(container);
    const directory = firstFree((number) =>
      container ? join(container, String(number)) : numbered(`${this.#root}.old`, number),
    );
    // The files may have been protected by the modes of their directories.
    mkdirSync(directory, { mode: 0o700 });
    try {
      moveInto(directory, path, source);
      return directory;
    } catch (error) {
      for (const level of directoriesAbove(path)) orNull(() => rmdirSync(join(directory, level)));
      if (container) orNull(() => rmdirSync(container));
      throw error;
    }
  }
}

function moveInto(directory: string, path: string, source: string): void {
  for (const level of directoriesAbove(path).reverse()) makeDirectory(join(directory, level));
  // A program may write a path again after it was moved aside.
  const target = firstFree((number) => numbered(join(directory, path), number));
  renameSync(source, target);
}

function numbered(path: string, number: number): string {
  return number === 1 ? path : `${path}-${number}`;
}

function firstFree(pathOf: (number: number) => string): string {
  let number = 1;
  while (statOrNull(pathOf(number))) number++;
  return pathOf(number);
}
