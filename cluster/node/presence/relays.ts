// The relays that have registered with this tracker (cluster/relay/), and their passes. A registration expires unless
// it is renewed.
import type { KeyObject } from 'node:crypto';
import { PASS_LIFE_MS, type Pass, signPass } from '../../../codec/auth/relay.ts';
import { type Address, formatAddress } from '../../../codec/ids.ts';
import type { Meeting } from '../../../codec/tracker/reach.ts';

/** A relay offers itself every few seconds. */
export const OFFER_MS = 3_000;
const LEASE_MS = 4 * OFFER_MS;

export class Relays {
  readonly #offered = new Map<string, { address: Address; atMs: number }>();

  offered(address: Address, nowMs: number): void {
    this.#offered.set(formatAddress(address), { address, atMs: nowMs });
  }

  /** The relays whose registration has not expired. */
  registered(nowMs: number): Address[] {
    for (const [name, { atMs }] of this.#offered) if (nowMs - atMs > LEASE_MS) this.#offered.delete(name);
    return [...this.#offered.values()].map(({ address }) => address);
  }

  /**
   * Chooses any relay for two daemons, and signs their pass; null if there is none.
   * @param nowMs the cluster's time in Unix ms.
   */
  meet(between: Omit<Pass, 'expires_at'>, clusterKey: KeyObject, nowMs: number): Meeting | null {
    const registered = this.registered(performance.now());
    const address = registered[Math.floor(Math.random() * registered.length)];
    if (!address) return null;
    return { address, pass: signPass({ ...between, expires_at: nowMs + PASS_LIFE_MS }, clusterKey) };
  }
}
