// The addresses at which peers can reach this daemon: local interfaces, the address that the trackers observe, and a
// configured one. It polls once a second, or less often where the system reports changes, and notifies its owner.

import { isIP } from 'node:net';
import { isLoopback, isWildcard } from '../../../../codec/auth/tracker-info.ts';
import { type Address, formatAddress, plainHost } from '../../../../codec/ids.ts';
import { OTHER_ADDRESSES_MAX } from '../../../../codec/limits.ts';
import { areChangesReported } from '../../../../codec/system/network/interfaces.ts';
import { isTunnelled } from '../../../../codec/tracker/tunnelled.ts';
import { PORT_DEFAULT } from '../../../base/system/listen-defaults.ts';
import { everyWhileBusy, type Ticker } from '../../../base/system/ticks.ts';

const CHECK_INTERVAL_MS = 1_000;

export interface LocalAddressesOptions {
  /** The configured address, or null for every address. */
  readonly listen: Address | null;
  /** The bound address, or null while not listening. */
  readonly listenPort: () => Address | null;
  /** Called while the port is not bound, to retry. */
  readonly openListenPort: () => void;
  /** The configured address (--announce). */
  readonly announce: Address | null;
  /** The external address that the router forwards to this daemon (port-mapping.ts), or null. */
  readonly mapped: () => Address | null;
  /** The machine's own addresses now. */
  readonly ownHosts: () => readonly string[];
  /** The local address of the tracker connection, or null without one. */
  readonly hostTowardsTrackers: () => string | null;
  /** Called when the machine's addresses have changed. */
  readonly onNetwork: (hosts: readonly string[]) => void;
  /** Called when the addresses to advertise have changed. */
  readonly onMoved: () => void;
}

export class LocalAddresses {
  readonly #options: LocalAddressesOptions;
  readonly #timer: Ticker;
  #hosts: readonly string[];
  #seen: Address | null = null;
  #main: Address;
  #others: readonly Address[] = [];

  constructor(options: LocalAddressesOptions) {
    this.#options = options;
    this.#hosts = options.ownHosts();
    this.#main = this.#fallback();
    this.#update();
    const isSteady = (): boolean =>
      areChangesReported() && options.hostTowardsTrackers() !== null && options.listenPort() !== null;
    this.#timer = everyWhileBusy(CHECK_INTERVAL_MS, () => this.refresh(), isSteady);
  }

  /** The primary address, which every release understands and the replicated log stores. */
  get main(): Address {
    this.#update();
    return this.#main;
  }

  /** Further addresses, the likeliest first. */
  get others(): readonly Address[] {
    return this.#others;
  }

  /** The address that a peer outside the local network would dial. */
  get external(): Address {
    const { announce, listenPort, mapped } = this.#options;
    if (announce) return this.main;
    const atRouter = mapped();
    if (atRouter) return atRouter;
    if (!this.#seen || this.has(this.#seen.host)) return this.main;
    return { host: this.#seen.host, port: listenPort()?.port ?? this.main.port };
  }

  /** Whether the user chose one IP address to listen on, and the machine does not have it now. */
  get hasLostListenAddress(): boolean {
    const host = this.#options.listen?.host;
    return host !== undefined && !isWildcard(host) && isIP(host) !== 0 && !this.has(plainHost(host));
  }

  /** Reports whether the machine has this address now. */
  has(host: string): boolean {
    return isLoopback(host) || this.#hosts.includes(host);
  }

  /** Records this daemon's address as a tracker sees it. */
  setObservedAddress(address: Address): void {
    this.#seen = isTunnelled({ seen: address }) ? null : address;
    if (this.#update()) this.#options.onMoved();
  }

  refresh(): void {
    const { ownHosts, listenPort, openListenPort, onNetwork, onMoved } = this.#options;
    const hosts = ownHosts();
    const hasChanged = hosts.toSorted().join() !== this.#hosts.toSorted().join();
    this.#hosts = hosts;
    if (hasChanged) onNetwork(hosts);
    if (!listenPort()) openListenPort();
    if (this.#update()) onMoved();
  }

  close(): void {
    this.#timer.stop();
  }

  /** Recomputes the addresses. @returns whether they changed. */
  #update(): boolean {
    const all = this.#addresses();
    // Keep the main address while no tracker is connected, since each change costs a log entry.
    const stays = this.#options.hostTowardsTrackers() === null && all.some((address) => isSame(address, this.#main));
    const main = this.#options.announce ?? (stays ? this.#main : (all[0] ?? this.#main));
    const others = all.filter((address) => !isSame(address, main)).slice(0, OTHER_ADDRESSES_MAX);
    const hasChanged =
      !isSame(main, this.#main) || others.map(formatAddress).join() !== this.#others.map(formatAddress).join();
    this.#main = main;
    this.#others = others;
    return hasChanged;
  }

  #addresses(): Address[] {
    const { listen, listenPort, hostTowardsTrackers, mapped } = this.#options;
    const port = listenPort()?.port;
    if (port === undefined) return [];
    const hosts = new Set<string>();
    if (listen && !isWildcard(listen.host)) {
      if (this.has(plainHost(listen.host)) || isIP(listen.host) === 0) hosts.add(listen.host);
    } else {
      const facing = hostTowardsTrackers();
      if (facing !== null && this.#hosts.includes(facing)) hosts.add(facing);
      for (const host of this.#hosts) if (listen?.host !== '0.0.0.0' || !host.includes(':')) hosts.add(host);
      // If the trackers are on this machine, the peers may be too.
      if (facing !== null && isLoopback(facing)) hosts.add(facing);
    }
    // A router's address. The same port may be forwarded there.
    if (this.#seen && !this.has(this.#seen.host) && !(listen && isLoopback(listen.host))) hosts.add(this.#seen.host);
    const [first, ...rest] = [...hosts].map((host) => ({ host, port }));
    const atRouter = mapped();
    if (!first || !atRouter) return first ? [first, ...rest] : [];
    return [first, atRouter, ...rest.filter((address) => !isSame(address, atRouter))];
  }

  /** Returns the address to report before any is known. */
  #fallback(): Address {
    const { announce, listen, listenPort } = this.#options;
    if (announce) return announce;
    const host = listen && !isWildcard(listen.host) ? listen.host : '127.0.0.1';
    return { host, port: listenPort()?.port ?? (listen?.port || PORT_DEFAULT) };
  }
}

function isSame(a: Address, b: Address): boolean {
  return a.host === b.host && a.port === b.port;
}
