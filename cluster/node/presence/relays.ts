// The relays that have registered with this tracker (cluster/relay/), and their passes. A registration expires unless
// it is renewed.
import type { KeyObject } from 'node:crypto';
import { PASS_TTL_MS, type RelayPass, signPass } from '../../../codec/auth/relay.ts';
import { formatAddress } from '../../../codec/ids.ts';
import type { RelayMeeting } from '../../../codec/tracker/reach.ts';

/** The interval at which a relay renews its registration. */
export const OFFER_MS = 3_000;
const LEASE_MS = 4 * OFFER_MS;

type Offer = Omit<RelayMeeting, 'pass'>;

/** The relays registered with this tracker. It chooses one for two daemons, and signs their pass. */
export class Relays {
  readonly #offers = new Map<string | number, { offer: Offer; atMs: number }>();

  register(offer: Offer, nowMs: number): void {
    this.#offers.set(offer.tracker ?? formatAddress(offer.address), { offer, atMs: nowMs });
  }

  /** Returns the relays whose registration has not expired. */
  registered(nowMs: number): Offer[] {
    for (const [name, { atMs }] of this.#offers) if (nowMs - atMs > LEASE_MS) this.#offers.delete(name);
    return [...this.#offers.values()].map(({ offer }) => offer);
  }

  /**
   * Chooses any relay for two daemons, and signs their pass; null if there is none.
   * @param nowMs the cluster's time in Unix ms.
   * @param preferred the number of a tracker whose relay is chosen, if it has one.
   */
  arrangeMeeting(
    between: Omit<RelayPass, 'expires_at'>,
    clusterKey: KeyObject,
    nowMs: number,
    preferred?: number,
  ): RelayMeeting | null {
    const registered = this.registered(performance.now());
    const offer = this.#offers.get(preferred ?? '')?.offer ?? registered[Math.floor(Math.random() * registered.length)];
    if (!offer) return null;
    return { ...offer, pass: signPass({ ...between, expires_at: nowMs + PASS_TTL_MS }, clusterKey) };
  }
}
