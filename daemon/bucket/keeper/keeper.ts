// Keeps a store's groups in its bucket: follows the groups that come and go, watches the bucket and its owner, and
// scrubs. A group that has ended stays in the bucket until the operator forgets it.

import { LRUCache } from 'lru-cache';
import { backoffMs } from '../../../codec/backoff.ts';
import type { LogPorts } from '../../../codec/control/bucket.ts';
import { MtError } from '../../../codec/errors.ts';
import { DAY_MS } from '../../../codec/time.ts';
import { forEachConcurrently } from '../../base/system/concurrently.ts';
import { type Content, NEVER, sumOf, type Totals } from '../index/contents.ts';
import type { BucketIndex } from '../index/index.ts';
import { Bucket } from '../objects/bucket.ts';
import type { Geometry } from '../objects/part-format.ts';
import { isBucketError, type ObjectStorage } from '../objects/storage.ts';
import { AwayRetries } from './away-retries.ts';
import { BucketLog } from './bucket-log.ts';
import { type Consent, destroyDoomed } from './destroyer.ts';
import { GroupKeeper } from './group-keeper.ts';
import { BucketHealth } from './health.ts';
import { listDirectory, survey } from './listing.ts';
import { Loop } from './loop.ts';
import { Ownership, SETTLE_MS } from './ownership.ts';
import type { DirectoryContext, KeeperPorts } from './ports.ts';
import { probe } from './probe.ts';
import { REQUESTS_AT_ONCE, withPaths } from './review.ts';
import { readBack, readSample } from './scrub.ts';
import { sweepDue } from './sweeps.ts';
import { Turns } from './turns.ts';

const SCRUB_DAYS = 7;
/** A scrub reads this share of the contents back, up to about this size. */
const SAMPLE = { share: 1 / 26, size: 10 * 2 ** 30 };
/** A scrub goes on after this many unreadable contents, so that they hide no other damage. More are an outage. */
const UNREADABLE_MAX = 8;
/** A scrub remembers this many of the parts that it has read. */
const READ_PARTS_MAX = 200_000;
const PROBE_RETRY = { minMs: 500, maxMs: 30_000 };

/** @param total about how many contents the scrub reads. */
type OnRead = (content: Content, total: number) => void;

export interface KeeperDeps {
  readonly ports: KeeperPorts;
  readonly index: BucketIndex;
  readonly storage: ObjectStorage;
  /** Has connections of its own, so that no segment waits behind uploads. */
  readonly logStorage: ObjectStorage;
  readonly logPorts: LogPorts;
  readonly storeKey: Uint8Array;
  /** The simulator has parts of a few bytes. */
  readonly geometry?: Geometry;
}

export class Keeper {
  readonly bucket: Bucket;
  readonly owner: Ownership;
  readonly health: BucketHealth;
  readonly archive: BucketLog;
  /** The trackers have listed the store's groups since this start. */
  knowsGroups = false;
  readonly #deps: KeeperDeps;
  readonly #closing = new AbortController();
  /** By group id. */
  readonly #groups = new Map<string, GroupKeeper>();
  /** By directory. */
  readonly #turns = new Map<string, Turns>();
  /** An outage of the bucket must not delay the groups, and a scrub neither of the others. */
  readonly #loops: Readonly<Record<'groups' | 'bucket' | 'scrub' | 'away', Loop>>;
  #probeCount = 0;
  readonly #awayRetries = new AwayRetries();

  constructor(deps: KeeperDeps) {
    const { ports, index } = deps;
    const { signal } = this.#closing;
    this.#deps = deps;
    this.health = new BucketHealth(deps.storage, ports.clock, (problem) => {
      if (problem) ports.log.warn(problem);
      else ports.log.info('the bucket responds again');
      this.#wakeAll();
    });
    this.bucket = new Bucket(this.health.storage, deps.storeKey, deps.geometry);
    const { bucket, health } = this;
    const onChange = (): void => {
      this.archive.onOwnerChange();
      this.#wakeAll();
    };
    this.owner = new Ownership({ ports, index, bucket, health, signal, onChange });
    const logBucket = new Bucket(deps.logStorage, deps.storeKey);
    this.archive = new BucketLog({
      ports: deps.logPorts,
      owner: this.owner,
      open: (clusterId) => logBucket.log(clusterId),
      onChange: () => {
        for (const { reporter, context } of this.#groups.values()) if (reporter.awaitsArchive) context.wake();
      },
    });
    this.#loops = {
      groups: new Loop(ports, signal, () => this.#followGroups()),
      bucket: new Loop(ports, signal, () => this.#watchBucket()),
      scrub: new Loop(ports, signal, () => this.#scrubIfDue(), { isCostly: true }),
      away: new Loop(ports, signal, () => this.#awayRetries.run(this.groups().map(({ context }) => context)), {
        isCostly: true,
      }),
    };
    index.resumeFamilies(ports.clock.monotonicMs() + SETTLE_MS);
    if (index.progress.scrubbedAtMs === null) index.save({ scrubbedAtMs: ports.clock.wallMs() });
    this.#loops.bucket.wake();
  }

  get checkedAtMs(): number | null {
    return this.#deps.index.progress.checkedAtMs;
  }

  async close(): Promise<void> {
    // The last segment needs a reading of `owner`.
    await this.archive.close();
    this.#closing.abort(new MtError('CANCELLED', 'The daemon is stopping'));
    await Promise.all([this.#loops.groups, this.#loops.bucket].map((loop) => loop.between(async () => {})));
    await Promise.all(this.groups().map((group) => group.close()));
    await Promise.all([this.#loops.scrub, this.#loops.away].map((loop) => loop.between(async () => {})));
  }

  group(groupId: string): GroupKeeper | undefined {
    return this.#groups.get(groupId);
  }

  groups(): GroupKeeper[] {
    return [...this.#groups.values()];
  }

  /** Returns the directories of the groups that the store is no member of, as far as that is known. */
  ended(): DirectoryContext[] {
    const running = new Set(this.groups().map(({ context }) => context.group.directory));
    const all = this.knowsGroups ? this.#deps.index.groups() : [];
    return all.filter(({ directory }) => !running.has(directory)).map(({ directory }) => this.contextOf(directory));
  }

  /** Starts and stops groups. Nothing is claimed before the first call. */
  onMemberships(): void {
    this.#loops.groups.wake();
  }

  /** Runs `work` with the trackers' present list of groups, while none starts or stops. @throws MtError */
  withGroups<T>(work: () => Promise<T>): Promise<T> {
    return this.#loops.groups.between(async () => {
      await this.#startAndStopGroups();
      return await work();
    });
  }

  /** Returns the days that the scrubs take to read every content back. */
  fullScrubDays({ size }: Totals): number {
    return SCRUB_DAYS * Math.ceil(Math.max(1 / SAMPLE.share, size / SAMPLE.size));
  }

  /** Lists the running groups, and reads a sample or all of them back. @throws MtError */
  check(isAll: boolean, signal: AbortSignal, onRead: OnRead): Promise<void> {
    return this.#loops.scrub.between(() => this.#scrub(isAll ? 'all' : 'sample', onRead, signal));
  }

  /** @throws MtError unless this store is the owner, and its trackers have not gone back in time. */
  async requireMayDelete(): Promise<void> {
    await this.owner.require();
    await this.archive.requireListing(this.#closing.signal);
  }

  /** Deletes what the operator has forgotten of the ended groups. Call it within `withGroups`. */
  async destroyEnded(): Promise<number> {
    let nextMs = NEVER;
    // Without the trackers, an expiry cannot be checked again.
    const consent: Consent = {
      isReady: ({ intent }) => intent === 'forgotten' || intent === 'purged',
      release: async (contents) => contents,
    };
    for (const context of this.ended()) {
      await destroyDoomed(context, consent);
      nextMs = Math.min(nextMs, await sweepDue(context), await destroyDoomed(context, consent));
    }
    this.#loops.groups.wake(nextMs);
    return nextMs;
  }

  async #followGroups(): Promise<number> {
    const { index } = this.#deps;
    await this.#startAndStopGroups();
    if (!index.progress.hasListedGroups) {
      for (const { directory } of await this.bucket.listGroups(this.#closing.signal)) index.group(directory);
      index.save({ hasListedGroups: true });
    }
    for (const context of this.ended()) {
      const { group } = context;
      if (group.progress.listingCount === 0) await listDirectory(context);
      // A listing does not show whether a content with parts is whole.
      for (const page of group.contents.pages('unstored')) {
        const found = page.filter(
          (content) =>
            content.state === 'unsure' && content.intent === null && !this.owner.mayBeDeletedByOther(content),
        );
        await forEachConcurrently(found, REQUESTS_AT_ONCE, (content) => probe(context, content, context.signal));
      }
      for (const page of group.contents.pages('all', 0, 1)) {
        if (group.progress.identity !== null) break;
        await withPaths(context, page);
      }
    }
    return await this.destroyEnded();
  }

  async #startAndStopGroups(): Promise<void> {
    const { ports } = this.#deps;
    const listed = new Map((await ports.listGroups(this.#closing.signal)).map((group) => [group.groupId, group]));
    for (const [groupId, keeper] of this.#groups) {
      if (listed.get(groupId)?.createdAtMs === keeper.context.identity.createdAtMs) continue;
      await keeper.close();
      this.#groups.delete(groupId);
    }
    this.#closing.signal.throwIfAborted();
    for (const [groupId, identity] of listed) {
      if (this.#groups.has(groupId)) continue;
      this.#groups.set(groupId, new GroupKeeper(this.contextOf(this.bucket.group(identity).directory), identity));
    }
    if (!this.knowsGroups) this.#loops.scrub.wake();
    this.knowsGroups = true;
    this.#loops.away.wake();
  }

  /** Replaces the token after a start, and repeats each kind of request that fails. Otherwise it sends none. */
  async #watchBucket(): Promise<number> {
    const { owner, health } = this;
    const fails = (): boolean => owner.isOwner === null || health.fails('owner', 'get', 'put', 'list');
    try {
      if (health.fails('list')) await this.bucket.listGroups(this.#closing.signal);
      if (fails()) await owner.renew();
    } catch (error) {
      if (health.problem === null) throw error;
    }
    this.#probeCount = fails() ? this.#probeCount + 1 : 0;
    return fails() ? this.#deps.ports.clock.monotonicMs() + backoffMs(PROBE_RETRY, this.#probeCount) : NEVER;
  }

  async #scrubIfDue(): Promise<number> {
    const { ports, index } = this.#deps;
    const { owner } = this;
    const { clock } = ports;
    if (!this.knowsGroups) return NEVER;

    // The former owner may have written and deleted until the takeover, and its requests may have arrived since.
    const hasSettled = !owner.isSettled && owner.hasWaited;
    if (hasSettled || index.progress.scrubbedAtMs === 0) {
      const { settlesAtMs } = owner;
      await this.#scrub('none');
      if (hasSettled && owner.settlesAtMs === settlesAtMs) owner.settle();
    } else if (Math.abs(clock.wallMs() - index.progress.scrubbedAtMs!) >= SCRUB_DAYS * DAY_MS) {
      await this.#scrub('sample');
    }
    return owner.settlesAtMs ?? NEVER;
  }

  async #scrub(reads: 'none' | 'sample' | 'all', onRead?: OnRead, signal?: AbortSignal): Promise<void> {
    const { ports, index } = this.#deps;
    const total = sumOf(this.groups().map(({ context }) => context.group.contents.totals(['stored'])));
    const readCount = Math.ceil(total.count * (reads === 'all' ? 1 : SAMPLE.share));
    const failures: unknown[] = [];
    const tolerates = (error: unknown): boolean =>
      reads !== 'none' && isBucketError(error) && failures.push(error) <= UNREADABLE_MAX;
    const readParts = reads === 'none' ? {} : { readParts: new LRUCache<string, true>({ max: READ_PARTS_MAX }) };
    for (const keeper of this.groups()) {
      const signals = [keeper.context.signal, signal ?? []].flat();
      const context = { ...keeper.context, signal: AbortSignal.any(signals), tolerates, ...readParts };
      const { contents } = context.group;
      const { listingCount, reviewedAtMs } = context.group.progress;
      if (listingCount === 0 || reviewedAtMs === null) await keeper.runRound();
      await (reads === 'none' ? survey : listDirectory)(context).finally(context.wake);
      if (reads === 'none') continue;

      const { count, size } = contents.totals(['stored']);
      const sample = { count: count * SAMPLE.share, size: (SAMPLE.size * (size + 1)) / (total.size + 1) };
      for (const page of contents.pages('away')) await readBack(context, page);
      const limit = reads === 'all' ? { count: NEVER, size: NEVER } : sample;
      await readSample(context, limit, (content) => onRead?.(content, readCount)).finally(context.wake);
    }
    const nowMs = ports.clock.wallMs();
    index.save({ scrubbedAtMs: nowMs, ...(reads !== 'none' && failures.length === 0 && { checkedAtMs: nowMs }) });
    if (failures.length > 0) throw failures[0];
  }

  /** Returns what the work in a directory needs, whether or not its group runs. */
  contextOf(directory: string): DirectoryContext {
    const { ports, index } = this.#deps;
    const { owner, health, archive } = this;
    const objects = this.bucket.groupAt(directory);
    const onAway = (): void => this.#loops.away.wake();
    const { signal } = this.#closing;
    const turns = this.#turns.getOrInsertComputed(directory, () => new Turns());
    const group = index.group(directory);
    return { ports, index, owner, health, archive, group, objects, turns, onAway, onChange: () => {}, signal };
  }

  #wakeAll(): void {
    this.#loops.bucket.wake(this.#deps.ports.clock.monotonicMs() + PROBE_RETRY.minMs);
    this.#loops.scrub.wake();
    const awaitsSweep = this.ended().some(({ group }) => group.families.nextDueMs() < NEVER);
    if (this.knowsGroups && (awaitsSweep || !this.#deps.index.progress.hasListedGroups)) this.#loops.groups.wake();
    for (const { context } of this.#groups.values()) context.wake();
  }
}
