// Reads the routes that lead to a router, and the routers' hardware addresses, on each operating system. On Linux, a
// default route counts without a router too.

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { orNull } from '../../or-null.ts';
import { SYSTEM, type System } from '../base/kind.ts';
import { systemProgram } from '../base/tools.ts';

const run = promisify(execFile);
const PROGRAM_MS_MAX = 5_000;
/** The flag RTF_GATEWAY in Linux's tables. */
const TO_ROUTER = 2;
/** The flag RTF_REJECT, of a route such as `unreachable default`. */
const REJECTS = 0x200;
const IPV4 = /^\d+(\.\d+){3}$/;

export interface Route {
  /** The interface's name. On Windows, its address. */
  readonly device: string;
  /** The router's IPv4 address; null for an IPv6 route, and if there is no router. */
  readonly router: string | null;
  /** null if the neighbour cache lacks it. */
  readonly routerMac: string | null;
  readonly isDefault: boolean;
}

/** The text of the routing tables and of the neighbour (ARP) cache. */
export interface RouteTables {
  readonly routes: string;
  readonly neighbours: string;
  readonly ipv6Routes?: string;
}

interface Row extends Omit<Route, 'routerMac'> {
  readonly metric: number;
}

/** Returns the default gateway's IPv4 address; null if there is none or it is unknown. */
export async function defaultGateway(): Promise<string | null> {
  return (await readRoutes()).find(({ isDefault }) => isDefault)?.router ?? null;
}

/** Returns the routes, the preferred one first. A table that cannot be read counts as empty. */
export async function readRoutes(): Promise<Route[]> {
  return readRoutesNow() ?? parseRoutes(SYSTEM, await printTables());
}

/** Returns the routes without waiting; null on the systems that need a program for it. */
export function readRoutesNow(): Route[] | null {
  if (SYSTEM !== 'linux') return null;
  const read = (name: string): string => orNull(() => readFileSync(`/proc/net/${name}`, 'utf8')) ?? '';
  return parseRoutes('linux', { routes: read('route'), ipv6Routes: read('ipv6_route'), neighbours: read('arp') });
}

async function printTables(): Promise<RouteTables> {
  const print = async (program: string, ...args: string[]): Promise<string> => {
    try {
      const path = SYSTEM === 'macos' ? `/usr/sbin/${program}` : systemProgram(program);
      return (await run(path, args, { windowsHide: true, timeout: PROGRAM_MS_MAX })).stdout;
    } catch {
      return '';
    }
  };
  if (SYSTEM === 'macos')
    return { routes: await print('netstat', '-rn', '-f', 'inet'), neighbours: await print('arp', '-an') };
  return { routes: await print('route', 'print', '-4'), neighbours: await print('arp', '-a') };
}

/** Parses a system's tables. Default routes come first, IPv4 before IPv6, and then the lower metric. */
export function parseRoutes(system: System, { routes, ipv6Routes = '', neighbours }: RouteTables): Route[] {
  const columnsOf = (table: string): string[][] => table.split('\n').map((line) => line.trim().split(/\s+/));
  const rows = [...columnsOf(routes).flatMap(ROW_PARSERS[system]), ...columnsOf(ipv6Routes).flatMap(parseIpv6Row)];
  const rank = ({ isDefault, router }: Row): number => (isDefault ? 0 : 2) + Number(router === null);
  const macs = parseNeighbours(neighbours);
  return rows
    .sort((row, other) => rank(row) - rank(other) || row.metric - other.metric)
    .map(({ device, router, isDefault }) => ({ device, router, routerMac: macs.get(router ?? '') ?? null, isDefault }));
}

const ROW_PARSERS: Record<System, (columns: string[]) => Row | []> = {
  // /proc/net/route, whose addresses are in hex, in host byte order.
  linux: ([device = '', , gateway = '', flags = '', , , metric, mask]) => {
    if (!/^[\dA-F]{8}$/.test(gateway)) return [];
    const bits = Number.parseInt(flags, 16);
    const isDefault = mask === '00000000' && !(bits & REJECTS);
    if (!(bits & TO_ROUTER)) return isDefault ? { device, router: null, isDefault, metric: Number(metric) } : [];
    const router = new Uint8Array(Uint32Array.of(Number.parseInt(gateway, 16)).buffer).join('.');
    return { device, router, isDefault, metric: Number(metric) };
  },
  // netstat lists the preferred route first. Before macOS 10.15, two counts precede the interface.
  macos: ([destination, router = '', flags = '', ...rest]) => {
    const device = rest.find((column) => /^[a-z]/.test(column));
    if (!device || !IPV4.test(router) || !flags.includes('G')) return [];
    return { device, router, isDefault: destination === 'default', metric: 0 };
  },
  // The headings and "On-link" are translated, so only addresses are matched.
  windows: ([, mask, router = '', device = '', metric]) =>
    IPV4.test(router) && IPV4.test(device)
      ? { device, router, isDefault: mask === '0.0.0.0', metric: Number(metric) }
      : [],
};

/** Parses a row of /proc/net/ipv6_route. */
function parseIpv6Row([, prefixLength, , , , metric = '', , , flags = '', device = '']: string[]): Row | [] {
  if (!(Number.parseInt(flags, 16) & TO_ROUTER)) return [];
  return { device, router: null, isDefault: prefixLength === '00', metric: Number.parseInt(metric, 16) };
}

/** Returns hardware addresses by IPv4 address, in one spelling: macOS omits leading zeros, and Windows has dashes. */
function parseNeighbours(table: string): Map<string, string> {
  const macs = new Map<string, string>();
  for (const [, host, mac] of table.matchAll(/(\d+(?:\.\d+){3}).*?\s((?:[\da-f]{1,2}[:-]){5}[\da-f]{1,2})\s/gi)) {
    const bytes = mac!.split(/[:-]/).map((byte) => byte.toLowerCase().padStart(2, '0'));
    // Linux lists an unresolved address with zeros.
    if (bytes.some((byte) => byte !== '00')) macs.set(host!, bytes.join(':'));
  }
  return macs;
}
