// Decides whether this store may write to the bucket and give proof: only while the object `owner` has its token.
// S3 has no lock, so a reading of `owner` is trusted for a minute, and whoever takes the bucket over waits that out.
// During that wait, and the same one after the trackers went back in time, no part is reused or deleted.
import { randomUUID } from 'node:crypto';
import { MtError, withCommand } from '../../../codec/errors.ts';
import { MINUTE_MS } from '../../../codec/time.ts';
import type { StoreProgress } from '../index/index.ts';
import type { Bucket } from '../objects/bucket.ts';
import type { Owner, StoredContent } from '../objects/format.ts';
import type { DirectoryContext } from './ports.ts';

const LEASE_MS = MINUTE_MS;
/**
 * How long an unanswered request is assumed to stay on its way. The client has closed its connection, so only a proxy
 * or the provider can still hold it. AWS refuses it 15 minutes after its signature. Garage accepts it for
 * a day, so there this rests on their timeouts alone. An object that is deleted later fails the next proof and scrub.
 */
export const SETTLE_MS = 20 * MINUTE_MS;
const TAKE_MS = LEASE_MS + SETTLE_MS;
const TOKENS_MAX = 64;
/** `owner` names a content that is being deleted by this many digits of its hash. */
const PREFIX_LENGTH = 8;
/** More are named by the empty prefix, which every hash has. */
const PREFIXES_MAX = 20_000;

const TAKEN = { isTakeRecent: true, hasListedGroups: false };

interface OwnershipDeps extends Pick<DirectoryContext, 'ports' | 'index' | 'health' | 'signal'> {
  readonly bucket: Bucket;
  readonly onChange: () => void;
}

export class Ownership {
  /** As last read; null before that. */
  isOwner: boolean | null = null;
  /** When the wait ends, on the monotonic clock. A restart begins it again. */
  settlesAtMs: number | null;
  /** The wait follows a takeover, so the store gives no proof either. */
  isTakeRecent: boolean;
  /** Whether `owner` was read since this start. */
  hasReading = false;
  /** The hash prefixes for which another store's DELETE may arrive, until the wait has ended. */
  readonly #deletedByOthers = new Set<string>();
  /** The contents whose deletion this store is about to begin. */
  readonly #announced = new Set<readonly StoredContent[]>();
  readonly #deps: OwnershipDeps;
  #readAtMs = Number.NEGATIVE_INFINITY;
  #last: Promise<unknown> = Promise.resolve();

  constructor(deps: OwnershipDeps) {
    this.#deps = deps;
    const { isTakeRecent, isRewindRecent } = deps.index.progress;
    this.isTakeRecent = isTakeRecent;
    this.settlesAtMs = isTakeRecent || isRewindRecent ? deps.ports.clock.monotonicMs() + TAKE_MS : null;
  }

  /** No wait is under way. */
  get isSettled(): boolean {
    return this.settlesAtMs === null;
  }

  /** The time of any wait has passed, although the listing that ends it may still be due. */
  get hasWaited(): boolean {
    return this.#deps.ports.clock.monotonicMs() >= (this.settlesAtMs ?? 0);
  }

  get waitCount(): number {
    return this.#deps.index.progress.waitCount;
  }

  /** Reports whether a former owner's DELETE may still remove a content. It is then neither claimed nor written. */
  mayBeDeletedByOther({ hash }: StoredContent): boolean {
    return this.#deletedByOthers.has('') || this.#deletedByOthers.has(hash.slice(0, PREFIX_LENGTH));
  }

  /** Names contents in `owner` from its next renewal on, until the result is disposed of or their rows take over. */
  announceDeletion(contents: readonly StoredContent[]): Disposable {
    this.#announced.add(contents);
    return { [Symbol.dispose]: () => this.#announced.delete(contents) };
  }

  /** Resolves once `owner` was read, even if this store cannot write it. @throws BucketError */
  async requireReading(): Promise<void> {
    if (this.hasReading) return;
    await this.check().catch((error: unknown) => {
      if (!this.hasReading) throw error;
    });
  }

  /** Reports whether this store is the owner, and reads `owner` unless that was just done. @throws BucketError */
  async check(): Promise<boolean> {
    if (this.#isFresh()) return this.isOwner === true;
    const refresh = async () => (this.#isFresh() ? this.isOwner === true : await this.#refresh(this.isOwner !== true));
    return await this.#serialized(refresh);
  }

  /** @throws MtError unless this store is the owner. */
  async require(): Promise<void> {
    if (await this.check()) return;
    const advice = withCommand('If the other server is gone for good: ', 'mt server bucket take');
    throw new MtError('NEEDS_ATTENTION', 'Another store owns the bucket, so this one only serves its files', advice);
  }

  /** As `check`, but always reads, and replaces the token. A copy of this data directory then loses the bucket. */
  renew(): Promise<boolean> {
    return this.#serialized(() => this.#refresh(true));
  }

  /** Makes this store the owner. @returns whether it was that already. */
  take(): Promise<boolean> {
    return this.#serialized(async () => {
      if (await this.#refresh(true)) return true;
      this.#beginWait(TAKEN);
      const beganMs = this.#deps.ports.clock.monotonicMs();
      await this.#write();
      this.#record(true, beganMs);
      return false;
    });
  }

  /** Begins the wait because the trackers went back in time. The index may then lack versions that share parts. */
  onRewound(): void {
    this.#beginWait({ isRewindRecent: true });
    this.#deps.onChange();
  }

  /** Ends the wait. */
  settle(): void {
    const { index, onChange } = this.#deps;
    index.save({ isTakeRecent: false, isRewindRecent: false });
    // A store that is not the owner has waited only for its trackers.
    if (this.isTakeRecent) this.#deletedByOthers.clear();
    this.isTakeRecent = false;
    this.settlesAtMs = null;
    for (const { contents } of index.groups()) contents.retryAll();
    onChange();
  }

  async #refresh(isRenewal: boolean): Promise<boolean> {
    const { ports, index, bucket, health, signal } = this.#deps;
    const beganMs = ports.clock.monotonicMs();
    const owner = await health.observe('owner', bucket.readOwner(signal));
    const { tokens } = index.progress;
    const isOwner = owner
      ? owner.fingerprint === ports.fingerprint && tokens.includes(owner.token)
      : (await bucket.listGroups(signal)).length === 0;
    // After a restart during the wait, this store's own `owner` still has the former owner's deletions.
    if (!isOwner || (this.isTakeRecent && !this.hasReading))
      for (const prefix of owner?.deleting ?? []) this.#deletedByOthers.add(prefix);
    this.hasReading = true;

    // The bucket was emptied, or another store has owned it since the last reading.
    const wasEmptied = !owner && index.groups().some(({ contents }) => contents.totals(['stored']).count > 0);
    if (isOwner && (wasEmptied || this.isOwner === false)) this.#beginWait(TAKEN);
    if (isOwner && (isRenewal || !owner)) await this.#write();
    this.#record(isOwner, beganMs);
    return isOwner;
  }

  #beginWait(cause: Partial<StoreProgress>): void {
    const { index, ports } = this.#deps;
    index.forgetUploads();
    index.save({ ...cause, waitCount: this.waitCount + 1, scrubbedAtMs: 0 });
    this.isTakeRecent = index.progress.isTakeRecent;
    this.settlesAtMs = ports.clock.monotonicMs() + TAKE_MS;
  }

  /** Returns what a store that replaces this one must not count, because a DELETE of it may be on its way. */
  #deletions(): Pick<Owner, 'deleting'> {
    const begun = this.#deps.index.groups().flatMap(({ contents }) => contents.deletingHashes(PREFIXES_MAX + 1));
    const announced = [...this.#announced].flat().map(({ hash }) => hash);
    const own = [...begun, ...announced].map((hash) => hash.slice(0, PREFIX_LENGTH));
    const prefixes = [...this.#deletedByOthers.union(new Set(own))];
    if (prefixes.length === 0) return {};
    return { deleting: Math.max(prefixes.length, begun.length) > PREFIXES_MAX ? [''] : prefixes };
  }

  async #write(): Promise<void> {
    const { ports, index, bucket, signal } = this.#deps;
    const token = randomUUID();
    index.save({ tokens: [...index.progress.tokens, token] });
    // The client's retries must not outlast the reading that they rely on.
    const lease = AbortSignal.any([signal, AbortSignal.timeout(LEASE_MS)]);
    await bucket.writeOwner({ fingerprint: ports.fingerprint, token, ...this.#deletions() }, lease);
    index.save({ tokens: index.progress.tokens.slice(-TOKENS_MAX) });
  }

  #record(isOwner: boolean, readAtMs: number): void {
    const hasChanged = this.isOwner !== isOwner;
    this.isOwner = isOwner;
    this.#readAtMs = readAtMs;
    if (!isOwner) this.#deps.health.clear('put', 'delete');
    if (hasChanged || this.settlesAtMs !== null) this.#deps.onChange();
  }

  #isFresh(): boolean {
    return this.#deps.ports.clock.monotonicMs() - this.#readAtMs < LEASE_MS;
  }

  #serialized<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#last.then(work);
    this.#last = result.catch(() => {});
    return result;
  }
}
