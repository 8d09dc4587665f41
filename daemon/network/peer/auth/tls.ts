// Mutual TLS 1.3 between daemons. A peer is identified by its key's fingerprint.
import { constants } from 'node:crypto';
import type { SecureContextOptions, TLSSocket } from 'node:tls';
import { fingerprintOf } from '../../../../codec/auth/identity.ts';

/** AES-128-GCM first: with AES-NI the cheapest per byte; the others for machines without it. */
const CIPHERS = 'TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_256_GCM_SHA384';

/**
 * Send one key share, for the hybrid exchange, instead of two. The second costs a third of a handshake, and there is a
 * handshake for each file and peer. OpenSSL before 3.5 has only the classic groups.
 */
const [major = 0, minor = 0] = process.versions.openssl.split('.').map(Number);
const GROUPS = major > 3 || (major === 3 && minor >= 5) ? 'X25519MLKEM768:X25519:P-256' : 'auto';

/**
 * Returns the TLS options for outgoing connections, which share one context, and for the listener. Session tickets are
 * disabled, so every connection authenticates both keys.
 */
export function peerTlsOptions(identity: { readonly keyPem: string; readonly certPem: string }): SecureContextOptions {
  return {
    key: identity.keyPem,
    cert: identity.certPem,
    minVersion: 'TLSv1.3',
    ciphers: CIPHERS,
    ecdhCurve: GROUPS,
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
}

/** Returns the fingerprint of the peer's authenticated key, or null if it presented no certificate. */
export function fingerprintOfPeer(socket: TLSSocket): string | null {
  const certificate = socket.getPeerX509Certificate();
  return certificate ? fingerprintOf(certificate.publicKey) : null;
}
