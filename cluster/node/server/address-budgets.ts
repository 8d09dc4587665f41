// Per-address rate limits (token buckets) and concurrency limits. A request beyond the limit is refused before any work
// is done. Each tracker counts for itself, which is enough to stop one address from crowding out the others.

import { MtError } from '../../../codec/errors.ts';
import { type SlotLimits, Slots } from '../../../codec/service/slots.ts';
import { type BucketSize, TokenBuckets } from '../../../codec/service/token-bucket.ts';
import {
  ACCOUNTS_PER_ADDRESS,
  CALLS_PER_USER,
  CLIENTS_PER_ADDRESS,
  DIAL_BACKS_PER_ADDRESS,
  STREAMS,
} from '../base/settings.ts';

/** The most addresses tracked. */
const ADDRESSES_MAX = 65_536;

export class AddressRateLimit {
  readonly #what: string;
  readonly #buckets: TokenBuckets;

  constructor(what: string, size: BucketSize) {
    this.#what = what;
    this.#buckets = new TokenBuckets(size, ADDRESSES_MAX);
  }

  /** Takes one token for an address. @throws MtError OVERLOADED if it has none left. */
  take(address: string, nowMs: number): void {
    const waitMs = this.#buckets.tryTake(address, nowMs);
    if (waitMs === 0) return;
    const seconds = Math.ceil(waitMs / 1_000);
    throw new MtError('OVERLOADED', `Too many ${this.#what} come from this address`, `Try again in ${seconds} s.`);
  }
}

function tooManyStreams(reached: keyof SlotLimits): MtError {
  const which = reached === 'each' ? 'come from this address' : 'are open';
  return new MtError('OVERLOADED', `Too many event streams ${which}`, 'Try again later, or at another tracker.');
}

/** A tracker's rate and concurrency limits, one for each kind of costly request. */
export class AddressBudgets {
  readonly accounts = new AddressRateLimit('new accounts', ACCOUNTS_PER_ADDRESS);
  readonly userLookups = new AddressRateLimit('questions about user names', ACCOUNTS_PER_ADDRESS);
  readonly dialBacks = new AddressRateLimit('requests to be dialled', DIAL_BACKS_PER_ADDRESS);
  readonly calls = new AddressRateLimit('requests to be called', CALLS_PER_USER);
  readonly clients = new AddressRateLimit('new clients', CLIENTS_PER_ADDRESS);
  readonly streams = new Slots({ total: STREAMS.total, each: STREAMS.perAddress }, tooManyStreams);
  /** The streams of status icons, which must not take the places of the folders' streams. A refused icon polls. */
  readonly overviews = new Slots({ total: STREAMS.perAddress, each: STREAMS.perAddress }, tooManyStreams);
}
