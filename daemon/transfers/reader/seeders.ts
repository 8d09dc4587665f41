// Fetches unverified slices of one content from its seeders. Each slice comes from the one seeder that is expected to
// deliver it first, so a wrong slice has one culprit. A seeder that fails or falls far behind is replaced.
// fetch/sources.ts finds and dials them.
//
// A reader does not join the swarm: it needs certain pieces in order, and offers none.

import type { Manifest } from '../../../codec/content/manifest.ts';
import { MtError } from '../../../codec/errors.ts';
import type { LocatedFile } from '../../network/flow/ports.ts';
import { DownloadBudget } from '../../network/peer/connection/download-budget.ts';
import type { PeerConnection } from '../../network/peer/connection/peer-connection.ts';
import { Bitfield } from '../../pieces/bitfield.ts';
import type { FetchContext } from '../fetch/context.ts';
import { Sources } from '../fetch/sources.ts';
import { type ContentRef, versionRefOf } from './ports.ts';
import type { Demand } from './read-ahead.ts';
import { SeederConnection, SeederSpeed, type SliceRequest } from './seeder-connection.ts';

const CHECK_INTERVAL_MS = 100;
/**
 * A seeder is replaced once a slice has taken this long, and another seeder is expected to be this many times as fast.
 */
const REPLACE_AFTER_MS = 1_000;
const REPLACE_FACTOR = 4;
/** A slice fails after this many connections ended while sending it, since each may have counted as progress. */
const LOSSES_MAX = 8;

/** The peer that supplied a slice. */
export interface Sender {
  readonly userId: string;
  readonly fingerprint: string;
}

/** Shared by slices that should come from one seeder, for as long as it is connected. */
export interface Affinity {
  fingerprint: string | null;
}

/** A request to fetch one slice from any seeder. */
export interface SliceFetch extends SliceRequest {
  readonly demand: Demand;
  /** How long it may wait while no seeder of its piece makes progress. */
  readonly stallTimeoutMs: number;
  readonly affinity?: Affinity;
}

interface Job extends SliceFetch {
  readonly result: PromiseWithResolvers<Sender>;
  progressAtMs: number;
  losses: number;
}

/** No seeder delivered a slice. */
export class SliceUnavailable extends Error {
  /** The users whose daemons the trackers list as online, with what went wrong. */
  readonly problems: ReadonlyMap<string, 'outdated' | 'silent' | MtError>;
  readonly hasWaited: boolean;

  constructor(problems: SliceUnavailable['problems'], hasWaited: boolean) {
    super('no seeder delivered the slice');
    this.problems = problems;
    this.hasWaited = hasWaited;
  }
}

export interface SeedersOptions {
  readonly content: ContentRef;
  readonly manifest: Manifest;
  readonly located: LocatedFile;
  readonly isBanned: (fingerprint: string) => boolean;
  /** Called when the trackers revoke this session's access to the content. */
  readonly onRefused: (error: MtError) => void;
}

export class Seeders {
  readonly #context: FetchContext;
  readonly #manifest: Manifest;
  readonly #budget: DownloadBudget;
  readonly #sources: Sources;
  readonly #timer = setInterval(() => this.#check(), CHECK_INTERVAL_MS);
  /** By fingerprint. A speed outlives its connection. */
  readonly #connections = new Map<string, SeederConnection<Job>>();
  readonly #speeds = new Map<string, SeederSpeed>();
  /** Not requested from anybody yet, oldest first. */
  readonly #queue: Job[] = [];
  /** A seeder that has gone may be restarting, so it is waited for. */
  #hasLostSeeder = false;
  #isClosed = false;

  constructor(context: FetchContext, { content, manifest, located, isBanned, onRefused }: SeedersOptions) {
    this.#context = context;
    this.#manifest = manifest;
    this.#budget = new DownloadBudget(context.resources.downLimiter);
    const file = versionRefOf(content);
    const onTicket = (ticket: Uint8Array): void => {
      for (const { connection } of this.#connections.values()) connection.sendTicket(ticket);
    };
    const onConnected = (connection: PeerConnection): void => this.#adopt(connection, isBanned);
    const options = { file, manifestHash: file.manifestHash, onlyUser: null, isForRanges: true, takesRuns: true };
    this.#sources = new Sources(context, { ...options, isBanned, onConnected, onTicket, onRefused }, located);
  }

  get isConnected(): boolean {
    return this.#connections.size > 0;
  }

  get isIdle(): boolean {
    return !this.isConnected && this.#queue.length === 0;
  }

  /**
   * Fetches a slice, and resolves with its sender. `into` is written to until the promise settles.
   * @throws SliceUnavailable if no seeder delivers it; MtError CANCELLED once the slice is not wanted.
   */
  fetch(request: SliceFetch): Promise<Sender> {
    if (this.#isClosed) return Promise.reject(cancelled());
    const job: Job = { ...request, result: Promise.withResolvers(), progressAtMs: performance.now(), losses: 0 };
    this.#queue.push(job);
    this.#dispatch();
    return job.result.promise;
  }

  /** Closes the connection to a seeder that has just been banned. */
  disconnect(fingerprint: string): void {
    this.#connections.get(fingerprint)?.connection.close();
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#timer);
    this.#sources.close();
    for (const { connection } of this.#connections.values()) connection.close();
    for (const job of this.#queue.splice(0)) job.result.reject(cancelled());
  }

  #adopt(connection: PeerConnection, isBanned: SeedersOptions['isBanned']): void {
    const { fingerprint, userId } = connection;
    // A direct connection replaces a relayed one.
    this.#connections.get(fingerprint)?.connection.close();
    const speed = this.#speeds.get(fingerprint) ?? new SeederSpeed();
    this.#speeds.set(fingerprint, speed);

    const seeder = new SeederConnection<Job>(connection, {
      manifest: this.#manifest,
      speed,
      budget: this.#budget,
      resources: this.#context.resources,
      onChange: () => this.#dispatch(),
      onArrived: (job) => job.result.resolve({ userId, fingerprint }),
      onClose: (unanswered, error) => {
        this.#connections.delete(fingerprint);
        this.#hasLostSeeder ||= !isBanned(fingerprint);
        if (unanswered[0]) unanswered[0].losses++;
        this.#queue.unshift(...unanswered);
        if (this.#isClosed) return;
        this.#sources.onConnectionLost(connection, error);
        this.#dispatch();
      },
    });

    this.#connections.set(fingerprint, seeder);
    if (isBanned(fingerprint)) return connection.close();
    // Claiming every piece keeps the seeder from offering any.
    connection.send({ type: 'bitfield', bytes: Bitfield.full(this.#manifest.pieceCount).toBytes() });
  }

  /** Requests what fits. A slice that a reader waits for goes before any read-ahead. */
  #dispatch(): void {
    const isHopeless = this.#connections.size === 0 && this.#sources.knownCount === 0 && !this.#hasLostSeeder;
    const rank = ({ demand }: Job) => Number(demand.level !== 'awaited');
    for (const job of this.#queue.splice(0).sort((a, b) => rank(a) - rank(b))) {
      if (job.demand.level === 'none') job.result.reject(cancelled());
      else if (isHopeless || job.losses >= LOSSES_MAX) job.result.reject(this.#unavailable(!isHopeless));
      else if (!this.#assign(job)) this.#queue.push(job);
    }
  }

  #assign(job: Job): boolean {
    const bound = this.#connections.get(job.affinity?.fingerprint ?? '');
    const seeder = bound?.has(job.slice) ? bound : this.#quickest(job);
    if (!seeder?.hasCapacity) return false;
    if (job.affinity) job.affinity.fingerprint = seeder.connection.fingerprint;
    seeder.request(job);
    return true;
  }

  #quickest({ slice }: Job, except?: SeederConnection<Job>): SeederConnection<Job> | null {
    let best: SeederConnection<Job> | null = null;
    for (const seeder of this.#connections.values()) {
      if (seeder !== except && seeder.has(slice) && (!best || seeder.msUntil(slice) < best.msUntil(slice)))
        best = seeder;
    }
    return best;
  }

  #check(): void {
    const nowMs = performance.now();
    for (const seeder of [...this.#connections.values()]) {
      // This side has paused it, for the download limit.
      if (seeder.connection.isPaused) seeder.progressAtMs = nowMs;
      else if (seeder.requests.length > 0 && this.#isFarBehind(seeder, nowMs)) seeder.abandon(nowMs);
    }
    const requested = [...this.#connections.values()].flatMap((seeder) => seeder.requests);
    const late = new Set([...requested, ...this.#queue].filter((job) => this.#isLate(job, nowMs)));
    if (late.size > 0) this.#fail(late, nowMs);
    this.#dispatch();
  }

  #isFarBehind(seeder: SeederConnection<Job>, nowMs: number): boolean {
    const job = seeder.requests[0]!;
    const { elapsedMs, remainingMs } = seeder.timing(nowMs);
    const otherMs = this.#quickest(job, seeder)?.msUntil(job.slice) ?? Infinity;
    return elapsedMs > REPLACE_AFTER_MS && remainingMs > REPLACE_FACTOR * otherMs;
  }

  #isLate(job: Job, nowMs: number): boolean {
    for (const seeder of this.#connections.values()) {
      if (seeder.has(job.slice)) job.progressAtMs = Math.max(job.progressAtMs, seeder.progressAtMs);
    }
    return nowMs - job.progressAtMs > job.stallTimeoutMs;
  }

  #fail(late: ReadonlySet<Job>, nowMs: number): void {
    const error = this.#unavailable(true);
    for (const job of late) job.losses = LOSSES_MAX;
    for (const job of late) job.result.reject(error);
    // Their connections end in this same turn, before anybody can reuse the buffers.
    for (const seeder of [...this.#connections.values()]) {
      if (seeder.requests.some((job) => late.has(job))) seeder.abandon(nowMs);
    }
  }

  #unavailable(hasWaited: boolean): SliceUnavailable {
    const problems = new Map<string, 'outdated' | 'silent' | MtError>();
    for (const { userId, error } of this.#sources.failures()) problems.set(userId, error);
    for (const { connection, isCapable } of this.#connections.values())
      problems.set(connection.userId, isCapable ? 'silent' : 'outdated');
    return new SliceUnavailable(problems, hasWaited);
  }
}

function cancelled(): MtError {
  return new MtError('CANCELLED', 'The read was cancelled');
}
