// Decides when the gateway may next contact the CA. The limits are those of Let's Encrypt, which allows a name five
// failed validations in an hour.
import type { X509Certificate } from 'node:crypto';
import { backoffMs } from '../../../codec/backoff.ts';
import type { CertificateStatus } from '../../../codec/control/acme.ts';
import { HOUR_MS } from '../../../codec/time.ts';
import { AcmeError } from './transport.ts';

export const FAILED_ORDERS_PER_HOUR_MAX = 4;
/** The backoff after an outage. It is short because an unreachable CA has counted no attempt. */
const AFTER_OUTAGE = { minMs: 2_000, maxMs: HOUR_MS / 4 };
const AFTER_REFUSAL = { minMs: 120_000, maxMs: 6 * HOUR_MS };
/** The longest pause. The CA's longest rate limit spans a week. */
const PAUSE_MS_MAX = 7 * 24 * HOUR_MS;

/**
 * The rate limit state that survives a restart. The backoff does not, so a restart retries at once after a mistake was
 * corrected.
 */
export type CaLimits = Pick<CertificateStatus, 'failed_orders' | 'paused_until'>;

/** Returns the time at which a third of the certificate's lifetime is left. */
export function renewalTimeOf({ validFromDate, validToDate }: X509Certificate): number {
  return Math.round((validFromDate.getTime() + 2 * validToDate.getTime()) / 3);
}

/**
 * Returns how long a new certificate is kept regardless of the CA's suggestion. With a clock that is ahead, the
 * suggested time has passed for every certificate.
 * @param count the certificates in a row that were replaced on a suggestion, without a suggested time in the future
 * between them.
 */
export function suggestionPauseMs(count: number): number {
  return count === 0 ? 0 : backoffMs({ minMs: 12 * HOUR_MS, maxMs: PAUSE_MS_MAX }, count - 1);
}

/** Drops expired entries, and clamps times that were recorded before the clock was set back. */
export function limitsAt({ failed_orders, paused_until }: CaLimits, nowMs: number): CaLimits {
  return {
    failed_orders: failed_orders.filter((at) => at > nowMs - HOUR_MS).map((at) => Math.min(at, nowMs)),
    paused_until: paused_until !== null && paused_until > nowMs ? Math.min(paused_until, nowMs + PAUSE_MS_MAX) : null,
  };
}

/** Returns the earliest Unix ms at which the CA's rate limits allow another certificate order. */
export function nextOrderAllowedAtMs({ failed_orders, paused_until }: CaLimits): number {
  const oldest = failed_orders.at(-FAILED_ORDERS_PER_HOUR_MAX);
  return Math.max(paused_until ?? 0, oldest === undefined ? 0 : oldest + HOUR_MS);
}

/** Returns how long the CA requires the client to wait after this error. */
export function pauseMsAfter(error: unknown): number {
  if (!(error instanceof AcmeError)) return 0;
  return Math.min(PAUSE_MS_MAX, error.retryAfterMs ?? (error.type === 'rateLimited' ? HOUR_MS : 0));
}

/** The retry delays of ACME requests, counted separately for outages and for refusals. */
export class Backoff {
  #outageCount = 0;
  #refusalCount = 0;

  /** Counts a failure, and returns the delay before the next attempt. */
  delayAfter(error: unknown): number {
    const isOutage = error instanceof AcmeError && error.failure === 'unreachable';
    return isOutage ? backoffMs(AFTER_OUTAGE, this.#outageCount++) : backoffMs(AFTER_REFUSAL, this.#refusalCount++);
  }
}
