// The certificates that a gateway shows to browsers and to an ACME authority. Only this file loads the X.509 library.
import { KeyObject, webcrypto, type X509Certificate } from 'node:crypto';
import type * as X509 from '@peculiar/x509';
import { randomSerial } from './ed25519-certificate.ts';

/** Loaded lazily (14 MB, 60 ms), since most starts create no certificate. */
async function loadX509(): Promise<typeof X509> {
  await import('reflect-metadata'); // required by the library's dependency injection
  const x509 = await import('@peculiar/x509');
  x509.cryptoProvider.set(webcrypto as typeof globalThis.crypto);
  return x509;
}

/** Browsers accept no Ed25519. */
const SERVER_ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const ACME_IDENTIFIER_OID = '1.3.6.1.5.5.7.1.31';
const YEAR_MS = 365 * 24 * 3_600_000;

/**
 * A gateway's self-signed certificate, after its key, as PEM. Apple's browsers accept none that lasts over 825 days.
 */
export async function makeServerCertificate(host: string, nowMs: number): Promise<string> {
  const x509 = await loadX509();
  return await selfSignedFor(host, nowMs, new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]));
}

/**
 * The answer to a TLS-ALPN-01 challenge (RFC 8737 §3), after its key, as PEM.
 * @param digest SHA-256 of the key authorization.
 */
export async function makeChallengeCertificate(domain: string, digest: Uint8Array, nowMs: number): Promise<string> {
  const x509 = await loadX509();
  const octetString = Uint8Array.of(0x04, digest.length, ...digest);
  return await selfSignedFor(domain, nowMs, new x509.Extension(ACME_IDENTIFIER_OID, true, octetString));
}

/**
 * A new key as PEM, and its request for a certificate (PKCS #10) as DER. The subject is empty, since it has room for
 * only 64 characters.
 */
export async function makeCertificateRequest(domain: string): Promise<{ key: string; request: Uint8Array }> {
  const { keys, key } = await makeServerKeys();
  const x509 = await loadX509();
  const { rawData } = await x509.Pkcs10CertificateRequestGenerator.create({
    keys,
    signingAlgorithm: SERVER_ALGORITHM,
    extensions: [new x509.SubjectAlternativeNameExtension([{ type: 'dns', value: domain }], true)],
  });
  return { key, request: new Uint8Array(rawData) };
}

async function selfSignedFor(host: string, nowMs: number, extension: X509.Extension): Promise<string> {
  const { keys, key } = await makeServerKeys();
  const x509 = await loadX509();
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    serialNumber: randomSerial().toString('hex'),
    name: 'CN=mini-torrent gateway',
    notBefore: new Date(nowMs - YEAR_MS / 12),
    notAfter: new Date(nowMs + 2 * YEAR_MS),
    signingAlgorithm: SERVER_ALGORITHM,
    keys,
    extensions: [
      new x509.SubjectAlternativeNameExtension([{ type: /^[\d.]+$|:/.test(host) ? 'ip' : 'dns', value: host }]),
      extension,
    ],
  });
  return `${key}${certificate.toString('pem')}\n`;
}

async function makeServerKeys(): Promise<{ keys: webcrypto.CryptoKeyPair; key: string }> {
  const keys = await webcrypto.subtle.generateKey(SERVER_ALGORITHM, true, ['sign', 'verify']);
  return { keys, key: KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' }) as string };
}

/** The identifier of its issuer's key (RFC 5280 §4.2.1.1) as hex, which Node does not expose. */
export async function authorityKeyIdOf({ raw }: X509Certificate): Promise<string | null> {
  const x509 = await loadX509();
  return (
    new x509.X509Certificate(new Uint8Array(raw)).getExtension(x509.AuthorityKeyIdentifierExtension)?.keyId ?? null
  );
}
