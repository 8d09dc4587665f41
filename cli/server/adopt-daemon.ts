// Adopts a daemon that `mt join` or `mt daemon start` has started, so that its transfers go on. Only its socket is
// used, never its process id.
import { setTimeout as sleep } from 'node:timers/promises';
import { nullOn } from '../../codec/errors.ts';
import { orNull } from '../../codec/or-null.ts';
import { findDaemon } from '../client/daemon-process.ts';
import { connectToOwnDaemon } from '../client/own-socket.ts';
import type { AdoptedProcess } from './program.ts';
import { runMt } from './run-mt.ts';

const RECONNECT_MS = 100;
const STATUS_TIMEOUT_MS = 10_000;

/** Returns a handle on the daemon at `socket`, or null if no daemon responds there. */
export async function adoptDaemon(socket: string): Promise<AdoptedProcess | null> {
  const wait = { signal: new AbortController().signal, timeoutMs: STATUS_TIMEOUT_MS };
  const status = await findDaemon(socket, wait).catch(nullOn());
  if (status === null) return null;
  const { pid, version, fingerprint } = status;
  const stop = () => runMt(['daemon', 'stop', '--socket', socket]).catch(nullOn());
  return { pid, version, key: fingerprint, ended: untilRefused(socket), stop };
}

/**
 * Resolves once the daemon has exited. A daemon closes an idle connection after a while, so only a refused connection
 * proves that.
 */
async function untilRefused(path: string): Promise<void> {
  for (;;) {
    const socket = orNull(() => connectToOwnDaemon(path).socket);
    if (socket === null) return;
    let wasAccepted = false;
    socket.on('error', () => {}).resume();
    socket.once('connect', () => {
      wasAccepted = true;
    });
    await new Promise((resolve) => socket.once('close', resolve));
    if (!wasAccepted) return;
    await sleep(RECONNECT_MS);
  }
}
