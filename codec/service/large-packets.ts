// Detects an MTU black hole. Some VPNs and routers silently drop large packets, so a connection opens and then stalls.
// To distinguish that from an unresponsive program, it retries with a small TLS ClientHello: 220 bytes with classic key
// shares only, instead of about 1,450.

import { connect } from 'node:tls';
import { withCause } from '../causes/causes.ts';
import { LARGE_LOST, LARGE_LOST_ADVICE } from '../causes/unreached.ts';
import { MtError } from '../errors.ts';
import { type Address, formatAddress } from '../ids.ts';

const ANSWER_MS_MAX = 2_000;

export { LARGE_LOST, LARGE_LOST_ADVICE };

/** Reports whether a handshake succeeds when all packets are small. Called after an ordinary handshake has failed. */
export function answersSmallPackets({ host, port }: Address, timeoutMs = ANSWER_MS_MAX): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, minVersion: 'TLSv1.3', ecdhCurve: 'X25519', rejectUnauthorized: false });
    const settle = (isAnswered: boolean): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(isAnswered);
    };
    const timer = setTimeout(() => settle(false), timeoutMs);
    socket.once('secureConnect', () => settle(true));
    socket.on('error', () => settle(false));
    socket.once('close', () => settle(false));
  });
}

/**
 * Probes for an MTU black hole after a connection has opened and then stalled.
 * @returns that diagnosis, or else `error`.
 */
export async function explainSilence(at: Address, error: MtError): Promise<MtError> {
  if (!(await answersSmallPackets(at))) return error;
  return new MtError(
    error.code,
    withCause(`Nothing comes from ${formatAddress(at)}: ${LARGE_LOST}`, 'large_packets'),
    LARGE_LOST_ADVICE,
  );
}
