// Keeps track of where this daemon is, and of who can reach it there. When the computer's network changes, the trackers are dialled anew
// and hear of it.
import type { Logger } from 'pino';
import { toMtError } from '../codec/errors.ts';
import { defaultGateway } from '../codec/system/gateway.ts';
import type { Door } from './peer/door.ts';
import { PortMapping } from './peer/port-mapping.ts';
import { Whereabouts } from './peer/whereabouts.ts';
import type { DaemonArguments } from './process/arguments.ts';
import { ownHosts } from './system/network.ts';
import type { TrackerClient } from './trackers/client.ts';
import { OwnPort } from './trackers/own-port.ts';

interface PlaceParts {
  readonly args: DaemonArguments;
  readonly door: Door;
  readonly client: TrackerClient;
  readonly log: Logger;
  /** The trackers are to hear something new. */
  readonly onNews: () => void;
}

export interface Place {
  readonly door: Door;
  readonly whereabouts: Whereabouts;
  readonly ownPort: OwnPort;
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
  const whereabouts: Whereabouts = new Whereabouts({
    listen,
    announce,
    mapped: () => mapping?.address ?? null,
    door: () => door.address,
    openDoor: () => {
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
  const ownPort: OwnPort = new OwnPort(client, () => whereabouts.outer, onNews);
  closers.push(() => whereabouts.close());
  closers.push(() => ownPort.close());
  return { door, whereabouts, ownPort, mapping };
}
