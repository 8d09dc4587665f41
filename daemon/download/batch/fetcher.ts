// Fetches many small files for a folder. Each takes the first of these ways that works:
//
//   1. a delta from its basis, if it is large enough for that to pay (small-files.ts)
//   2. a batch stream (round.ts)
//   3. from a peer of an older release: alone over a link for small files, else by a swarm download

import { isMtError, MtError } from '../../../codec/errors.ts';
import { SMALL_FILE_BYTES_MAX } from '../../../codec/limits.ts';
import { LocalContents } from '../../peer/local-contents.ts';
import { forEachConcurrently } from '../../system/concurrently.ts';
import { isErrno } from '../../system/disk-error.ts';
import type { BatchRequest } from '../../transfer/folder-ports.ts';
import type { FetchContext } from '../context.ts';
import { isContentOf, type SmallFile, type SmallFileFetcher } from '../small-files.ts';
import type { StagedDownloads } from '../staged/staged-downloads.ts';
import { BatchLinks } from './batch-links.ts';
import { type BatchItem, type Missed, Round } from './round.ts';

/** Up to this size, a delta saves less than its own ticket and round trips cost. */
const WHOLE_BYTES_MAX = 64 * 1024;
/** Files that are fetched one by one at the same time. Each holds up to 2 MiB. */
const SINGLES_AT_ONCE = 16;
/** The most bytes of items in one tracker read, so that long paths fit its frame. */
const LOCATE_BYTES_MAX = 384 * 1024;

interface Ways {
  readonly smallFiles: SmallFileFetcher;
  readonly staged: StagedDownloads;
}

export class BatchFetcher {
  readonly #context: FetchContext;
  readonly #ways: Ways;
  readonly #links: BatchLinks;
  readonly #contents: LocalContents;
  readonly #running = new Set<AbortController>();
  #isClosed = false;

  constructor(context: FetchContext, ways: Ways) {
    this.#context = context;
    this.#ways = ways;
    this.#links = new BatchLinks(context);
    this.#contents = new LocalContents(context.ports);
  }

  /** As FolderTransfers.fetchBatch. @throws MtError CANCELLED when aborted. `onContent` is never called after the end. */
  async fetch(request: BatchRequest): Promise<ReadonlyMap<number, MtError>> {
    const stop = new AbortController();
    const { signal } = stop;
    const onAbort = () => stop.abort(new MtError('CANCELLED', 'The transfer was stopped'));
    if (request.signal.aborted || this.#isClosed) onAbort();
    signal.throwIfAborted();
    request.signal.addEventListener('abort', onAbort, { once: true });
    this.#running.add(stop);
    const stopped = new Promise<never>((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
    const onContent: BatchRequest['onContent'] = (index, bytes, content) => {
      signal.throwIfAborted();
      request.onContent(index, bytes, content);
    };
    try {
      return await Promise.race([stopped, this.#fetch({ ...request, signal, onContent })]);
    } catch (error) {
      stop.abort(error);
      throw error;
    } finally {
      request.signal.removeEventListener('abort', onAbort);
      this.#running.delete(stop);
    }
  }

  /** Ends all batches with this error, and closes their links. */
  stop(error: MtError): void {
    for (const running of this.#running) running.abort(error);
    this.#links.closeAll(error);
  }

  close(): void {
    this.#isClosed = true;
    this.stop(new MtError('CANCELLED', 'The daemon is stopping'));
  }

  async #fetch(request: BatchRequest): Promise<ReadonlyMap<number, MtError>> {
    const items = request.items.map((item, index) => ({ ...item, index, manifestHash: Buffer.from(item.hash, 'hex') }));
    const isDelta = ({ basis, sizeBytes }: BatchItem) => basis !== null && sizeBytes > WHOLE_BYTES_MAX;
    const whole = items.filter((item) => !isDelta(item));
    const missed = await Promise.all([this.#stream(request, whole), this.#patch(request, items.filter(isDelta))]);
    const errors = new Map<number, MtError>();
    await forEachConcurrently(missed.flat(), SINGLES_AT_ONCE, async ({ item, error, next }) => {
      const result = next === 'older' ? await this.#fetchFromOlder(request, item) : error;
      if (result instanceof MtError) errors.set(item.index, result);
      else deliver(request, item, result);
    });
    return errors;
  }

  async #stream(request: BatchRequest, items: readonly BatchItem[]): Promise<Missed[]> {
    const missed: Missed[] = [];
    for (let part of splitForLocate(items)) {
      // A ticket may expire or lose its epoch during a long transfer. One round without progress is repeated, a second one is not.
      for (let idleRounds = 0; part.length > 0; ) {
        const failed = await this.#round(request, part);
        if (failed.length === part.length) idleRounds++;
        const isRepeated = ({ next }: Missed) => next === 'again' && idleRounds < 2;
        missed.push(...failed.filter((one) => !isRepeated(one)));
        part = failed.filter(isRepeated).map(({ item }) => item);
      }
    }
    return missed;
  }

  async #round({ groupId, signal, onContent }: BatchRequest, items: readonly BatchItem[]): Promise<Missed[]> {
    const { trackers, identity } = this.#context.ports;
    const located = await trackers.locateBatch(groupId, items, { signal });
    return await new Round({
      ...{ groupId, items, located, signal, links: this.#links, ownFingerprint: identity.fingerprint },
      onContent: ({ index }, bytes, content) => onContent(index, bytes, content),
    }).run();
  }

  /** Fetches deltas, and streams the files for which that does not work. */
  async #patch(request: BatchRequest, items: readonly BatchItem[]): Promise<Missed[]> {
    const left = new Set(items);
    await forEachConcurrently(items, SINGLES_AT_ONCE, async (item) => {
      const basis = await this.#readBasis(request.groupId, item);
      const file = basis && (await this.#fetchAlone(request, item, basis));
      if (!file) return;
      left.delete(item);
      deliver(request, item, file);
    });
    return await this.#stream(request, [...left]);
  }

  async #readBasis(groupId: string, { fileName, basis }: BatchItem): Promise<Buffer | null> {
    const found = this.#contents.open({ groupId, fileName }, Buffer.from(basis!, 'hex'));
    const opened = await found.catch(nullIfExpected);
    if (!opened) return null;
    const { pieceFile, content } = opened;
    try {
      if (content.share.tree || content.share.sizeBytes > SMALL_FILE_BYTES_MAX) return null;
      const bytes = Buffer.allocUnsafe(content.share.sizeBytes);
      const read = await pieceFile.readAll(bytes, 0).then(() => bytes, nullIfExpected);
      // The peer receives the basis's chunk signatures, which must not reveal an unpublished edit.
      return read && isContentOf(pieceFile.content.manifest, read) ? read : null;
    } finally {
      await pieceFile.close();
    }
  }

  async #fetchAlone(request: BatchRequest, item: BatchItem, earlier: Buffer | null): Promise<SmallFile | null> {
    const { groupId, signal } = request;
    signal.throwIfAborted();
    const { fileName, manifestHash } = item;
    try {
      return await this.#ways.smallFiles.fetch({ groupId, fileName, manifestHash, earlier, signal });
    } catch (error) {
      if (isMtError(error, 'NO_SUCH_FILE')) return null;
      throw error;
    }
  }

  async #fetchFromOlder(request: BatchRequest, item: BatchItem): Promise<SmallFile | MtError> {
    const { groupId, signal } = request;
    const file = await this.#fetchAlone(request, item, null);
    try {
      return file ?? (await this.#ways.staged.fetchToMemory({ ...item, groupId, signal }));
    } catch (error) {
      if (isMtError(error)) return error;
      throw error;
    }
  }
}

function deliver({ onContent }: BatchRequest, { index }: BatchItem, file: SmallFile): void {
  const { content, manifest, attributes } = file;
  onContent(index, content, { manifest, attributes });
}

function nullIfExpected(error: unknown): null {
  if (isMtError(error) || isErrno(error)) return null;
  throw error;
}

function splitForLocate(items: readonly BatchItem[]): BatchItem[][] {
  const parts: BatchItem[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const item of items) {
    const itemBytes = Buffer.byteLength(item.fileName) + 72;
    bytes += itemBytes;
    if (bytes > LOCATE_BYTES_MAX) {
      parts.push([]);
      bytes = itemBytes;
    }
    parts.at(-1)!.push(item);
  }
  return parts;
}
