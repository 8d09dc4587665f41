// Starts a relay and offers it to the trackers: as a process of its own (`mt trackerd relay`), or inside a tracker (`--relay`).
import type { Logger } from 'pino';
import { isWildcard } from '../../codec/auth/tracker-info.ts';
import { isMtError, MtError } from '../../codec/errors.ts';
import type { Address } from '../../codec/ids.ts';
import { ClusterClock } from '../../codec/service/cluster-clock.ts';
import type { ClusterKey } from '../node/transport/tls.ts';
import { offerRelay } from './offers.ts';
import { Rates } from './rates.ts';
import { Relay } from './relay.ts';

/** From a tracker's port to its relay's. Not 1: trackers on one computer have consecutive ports. */
const PORT_OFFSET = 100;
const PORT_MAX = 65_535;

interface RelayParts {
  readonly listen: Address;
  readonly key: ClusterKey;
  readonly rates: Rates;
  readonly log: Logger;
}

export interface RunningRelay {
  readonly address: Address;
  /** Offers it to these trackers until `close`. @param announce where daemons reach it; null: where it listens. */
  offer(trackers: ReadonlyMap<number, Address>, announce: Address | null): Promise<void>;
  close(): void;
}

/** @throws MtError ADDRESS_IN_USE, INVALID_ARGUMENT */
export async function startRelay({ listen, key, rates, log }: RelayParts): Promise<RunningRelay> {
  const clock = new ClusterClock();
  const server = new Relay({ clusterKeys: key.accepted, rates, clock });
  const address = await server.listen(listen);
  const stop = new AbortController();
  return {
    address,
    offer: (trackers, announce) => {
      const at = announce ?? { host: isWildcard(address.host) ? null : address.host, port: address.port };
      return offerRelay({ trackers, key, at, clock, log, signal: stop.signal });
    },
    close: () => {
      stop.abort();
      server.close();
    },
  };
}

/** What `--relay` and its options ask for. */
export interface TrackerRelaySettings {
  /** null: the tracker's port plus PORT_OFFSET. */
  readonly port: number | null;
  /** 0: no limit. */
  readonly bytesPerS: number;
}

/** Listens on the tracker's own host. @throws MtError ADDRESS_IN_USE, INVALID_ARGUMENT */
export async function startTrackerRelay(
  { port, bytesPerS }: TrackerRelaySettings,
  tracker: Omit<RelayParts, 'rates'>,
): Promise<RunningRelay> {
  const usual = tracker.listen.port + PORT_OFFSET;
  const listen = {
    host: tracker.listen.host,
    port: port ?? (tracker.listen.port > 0 && usual <= PORT_MAX ? usual : 0),
  };
  try {
    return await startRelay({ ...tracker, listen, rates: new Rates({ all: bytesPerS, perUser: 0 }) });
  } catch (error) {
    if (!isMtError(error, 'ADDRESS_IN_USE')) throw error;
    throw new MtError('ADDRESS_IN_USE', error.message, 'Choose another port for the relay: --relay-port PORT');
  }
}

/**
 * Offers a tracker's relay to that tracker and to the others of its file. Daemons are told the tracker's host in that file, where they
 * reach the tracker too; the tracker itself is dialled where it listens, since a router may not loop its public address back.
 */
export function offerTrackerRelay(
  relay: RunningRelay,
  tracker: { readonly number: number; readonly bound: Address; readonly addresses: readonly Address[] },
): Promise<void> {
  const { number, bound, addresses } = tracker;
  const own = isWildcard(bound.host) ? { host: '127.0.0.1', port: bound.port } : bound;
  const named = addresses[number - 1];
  return relay.offer(byNumber(addresses).set(number, own), named ? { ...named, port: relay.address.port } : null);
}

/** The addresses of a tracker file, by tracker number. */
export function byNumber(addresses: readonly Address[]): Map<number, Address> {
  return new Map(addresses.map((address, at) => [at + 1, address]));
}
