// The preferred sources of one fetch (daemon/sources/README.md). It leaves a note at the trackers and renews it, gets
// other hints when a parent fails, and widens the fetch to every source when hints do not help. Without hints, the
// fetch is wide from its start.

import { backoffMs } from '../../../codec/backoff.ts';
import {
  AVOIDED_PEERS_MAX,
  FETCH_NOTE_TTL_MS,
  type FetchHint,
  type FetchNoteResult,
} from '../../../codec/tracker/fetch-hints.ts';
import type { PeerInfo } from '../../../codec/tracker/reach.ts';
import type { BufferedFile, IncomingFetch, IncomingRequest } from '../../network/flow/incoming.ts';
import type { Activity } from '../../queue/activity.ts';
import { type FetchTotals, PREFERENCE_CHECK_MS, PreferenceCheck } from '../../sources/preference-check.ts';
import type { PreferenceHistory } from '../../sources/preference-history.ts';
import type { FetchContext } from './context.ts';

/** The timeout of a request for hints. On a saturated line, a round trip can take a second. */
const NOTE_MS_MAX = 3_000;
/** The repeats of a request during the store's head start. Together they outlast it. */
const HEAD_START_POLLS = { minMs: 20, maxMs: 400 };
const HEAD_START_POLLS_MAX = 10;
/** A swarm renews early at first, to learn of the fetchers that began just after it. */
const RENEWALS = { minMs: 2 * PREFERENCE_CHECK_MS, maxMs: FETCH_NOTE_TTL_MS / 3 };
/** After this many failed parents, the fetch widens. */
const REPLANS_MAX = 3;
/** A check that is this late shows that the CPU holds the fetch up. Only every third such check counts. */
const LATE_MS = 40;

let lastFetchNumber = 0;

export interface PreferredSourcesOptions extends IncomingRequest {
  /** The number of sources that the fetch can use at once. */
  readonly neighbours: number;
  /** As in `PreferenceCheck`. */
  readonly undeliveredBytesMax: number;
  totals(): FetchTotals;
  /** Reports whether the fetch waits for its sources, and not for its own disk or rate limit. */
  isWaiting(): boolean;
  /** Returns the parents from which the fetch still expects content. */
  parents(): string[];
  /** Returns a holder that is not preferred, if there is one. */
  otherHolder(): PeerInfo | null;
  /** Called when the hints or the probe have changed. */
  onChange(): void;
  readonly onActivity?: ((activity: Activity) => void) | undefined;
}

export class PreferredSources {
  /** Whether the fetch waits for hints, and so dials nobody. */
  isPending = true;
  /** The holder that is being probed. */
  probed: PeerInfo | null = null;
  readonly #context: FetchContext;
  readonly #options: PreferredSourcesOptions;
  readonly #incoming: IncomingFetch;
  readonly #history: PreferenceHistory;
  readonly #number = ++lastFetchNumber;
  readonly #stop = new AbortController();
  readonly #timer: NodeJS.Timeout;
  /** The peers that have failed this fetch. */
  readonly #avoided = new Set<string>();
  #hints: readonly FetchHint[] = [];
  #check: PreferenceCheck;
  #hasLostProbe = false;
  #isWide = false;
  /** The number of the latest request. Responses to earlier ones are ignored. */
  #requestCount = 0;
  #renewAtMs = Number.POSITIVE_INFINITY;
  #renewedAtBytes = 0;
  #checkedAtMs = performance.now();
  #lateCount = 0;

  constructor(context: FetchContext, options: PreferredSourcesOptions) {
    this.#context = context;
    this.#options = options;
    this.#check = new PreferenceCheck(options.undeliveredBytesMax);
    this.#history = context.dialler.peers.preferences;
    // Before the note, since a follower may come at once.
    this.#incoming = context.resources.incoming.begin(options);
    this.#timer = setInterval(() => this.#onCheck(), PREFERENCE_CHECK_MS).unref();
    void this.#plan();
  }

  /** Returns the hint for an item, or null if it may come from any source. */
  hintOf(index: number): FetchHint | null {
    return this.#hints.find(({ items }) => (items[index >> 3] ?? 0) & (0x80 >> (index & 7))) ?? null;
  }

  /**
   * Gets hints without this parent.
   * @param why `absent`: it lacks the content, which says nothing about other fetches.
   */
  replace(fingerprint: string, why: 'absent' | 'failed'): void {
    if (this.#isWide || this.#avoided.has(fingerprint)) return;
    this.#log({ fingerprint, why }, 'a preferred source is replaced');
    if (why === 'failed') this.#history.noteFailed(fingerprint, performance.now());
    this.#avoided.add(fingerprint);
    this.probed = null;
    this.isPending = true;
    void this.#plan();
  }

  /** Drops the preference for good. The note stays, so that followers are still referred here. */
  widen(): void {
    if (this.#isWide) return;
    this.#log({ isProbed: this.probed !== null, bytesPerS: this.#check.bytesPerS }, 'a fetch widens to all sources');
    this.#isWide = true;
    this.#take([]);
  }

  /** Hands a verified small file to this fetch's followers. */
  passOn(hash: string, file: BufferedFile): void {
    this.#context.resources.incoming.pass(this.#incoming, hash, file);
  }

  /** Renews at the next check, because another fetcher or holder has appeared. */
  renewSoon(): void {
    const hasRoom = this.#hints.some(({ peers }) => peers.length < this.#options.neighbours);
    if (hasRoom && Number.isFinite(this.#renewAtMs)) this.#renewAtMs = 0;
  }

  close(): void {
    if (this.#stop.signal.aborted) return;
    // A fast holder may have sent everything before its probe was over.
    if (this.#check.isProbeAhead(this.#options.totals())) this.#blameParents();
    clearInterval(this.#timer);
    this.#stop.abort();
    this.#context.resources.incoming.end(this.#incoming);
  }

  async #plan(): Promise<void> {
    const request = ++this.#requestCount;
    const isCurrent = (): boolean => request === this.#requestCount && !this.#stop.signal.aborted;
    let result = await this.#note(this.#options.items);
    for (let poll = 0; result?.wait && poll < HEAD_START_POLLS_MAX && isCurrent(); poll++) {
      await new Promise((resolve) => setTimeout(resolve, backoffMs(HEAD_START_POLLS, poll)));
      result = await this.#note(this.#options.items);
    }
    if (!isCurrent()) return;

    if (result) this.#scheduleRenewal();
    this.#isWide ||= this.#avoided.size > REPLANS_MAX;
    this.#take(this.#isWide ? [] : (result?.hints ?? []));
  }

  #take(hints: readonly FetchHint[]): void {
    const users = hints.map(
      ({ any_holder, peers }) => `${any_holder ? '* ' : ''}${peers.map(({ peer }) => peer.user_id)}`,
    );
    this.#log({ users }, 'preferred sources');
    this.#hints = hints.filter(({ any_holder, peers }) => any_holder || peers.length > 0);
    const follows = this.#hints.some(({ any_holder, peers }) => !any_holder && !peers[0]!.peer.complete);
    this.#options.onActivity?.(follows ? 'following' : 'transferring');
    this.#check = new PreferenceCheck(this.#options.undeliveredBytesMax);
    this.isPending = false;
    this.probed = null;
    this.#options.onChange();
  }

  /** Renews the note. A swarm also takes new neighbours, but keeps its parent, even after an election. */
  async #renew(): Promise<void> {
    const [before] = this.#hints;
    const request = ++this.#requestCount;
    this.#renewAtMs = Number.POSITIVE_INFINITY;
    this.#renewedAtBytes = this.#incoming.progressBytes;
    const result = await this.#note(before && this.#options.neighbours > 1 ? this.#options.items : []);
    if (request !== this.#requestCount || this.#stop.signal.aborted) return;
    this.#scheduleRenewal();

    const [after] = result?.hints ?? [];
    if (!before || !after || this.#isWide) return;
    this.#hints = [{ ...before, peers: mergePeers(before.peers, after.peers, this.#options.neighbours) }];
    this.#options.onChange();
  }

  #scheduleRenewal(): void {
    const pauseMs = this.#options.neighbours > 1 ? backoffMs(RENEWALS, this.#requestCount - 1) : RENEWALS.maxMs;
    this.#renewAtMs = performance.now() + pauseMs;
  }

  /** Calls the trackers. @returns null if they refuse or do not respond. The fetch's own requests report that. */
  async #note(items: IncomingRequest['items']): Promise<FetchNoteResult | null> {
    const { groupId, neighbours } = this.#options;
    const nowMs = performance.now();
    const params = {
      group_id: groupId,
      items: items.map(({ fileName, hash }) => ({ file_name: fileName, manifest_hash: Buffer.from(hash, 'hex') })),
      fetch: this.#number,
      neighbours,
      avoid: [...new Set([...this.#history.failed(nowMs), ...this.#avoided])].slice(-AVOIDED_PEERS_MAX),
      isolated: this.#history.isIsolated(nowMs),
      ...(this.#history.isSubnetOnly(nowMs) && { subnet_only: true as const }),
    };
    const call = this.#context.ports.trackers.noteFetch?.(params, {
      signal: this.#stop.signal,
      timeoutMs: NOTE_MS_MAX,
    });
    return (await call?.catch(() => null)) ?? null;
  }

  #onCheck(): void {
    const nowMs = performance.now();
    const isSkipped = nowMs - this.#checkedAtMs > PREFERENCE_CHECK_MS + LATE_MS && ++this.#lateCount % 3 !== 0;
    this.#checkedAtMs = nowMs;
    const totals = this.#options.totals();
    this.#incoming.progressBytes = Math.max(totals.receivedBytes, totals.reportedBytes);
    if (this.isPending) return;

    // A fetch without progress lets its note expire, so that no follower is referred to it.
    if (nowMs >= this.#renewAtMs && this.#incoming.progressBytes > this.#renewedAtBytes) void this.#renew();

    const parents = this.#options.parents();
    if (parents.length === 0) return;
    // Another fetch may have found out that a parent is unreachable or slow.
    const failed = this.#history.failed(nowMs).find((fingerprint) => parents.includes(fingerprint));
    if (failed !== undefined && !this.#avoided.has(failed)) this.replace(failed, 'absent');
    else if (this.#options.isWaiting() && (this.probed || !isSkipped)) this.#checkParents(parents, totals, nowMs);
  }

  #checkParents(parents: readonly string[], totals: FetchTotals, nowMs: number): void {
    const holder = this.probed ?? this.#options.otherHolder();
    const verdict = this.#check.step(totals, {
      depth: Math.min(...this.#hints.map(({ depth }) => depth)),
      belowBytesPerS: holder ? Math.max(...parents.map((parent) => this.#history.probeBelow(parent, nowMs))) : 0,
    });
    if (verdict === 'failed') {
      // Without a probe's evidence, the cause of a stall may be the holder itself.
      if (!this.#check.isProbeAhead(totals)) return this.widen();
      this.#blameParents();
      if (this.#hasLostProbe || this.#avoided.has(parents[0]!)) return this.widen();
      this.#hasLostProbe = true;
      return this.replace(parents[0]!, 'failed');
    }

    const probed = verdict === 'probing' ? holder : null;
    if (probed === this.probed) return;
    this.#log({ ...totals, bytesPerS: this.#check.bytesPerS }, probed ? 'a probe begins' : 'a probe was no faster');
    if (!probed) for (const parent of parents) this.#history.noteConfirmed(parent, this.#check.bytesPerS, nowMs);
    this.probed = probed;
    this.#options.onChange();
  }

  #blameParents(): void {
    for (const parent of this.#options.parents()) {
      this.#history.noteFailed(parent, performance.now());
      this.#context.dialler.peers.noteStall(parent, { bytes: this.#check.bytesPerS, ms: 1_000 });
    }
  }

  #log(fields: object, message: string): void {
    const { groupId, items } = this.#options;
    this.#context.log.debug({ group: groupId, file: items[0]?.fileName, files: items.length, ...fields }, message);
  }
}

/** Returns a hint's first peer, followed by the peers of its renewal. At another site, one holder stays enough. */
function mergePeers(before: FetchHint['peers'], after: FetchHint['peers'], neighbours: number): FetchHint['peers'] {
  const isFarHolder = ({ peer, near }: FetchHint['peers'][number]): boolean => peer.complete && !near;
  const hasSameSites = after.filter(isFarHolder).length <= before.filter(isFarHolder).length;
  const others = hasSameSites
    ? [...before.filter(isFarHolder), ...after.filter((hinted) => !isFarHolder(hinted))]
    : after;
  const merged = new Map([...before.slice(0, 1), ...others].map((hinted) => [hinted.peer.fingerprint, hinted]));
  return [...merged.values()].slice(0, Math.max(after.length, neighbours));
}
