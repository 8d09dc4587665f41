// Writes the X.509 certificates of trackers and daemons (RFC 5280, RFC 8410). They all have one shape, and
// @peculiar/x509 would add 27 ms to a start, and 8 MiB for as long as the program runs. Nothing is parsed here.
import { type KeyObject, randomBytes, sign } from 'node:crypto';

export interface CertificateFields {
  /** Positive, and without a leading zero byte. */
  readonly serial: Buffer;
  /** Common names, of letters, digits, spaces and hyphens. */
  readonly subject: string;
  readonly issuer: string;
  readonly notBefore: Date;
  readonly notAfter: Date;
  /** SPKI DER. */
  readonly publicKey: Buffer;
  readonly extensions?: readonly Buffer[] | undefined;
}

const TAG = { integer: 2, bits: 3, octets: 4, printable: 0x13, utcTime: 0x17, time: 0x18, sequence: 0x30, set: 0x31 };
const VERSION_3 = Buffer.from('a003020102', 'hex');
const EXTENSIONS_TAG = 0xa3;
const ED25519 = Buffer.from('300506032b6570', 'hex');
const COMMON_NAME = Buffer.from('0603550403', 'hex');
/** Basic constraints, critical: an authority that signs only leaves. */
export const IS_AUTHORITY = Buffer.from('30120603551d130101ff040830060101ff020100', 'hex');

/** Encodes and signs a certificate. @returns PEM. */
export function signCertificate(fields: CertificateFields, signingKey: KeyObject): string {
  const { serial, subject, issuer, notBefore, notAfter, publicKey, extensions = [] } = fields;
  const signed = sequence(
    VERSION_3,
    der(TAG.integer, serial),
    ED25519,
    name(issuer),
    sequence(time(notBefore), time(notAfter)),
    name(subject),
    publicKey,
    // RFC 5280 §4.1.2.9 forbids an empty list.
    extensions.length > 0 ? der(EXTENSIONS_TAG, sequence(...extensions)) : Buffer.of(),
  );
  const whole = sequence(signed, ED25519, der(TAG.bits, Buffer.of(0), sign(null, signed, signingKey)));
  const lines = whole.toString('base64').replaceAll(/.{1,64}/g, '$&\n');
  return `-----BEGIN CERTIFICATE-----\n${lines}-----END CERTIFICATE-----`;
}

export function randomSerial(): Buffer {
  const bytes = randomBytes(16);
  bytes[0] = (bytes[0]! & 0x3f) | 0x40; // a positive DER integer, in its shortest form
  return bytes;
}

/** Encodes an extension that is not critical. @param oid as DER. */
export function extension(oid: Buffer, value: Buffer): Buffer {
  return sequence(oid, der(TAG.octets, value));
}

function name(text: string): Buffer {
  return sequence(der(TAG.set, sequence(COMMON_NAME, der(TAG.printable, Buffer.from(text)))));
}

/** Encodes a time. Years before 2050 have two digits (RFC 5280 §4.1.2.5). */
function time(date: Date): Buffer {
  const text = date.toISOString().replaceAll(/[-:T]|\.\d+/g, '');
  return date.getUTCFullYear() < 2050 ? der(TAG.utcTime, Buffer.from(text.slice(2))) : der(TAG.time, Buffer.from(text));
}

function sequence(...parts: Buffer[]): Buffer {
  return der(TAG.sequence, ...parts);
}

/** Encodes a value of less than 64 KiB: tag, length, content. */
function der(tag: number, ...parts: Buffer[]): Buffer {
  const size = parts.reduce((sum, part) => sum + part.length, 0);
  const length = size < 0x80 ? [size] : size < 0x100 ? [0x81, size] : [0x82, size >> 8, size & 0xff];
  return Buffer.concat([Buffer.of(tag, ...length), ...parts]);
}
