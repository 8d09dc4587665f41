// Opens outgoing connections that a signal can abort.
import { connect, type Socket } from 'node:net';
import type { Address } from '../../../codec/ids.ts';

/** Opens a TCP connection, optionally from a given local address. @throws if connecting fails or `signal` aborts. */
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
