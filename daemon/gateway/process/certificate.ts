// The certificate that browsers see: the operator's files, or a self-signed one that is kept, so that its fingerprint stays the same.
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { createSecureContext } from 'node:tls';
import { makeServerCertificate } from '../../../codec/auth/identity.ts';
import { isLoopback } from '../../../codec/auth/tracker-info.ts';
import { MtError } from '../../../codec/errors.ts';
import { replaceFileSync } from '../../../codec/system/durable.ts';
import { fileError } from '../../../codec/system/file-error.ts';
import { decodeText } from '../../../codec/text/typed-text.ts';
import type { GatewayArguments } from './arguments.ts';

/** A certificate that ends sooner is replaced at a start. */
const RENEWAL_MS = 60 * 24 * 3_600_000;

export interface Certificate {
  readonly cert: string;
  readonly key: string;
  /** SHA-256, as browsers show it. */
  readonly fingerprint: string;
}

/** @returns null for plain HTTP, which only loopback gets. */
export async function certificateFor(
  { tls, listen }: Pick<GatewayArguments, 'tls' | 'listen'>,
  host: string,
  ownFile: string,
): Promise<Certificate | null> {
  if (tls) return readCertificate(tls);
  return listen !== null && isLoopback(listen.host) ? null : await selfSignedCertificate(ownFile, host);
}

/** @throws MtError PATH_NOT_FOUND, PERMISSION, INVALID_ARGUMENT */
export function readCertificate({ certFile, keyFile }: { certFile: string; keyFile: string }): Certificate {
  const [cert, key] = [certFile, keyFile].map((path) => {
    try {
      return decodeText(readFileSync(path));
    } catch (cause) {
      throw fileError(cause, `${path} cannot be read`);
    }
  }) as [string, string];
  try {
    createSecureContext({ cert, key });
    return { cert, key, fingerprint: new X509Certificate(cert).fingerprint256 };
  } catch (cause) {
    const message = `${certFile} and ${keyFile} are not a certificate and its key`;
    throw new MtError('INVALID_ARGUMENT', message, 'Both must be PEM, and the key must have no password.', { cause });
  }
}

/** @param path has both the key and the certificate. @param host what people type. */
async function selfSignedCertificate(path: string, host: string): Promise<Certificate> {
  const files = { certFile: path, keyFile: path };
  if (existsSync(path)) {
    const kept = readCertificate(files);
    const parsed = new X509Certificate(kept.cert);
    const isForHost = (isIP(host) ? parsed.checkIP(host) : parsed.checkHost(host)) !== undefined;
    if (isForHost && parsed.validToDate.getTime() > Date.now() + RENEWAL_MS) return kept;
  }
  replaceFileSync(path, await makeServerCertificate(host, Date.now()), { isDurable: true });
  return readCertificate(files);
}
