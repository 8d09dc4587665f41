// Gets contents from the members for their upload, through the daemon's fetch service.
//
//   a small file                   a batch, in memory
//   a file that fits the cache     staged on the disk; as a delta, if its earlier version fits too
//   any other file, and a bundle   streamed by ranges
import { randomUUID } from 'node:crypto';
import { mkdirSync, realpathSync, rmSync } from 'node:fs';
import { mkdir, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { isMtError, MtError, toMtError } from '../../../codec/errors.ts';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import { SMALL_FILE_BYTES_MAX } from '../../../codec/limits.ts';
import { FairQueue } from '../../../codec/service/fair-queue.ts';
import { forEachConcurrently } from '../../base/system/concurrently.ts';
import { identityOf } from '../../base/system/file-identity.ts';
import { readFully } from '../../base/system/read-fully.ts';
import type { FolderTransfers, Receiver, Wanted } from '../../network/flow/folder-ports.ts';
import type { LocalCopy } from '../../storage/local-content/holder.ts';
import { requireSpace } from '../../transfers/fetch/space.ts';
import { type ReadAccess, versionRefOf } from '../../transfers/reader/ports.ts';
import type { Reader } from '../../transfers/reader/reader.ts';
import type { GroupObjects } from '../objects/bucket.ts';
import { lastObjectOf, OBJECT_SIZE, type StoredContent } from '../objects/format.ts';
import type { Fetch, Fetched, KeeperPorts } from './ports.ts';

const PUTS_AT_ONCE = 64;
/** Each upload of several objects has about 48 MiB in memory. */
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
  readonly #directory: string;
  /** The earlier versions that are on the disk for a running delta transfer, by group id and hash. */
  readonly #bases = new Map<string, LocalCopy>();
  readonly #largeUploads = new FairQueue({ total: LARGE_UPLOADS_MAX, each: LARGE_UPLOADS_MAX });
  #reservedSize = 0;

  constructor(deps: FetcherDeps) {
    rmSync(deps.directory, { recursive: true, force: true });
    mkdirSync(deps.directory, { recursive: true, mode: 0o700 });
    this.#deps = deps;
    this.#directory = realpathSync(deps.directory);
  }

  basis(groupId: string, hash: string): LocalCopy | undefined {
    return this.#bases.get(`${groupId} ${hash}`);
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
      item.fetch.signal.addEventListener('abort', () => {
        if (fetches.isWaiting(item)) end(item, item.fetch.signal.reason);
        fetches.cancel(item);
      });
    }

    const isLarge = items.some(({ isBundle, sizeBytes }) => isBundle || sizeBytes > SMALL_FILE_BYTES_MAX);
    const lane = `${groupId} bucket ${isLarge ? 'large' : 'small'}`;
    fetches.request(items, { groupId, priority: 'bulk', lane, receiver: this.#receiver }).catch((error: unknown) => {
      for (const item of items) end(item, error);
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
      for (const item of items) end(item, outcomes.get(item));
    },
  };

  async #storeLarge(item: Item, transfer: Transfer): Promise<void> {
    const { basis } = item.fetch;
    const isStaged = async (size: number): Promise<boolean> => {
      const spaceError = await requireSpace(this.#directory, this.#reservedSize + size).catch(toMtError);
      if (item.isBundle || spaceError || this.#reservedSize + size > this.#deps.cacheSize) return false;
      this.#reservedSize += size;
      return true;
    };
    const isDelta = basis !== null && (await isStaged(item.sizeBytes + basis.size));
    if (!isDelta && !(await isStaged(item.sizeBytes))) return await this.#stream(item);

    const directory = join(this.#directory, randomUUID());
    try {
      await mkdir(directory);
      // Without its basis, the file is fetched whole.
      using _ = isDelta ? await this.#bringBack(item, basis, join(directory, 'basis')).catch(() => null) : null;
      const destination = join(directory, item.hash);
      const fetched = await transfer({ destination });
      await using file = await open(destination);
      await this.#upload(item, {
        ...fetched,
        read: async (into, position) => {
          if (!(await readFully(file, into, position))) throw new MtError('DISK_FAILED', 'A staged file is too short');
        },
      });
    } catch (error) {
      if (!isMtError(error, 'DISK_FULL')) throw error;
      await rm(directory, { recursive: true, force: true });
      await this.#stream(item);
    } finally {
      await this.#deps.transfers.discardStaging(directory, new Set()).catch(() => {});
      await rm(directory, { recursive: true, force: true });
      this.#reservedSize -= item.sizeBytes + (isDelta ? basis.size : 0);
    }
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
  async #bringBack({ group, fetch }: Item, basis: StoredContent, path: string): Promise<Disposable> {
    const objects: GroupObjects = group.objects;
    const { manifest } = await objects.trailer(basis, fetch.signal);
    await using file = await open(path, 'wx');
    await forEachConcurrently(Array(lastObjectOf(basis) + 1).keys(), LARGE_UPLOADS_MAX, async (object) => {
      const start = object * OBJECT_SIZE;
      const bytes = await objects.read(basis, start, Math.min(basis.size, start + OBJECT_SIZE), fetch.signal);
      await file.write(bytes, 0, bytes.length, start);
    });
    const key = `${group.identity.groupId} ${basis.hash}`;
    const identity = identityOf(await file.stat({ bigint: true }));
    this.#bases.set(key, { ...identity, path, within: null, manifest: () => manifest, report: () => {} });
    return { [Symbol.dispose]: () => this.#bases.delete(key) };
  }
}

function end(item: Item, error: unknown): void {
  if (!item.hasEnded) item.fetch.end(error);
  item.hasEnded = true;
}

function notReceived(): MtError {
  return new MtError('NO_SEEDERS', 'No computer has sent the content');
}
