// Reads one version of a file, by the cheapest of three ways: from what was fetched ahead, from a stream while the
// reads are sequential, or else with a request for exactly the range.
import type { ByteRange, FileNode } from '../../codec/content/file-tree.ts';
import type { FileEntry } from '../../codec/control/drive-api.ts';
import { isMtError, MtError } from '../../codec/errors.ts';
import { RemoteTree } from '../read/remote-tree.ts';
import type { GroupDirectory } from './directories.ts';
import type { Place } from './nearby.ts';
import type { Prefetcher } from './prefetcher.ts';
import { ReadStream } from './read-stream.ts';

/** A stream starts after this many bytes in order, if at least as many remain. Fewer may be only a header. */
const SEQUENTIAL_BYTES_MIN = 256 * 1024;
/** The kernel repeats a failed read at once. For this long, a repetition does not wait for a holder again. */
const FAILURE_MS = 1_000;

export class OpenFile {
  readonly directory: GroupDirectory;
  readonly #entry: FileEntry;
  readonly #prefetcher: Prefetcher | null;
  #node: FileNode;
  #stream: ReadStream | null = null;
  #readBytes = 0;
  /** The last run of consecutive reads. */
  #run = { first: 0, end: 0 };
  #failure: { readonly error: MtError; readonly untilMs: number } | null = null;
  #whole: { bytes: Promise<Uint8Array | null> | null; readonly epoch: number } | null = null;

  /** @param prefetcher null for a reader that gets only what is on this computer. */
  constructor(directory: GroupDirectory, entry: FileEntry, prefetcher: Prefetcher | null) {
    this.directory = directory;
    this.#entry = entry;
    this.#prefetcher = prefetcher;
    this.#node = directory.nodeOf(entry);
  }

  /** Returns the range, as far as it is inside the file. The bytes are valid until the event loop's next turn. */
  async read({ first, length: wanted }: ByteRange): Promise<Uint8Array> {
    const range = { first, length: Math.min(wanted, this.#entry.size - first) };
    if (range.length <= 0) return new Uint8Array();
    await this.directory.feed.start();
    if (this.#failure && performance.now() < this.#failure.untilMs) throw this.#failure.error;

    const bytes = await this.#fetch(range).catch((error: unknown) => {
      if (isMtError(error, 'NO_SEEDERS')) this.#failure = { error, untilMs: performance.now() + FAILURE_MS };
      throw error;
    });
    this.#readBytes += bytes.length;
    this.#prefetcher?.onRead(this.#place, bytes.length);
    // The kernel has the pages now.
    if (this.#whole && this.#readBytes >= this.#entry.size) this.#whole.bytes = null;
    if (bytes.length === range.length) return bytes;
    throw new MtError('PROTOCOL', `Expected ${range.length} bytes of "${this.#node.path}", but got ${bytes.length}`);
  }

  stopStream(): void {
    this.#stream?.stop();
  }

  close(): void {
    this.stopStream();
    this.#prefetcher?.onClose(this.#place, this.#readBytes);
  }

  get #place(): Place {
    return { directory: this.directory, file: this.#entry };
  }

  async #fetch(range: ByteRange): Promise<Uint8Array> {
    return (await this.#fromPrefetcher(range)) ?? (await this.#fromStream(range)) ?? (await this.#request(range));
  }

  async #fromPrefetcher({ first, length }: ByteRange): Promise<Uint8Array | null> {
    if (!this.#prefetcher) return null;
    const { epoch } = this.directory.feed;
    if (this.#whole?.epoch !== epoch) this.#whole = { bytes: this.#prefetcher.take(this.#place), epoch };
    return (await this.#whole.bytes)?.subarray(first, first + length) ?? null;
  }

  async #fromStream(range: ByteRange): Promise<Uint8Array | null> {
    const { first, length } = range;
    const { link, groupId } = this.directory.scope;
    this.#run = { first: first === this.#run.end ? this.#run.first : first, end: first + length };

    if (!this.#stream?.reaches(first)) {
      const rest = { first, length: this.#entry.size - first };
      if (!this.#prefetcher || Math.min(first - this.#run.first, rest.length) < SEQUENTIAL_BYTES_MIN) return null;
      this.stopStream();
      const tree = new RemoteTree(link.client, groupId, null);
      this.#stream = new ReadStream(first, (sink, signal) => tree.read(this.#node, rest, sink, signal));
    }
    const stream = this.#stream;
    try {
      return await link.wait(() => stream.read(range));
    } catch (error) {
      if (isMtError(error, 'NO_SEEDERS')) throw error;
      // A rename, a full disk or a restart of the daemon ends a stream, but not the handle.
      return null;
    }
  }

  async #request({ first, length }: ByteRange): Promise<Uint8Array> {
    const { link, groupId: group_id } = this.directory.scope;
    const { path, file_name, hash, offset } = this.#node;
    await this.directory.feed.start();
    try {
      const range = { first: offset + first, length, local_only: this.#prefetcher === null };
      return (await link.call('read_bytes', { group_id, file_name, hash, ...range })).bytes;
    } catch (error) {
      if (!isMtError(error, 'NO_SUCH_FILE')) throw error;
      // A renamed file takes its versions along. The revision that was listed leads to the content's new name.
      const moved = await link.call('find_path', { group_id, path, revision: this.#entry.revision });
      if (moved.kind !== 'file' || moved.hash !== hash || moved.file_name === file_name) throw error;
      this.#node = { ...this.#node, file_name: moved.file_name };
      return await this.#request({ first, length });
    }
  }
}
