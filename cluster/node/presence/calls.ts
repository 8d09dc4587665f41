// Forwards connection reversal requests to a daemon, over the event stream that it keeps open to one of the trackers.
// Only addresses at which the trackers see the caller are passed on, so that nobody can make daemons dial third
// parties.

import { setTimeout as sleep } from 'node:timers/promises';
import { isLoopback } from '../../../codec/auth/tracker-info.ts';
import type { Address } from '../../../codec/ids.ts';
import type { PeerCall } from '../../../codec/tracker/reach.ts';
import { isTunnelled } from '../../../codec/tracker/tunnelled.ts';
import type { Channels } from '../transport/channels.ts';
import { isPrivate } from './sites.ts';

/** The timeout for forwarding to another tracker, which normally responds in milliseconds. */
const PASS_MS_MAX = 2_000;
/** How long to wait for the other trackers once one has reached the daemon. */
const OTHERS_MS_MAX = 300;

/** A daemon's observed address, and the age of its stream. */
export interface CallDelivery {
  readonly seen: Address;
  readonly age_ms: number;
}

interface Listener {
  readonly seen: Address;
  readonly trackerHost: string;
  readonly sinceMs: number;
  readonly deliver: (call: PeerCall) => void;
}

export class CallForwarder {
  readonly #channels: Pick<Channels, 'all' | 'byNumber'>;
  readonly #listeners = new Map<string, Listener>();

  constructor(channels: Pick<Channels, 'all' | 'byNumber'>) {
    this.#channels = channels;
  }

  /** Registers a daemon's event stream. @returns a function that unregisters it. */
  listen(
    daemon: Pick<Listener, 'seen' | 'trackerHost'> & { readonly fingerprint: string },
    deliver: (call: PeerCall) => void,
  ): () => void {
    const { fingerprint, seen, trackerHost } = daemon;
    const listener = { seen, trackerHost, deliver, sinceMs: performance.now() };
    this.#listeners.set(fingerprint, listener);
    return () => {
      if (this.#listeners.get(fingerprint) === listener) this.#listeners.delete(fingerprint);
    };
  }

  /** Reports whether this daemon is connected here through the tunnel. */
  isTunnelled(fingerprint: string): boolean {
    const listener = this.#listeners.get(fingerprint);
    return listener !== undefined && isTunnelled(listener);
  }

  /**
   * Delivers a call to a daemon of this tracker.
   * @param via the number of the caller's tracker, if that is another one.
   * @returns null if the daemon is not connected here.
   */
  deliver(to: string, call: PeerCall, via?: number): CallDelivery | null {
    const listener = this.#listeners.get(to);
    if (!listener) return null;
    // A caller on loopback runs on its tracker's computer, so others reach it at that tracker's address.
    const trackerHost = via === undefined ? listener.trackerHost : this.#channels.byNumber(via)?.address?.host;
    // Behind one-to-one NAT that address is private, and would name a third party in the network of a daemon outside.
    const isBesideTracker = (host: string) =>
      isLoopback(call.seen.host) && host === trackerHost && (!isPrivate(host) || isPrivate(listener.seen.host));
    const addresses = call.addresses.filter(
      ({ host }) => isBesideTracker(host) || mayBeDialled(host, call.seen, listener.seen),
    );
    listener.deliver({ ...call, addresses: isTunnelled(call) ? [] : addresses });
    return { seen: listener.seen, age_ms: Math.round(performance.now() - listener.sinceMs) };
  }

  /**
   * Delivers a call through every tracker, since one that the daemon has left may not have noticed yet.
   * @returns its address at the tracker to which it connected last; null if no tracker has it.
   */
  async call(to: string, call: PeerCall): Promise<Address | null> {
    const here = this.deliver(to, call);
    const deliveries = here ? [here] : [];
    const forwarded = [...this.#channels.all].map(async ({ rpc }) => {
      const response = await rpc?.call('pass_call', { to, call }, { timeoutMs: PASS_MS_MAX });
      if (!response?.heard) throw new Error('not there');
      deliveries.push(response.heard);
    });
    const all = Promise.allSettled(forwarded);
    if (!here) await Promise.any(forwarded).catch(() => {});
    await Promise.race([all, sleep(OTHERS_MS_MAX, null, { ref: false })]);
    return deliveries.sort((delivery, other) => delivery.age_ms - other.age_ms)[0]?.seen ?? null;
  }
}

/**
 * Reports whether the called daemon may dial this host: the caller's observed address, or a private address if both
 * daemons are behind the same router.
 * @param host from an address that the caller claims.
 */
function mayBeDialled(host: string, caller: Address, called: Address): boolean {
  if (host === caller.host) return true;
  return caller.host === called.host && isPrivate(host);
}
