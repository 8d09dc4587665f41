// The gateway keys that the cluster admin has registered (log rules 5).
//
// Trackers never see content, so they trust an upload's manifest, and a group serves a content under every name
// published with its hash. A member may read the whole group anyway. But a sender who is confined to a directory could
// obtain any content by submitting a manifest that it knows or guesses. So only a registered gateway, which hashes the
// bytes that it received, may publish for such a sender.

import { withCause } from '../../../../codec/causes/causes.ts';
import { MtError, withCommand } from '../../../../codec/errors.ts';
import { RULES_SINCE } from '../../../../codec/versions.ts';
import { GatewayKeys } from '../../model/gateway-records.ts';
import type { State } from '../../model/state.ts';

/** The most registered keys, beyond which the oldest is evicted. A reinstalled gateway has a new key. */
const KEYS_MAX = 32;

/** Registers a gateway's key as trusted for uploads, dropping the oldest key beyond the limit. */
export function recordGatewayKey({ gateway }: State, fingerprint: string): void {
  const others = gateway.keys?.filter((key) => key !== fingerprint) ?? [];
  gateway.setKeys(new GatewayKeys([...others, fingerprint].slice(-KEYS_MAX)));
}

/** Unregisters a gateway key, or all keys if `fingerprint` is null. */
export function forgetGatewayKey({ gateway, version }: State, fingerprint: string | null): void {
  if (gateway.keys === null && (fingerprint !== null || version < RULES_SINCE.recordedGateways)) return;
  const kept = fingerprint === null ? [] : gateway.keys!.filter((key) => key !== fingerprint);
  gateway.setKeys(new GatewayKeys(kept));
}

/** Begins an empty list, unless a gateway is in use. Every founding runs it, by its upgrade to rules 12. */
export function beginGatewayKeys({ gateway }: State): void {
  if (gateway.keys === null && gateway.url === null) gateway.setKeys(new GatewayKeys([]));
}

/**
 * Reports whether a key is accepted as a gateway's. Without a list, every key is, so that a gateway that an earlier
 * release set up without its key still takes uploads through links.
 */
export function countsAsGateway({ gateway }: State, fingerprint: string): boolean {
  return gateway.keys?.includes(fingerprint) ?? true;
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
