// Reads the tracker info file: the addresses of the trackers, and the key that they must have. It accepts IP and port
// on two lines, `ip port`, `ip:port`, `[v6]:port` and host names; blank lines, # comments and titles such as `Tracker
// 1` are ignored.
import { isIPv4, isIPv6 } from 'node:net';
import * as v from 'valibot';
import { MtError } from '../errors.ts';
import { type Address, addressSchema, fingerprintSchema, formatAddress } from '../ids.ts';
import { LINE_BREAK } from '../text/typed-text.ts';

/** The parsed tracker info file: the trackers' addresses and the pinned cluster keys. */
export interface TrackerInfo {
  /** Tracker N is `addresses[N - 1]`. */
  addresses: Address[];
  /** Fingerprints of the cluster key from `key` lines: none, one, or two during a rotation. */
  keyFingerprints: string[];
}

const LINES_MAX = 10_000;
/**
 * Invisible characters that editors and web pages add. A lone NUL comes from UTF-16 text that PowerShell's `>>`
 * appended to a UTF-8 file.
 */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is dropped
const INVISIBLE = /(?<!\0)\0(?!\0)|[\x1a\p{Cf}]/gu;
/** `Tracker 1`, `Trackers:`; the address may follow a colon or an equals sign. */
const TITLE = /^tracker(?:s?:|(?:\s+|\s*:\s+)(\d{1,2})(?:\s*[:=]\s*(.*))?)$/i;
/** `Server 2`, `Updated 2026`: a title, or a host and its port. No tracker listens below port 80. */
const MAYBE_TITLE = /^(?!localhost)(?:[A-Za-z]{3,}:?\s+[1-7]?\d|[A-Z][a-z]+:?\s+20\d\d)$/;
const FILE_HELP = 'Each tracker is "ip:port" on a line of its own, or the IP and the port on two lines.';

/** Parses the text of a tracker info file. @throws MtError INVALID_TRACKER_INFO naming the line. */
export function parseTrackerInfo(text: string, name = 'tracker info file'): TrackerInfo {
  const addresses: Address[] = [];
  const keyFingerprints: string[] = [];
  const lines = text.normalize('NFKC').replaceAll(INVISIBLE, '').split(LINE_BREAK);
  const fail = (lineIndex: number, why: string): never => {
    throw new MtError('INVALID_TRACKER_INFO', `${name}, line ${lineIndex + 1}: ${why}`, FILE_HELP);
  };
  if (lines.length > LINES_MAX) fail(LINES_MAX, 'the file is too long');

  // A host on a line of its own, whose port is expected on the next line.
  let host: { text: string; lineIndex: number } | null = null;
  for (const [lineIndex, raw] of lines.entries()) {
    const whole = raw.replace(/(^|\s)#.*$/, '').trim();
    const title: RegExpExecArray | null = host ? null : TITLE.exec(whole);
    const line: string = title ? (title[2] ?? '') : whole;
    if (title?.[1] && Number(title[1]) !== addresses.length + 1) {
      fail(lineIndex, `this is tracker ${addresses.length + 1}, not ${title[1]}: trackers are numbered by their order`);
    }
    if (line === '') continue;
    if (MAYBE_TITLE.test(host ? `${host.text} ${line}` : line)) {
      fail(host?.lineIndex ?? lineIndex, 'this looks like a title: put # before it, or write the address as host:port');
    }

    if (host) {
      addresses.push(toAddress(host.text, line) ?? fail(lineIndex, `expected the port of ${host.text}`));
      host = null;
      continue;
    }

    const key = /^key(?:\s*[:=]\s*|\s+)(\S+)$/i.exec(line);
    if (key) {
      const fingerprint = key[1]!.replaceAll(':', '').toLowerCase();
      if (!v.is(fingerprintSchema, fingerprint)) fail(lineIndex, 'a key fingerprint has 64 hexadecimal digits');
      keyFingerprints.push(fingerprint);
      continue;
    }

    const address = parseAddress(line);
    if (address) addresses.push(address);
    else if (toAddress(line, '1')) host = { text: line, lineIndex };
    else fail(lineIndex, 'expected the address of a tracker');
  }
  if (host) fail(host.lineIndex, `${host.text} has no port`);

  return requireConsistent({ addresses, keyFingerprints }, name);
}

function requireConsistent(info: TrackerInfo, name: string): TrackerInfo {
  const { addresses, keyFingerprints } = info;
  if (addresses.length === 0) throw new MtError('INVALID_TRACKER_INFO', `${name} names no tracker`, FILE_HELP);
  if (keyFingerprints.length > 2) {
    throw new MtError('INVALID_TRACKER_INFO', `${name} has more than two keys`, 'Keep the old and the new one.');
  }

  const seen = new Set<string>();
  for (const address of addresses) {
    const shown = formatAddress(address);
    if (seen.has(shown)) throw new MtError('INVALID_TRACKER_INFO', `${name} names ${shown} twice`, FILE_HELP);
    seen.add(shown);
  }
  return info;
}

/**
 * Parses `host port`, `host:port` or `[v6]:port`, with an IP address or a name as host. Returns null for other text.
 */
export function parseAddress(typed: string): Address | null {
  const text = typed.normalize('NFKC').trim();
  const match = /^(\[[^\]]+\]|[^:,;\s]+)\s*[:,;]\s*(\d+)[,;]?$/.exec(text) ?? /^(\S+)\s+(\d+)$/.exec(text);
  return match && toAddress(match[1]!, match[2]!);
}

/** Parses a listen address, in which port 0 means any free port. */
export function parseListen(text: string): Address | null {
  const address = parseAddress(text.replace(/([:\s])0$/, '$11'));
  return address && /[:\s]0$/.test(text) ? { host: address.host, port: 0 } : address;
}

/** Reports whether a host is the unspecified IPv4 or IPv6 address. */
export function isWildcard(host: string): boolean {
  return host === '0.0.0.0' || host === '::';
}

function toAddress(host: string, port: string): Address | null {
  if (!/^\d{1,5}$/.test(port)) return null;
  const address = { host: host.replace(/^\[(.*)\]$/, '$1'), port: Number(port) };
  return v.is(addressSchema, address) && isHost(address.host) ? address : null;
}

/** Rejects a malformed IP address. The last label of a host name is never all digits (RFC 1123 §2.1). */
function isHost(host: string): boolean {
  if (host.includes(':')) return isIPv6(host);
  return isIPv4(host) || !/(^|\.)\d+$/.test(host);
}

/**
 * Reports whether the host is loopback, where a missing cluster key may be created and a fingerprint trusted on first
 * use.
 */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127(\.\d{1,3}){3}$/.test(host);
}
