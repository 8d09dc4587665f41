// The request guards of the page's server, as pure functions. The key is a bearer token and never a cookie, because
// browsers send cookies to every port of a host. Host and Origin are compared exactly, against DNS rebinding and
// cross-site requests.
import { createHash, timingSafeEqual } from 'node:crypto';

export interface Allowed {
  /** What `Host` may say, with the port where it is not the scheme's own. */
  readonly hosts: ReadonlySet<string>;
  /** The page's key, and what is made of it for as long as this server runs (sign.ts). */
  readonly tokens: readonly string[];
}

export interface RequestFacts {
  readonly host: string | undefined;
  readonly origin: string | undefined;
  readonly authorization: string | undefined;
  /** Programs and styles of the page are no secret, and a browser asks for them before the page can show its key. */
  readonly isPublic: boolean;
}

/**
 * The names under which the page may be opened.
 * @param proxied a name that a proxy shows it under (`--host`), with or without a port.
 */
export function hostsOf(port: number, proxied: string | undefined): ReadonlySet<string> {
  const own = ['127.0.0.1', 'localhost', '[::1]'].map((name) => `${name}:${port}`);
  return new Set(proxied === undefined ? own : [...own, proxied.toLowerCase(), `${proxied.toLowerCase()}:${port}`]);
}

/** @returns the status to refuse it with, or null: it may come in. */
export function refusal(
  { hosts, tokens }: Allowed,
  { host, origin, authorization, isPublic }: RequestFacts,
): 401 | 403 | null {
  if (host === undefined || !hosts.has(host.toLowerCase())) return 403;
  // Proxies often keep the browser's Origin and write their own Host: each of the two has to be one of ours.
  if (origin !== undefined && !hosts.has(hostOf(origin))) return 403;
  if (isPublic) return null;
  return tokens.some((token) => isSame(authorization ?? '', `Bearer ${token}`)) ? null : 401;
}

function hostOf(origin: string): string {
  return /^https?:\/\/(.+)$/.exec(origin.toLowerCase())?.[1] ?? '';
}

/** Takes the same time however much is right. */
function isSame(a: string, b: string): boolean {
  const hash = (text: string) => createHash('sha256').update(text).digest();
  return timingSafeEqual(hash(a), hash(b));
}
