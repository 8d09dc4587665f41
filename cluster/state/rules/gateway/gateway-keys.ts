// The keys of the gateways that an operator has recorded (log rules 5).
//
// The trackers never see content, so they take an upload's manifest on trust, and a group has a content under every name that is published
// with its hash. A member may read all of the group anyway. A sender who is confined to a directory, and who made up the manifest, would get
// any content whose manifest it knows or guesses. So only a recorded gateway, which hashes the bytes that it received, publishes for one.

import { withCause } from '../../../../codec/causes/causes.ts';
import { MtError, withCommand } from '../../../../codec/errors.ts';
import { GatewayKeys } from '../../model/gateway-records.ts';
import type { State } from '../../model/state.ts';

/** The oldest makes room. A gateway that was set up anew has a new key. */
const KEYS_MAX = 32;

export function recordGatewayKey({ gateway }: State, fingerprint: string): void {
  const others = gateway.keys?.filter((key) => key !== fingerprint) ?? [];
  gateway.setKeys(new GatewayKeys([...others, fingerprint].slice(-KEYS_MAX)));
}

/** @param fingerprint null: all of them. */
export function forgetGatewayKey({ gateway }: State, fingerprint: string | null): void {
  if (gateway.keys === null) return;
  gateway.setKeys(new GatewayKeys(gateway.keys.filter((key) => fingerprint !== null && key !== fingerprint)));
}

/** Until a first key is recorded, every key counts, so that a gateway that was set up under release 0.4.0 goes on taking uploads through links. */
export function countsAsGateway({ gateway }: State, fingerprint: string): boolean {
  return gateway.keys?.includes(fingerprint) ?? true;
}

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
