// ACME Renewal Information (RFC 9773): the CA suggests when to replace a certificate. For a revoked one, that time has
// passed.
import type { X509Certificate } from 'node:crypto';
import * as v from 'valibot';
import { authorityKeyIdOf } from '../../../codec/auth/server-certificate.ts';
import { parseResponse, sendAcmeRequest } from './transport.ts';

/** The polling interval. The CA's Retry-After is followed within these limits (§4.3). */
export const RENEWAL_INFO_INTERVAL = { minMs: 60_000, usualMs: 6 * 3_600_000, maxMs: 24 * 3_600_000 } as const;

const directorySchema = v.object({ renewalInfo: v.nullish(v.string()) });
const timeSchema = v.pipe(v.string(), v.transform(Date.parse), v.finite());
const infoSchema = v.object({
  suggestedWindow: v.pipe(
    v.object({ start: timeSchema, end: timeSchema }),
    v.check(({ start, end }) => start < end),
  ),
});

export interface RenewalInfo {
  /** A time in the suggested window, in Unix ms. */
  readonly renewAtMs: number;
  readonly pollAgainInMs: number;
}

/** Returns the certificate's identifier (§4.1), or null if it has no authority key identifier. */
export async function certificateIdOf(certificate: X509Certificate): Promise<string | null> {
  const keyId = await authorityKeyIdOf(certificate);
  const hex = certificate.serialNumber.replace(/^(?=.(..)*$)/, '0');
  // DER begins a positive integer with a zero bit.
  const serial = /^[0-7]/.test(hex) ? hex : `00${hex}`;
  return keyId && [keyId, serial].map((part) => Buffer.from(part, 'hex').toString('base64url')).join('.');
}

/** Fetches the CA's suggested renewal time. @returns null if the CA offers no renewal information. @throws AcmeError */
export async function fetchRenewalInfo(
  directory: string,
  certificate: X509Certificate,
  signal: AbortSignal,
): Promise<RenewalInfo | null> {
  const id = await certificateIdOf(certificate);
  const base = id && parseResponse(directorySchema, await sendAcmeRequest('GET', directory, null, signal)).renewalInfo;
  if (!base) return null;
  const answer = await sendAcmeRequest('GET', `${base.replace(/\/$/, '')}/${id}`, null, signal);
  const { start, end } = parseResponse(infoSchema, answer).suggestedWindow;
  // §4.2 spreads clients over the window. The fingerprint is a random number that a restart keeps.
  const fraction = Number.parseInt(certificate.fingerprint256.slice(0, 5).replace(':', ''), 16) / 2 ** 16;
  const { minMs, usualMs, maxMs } = RENEWAL_INFO_INTERVAL;
  return {
    renewAtMs: Math.round(start + fraction * (end - start)),
    pollAgainInMs: Math.min(maxMs, Math.max(minMs, answer.retryAfterMs ?? usualMs)),
  };
}
