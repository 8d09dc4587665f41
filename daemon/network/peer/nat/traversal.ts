// TCP connection methods for NAT traversal: direct, hole punching and relay. Each returns a raw socket, before TLS.
//
// Each hole punch uses an extra connection to the tracker, because a pair of ports carries only one TCP connection.

import type { KeyObject } from 'node:crypto';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { RELAY_SELECTOR, readRelayFrame, signRelayChallenge, writeRelayFrame } from '../../../../codec/auth/relay.ts';
import { type Address, plainHost } from '../../../../codec/ids.ts';
import type { RelayMeeting } from '../../../../codec/tracker/reach.ts';
import { isTunnelled } from '../../../../codec/tracker/tunnelled.ts';
import { connectTcp } from '../../../base/system/connect.ts';
import type { TrackerPort } from '../../flow/ports.ts';

/** The retry interval for a router that resets the connection instead of dropping it. */
const RETRY_PAUSE_MS = 100;

/**
 * Connects by TCP hole punching (RFC 5128 §3.4). Both sides dial each other at once, each from the port of its tracker
 * connection, so that each NAT treats the other's packets as replies. It needs NATs with endpoint-independent mapping.
 * @param from the local end of a tracker connection.
 * @param to the peer's address as its tracker sees it.
 */
export async function holePunch(from: Address, to: Address, signal: AbortSignal): Promise<Socket> {
  if (from.host.includes(':') !== plainHost(to.host).includes(':')) throw new Error('one has IPv4 and the other IPv6');
  if (isTunnelled({ seen: to })) throw new Error('the peer uses the tunnel');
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

/**
 * Connects through a relay, as a last resort. Both sides dial the relay, which forwards their encrypted traffic.
 * @param key this daemon's private key.
 */
export async function connectViaRelay(
  { address, tracker, pass }: RelayMeeting,
  trackers: Pick<TrackerPort, 'connectTo'>,
  key: KeyObject,
  signal: AbortSignal,
): Promise<Duplex> {
  const socket: Duplex = await (tracker === undefined
    ? connectTcp(address, signal)
    : trackers.connectTo(tracker, signal));
  const onAbort = () => socket.destroy();
  signal.addEventListener('abort', onAbort, { once: true });
  socket.on('error', onAbort);

  try {
    if (tracker !== undefined) socket.write(Uint8Array.of(RELAY_SELECTOR));
    const { nonce } = await readRelayFrame(socket, 'challenge');
    writeRelayFrame(socket, 'meet', signRelayChallenge(pass, nonce, key));
    await readRelayFrame(socket, 'met');
    return socket;
  } catch (error) {
    socket.destroy();
    throw error;
  } finally {
    signal.removeEventListener('abort', onAbort);
  }
}
