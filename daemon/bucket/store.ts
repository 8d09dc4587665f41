// The store of `mt server` in an S3 bucket: connects the keeper to the daemon. Only such a store loads this directory.
import { hash as digest, randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { BucketApi, BucketSettings, StoreBucket } from '../../codec/control/bucket.ts';
import { revivedTestOf } from '../../codec/control/revived.ts';
import { MtError, withCommand } from '../../codec/errors.ts';
import { printable } from '../../codec/ids.ts';
import type { Handlers } from '../../codec/wire/rpc.ts';
import { hexOf } from '../base/system/hex.ts';
import { scheduleNowMs, timerDelayMs } from '../base/system/ticks.ts';
import { realClock, trackersOf } from '../folder/service/folder.ts';
import { listVersions } from '../folder/service/version-listing.ts';
import type { TrackerClient } from '../network/trackers/client.ts';
import { computerName } from '../session/computer-name.ts';
import { openDurably, type Sqlite } from '../storage/database/database.ts';
import type {
  ContentKey,
  CopyClaim,
  CopyPurpose,
  Holder,
  LocalCopy,
  RemoteCopy,
} from '../storage/local-content/holder.ts';
import { BucketIndex } from './index/index.ts';
import { Fetcher, type FetcherDeps } from './keeper/fetcher.ts';
import { Keeper } from './keeper/keeper.ts';
import { check, forget, statusOf } from './keeper/operations.ts';
import type { GroupTrackers, KeeperPorts } from './keeper/ports.ts';
import { attributesOf } from './keeper/uploads.ts';
import { S3Client } from './objects/s3-client.ts';
import { type MoveJob, moveIntoBucket } from './recovery/move-in.ts';
import { BucketReads } from './serve/bucket-reads.ts';

const RESUBSCRIBE_MS = 1_000;
/** The status waits this long for the trackers, and then repeats their last answer. */
const STATUS_MS = 500;
const PROGRESS_MS = 200;

export interface BucketStoreDeps
  extends Pick<FetcherDeps, 'transfers' | 'reader' | 'access'>,
    Pick<MoveJob, 'client' | 'folders' | 'top' | 'log'> {
  readonly settings: StoreBucket;
  /** For the index and the cache. */
  readonly directory: string;
  readonly undoDays: number | undefined;
}

export class BucketStore implements Holder {
  readonly keeper: Keeper;
  readonly #deps: BucketStoreDeps;
  readonly #storage: S3Client;
  readonly #logStorage: S3Client;
  readonly #db: Sqlite;
  readonly #fetcher: Fetcher;
  readonly #reads = new BucketReads();
  readonly #closing = new AbortController();
  #onlyHereCount = 0;
  /** Settles once the daemon has no directory store. The keeper claims nothing before that. */
  #moved: Promise<void> | null = null;
  /** The progress of a directory store's move into the bucket; null unless one is under way. */
  #move: { pending: number; problem: string | null } | null = null;

  /** @throws MtError if the settings or the index cannot be used. */
  constructor(deps: BucketStoreDeps) {
    const { settings, directory, client, undoDays, log } = deps;
    this.#deps = deps;
    this.#storage = new S3Client(settings);
    this.#logStorage = new S3Client(settings);
    this.#db = openIndexFile(directory, settings);
    this.#fetcher = new Fetcher({ ...deps, directory: join(directory, 'cache'), cacheSize: settings.cache_size });

    const ports: KeeperPorts = {
      clock: realClock(client, async () => {}),
      log,
      undoDays,
      isRevived: revivedTestOf(settings.revived),
      fingerprint: client.identity.fingerprint,
      computerName: printable(computerName()),
      randomHex: (size) => randomBytes(size).toString('hex'),
      listGroups: async (signal) =>
        (await client.listAll('list_own_groups', {}, { signal })).map(({ group_id, created_at }) => ({
          groupId: group_id,
          createdAtMs: created_at,
        })),
      trackersOf: (groupId, signal) => groupTrackersOf(client, groupId, signal),
      fetch: (group, fetches) => this.#fetcher.fetch(group, fetches),
      dropCached: (contents) => this.#fetcher.dropCached(contents),
    };
    const storeKey = Buffer.from(settings.key, 'hex');
    this.keeper = new Keeper({
      ports,
      index: new BucketIndex(this.#db),
      storage: this.#storage,
      logStorage: this.#logStorage,
      logPorts: settings.logPorts,
      storeKey,
    });
  }

  /** Called after each login, and when the store may have gained or lost a group. */
  onMemberships(): void {
    this.#moved ??= this.#moveIn();
    // It rejects only when the daemon stops.
    this.#moved.then(
      () => this.keeper.onMemberships(),
      () => {},
    );
  }

  async close(): Promise<void> {
    this.#closing.abort(new MtError('CANCELLED', 'The daemon is stopping'));
    await this.#moved?.catch(() => {});
    this.#reads.close();
    await this.keeper.close();
    this.#storage.close();
    this.#logStorage.close();
    this.#db.close();
    this.#fetcher.close();
  }

  find({ groupId, manifestHash }: ContentKey, purpose: CopyPurpose): LocalCopy[] {
    const basis = purpose === 'own' && this.#fetcher.basis(groupId, hexOf(manifestHash));
    return basis ? [basis] : [];
  }

  findRemote({ groupId, manifestHash }: ContentKey): RemoteCopy | null {
    const group = this.keeper.group(groupId);
    const content = group?.find(hexOf(manifestHash));
    if (!group || !content) return null;
    return this.#reads.copyOf(group.context.objects, content, {
      attributes: () => attributesOf(group.find(content.hash) ?? content),
      onError: (error) => group.onReadError(content, error),
    });
  }

  async confirmRemote(groupId: string, claims: readonly CopyClaim[]): Promise<boolean[]> {
    const hashes = claims.map(({ hash }) => hash);
    const isForReading = claims.every((claim) => claim.isForReading);
    const confirmed = await this.keeper.group(groupId)?.confirm(hashes, { isForReading });
    return claims.map(({ hash }) => confirmed?.has(hash) === true);
  }

  readonly handlers: Handlers<BucketApi> = {
    bucket_status: async () => {
      const { client, settings } = this.#deps;
      const overview = await client.read('overview', {}, { timeoutMs: STATUS_MS }).catch(() => null);
      this.#onlyHereCount = overview?.only_here ?? this.#onlyHereCount;
      const status = statusOf(this.keeper);
      const move = this.#move && { pending: this.#move.pending, problem: status.problem ?? this.#move.problem };
      return { ...status, ...move, address: settings.address, only_here: this.#onlyHereCount };
    },
    bucket_take: async () => {
      const { owner } = this.keeper;
      const was_owner = await owner.take();
      const waitMs = timerDelayMs(owner.isTakeRecent ? Math.max(0, owner.settlesAtMs! - scheduleNowMs()) : 0);
      return { was_owner, confirms_at: Math.ceil(Date.now() + waitMs) };
    },
    bucket_check: ({ all }, { signal, emit }) => {
      this.#requireMoved();
      let emittedAtMs = 0;
      return check(this.keeper, { isAll: all, signal }, (progress) => {
        if (performance.now() - emittedAtMs < PROGRESS_MS) return;
        emittedAtMs = performance.now();
        emit(progress);
      });
    },
    bucket_forget: async ({ group_id, created_at, dry_run }) => {
      this.#requireMoved();
      if (group_id !== null && !dry_run) await this.#requireUnwanted(group_id);
      return await forget(this.keeper, { groupId: group_id, createdAtMs: created_at, isDryRun: dry_run });
    },
  };

  async #moveIn(): Promise<void> {
    await moveIntoBucket({
      ...this.#deps,
      contextOf: (identity) => this.keeper.contextOf(this.keeper.bucket.group(identity).directory),
      formerDirectory: this.#deps.settings.former_directory,
      onProgress: (pending, problem) => {
        this.#move = { pending, problem };
      },
      signal: this.#closing.signal,
    });
    this.#move = null;
  }

  /**
   * Refuses to delete a group that still exists, unless its owner has asked for that. Only a member can have the other
   * copies confirmed, and the store is none any more.
   */
  async #requireUnwanted(groupId: string): Promise<void> {
    const { leftovers } = await this.#deps.client.read('list_leftovers', {});
    if (!leftovers.some(({ group_id, own, is_unwanted }) => group_id === groupId && own && !is_unwanted)) return;
    throw new MtError(
      'NEEDS_ATTENTION',
      `${groupId} still exists, and the bucket may have the only copy of its files`,
      withCommand('Its owner can check the other copies, and have this one deleted: ', `mt store ${groupId} --delete`),
    );
  }

  /** Refuses work that would start the keeper's groups, whose claims must not come beside a directory's. */
  #requireMoved(): void {
    if (this.#move === null && this.#deps.top.setting === null) return;
    const message = 'The store is still moving its directory into the bucket';
    throw new MtError('NEEDS_ATTENTION', message, 'Try again when nothing is pending.');
  }
}

/** Opens the index of this bucket, and deletes any other's: a copy at a new address may lack objects. */
function openIndexFile(directory: string, { address, key }: BucketSettings): Sqlite {
  const name = `index-${digest('sha256', `${key} ${address}`).slice(0, 16)}.sqlite`;
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  for (const other of readdirSync(directory))
    if (other.startsWith('index-') && !other.startsWith(name)) rmSync(join(directory, other));
  return openDurably(join(directory, name), () => {});
}

function groupTrackersOf(client: TrackerClient, group_id: string, signal: AbortSignal): GroupTrackers {
  return {
    ...trackersOf(client, group_id, signal),
    listVersions: (fileNames) => listVersions(client, group_id, signal, fileNames),
    reportCopies: (report) => client.command('report_copies', { group_id, ...report }, { signal }),
    watch: async (onEvent) => {
      while (!signal.aborted) {
        // Each subscription begins with an event, and a source may have come during the gap.
        let isFirst = true;
        const notify = ({ sources }: { sources: boolean }): void => {
          onEvent({ sources: sources || isFirst });
          isFirst = false;
        };
        await client.watch('watch_tree', { group_id }, notify, signal).catch(() => {});
        await sleep(RESUBSCRIBE_MS, null, { signal, ref: false }).catch(() => {});
      }
    },
  };
}
