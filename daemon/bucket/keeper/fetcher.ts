// Gets contents from the members for their upload, through the daemon's fetch service.
//
//   a small file                   a batch, in memory
//   a file that fits the cache     staged on the disk, and kept there; as a delta, if its earlier version fits too
//   any other file, and a bundle   streamed by ranges
import { mkdir, open, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isMtError, MtError } from '../../../codec/errors.ts';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import { SMALL_FILE_BYTES_MAX } from '../../../codec/limits.ts';
import { FairQueue } from '../../../codec/service/fair-queue.ts';
import { forEachConcurrently } from '../../base/system/concurrently.ts';
import { identityOf } from '../../base/system/file-identity.ts';
import { readFully } from '../../base/system/read-fully.ts';
import type { FetchedContent, FolderTransfers, Receiver, Wanted } from '../../network/flow/folder-ports.ts';
import type { LocalCopy } from '../../storage/local-content/holder.ts';
import { type ReadAccess, versionRefOf } from '../../transfers/reader/ports.ts';
import type { Reader } from '../../transfers/reader/reader.ts';
import type { Content } from '../index/contents.ts';
import { HEADED, lastObjectOf, type StoredContent } from '../objects/format.ts';
import type { Fetch, Fetched, KeeperPorts } from './ports.ts';
import { StagingCache } from './staging-cache.ts';

const PUTS_AT_ONCE = 64;
/** Each upload of more than 8 MiB has about 48 MiB in memory. */
const LARGE_UPLOADS_MAX = 2;
const STREAM_TIMEOUT_MS = 30_000;

type Group = Parameters<KeeperPorts['fetch']>[0];
type Transfer = Parameters<NonNullable<Receiver<Item>['stage']>>[1];

interface Item extends Wanted {
  readonly fetch: Fetch;
  readonly group: Group;
  fetched: Fetched | null;
  hasEnded: boolean;
}

export interface FetcherDeps {
  readonly transfers: FolderTransfers;
  readonly reader: Reader;
  readonly access: ReadAccess;
  /** Private to the fetcher, which empties it. */
  readonly directory: string;
  readonly cacheSize: number;
}

export class Fetcher {
  readonly #deps: FetcherDeps;
  readonly #cache: StagingCache;
  /** The fetches that have a basis, and have not ended. */
  readonly #deltas = new Set<Item>();
  /** The earlier versions that were downloaded for a running delta transfer, by group id and hash. */
  readonly #bases = new Map<string, LocalCopy>();
  readonly #largeUploads = new FairQueue({ total: LARGE_UPLOADS_MAX, each: LARGE_UPLOADS_MAX });

  constructor(deps: FetcherDeps) {
    this.#deps = deps;
    this.#cache = new StagingCache(deps.directory, deps.cacheSize);
  }

  basis(groupId: string, hash: string): LocalCopy | undefined {
    return this.#cache.find({ groupId, hash }) ?? this.#bases.get(`${groupId} ${hash}`);
  }

  /** Deletes what the cache keeps of these contents. */
  dropCached(contents: readonly StoredContent[]): void {
    this.#cache.dropContents(new Set(contents.map(({ hash }) => hash)));
  }

  /** Deletes the kept files, which no purge reaches while the store is stopped. Call it after the last fetch. */
  close(): void {
    this.#cache.dropAll();
  }

  /** Requests contents that are all small, or all large. */
  fetch(group: Group, all: readonly Fetch[]): void {
    const { fetches } = this.#deps.transfers;
    const { groupId } = group.identity;
    const items = all.map((fetch): Item => {
      const { path, hash, size: sizeBytes, isBundle } = fetch.content;
      const wanted = { fileName: fileNameOfPath(path!), hash, sizeBytes, basis: fetch.basis?.hash ?? null };
      return { ...wanted, isBundle: isBundle === 1, fetch, group, fetched: null, hasEnded: false };
    });
    for (const item of items) {
      if (item.basis !== null) this.#deltas.add(item);
      item.fetch.signal.addEventListener('abort', () => {
        if (fetches.isWaiting(item)) this.#end(item, item.fetch.signal.reason);
        fetches.cancel(item);
      });
    }

    const isLarge = items.some(({ isBundle, sizeBytes }) => isBundle || sizeBytes > SMALL_FILE_BYTES_MAX);
    const lane = `${groupId} bucket ${isLarge ? 'large' : 'small'}`;
    fetches.request(items, { groupId, priority: 'bulk', lane, receiver: this.#receiver }).catch((error: unknown) => {
      for (const item of items) this.#end(item, error);
    });
  }

  readonly #receiver: Receiver<Item> = {
    write: (item, bytes, fetched) => {
      const copy = Buffer.from(bytes);
      item.fetched = { ...fetched, read: async (into) => void copy.copy(into) };
    },
    stage: (item, transfer) => this.#storeLarge(item, transfer),
    finish: async (items, { errors, failure }) => {
      const outcomes = new Map<Item, unknown>();
      await forEachConcurrently(items, PUTS_AT_ONCE, async (item) => {
        const { fetched, fetch, isBundle, sizeBytes } = item;
        item.fetched = null;
        const isSmall = !isBundle && sizeBytes <= SMALL_FILE_BYTES_MAX;
        if (fetched) await fetch.store(fetched).catch((error: unknown) => outcomes.set(item, error));
        else if (failure || isSmall) outcomes.set(item, errors.get(item) ?? failure ?? notReceived());
      });
      for (const item of items) this.#end(item, outcomes.get(item));
    },
  };

  #end(item: Item, error: unknown): void {
    this.#deltas.delete(item);
    if (!item.hasEnded) item.fetch.end(error);
    item.hasEnded = true;
  }

  async #storeLarge(item: Item, transfer: Transfer): Promise<void> {
    if (item.isBundle) return await this.#stream(item);
    try {
      if (await this.#stageAndUpload(item, transfer)) return;
    } catch (error) {
      if (!isMtError(error, 'DISK_FULL')) throw error;
    }
    await this.#stream(item);
  }

  /** Fetches a file into the cache, uploads it, and keeps it. @returns false if the cache has no room for it. */
  async #stageAndUpload(item: Item, transfer: Transfer): Promise<boolean> {
    const { groupId } = item.group.identity;
    const basisKey = item.basis === null ? null : { groupId, hash: item.basis };
    const room = await this.#cache.reserve(item.sizeBytes, basisKey);
    if (room === null) return false;

    const directory = this.#cache.newPath();
    const path = join(directory, item.hash);
    try {
      using _ = room;
      await mkdir(directory);
      const fetched = await this.#stage(item, transfer, path);
      await this.#uploadStaged(item, fetched, path);
      this.#cache.keep({ groupId, hash: item.hash }, { path, manifest: fetched.manifest });
    } finally {
      await this.#deps.transfers.discardStaging(directory, new Set()).catch(() => {});
      await rm(directory, { recursive: true, force: true });
    }

    // The new version is the better basis, but a fetch that is already requested cannot change its own.
    const isBasisNeeded = this.#deltas.values().some((other) => other !== item && other.basis === item.basis);
    if (basisKey && !isBasisNeeded) this.#cache.drop(basisKey);
    await this.#cache.trim();
    return true;
  }

  /** Fetches a file. A basis that the cache lacks comes from the bucket, and without room the file is fetched whole. */
  async #stage(item: Item, transfer: Transfer, destination: string): Promise<FetchedContent> {
    const { basis } = item.fetch;
    if (basis === null || this.basis(item.group.identity.groupId, basis.hash)) return await transfer({ destination });

    using room = await this.#cache.reserve(basis.size, null);
    const path = join(dirname(destination), 'basis');
    try {
      using _ = room && (await this.#bringBack(item, basis, path).catch(() => null));
      return await transfer({ destination });
    } finally {
      await rm(path, { force: true });
    }
  }

  async #uploadStaged(item: Item, fetched: FetchedContent, path: string): Promise<void> {
    await using file = await open(path);
    await this.#upload(item, {
      ...fetched,
      read: async (into, position) => {
        if (!(await readFully(file, into, position))) throw new MtError('DISK_FAILED', 'A staged file is too short');
      },
    });
  }

  async #stream(item: Item): Promise<void> {
    const { reader, access } = this.#deps;
    const ref = { groupId: item.group.identity.groupId, fileName: item.fileName, hash: item.hash };
    const wait = { signal: item.fetch.signal, timeoutMs: STREAM_TIMEOUT_MS };
    const manifest = await access.fetching.ports.trackers.getManifest(versionRefOf(ref));
    const read: Fetched['read'] = (into, first) => {
      let done = 0;
      const sink = async (bytes: Uint8Array): Promise<void> => {
        into.set(bytes, done);
        done += bytes.length;
      };
      return reader.read(access, ref, { first, length: into.length, skipsCache: true }, sink, wait);
    };
    // A content without a source fails here, before it takes a slot or causes a request to the bucket.
    await read(Buffer.alloc(Math.min(1, item.sizeBytes)), 0);
    await this.#upload(item, { manifest, attributes: null, read });
  }

  #upload({ fetch, group }: Item, fetched: Fetched): Promise<void> {
    if (lastObjectOf(fetch.content) === 0) return fetch.store(fetched);
    return this.#largeUploads.run(group.identity.groupId, () => fetch.store(fetched), fetch.signal);
  }

  /** Downloads an earlier version from the bucket, and offers it as a basis until the result is disposed of. */
  async #bringBack({ group, fetch }: Item, basis: Content, path: string): Promise<Disposable> {
    const { trailer, chunks } = await group.objects.open(basis, basis.format ?? HEADED, fetch.signal);
    const { manifest } = trailer;
    await using file = await open(path, 'wx');
    for await (const bytes of chunks) await file.writeFile(bytes);
    const key = `${group.identity.groupId} ${basis.hash}`;
    const identity = identityOf(await file.stat({ bigint: true }));
    this.#bases.set(key, { ...identity, path, within: null, manifest: () => manifest, report: () => {} });
    return { [Symbol.dispose]: () => this.#bases.delete(key) };
  }
}

function notReceived(): MtError {
  return new MtError('NO_SEEDERS', 'No computer has sent the content');
}
