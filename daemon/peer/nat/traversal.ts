// TCP connection methods for NAT traversal: direct, hole punching and relay. Each returns a raw socket, before TLS.
//
// Each hole punch uses an extra connection to the tracker, because a pair of ports carries only one TCP connection.
import type { KeyObject } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { proveFor, readRelayFrame, writeRelayFrame } from '../../../codec/auth/relay.ts';
import { type Address, plainHost } from '../../../codec/ids.ts';
import type { Meeting } from '../../../codec/tracker/reach.ts';

/** The retry interval for a router that resets the connection instead of dropping it. */
const RETRY_PAUSE_MS = 100;
/** The head start of direct connections over a relay: a round trip or two, and one retransmission. */
export const RELAY_AFTER_MS = 1_500;

/** @throws when nobody answers, or `signal` aborts. */
export function connectTcp(to: Address, signal: AbortSignal, from?: Address): Promise<Socket> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) return reject(signal.reason);
    const local = from && { localAddress: from.host, localPort: from.port };
    const socket = connect({ host: to.host, port: to.port, ...local });
    const onAbort = () => socket.destroy(signal.reason);
    signal.addEventListener('abort', onAbort, { once: true });
    const settle = () => {
      signal.removeEventListener('abort', onAbort);
      socket.removeAllListeners();
    };
    socket.once('error', (error) => {
      settle();
      socket.on('error', () => {});
      reject(error);
    });
    socket.once('connect', () => {
      settle();
      socket.setNoDelay(true);
      resolve(socket);
    });
  });
}

/**
 * TCP hole punching (RFC 5128 §3.4). Both sides dial each other at once, each from the port of its tracker connection,
 * so that each NAT treats the other's packets as replies. It needs NATs with endpoint-independent mapping.
 * @param from the local end of a tracker connection.
 * @param to the peer's address as its tracker sees it.
 */
export async function punch(from: Address, to: Address, signal: AbortSignal): Promise<Socket> {
  if (from.host.includes(':') !== plainHost(to.host).includes(':')) throw new Error('one has IPv4 and the other IPv6');
  for (;;) {
    try {
      return await connectTcp(to, signal, from);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (signal.aborted || (code !== 'ECONNREFUSED' && code !== 'ECONNRESET')) throw error;
      await sleep(RETRY_PAUSE_MS, null, { signal });
    }
  }
}

/** The last resort: both sides dial a relay, which forwards their encrypted traffic. @param key this daemon's own. */
export async function meetAtRelay({ address, pass }: Meeting, key: KeyObject, signal: AbortSignal): Promise<Socket> {
  const socket = await connectTcp(address, signal);
  const onAbort = () => socket.destroy();
  signal.addEventListener('abort', onAbort, { once: true });
  socket.on('error', onAbort);
  try {
    const { nonce } = await readRelayFrame(socket, 'challenge');
    writeRelayFrame(socket, 'meet', proveFor(pass, nonce, key));
    await readRelayFrame(socket, 'met');
    return socket;
  } catch (error) {
    socket.destroy();
    throw error;
  } finally {
    signal.removeEventListener('abort', onAbort);
  }
}
