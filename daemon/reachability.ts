// Tracks the daemon's addresses and whether peers can dial them. After a network change it reconnects to the trackers
// and reports the new addresses.
import type { Logger } from 'pino';
import { toMtError } from '../codec/errors.ts';
import { defaultGateway } from '../codec/system/gateway.ts';
import type { ListenPort } from './peer/door.ts';
import { PortMapping } from './peer/port-mapping.ts';
import { LocalAddresses } from './peer/whereabouts.ts';
import type { DaemonArguments } from './process/arguments.ts';
import { ownHosts } from './system/network.ts';
import type { TrackerClient } from './trackers/client.ts';
import { PortCheck } from './trackers/own-port.ts';

interface PlaceParts {
  readonly args: DaemonArguments;
  readonly door: ListenPort;
  readonly client: TrackerClient;
  readonly log: Logger;
  /** Called when there is something new to report to the trackers. */
  readonly onNews: () => void;
}

export interface Place {
  readonly door: ListenPort;
  readonly whereabouts: LocalAddresses;
  readonly ownPort: PortCheck;
  /** Null: its user did not ask for one. */
  readonly mapping: PortMapping | null;
}

/** @param closers get what ends it. */
export function findPlace({ args, door, client, log, onNews }: PlaceParts, closers: (() => unknown)[]): Place {
  const { listen, announce } = args;
  if (!door.address)
    log.warn(`this computer does not have the address ${listen?.host} now: the daemon listens there once it does`);
  const mapping = args.mapPort ? new PortMapping({ door: () => door.address, gateway: defaultGateway }) : null;
  closers.push(() => mapping?.close());
  const whereabouts: LocalAddresses = new LocalAddresses({
    listen,
    announce,
    mapped: () => mapping?.address ?? null,
    door: () => door.address,
    openListenPort: () => {
      door.open().catch((error: unknown) => log.debug({ code: toMtError(error).code }, toMtError(error).message));
    },
    ownHosts,
    hostTowardsTrackers: () => client.link?.local.host ?? null,
    onNetwork: (hosts) => {
      log.info({ addresses: hosts }, 'this computer has other addresses now');
      client.onNetwork((host) => whereabouts.has(host));
      mapping?.onNetwork();
      if (whereabouts.hasLostListenAddress) ownPort.onAddressLost();
      else if (listen && ownPort.isOpen === false) ownPort.look();
    },
    onMoved: () => {
      onNews();
      ownPort.look();
    },
  });
  const ownPort: PortCheck = new PortCheck(client, () => whereabouts.outer, onNews);
  closers.push(() => whereabouts.close());
  closers.push(() => ownPort.close());
  return { door, whereabouts, ownPort, mapping };
}
