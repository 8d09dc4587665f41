// The gateway keys that the cluster admin has registered (log rules 5).
//
// Trackers never see content, so they trust an upload's manifest, and a group serves a content under every name
// published with its hash. A member may read the whole group anyway. But a sender who is confined to a directory could
// obtain any content by submitting a manifest that it knows or guesses. So only a registered gateway, which hashes the
// bytes that it received, may publish for such a sender.

import { withCause } from '../../../../codec/causes/causes.ts';
import { MtError, withCommand } from '../../../../codec/errors.ts';
import type { State } from '../../model/state.ts';

/** The most registered keys, beyond which the oldest is evicted. A reinstalled gateway has a new key. */
const KEYS_MAX = 32;

/** Registers a gateway's key as trusted for uploads, dropping the oldest key beyond the limit. */
export function recordGatewayKey({ gateway }: State, fingerprint: string): void {
  const others = gateway.keys?.filter((key) => key !== fingerprint) ?? [];
  gateway.setKeys([...others, fingerprint].slice(-KEYS_MAX));
}

/** Unregisters a gateway key, or all keys if `fingerprint` is null. */
export function forgetGatewayKey({ gateway }: State, fingerprint: string | null): void {
  if (gateway.keys === null) return;
  const kept = fingerprint === null ? [] : gateway.keys.filter((key) => key !== fingerprint);
  gateway.setKeys(kept);
}

/** Begins an empty list, unless there is one. The upgrade to rules 12 runs it, and so does every founding. */
export function beginGatewayKeys({ gateway }: State): void {
  if (gateway.keys === null) gateway.setKeys([]);
}

/**
 * Reports whether a key is accepted as a gateway's. Without a list, every key is. That is possible only before
 * rules 12, whose logs must replay unchanged.
 */
export function countsAsGateway({ gateway }: State, fingerprint: string): boolean {
  return gateway.keys?.includes(fingerprint) ?? true;
}

/** Returns the gateway's URL. @param what needs one. @throws MtError FORBIDDEN if there is none. */
export function requireGatewayUrl({ gateway }: State, what: 'A link' | 'An app password'): string {
  if (gateway.url !== null) return gateway.url;
  const reason = withCause(`${what} needs a gateway, and none is set up on this server`, 'no_gateway');
  throw new MtError('FORBIDDEN', reason, withCommand('Ask whoever runs the server to start one: ', 'mt gateway'));
}

/** Builds the error for an upload through a gateway whose key is not registered. */
export function unknownGateway(): MtError {
  const advice = withCommand(
    'Whoever runs the gateway records it with the command that ',
    'mt gateway',
    ' prints at its start.',
  );
  return new MtError(
    'FORBIDDEN',
    withCause("The trackers do not know the gateway's key, so it cannot take uploads", 'unknown_gateway'),
    advice,
  );
}
