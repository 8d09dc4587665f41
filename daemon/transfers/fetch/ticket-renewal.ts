// Requests a download's ticket and list of peers from the trackers: at first, before the ticket expires, and while no
// peer is listed.

import { ticketTtlMs } from '../../../codec/auth/ticket.ts';
import { backoffMs } from '../../../codec/backoff.ts';
import { isMtError, MtError, toMtError } from '../../../codec/errors.ts';
import type { LocatedFile, TrackerPort, VersionRef } from '../../network/flow/ports.ts';

/** How long before its expiry a ticket is renewed, and the minimum interval. */
const RENEW_AHEAD_MS = 60_000;
const RENEW_PAUSE_MS = 1_000;
/** With no peer to dial, the trackers are polled: an event may have been lost, and an outage should be reported. */
const POLL_MS = 3_000;
/** The polling backs off, since many downloads may wait for days. */
const POLL_MS_MAX = 30_000;
/**
 * The timeout of a ticket request. A tracker with a quorum responds in milliseconds; without a quorum, it would wait
 * for its own timeout.
 */
const LOCATE_MS_MAX = 3_000;
/** After a new epoch, ticket renewals are spread over this time. Seeders allow 10 s. */
const RENEW_SPREAD_MS = 2_000;

export interface RenewedFile {
  readonly file: VersionRef;
  readonly manifestHash: Uint8Array;
  /** Called if the file has a newer version. Without it, that is an error. */
  readonly onReplaced?: (located: LocatedFile) => void;
  /** Called when the trackers refuse permanently: the file or the membership is gone. */
  readonly onRefused: (error: MtError) => void;
}

interface Deps {
  readonly trackers: Pick<TrackerPort, 'locateFile'>;
  readonly signal: AbortSignal;
  /** Receives each response that is about the wanted content. */
  readonly onLocated: (located: LocatedFile) => void;
  /** Called after each request, whatever its outcome. */
  readonly onSettled: () => void;
}

export class TicketRenewal {
  /** The error of the last request, if it failed. */
  error: MtError | null = null;
  readonly #wanted: RenewedFile;
  readonly #deps: Deps;
  #isRenewing = false;
  /** When to renew the ticket, by performance.now(), since this computer's wall clock may be wrong. */
  #renewAtMs = 0;
  #renewedAtMs = -Infinity;
  #pollCount = 0;

  constructor(wanted: RenewedFile, deps: Deps) {
    this.#wanted = wanted;
    this.#deps = deps;
  }

  /** Sends a request if one is due. */
  check({ hasPeers }: { readonly hasPeers: boolean }): void {
    const nowMs = performance.now();
    if (hasPeers) this.#pollCount = 0;
    if (nowMs >= this.#renewAtMs) return this.renew();

    const pauseMs = backoffMs({ minMs: POLL_MS, maxMs: POLL_MS_MAX }, this.#pollCount);
    if (hasPeers || nowMs - this.#renewedAtMs < pauseMs) return;
    this.#pollCount++;
    this.renew();
  }

  /** Makes a renewal due within RENEW_SPREAD_MS. */
  scheduleSoon(): void {
    this.#renewAtMs = Math.min(this.#renewAtMs, performance.now() + Math.random() * RENEW_SPREAD_MS);
  }

  /** Makes a renewal due at the next check. */
  scheduleNow(): void {
    this.#renewAtMs = 0;
  }

  /** Sends a request, unless one is running or was sent just now. */
  renew(): void {
    if (this.#isRenewing || performance.now() - this.#renewedAtMs < RENEW_PAUSE_MS) return;
    this.#isRenewing = true;
    this.#renewedAtMs = performance.now();

    const { trackers, signal, onSettled } = this.#deps;
    trackers
      .locateFile(this.#wanted.file, { signal, timeoutMs: LOCATE_MS_MAX })
      .then((located) => {
        this.error = null;
        this.take(located);
      })
      .catch((error: unknown) => {
        if (signal.aborted) return;
        this.error = toMtError(error);
        const isFinal = isMtError(error, 'NO_SUCH_FILE', 'NO_SUCH_GROUP', 'NOT_MEMBER');
        if (isFinal) this.#wanted.onRefused(error);
      })
      .finally(() => {
        this.#isRenewing = false;
        onSettled();
      });
  }

  /** Handles a response of the trackers. */
  take(located: LocatedFile): void {
    const { manifestHash, onRefused, onReplaced, file } = this.#wanted;
    if (Buffer.compare(located.file.manifest_hash, manifestHash) !== 0) {
      if (onReplaced && (located.file.version ?? 1) > 1) return onReplaced(located);
      onRefused(new MtError('NO_SUCH_FILE', `"${file.fileName}" was removed, and another file has its name now`));
      return;
    }
    this.#renewAtMs = performance.now() + ticketTtlMs(located.ticket) - RENEW_AHEAD_MS;
    this.#deps.onLocated(located);
  }
}
