// Tracks the daemon's addresses and whether peers can dial them. After a network change it reconnects to the trackers
// and reports the new addresses.
import type { Logger } from 'pino';
import { toMtError } from '../../codec/errors.ts';
import type { Address } from '../../codec/ids.ts';
import { ownHosts, ownLan } from '../../codec/system/network/interfaces.ts';
import { defaultGateway } from '../../codec/system/network/routes.ts';
import type { Lan } from '../../codec/tracker/reach.ts';
import type { ListenPort } from '../network/peer/listen-port.ts';
import { LocalAddresses } from '../network/peer/nat/local-addresses.ts';
import { PortMapping } from '../network/peer/nat/port-mapping.ts';
import type { TrackerClient } from '../network/trackers/client.ts';
import { PortCheck } from '../network/trackers/port-check.ts';

interface ReachabilityDeps {
  readonly args: { readonly listen: Address | null; readonly announce: Address | null; readonly mapPort: boolean };
  readonly listenPort: ListenPort;
  readonly client: TrackerClient;
  readonly log: Logger;
  /** Called when there is something new to report to the trackers. */
  readonly onChange: () => void;
}

/** The components that track this daemon's addresses, and whether peers can dial them. */
export interface Reachability {
  readonly listenPort: ListenPort;
  readonly localAddresses: LocalAddresses;
  readonly portCheck: PortCheck;
  /** null without --map-port. */
  readonly mapping: PortMapping | null;
  /** Describes the local network that the daemon is on now. */
  readonly lan: () => Lan | null;
}

/** Starts tracking addresses, port mapping and port checks. @param closers receives the cleanup functions. */
export function trackReachability(
  { args, listenPort, client, log, onChange }: ReachabilityDeps,
  closers: (() => unknown)[],
): Reachability {
  const { listen, announce } = args;
  if (!listenPort.address)
    log.warn(`this computer does not have the address ${listen?.host} now: the daemon listens there once it does`);

  const mapping = args.mapPort
    ? new PortMapping({ listenPort: () => listenPort.address, gateway: defaultGateway })
    : null;
  closers.push(() => mapping?.close());

  const localAddresses: LocalAddresses = new LocalAddresses({
    listen,
    announce,
    mapped: () => mapping?.address ?? null,
    listenPort: () => listenPort.address,
    openListenPort: () => {
      listenPort.open().catch((error: unknown) => log.debug({ code: toMtError(error).code }, toMtError(error).message));
    },
    ownHosts,
    hostTowardsTrackers: () => client.connection?.local.host ?? null,
    onNetwork: (hosts) => {
      log.info({ addresses: hosts }, 'this computer has other addresses now');
      client.onNetwork((host) => localAddresses.has(host));
      mapping?.onNetwork();
      if (localAddresses.hasLostListenAddress) portCheck.onAddressLost();
      else if (listen && portCheck.isOpen === false) portCheck.refresh();
    },
    onMoved: () => {
      onChange();
      portCheck.refresh();
    },
  });

  const portCheck: PortCheck = new PortCheck(client, () => localAddresses.external, onChange);
  closers.push(() => localAddresses.close());
  closers.push(() => portCheck.close());
  const lan = () => ownLan({ facing: client.connection?.local.host ?? null, announced: announce?.host ?? null });
  return { listenPort, localAddresses, portCheck, mapping, lan };
}
