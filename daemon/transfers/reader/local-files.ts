// The local copies of one read. The next one is opened only when a slice is wrong in those before it.
import type { PieceFile } from '../../storage/disk/piece-file.ts';

export class LocalFiles {
  readonly #source: AsyncGenerator<PieceFile, undefined>;
  readonly #opened: Promise<IteratorResult<PieceFile, undefined>>[] = [];

  constructor(source: AsyncGenerator<PieceFile, undefined>) {
    this.#source = source;
  }

  /** Yields the copies, opening each once. Concurrent loads of slices each iterate from the first copy. */
  async *[Symbol.asyncIterator](): AsyncGenerator<PieceFile> {
    for (let index = 0; ; index++) {
      this.#opened[index] ??= this.#source.next();
      const { value } = await this.#opened[index]!;
      if (!value) return;
      yield value;
    }
  }

  async close(): Promise<void> {
    // A load that is still running opens no further copy.
    await this.#source.return(undefined);
    for (const opened of this.#opened) await (await opened.catch(() => null))?.value?.close();
  }
}
