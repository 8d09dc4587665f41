// Periodic heartbeats to the tracker. They renew the daemon's lease and report its addresses and the pieces that it can
// serve. In a large cluster, a daemon with nothing to report sends them at the pace that the trackers name.

import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { type Address, rowsThatFit } from '../../codec/ids.ts';
import { HEARTBEAT_MS, PARTIALS_MAX, SHORTFALLS_MAX } from '../../codec/limits.ts';
import { hasOwnTracker } from '../../codec/system/network/own-server.ts';
import { boundedPace } from '../../codec/tracker/pace.ts';
import type { Lan } from '../../codec/tracker/reach.ts';
import type { TrackerApi } from '../../codec/tracker/tracker-rpc.ts';
import type { Params, Result } from '../../codec/wire/rpc.ts';
import { nextTick, timerDelayMs } from '../base/system/ticks.ts';
import type { Downloads } from '../network/flow/ports.ts';
import type { LocalAddresses } from '../network/peer/nat/local-addresses.ts';
import type { CallSettings, TrackerClient } from '../network/trackers/client.ts';
import type { Shares } from '../transfers/shares/registry.ts';

const BEAT_SOON_MS = 300;

/** Another daemon with this one's identity, which has resumed the session and is online. */
export interface Clone {
  readonly address: Address | null;
}

type Content = Omit<Params<TrackerApi, 'heartbeat'>, 'session'>;
type Response = Result<TrackerApi, 'heartbeat'>;

export interface HeartbeatDeps {
  readonly client: TrackerClient;
  readonly shares: Shares;
  readonly dataPlane: Pick<Downloads, 'partials'>;
  /** The daemon's current addresses: the primary one for the replicated log, and others. */
  readonly localAddresses: Pick<LocalAddresses, 'main' | 'others' | 'setObservedAddress'>;
  /** Whether others can dial this daemon. */
  readonly portCheck: { readonly isOpen: boolean | null; refresh(): void };
  readonly lan?: () => Lan | null;
}

export class Heartbeats {
  readonly #deps: HeartbeatDeps;
  readonly #wait: typeof nextTick;
  /** Aborted to send a heartbeat early. */
  #early = new AbortController();
  /** The pace from the last heartbeat's response; 1 after a heartbeat without a response. */
  #pace = 1;
  /** Whether the last heartbeat named a download or a shortfall, whose end the trackers must learn. */
  #hadPieces = false;
  /** The last heartbeat and its response, while the tracker remembers them too. */
  #last: { readonly content: Content; readonly response: Response } | null = null;

  /**
   * @param wait waits for the end of an interval. By default, heartbeats share their wake-ups with the other timers.
   */
  constructor(deps: HeartbeatDeps, wait: typeof nextTick = nextTick) {
    this.#deps = deps;
    this.#wait = wait;
  }

  sendSoon(): void {
    this.#early.abort();
  }

  /** Waits until the next heartbeat is due, or `signal` aborts. */
  async untilDue(signal: AbortSignal): Promise<void> {
    const either = AbortSignal.any([signal, this.#early.signal]);
    for (let left = this.#pace; left > 0; left--) {
      await this.#wait(timerDelayMs(HEARTBEAT_MS), either);
      if (left > 1 && (either.aborted || this.#hadPieces || this.#hasPieces())) break;
    }
    // Debounces changes, so that a burst of them causes one heartbeat.
    if (this.#early.signal.aborted)
      await sleep(timerDelayMs(BEAT_SOON_MS), null, { signal, ref: false }).catch(() => {});
    this.#early = new AbortController();
  }

  /**
   * Sends a heartbeat, and applies its response.
   * @param epoch the presence epoch to renew.
   * @returns this daemon's presence, as the trackers see it, or the clone that has superseded it.
   * @throws MtError NOT_LOGGED_IN, or the reason why no tracker responded.
   */
  async beat(epoch: number, signal: AbortSignal): Promise<'online' | 'offline' | Clone> {
    const { client, localAddresses } = this.#deps;
    const options = { timeoutMs: this.#pace * HEARTBEAT_MS, signal, isUrgent: false };
    const content = this.#content(epoch);
    this.#pace = 1;
    this.#hadPieces = content.downloads.length > 0 || content.shortfalls !== undefined;
    const response = await this.#send(content, options);
    const { online, now, seen, tunnel, superseded, superseded_by = null, pace = 1 } = response;
    this.#pace = boundedPace(pace);
    client.setPace(this.#pace);
    client.clock.recordSample(now);
    if (tunnel !== undefined) client.tunnels.onAdvertised(tunnel);
    if (seen) localAddresses.setObservedAddress(seen);
    if (online) return 'online';
    return superseded ? { address: superseded_by } : 'offline';
  }

  /** Sends a heartbeat, in the short form if it equals the last one. That is most of an idle daemon's traffic. */
  async #send(content: Content, options: CallSettings): Promise<Response> {
    const { client } = this.#deps;
    const last = this.#last;
    this.#last = null;
    if (last && isDeepStrictEqual(content, last.content)) {
      const { now } = await client.read('repeat_heartbeat', {}, options);
      if (now !== null) {
        this.#last = last;
        return { ...last.response, now };
      }
    }

    const response = await client.read('heartbeat', content, options);
    if (!this.#hadPieces) this.#last = { content, response };
    return response;
  }

  #hasPieces(): boolean {
    const { shares, dataPlane } = this.#deps;
    return dataPlane.partials().length > 0 || shares.shortfalls().length > 0;
  }

  #content(epoch: number): Content {
    const { shares, dataPlane, localAddresses, portCheck } = this.#deps;
    const shortfalls = rowsThatFit(shares.shortfalls(), SHORTFALLS_MAX);
    const server = hasOwnTracker(process.env) && { is_server: true as const };
    const lan = this.#deps.lan?.();
    return {
      epoch,
      downloads: rowsThatFit(dataPlane.partials(), PARTIALS_MAX),
      ...(shortfalls.length > 0 && { shortfalls }),
      reach: { addresses: [...localAddresses.others], open: portCheck.isOpen, ...server },
      ...(lan && { lan }),
    };
  }
}
