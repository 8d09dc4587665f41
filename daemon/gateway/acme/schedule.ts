// When the gateway may next ask the CA. The limits are those of Let's Encrypt, which allows a name five failed validations in an hour.
import type { X509Certificate } from 'node:crypto';
import { backoffMs } from '../../../codec/backoff.ts';
import type { CertificateStatus } from '../../../codec/control/acme.ts';
import { HOUR_MS } from '../../../codec/time.ts';
import { AcmeError } from './transport.ts';

export const FAILED_ORDERS_PER_HOUR_MAX = 4;
/** A CA that cannot be reached has counted nothing. */
const AFTER_OUTAGE = { minMs: 2_000, maxMs: HOUR_MS / 4 };
const AFTER_REFUSAL = { minMs: 120_000, maxMs: 6 * HOUR_MS };
/** Its longest limit counts a week. */
const PAUSE_MS_MAX = 7 * 24 * HOUR_MS;

/** What outlasts a restart. The backoff does not, so whoever has corrected a mistake can restart the gateway to try again. */
export type Limits = Pick<CertificateStatus, 'failed_orders' | 'paused_until'>;

/** When a third of its life is left. */
export function renewalTimeOf({ validFromDate, validToDate }: X509Certificate): number {
  return Math.round((validFromDate.getTime() + 2 * validToDate.getTime()) / 3);
}

/**
 * How long a new certificate is kept whatever the CA suggests. With a clock that is ahead, the suggested time has passed for every one.
 * @param count the certificates in a row that were replaced on a suggestion, without a suggested time in the future between them.
 */
export function suggestionPauseMs(count: number): number {
  return count === 0 ? 0 : backoffMs({ minMs: 12 * HOUR_MS, maxMs: PAUSE_MS_MAX }, count - 1);
}

/** Drops what no longer counts, and bounds the times that a clock wrote before it was set back. */
export function limitsAt({ failed_orders, paused_until }: Limits, nowMs: number): Limits {
  return {
    failed_orders: failed_orders.filter((at) => at > nowMs - HOUR_MS).map((at) => Math.min(at, nowMs)),
    paused_until: paused_until !== null && paused_until > nowMs ? Math.min(paused_until, nowMs + PAUSE_MS_MAX) : null,
  };
}

export function allowedFrom({ failed_orders, paused_until }: Limits): number {
  const oldest = failed_orders.at(-FAILED_ORDERS_PER_HOUR_MAX);
  return Math.max(paused_until ?? 0, oldest === undefined ? 0 : oldest + HOUR_MS);
}

/** How long the CA wants no request after this error. */
export function pauseMsAfter(error: unknown): number {
  if (!(error instanceof AcmeError)) return 0;
  return Math.min(PAUSE_MS_MAX, error.retryAfterMs ?? (error.type === 'rateLimited' ? HOUR_MS : 0));
}

export class Backoff {
  #outageCount = 0;
  #refusalCount = 0;

  /** @returns the delay before the next attempt. */
  after(error: unknown): number {
    const isOutage = error instanceof AcmeError && error.failure === 'unreachable';
    return isOutage ? backoffMs(AFTER_OUTAGE, this.#outageCount++) : backoffMs(AFTER_REFUSAL, this.#refusalCount++);
  }
}
