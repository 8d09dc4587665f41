// Fetches unverified byte ranges and chunk signatures of one content, for the reader and for delta transfer. Each
// request goes to one seeder (daemon/sources/ranking.ts), so wrong bytes have one culprit. If that seeder fails or
// falls far behind, its requests are repeated elsewhere. fetch/sources.ts finds and dials the seeders.
//
// These connections do not join the swarm: they need certain bytes, and offer none.

import type { Manifest } from '../../../../codec/content/manifest.ts';
import { MtError } from '../../../../codec/errors.ts';
import type { LocatedFile } from '../../../network/flow/ports.ts';
import { DownloadBudget } from '../../../network/peer/connection/download-budget.ts';
import type { PeerConnection } from '../../../network/peer/connection/peer-connection.ts';
import { Bitfield } from '../../../pieces/bitfield.ts';
import { bestSource, isFarBehind } from '../../../sources/ranking.ts';
import type { FetchContext } from '../context.ts';
import { Sources, type SourcesOptions } from '../sources.ts';
import { type RangeRequest, responseSizeOf, SeederConnection } from './seeder-connection.ts';

const CHECK_INTERVAL_MS = 100;
/** A seeder that is far behind another is replaced once a request has taken this long. */
const REPLACE_AFTER_MS = 1_000;
/**
 * The least stall timeout while a seeder reports that it waits for its bucket. The first byte may take several slow
 * answers in a row. The limit remains, because the bucket may be dead, and the report cannot be verified.
 */
const STORAGE_WAIT_MS_MAX = 20_000;
/** A request fails after this many connections ended while sending it, since each may have counted as progress. */
const LOSSES_MAX = 8;

/** The peer that responded to a request. */
export type Sender = Pick<PeerConnection, 'userId' | 'fingerprint'>;

/** Shared by requests that should go to one seeder, for as long as it is connected. */
export interface Affinity {
  fingerprint: string | null;
}

/** A request to any seeder. */
export interface RangeFetch extends RangeRequest {
  /** How urgent it is now. `none` cancels it, unless it has been sent. */
  readonly demand: { readonly level: 'awaited' | 'ahead' | 'none' };
  /** How long it may wait while no seeder of its piece makes progress. */
  readonly stallTimeoutMs: number;
  readonly affinity?: Affinity;
}

interface Job extends RangeFetch {
  readonly result: PromiseWithResolvers<Sender>;
  progressAtMs: number;
  losses: number;
}

/** No seeder delivered a range. */
export class RangeUnavailable extends Error {
  /** The users whose daemons the trackers list as online, with what went wrong. */
  readonly problems: ReadonlyMap<string, 'silent' | MtError>;
  readonly hasWaited: boolean;

  constructor(problems: RangeUnavailable['problems'], hasWaited: boolean) {
    super('no seeder delivered the range');
    this.problems = problems;
    this.hasWaited = hasWaited;
  }
}

export interface SeedersOptions
  extends Pick<SourcesOptions, 'file' | 'manifestHash' | 'isBanned' | 'onRefused' | 'firstPeer' | 'dial'> {
  readonly purpose: 'read' | 'delta';
  readonly manifest: Manifest;
  /** If set, only this user's daemons are sources. */
  readonly peer: string | null;
  readonly located: LocatedFile | null;
}

export class Seeders {
  /** The size of the ranges that have arrived. */
  bytesFetched = 0;
  isClosed = false;
  protected readonly context: FetchContext;
  protected readonly options: SeedersOptions;
  readonly #budget: DownloadBudget;
  readonly #sources: Sources;
  readonly #timer = setInterval(() => this.#check(), CHECK_INTERVAL_MS);
  /** By fingerprint. */
  readonly #connections = new Map<string, SeederConnection<Job>>();
  /** Not requested from anybody yet, oldest first. */
  readonly #queue: Job[] = [];
  /** A seeder that has gone may be restarting, so it is waited for. */
  #hasLostSeeder = false;

  constructor(context: FetchContext, options: SeedersOptions) {
    const { purpose, manifest: _, peer, located, ...wanted } = options;
    this.context = context;
    this.options = options;
    this.#budget = new DownloadBudget(context.resources.downLimiter);
    const demand = {
      neighbours: 1,
      missingBytes: () => this.#missingBytes(),
      isWaiting: () => this.#jobs().length > 0,
    };
    // Only a delta waits for other fetchers. The hellos differ too, so that a seeder keeps the two connections apart.
    const terms =
      purpose === 'read'
        ? { dialOptions: { isForRanges: true, takesRuns: true } }
        : { demand, dialOptions: { have: () => this.#fullBitfield() } };
    const onTicket = (ticket: Uint8Array): void => {
      for (const { connection } of this.#connections.values()) connection.sendFrame('ticket', [ticket]);
    };
    const onConnected = (connection: PeerConnection): void => this.#adopt(connection);
    this.#sources = new Sources(context, { ...wanted, ...terms, onlyUser: peer, onConnected, onTicket }, located);
  }

  get isConnected(): boolean {
    return this.#connections.size > 0;
  }

  get isIdle(): boolean {
    return !this.isConnected && this.#queue.length === 0;
  }

  /**
   * Sends a request, and resolves with the responder. `into` is written to until the promise settles.
   * @throws RangeUnavailable if no seeder delivers it; MtError CANCELLED once it is not wanted.
   */
  fetch(request: RangeFetch): Promise<Sender> {
    if (this.isClosed) return Promise.reject(cancelled());
    const job: Job = { ...request, result: Promise.withResolvers(), progressAtMs: performance.now(), losses: 0 };
    this.#queue.push(job);
    this.#dispatch();
    return job.result.promise;
  }

  /** Closes the connection to a seeder that has just been banned. */
  disconnect(fingerprint: string): void {
    this.#connections.get(fingerprint)?.connection.close();
  }

  /** Fails all pending and later requests. @param keep takes over the connections that have no pending request. */
  close(keep?: (connection: PeerConnection) => void): void {
    this.isClosed = true;
    clearInterval(this.#timer);
    this.#sources.close();
    for (const { connection, requests } of this.#connections.values()) {
      if (keep && requests.length === 0) keep(connection);
      else connection.close();
    }
    this.#connections.clear();
    for (const job of this.#queue.splice(0)) job.result.reject(cancelled());
  }

  #adopt(connection: PeerConnection): void {
    const { manifest, isBanned } = this.options;
    const { fingerprint, userId } = connection;
    // A direct connection replaces a relayed one.
    this.#connections.get(fingerprint)?.connection.close();

    const seeder = new SeederConnection<Job>(connection, {
      manifest,
      peers: this.context.dialler.peers,
      budget: this.#budget,
      resources: this.context.resources,
      onChange: () => this.#dispatch(),
      onArrived: (job) => {
        if (job.ranges) this.bytesFetched += responseSizeOf(job);
        job.result.resolve({ userId, fingerprint });
      },
      onClose: (unanswered, error) => {
        this.#connections.delete(fingerprint);
        this.#hasLostSeeder ||= !isBanned(fingerprint);
        if (unanswered[0]) unanswered[0].losses++;
        this.#queue.unshift(...unanswered);
        if (this.isClosed) return;
        this.#sources.onConnectionLost(connection, error);
        this.#dispatch();
      },
    });

    this.#connections.set(fingerprint, seeder);
    if (isBanned(fingerprint)) return connection.close();
    connection.send({ type: 'bitfield', bytes: this.#fullBitfield() });
  }

  /** Returns a claim of every piece, which keeps a seeder from offering any. */
  #fullBitfield(): Uint8Array {
    return Bitfield.full(this.options.manifest.pieceCount).toBytes();
  }

  /** Sends the requests that fit. One that is awaited goes before any read-ahead. */
  #dispatch(): void {
    const isNoneListed = this.#sources.isLocated && this.#sources.knownCount === 0;
    const isHopeless = isNoneListed && this.#connections.size === 0 && !this.#hasLostSeeder;
    const rank = ({ demand }: Job) => Number(demand.level !== 'awaited');
    for (const job of this.#queue.splice(0).sort((a, b) => rank(a) - rank(b))) {
      if (job.demand.level === 'none') job.result.reject(cancelled());
      else if (isHopeless || job.losses >= LOSSES_MAX) job.result.reject(this.#unavailable(!isHopeless));
      else if (!this.#assign(job)) this.#queue.push(job);
    }
  }

  #assign(job: Job): boolean {
    const bound = this.#connections.get(job.affinity?.fingerprint ?? '');
    const seeder = bound?.has(job) ? bound : this.#best(job);
    if (!seeder?.hasCapacity) return false;
    if (job.affinity) job.affinity.fingerprint = seeder.connection.fingerprint;
    seeder.request(job);
    return true;
  }

  #best(job: Job, except?: SeederConnection<Job>): SeederConnection<Job> | null {
    const able = [...this.#connections.values()].filter((seeder) => seeder !== except && seeder.has(job));
    return bestSource(able, responseSizeOf(job));
  }

  /** Returns the unfinished requests, whether sent or not. */
  #jobs(): Job[] {
    return [...this.#connections.values()].flatMap((seeder) => seeder.requests).concat(this.#queue);
  }

  /** Estimates what a delta still needs. A piece whose signatures are awaited may be entirely new. */
  #missingBytes(): number {
    const { pieceSize } = this.options.manifest;
    return this.#jobs().reduce((sum, job) => sum + (job.ranges ? responseSizeOf(job) : pieceSize), 0);
  }

  #check(): void {
    const nowMs = performance.now();
    for (const seeder of [...this.#connections.values()]) {
      // This side has paused it, for the download limit.
      if (seeder.connection.isPaused) seeder.progressAtMs = nowMs;
      else if (this.#isFarBehind(seeder, nowMs)) seeder.abandon(nowMs);
    }

    // A preferred source may still be fetching the pieces itself. `Sources` ends that wait if it does not pay.
    const jobs = this.#jobs();
    if (this.#sources.isFollowing) for (const job of jobs) job.progressAtMs = nowMs;
    const stalled = jobs.filter((job) => this.#stalledMs(job, nowMs) > job.stallTimeoutMs / 2);
    if (stalled.length > 0) this.#sources.widen();
    const late = new Set(stalled.filter((job) => this.#stalledMs(job, nowMs) > this.#timeoutMsOf(job, nowMs)));
    if (late.size > 0) this.#fail(late, nowMs);
    this.#dispatch();
  }

  #isFarBehind(seeder: SeederConnection<Job>, nowMs: number): boolean {
    const progress = seeder.progress(nowMs);
    if (!progress || progress.elapsedMs <= REPLACE_AFTER_MS) return false;
    const other = this.#best(seeder.requests[0]!, seeder);
    return other !== null && isFarBehind(progress, other);
  }

  /** Returns for how long no seeder of the request's piece has made progress. */
  #stalledMs(job: Job, nowMs: number): number {
    for (const seeder of this.#connections.values()) {
      if (seeder.has(job)) job.progressAtMs = Math.max(job.progressAtMs, seeder.progressAtMs);
    }
    return nowMs - job.progressAtMs;
  }

  /** Returns a request's stall timeout. A seeder that has already failed it gets no more time for its bucket. */
  #timeoutMsOf(job: Job, nowMs: number): number {
    const isComing = this.#connections.values().some((seeder) => seeder.has(job) && seeder.awaitsStorage(nowMs));
    return isComing && job.losses === 0 ? Math.max(job.stallTimeoutMs, STORAGE_WAIT_MS_MAX) : job.stallTimeoutMs;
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

  #unavailable(hasWaited: boolean): RangeUnavailable {
    const problems = new Map<string, 'silent' | MtError>();
    for (const { userId, error } of this.#sources.failures()) problems.set(userId, error);
    for (const { connection } of this.#connections.values()) problems.set(connection.userId, 'silent');
    return new RangeUnavailable(problems, hasWaited);
  }
}

function cancelled(): MtError {
  return new MtError('CANCELLED', 'The read was cancelled');
}
