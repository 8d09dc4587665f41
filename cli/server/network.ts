// Decides whether a server is public, and whether it must wait for the network. At boot, its service may run before
// the computer has an address.
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { urlReachability } from '../../codec/auth/link-secret.ts';
import { orNull } from '../../codec/or-null.ts';
import type { ServerOptions } from './documents.ts';
import { matchesStoredOptions, readDocument } from './files.ts';

/** How long a starting server waits for this computer to regain its network address. */
export const NETWORK_MS_MAX = 60_000;
export const WAITING_FOR_NETWORK = `This computer lacks an address that the server had. The start waits up to ${NETWORK_MS_MAX / 1_000} s for it.`;
const LOCAL_OR_ANY = /^(127\.|0\.0\.0\.0$|::1?$)/;
const LINK_LOCAL = /^(169\.254\.|fe[89ab].:)/i;

/**
 * Reports whether the start should wait for an address. It waits only with stored options: newly typed options may be
 * wrong, and should fail at once.
 */
export function waitsForNetwork(options: ServerOptions): boolean {
  const last = readDocument('last-start');
  if (last === null || !matchesStoredOptions(options)) return false;
  return lacksNetwork(options, last.url, ownAddresses());
}

export function ownAddresses(): string[] {
  return Object.values(orNull(networkInterfaces) ?? {}).flatMap((all = []) => all.map(({ address }) => address));
}

/** Returns a URL's host name, without the brackets of an IPv6 address. */
export function hostOf(url: string): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, '');
}

/** Returns a URL's origin with another IP address. */
export function withHost(url: string, host: string): string {
  return Object.assign(new URL(url), { hostname: isIP(host) === 6 ? `[${host}]` : host }).origin;
}

/** Reports whether the operator has given the server an address on the internet. @param url the gateway's URL. */
export function isPublic(options: ServerOptions, url: string | null): boolean {
  if (options.domain !== undefined) return true;
  if (url === null) return false;

  // A name may come from the configuration file. An address that the gateway has found may be a campus network's.
  const isChosen = options.url !== undefined || isIP(hostOf(url)) === 0;
  return isChosen && urlReachability(url) === 'public';
}

/**
 * Reports whether a new address has replaced the gateway's. An address that existed before, such as a container
 * bridge's, does not count: the cable may only be unplugged.
 */
export function hasAddressChanged(host: string, { before, now }: Record<'before' | 'now', readonly string[]>): boolean {
  if (now.includes(host) && !LOCAL_OR_ANY.test(host)) return false;
  const isUsable = (candidate: string): boolean => !LOCAL_OR_ANY.test(candidate) && !LINK_LOCAL.test(candidate);
  return now.some((candidate) => isUsable(candidate) && isIP(candidate) === isIP(host) && !before.includes(candidate));
}

/** Reports whether an option names a listen address that is not among `addresses`. */
export function lacksListenAddress(options: ServerOptions, addresses: readonly string[]): boolean {
  return ['tracker-listen', 'listen', 'peer-listen'].some((name) => {
    const host = String(options[name] ?? '').replace(/^\[|\]?:\d+$/g, '');
    return isIP(host) !== 0 && !LOCAL_OR_ANY.test(host) && !addresses.includes(host);
  });
}

/**
 * Reports whether a start would now fail to listen, or the gateway would take loopback as its public address.
 * @param formerUrl the gateway's URL at the previous start.
 * @param addresses this computer's IP addresses.
 */
export function lacksNetwork(options: ServerOptions, formerUrl: string, addresses: readonly string[]): boolean {
  if (lacksListenAddress(options, addresses)) return true;
  const findsOwnAddress =
    options.url === undefined && options.domain === undefined && /\/\/(?!127\.)\d/.test(formerUrl);
  return findsOwnAddress && !addresses.some((address) => isIP(address) === 4 && !LOCAL_OR_ANY.test(address));
}
