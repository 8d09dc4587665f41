// The text form of an invitation code: `mt invite` prints it, and `mt join` reads it. It holds the trackers' addresses,
// the cluster's fingerprint, and the invitation's id and secret.
//
//   mt1 ‖ base58 of: count of trackers ‖ trackers ‖ cluster fingerprint 32 ‖ invitation id 6 ‖ secret 16 ‖ checksum 4
//
//   a tracker: 0 ‖ IPv4 address 4 ‖ port 2, or 255 ‖ IPv6 address 16 ‖ port 2, or length 1…253 ‖ host name ‖ port 2
//   the checksum: the first bytes of SHA-256 over `mt1` and the bytes before the checksum
//
// Base58 has only letters and digits, without 0, O, I and l. A double click selects the whole code, Markdown and URLs
// leave it alone, and no two characters look alike. With three IPv4 trackers it has 113 characters.

import { createHash, randomBytes } from 'node:crypto';
import { isIPv4, isIPv6, SocketAddress } from 'node:net';
import * as v from 'valibot';
import { withCause } from '../causes/causes.ts';
import { MtError, withCommand } from '../errors.ts';
import { type Address, addressSchema, bytesSchema } from '../ids.ts';
import { HOST_LENGTH_MAX } from '../limits.ts';
import { ipv6Groups } from '../subnets.ts';

/** The start of every code. The digit is the format's version. */
const PREFIX = 'mt1';
/** Bitcoin's alphabet. */
const DIGITS = '123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz';
const TRACKERS_MAX = 3;
const IPV4 = 0;
const IPV6 = 255;
const FINGERPRINT_SIZE = 32;
const ID_SIZE = 6;
const SECRET_SIZE = 16;
const CHECKSUM_SIZE = 4;
/** The longest text that is searched for a code; enough for a long mail with its headers. */
export const INVITATION_TEXT_LENGTH_MAX = 65_536;
/** The digits of a code with three of the longest host names, after the prefix. */
const DIGITS_MAX = 1_140;
/** Places in a text that are tried as the start of a code; bounds the work on hostile text. */
const STARTS_MAX = 64;
/** The prefix, also broken by a line end or stuck to a word, but not in the middle of another code. */
const START = /(?<!\w{20})m ?t ?1/gi;
/** Matches a code of a later format. A shorter run of digits is a word, such as a time zone or a host name. */
const LATER_FORM = /\bmt[2-9][1-9A-HJ-NP-Za-km-z]{40}/i;

const COPY_IT = 'Copy all of it, from "mt1" to its end, and try again. Nothing was changed.';
const NEW_LOGIN_CODE = withCommand(
  'Ask whoever runs the server, or make a new one where you are logged in: ',
  'mt login_code',
);

/** The decoded content of an invitation code. */
export interface Invitation {
  /** One to three addresses, in the order in which they are tried. */
  readonly trackers: readonly Address[];
  /** The fingerprint of the cluster key, in hex. */
  readonly fingerprint: string;
  /** 12 hexadecimal digits. Public: it identifies the invitation but does not authorise its use. */
  readonly id: string;
  /** Authorises the use of the invitation. The trackers store only its `hashInvitationSecret`. */
  readonly secret: Uint8Array<ArrayBuffer>;
}

/** 6 bytes in lower-case hex. */
export const invitationIdSchema = v.pipe(v.string(), v.regex(/^[0-9a-f]{12}$/));
export const secretSchema = bytesSchema(SECRET_SIZE);

export function generateInvitation(): Pick<Invitation, 'id' | 'secret'> {
  return { id: randomBytes(ID_SIZE).toString('hex'), secret: Uint8Array.from(randomBytes(SECRET_SIZE)) };
}

/**
 * Returns the hash of an invitation's secret, which the trackers store. The secret is random, so a fast hash suffices.
 */
export function hashInvitationSecret({ id, secret }: Pick<Invitation, 'id' | 'secret'>): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(createHash('sha256').update(`mini-torrent invitation ${id}`).update(secret).digest());
}

export function encodeInvitation({ trackers, fingerprint, id, secret }: Invitation): string {
  const included = trackers.slice(0, TRACKERS_MAX);
  const body = Buffer.concat([
    Buffer.from([included.length]),
    ...included.map(encodeTracker),
    Buffer.from(fingerprint, 'hex'),
    Buffer.from(id, 'hex'),
    secret,
  ]);
  return PREFIX + toBase58(Buffer.concat([body, checksumOf(body)]));
}

/** Encodes a server code: an invitation with only the trackers' addresses and the fingerprint. It admits nobody. */
export function encodeServerCode(cluster: Pick<Invitation, 'trackers' | 'fingerprint'>): string {
  return encodeInvitation({ ...cluster, id: '00'.repeat(ID_SIZE), secret: new Uint8Array(SECRET_SIZE) });
}

/** Reports whether a code only locates the server and admits nobody: its id and secret are all zeros. */
export function isServerCode({ id, secret }: Pick<Invitation, 'id' | 'secret'>): boolean {
  return /^0+$/.test(id) && secret.every((byte) => byte === 0);
}

/** Rejects a server code where an invitation is required. @throws MtError INVALID_INVITATION */
export function refuseServerCode(code: Pick<Invitation, 'id' | 'secret'>): void {
  if (!isServerCode(code)) return;
  const message = 'This code is not an invitation: it only tells the program where the server is';
  throw new MtError('INVALID_INVITATION', message, 'Log in with your name and password.');
}

/**
 * Returns the error for a used or expired login code. A login code has the form of an invitation, and is the second
 * factor for one login of one account.
 */
export function loginCodeExpiredError(): MtError {
  return loginCodeError('This login code was used already, or has ended');
}

/** Returns the error for another account's login code. It names that account, which the secret's bearer may know. */
export function loginCodeMismatchError(userId: string): MtError {
  return loginCodeError(`This login code is only for the account ${userId}`);
}

function loginCodeError(message: string): MtError {
  return new MtError('INVALID_INVITATION', withCause(message, 'ask_for_login_code'), NEW_LOGIN_CODE);
}

/**
 * Returns the invitation as a URL, which `decodeInvitation` also accepts. The code is in the fragment, which browsers
 * send neither to a server nor as a referrer, so it reaches no log.
 */
export function invitationUrlOf(gatewayUrl: string, code: string): string {
  return `${gatewayUrl}/#join=${code}`;
}

/** Returns the gateway's origin, if the text contains an invitation URL. */
export function gatewayUrlIn(text: string): string | null {
  const origin = /https?:\/\/[\w.:[\]-]{1,280}(?=\/?#join=)/i.exec(text)?.[0];
  return URL.parse(origin ?? '')?.origin ?? null;
}

/** Extracts the invitation URL, or else the bare code, from a text. @throws MtError INVALID_INVITATION */
export function extractInvitation(text: string): string {
  const code = encodeInvitation(decodeInvitation(text));
  const url = gatewayUrlIn(text);
  return url === null ? code : invitationUrlOf(url, code);
}

/**
 * Finds and decodes the code in a text that has passed through chat programs or mail. Surrounding words are ignored, as
 * are line breaks, spaces and quotation marks within the code: the checksum determines its end.
 * @throws MtError INVALID_INVITATION if there is no whole code, or more than one. The error never repeats the text.
 */
export function decodeInvitation(typed: string): Invitation {
  if (typed.length > INVITATION_TEXT_LENGTH_MAX) {
    throw new MtError('INVALID_INVITATION', 'This text is too long to search for an invitation code', COPY_IT);
  }
  // Collapses whatever separates two words into one space. In quoted-printable mail, `=20` is a space.
  const text = typed.replaceAll(/(?:=20|[^0-9A-Za-z])+/g, ' ');
  const starts = [...text.matchAll(START)].slice(0, STARTS_MAX);
  const bodies = starts.flatMap(({ 0: prefix, index }) => bodyAt(text, index + prefix.length) ?? []);
  const [body] = bodies;
  if (body === undefined) throw LATER_FORM.test(text) ? newerFormatError() : mistyped();
  if (bodies.every((other) => other.equals(body))) return decodeBody(body);
  throw new MtError('INVALID_INVITATION', 'This text has more than one invitation code', 'Copy only the one for you.');
}

/** Returns the bytes before the checksum, if the digits from `start` to the end of some word are a whole code. */
function bodyAt(text: string, start: number): Buffer | null {
  let value = 0n;
  let count = 0;
  for (let at = start; at <= text.length && count <= DIGITS_MAX; at++) {
    const character = text[at] ?? ' ';
    if (character === ' ') {
      const bytes = toBytes(value);
      const body = bytes.subarray(0, -CHECKSUM_SIZE);
      if (bytes.length > CHECKSUM_SIZE && checksumOf(body).equals(bytes.subarray(-CHECKSUM_SIZE))) return body;
      continue;
    }
    const digit = DIGITS.indexOf(character);
    if (digit < 0) return null;
    value = value * 58n + BigInt(digit);
    count++;
  }
  return null;
}

function decodeBody(body: Buffer): Invitation {
  let at = 0;
  const take = (size: number): Buffer => {
    if (at + size > body.length) throw mistyped();
    at += size;
    return body.subarray(at - size, at);
  };
  const count = take(1)[0]!;
  if (count < 1 || count > TRACKERS_MAX) throw mistyped();
  const trackers = Array.from({ length: count }, () => decodeTracker(take));
  const fingerprint = take(FINGERPRINT_SIZE).toString('hex');
  const id = take(ID_SIZE).toString('hex');
  const secret = Uint8Array.from(take(SECRET_SIZE));
  if (at !== body.length) throw mistyped();
  return { trackers, fingerprint, id, secret };
}

function encodeTracker({ host, port }: Address): Buffer {
  const end = Buffer.from([port >> 8, port & 255]);
  if (isIPv4(host)) return Buffer.concat([Buffer.from([IPV4, ...host.split('.').map(Number)]), end]);
  if (isIPv6(host)) return Buffer.concat([Buffer.from([IPV6]), ipv6Bytes(host), end]);
  return Buffer.concat([Buffer.from([host.length]), Buffer.from(host, 'latin1'), end]);
}

function decodeTracker(take: (size: number) => Buffer): Address {
  const kind = take(1)[0]!;
  if (kind > HOST_LENGTH_MAX && kind !== IPV6) throw mistyped();
  const host = kind === IPV4 ? take(4).join('.') : kind === IPV6 ? ipv6Text(take(16)) : take(kind).toString('latin1');
  const address = { host, port: take(2).readUInt16BE() };
  if (!v.is(addressSchema, address)) throw mistyped();
  return address;
}

/** Expands an IPv6 address to its 16 bytes. */
function ipv6Bytes(host: string): Buffer {
  // The system's own parser writes an embedded IPv4 address with dots.
  const text = host.replace(/(\d+)\.(\d+)\.(\d+)\.(\d+)$/, (_, ...parts: string[]) => {
    const [a, b, c, d] = parts.map(Number) as [number, number, number, number];
    return `${((a << 8) | b).toString(16)}:${((c << 8) | d).toString(16)}`;
  });
  const groups = ipv6Groups(text).map((group) => Number.parseInt(group, 16));
  return Buffer.from(groups.flatMap((group) => [group >> 8, group & 255]));
}

function ipv6Text(bytes: Buffer): string {
  const groups = Array.from({ length: 8 }, (_, i) => bytes.readUInt16BE(i * 2).toString(16));
  return new SocketAddress({ address: groups.join(':'), family: 'ipv6' }).address;
}

function checksumOf(body: Uint8Array): Buffer {
  return createHash('sha256').update(PREFIX).update(body).digest().subarray(0, CHECKSUM_SIZE);
}

/** Encodes bytes as base58. The first byte is never 0, so no leading zeros are lost. */
function toBase58(bytes: Buffer): string {
  let text = '';
  for (let rest = BigInt(`0x${bytes.toString('hex')}`); rest > 0n; rest /= 58n)
    text = DIGITS[Number(rest % 58n)]! + text;
  return text;
}

function toBytes(value: bigint): Buffer {
  const hex = value.toString(16);
  return Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, 'hex');
}

function mistyped(): MtError {
  return new MtError(
    'INVALID_INVITATION',
    'This is not a whole invitation code: a part is missing or mistyped',
    COPY_IT,
  );
}

function newerFormatError(): MtError {
  return new MtError(
    'INVALID_INVITATION',
    'This code was made by a newer version of mini-torrent',
    'Update mini-torrent on this computer, then try the code again.',
  );
}
