// The marker proves that a directory is the one that the base describes. It is a file named after the folder's id, and
// holds a generation that rises with every change of the base. An unmounted disk has no marker, and a restored backup
// has an old one.

import { type Disk, errnoOf, RootChanged } from '../../ports/disk.ts';
import { markerPath, PRIVATE_DIRECTORY } from '../../rules/ignore.ts';

/** The generation's width is fixed, so that one sector write replaces the whole content. */
const DIGITS = 16;

export class Marker {
  readonly #disk: Disk;
  readonly #directories: readonly string[];
  readonly #path: string;

  constructor(disk: Disk, groupId: string, folderId: string) {
    this.#disk = disk;
    this.#directories = [PRIVATE_DIRECTORY, `${PRIVATE_DIRECTORY}/${groupId}`];
    this.#path = markerPath(groupId, folderId);
  }

  /**
   * Compares the marker with the database's generation. The marker is written before the database, so after a crash it
   * may be one ahead.
   */
  compare(generation: number): 'same' | 'other' | 'missing' {
    if (this.#disk.stat(this.#path)?.kind !== 'file') return 'missing';
    const found = Number(Buffer.from(this.#disk.read(this.#path)).toString('latin1'));
    return found === generation || found === generation + 1 ? 'same' : 'other';
  }

  /** Checks the marker. @throws RootChanged if the marker is not at `generation`. */
  require(generation: number): void {
    this.#disk.release();
    if (this.compare(generation) !== 'same') throw new RootChanged('the marker has changed');
  }

  /** Checks the marker, and durably increments its generation. @throws RootChanged */
  async advance(generation: number): Promise<void> {
    this.require(generation);
    await this.#write(generation + 1);
  }

  async create(generation: number): Promise<void> {
    for (const directory of this.#directories) makeDirectoryOnce(this.#disk, directory);
    this.#disk.makePrivate(this.#directories.at(-1)!);
    await this.#write(generation);
    await this.#disk.flush([], ['', ...this.#directories]);
  }

  #write(generation: number): Promise<void> {
    return this.#disk.overwrite(this.#path, Buffer.from(`${String(generation).padStart(DIGITS, '0')}\n`));
  }
}

/** Creates a directory unless its name already exists. */
export function makeDirectoryOnce(disk: Disk, path: string): void {
  try {
    disk.makeDirectory(path);
  } catch (error) {
    if (errnoOf(error) !== 'EEXIST') throw error;
  }
}
