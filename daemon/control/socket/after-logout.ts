// Keeps the control socket available after the operating system's logout removes XDG_RUNTIME_DIR. The socket is
// recreated when that directory returns. Meanwhile, the default daemon has a second socket in its data directory.
import { existsSync, type FSWatcher, watch } from 'node:fs';
import type { Server } from 'node:net';
import { dirname, sep } from 'node:path';
import type { Logger } from 'pino';
import { toMtError } from '../../../codec/errors.ts';
import { orNull } from '../../../codec/or-null.ts';
import {
  dataDirSocket,
  defaultPeerDir,
  requireSocketPath,
  runtimeDir,
  runtimeSocket,
} from '../../../codec/system/base/default-paths.ts';
import { HAS_PIPES } from '../../../codec/system/network/pipes.ts';
import { everyWhileBusy, resumeChecks } from '../../base/system/ticks.ts';
import { listenInPrivateDirectory } from './listen.ts';

const CHECK_MS = 1_000;

interface Sockets {
  /** The server for `socket`. It listens already, unless the user is logged out. */
  readonly main: Server;
  readonly second: Server;
  readonly socket: string;
  readonly dataDir: string;
}

/**
 * Reports whether the socket belongs in a runtime directory that a logout has removed. Only the system can recreate
 * that directory.
 */
export function isLoggedOut(socket: string, env: NodeJS.ProcessEnv): boolean {
  const runtime = runtimeDir(env);
  return !HAS_PIPES && runtime !== null && socket.startsWith(`${runtime}${sep}`) && !existsSync(runtime);
}

/**
 * Binds the fallback socket, and rebinds the main socket within a second of its disappearance.
 * @returns a function that stops the checks. The caller closes the servers.
 */
export async function outliveLogout(sockets: Sockets, env: NodeJS.ProcessEnv, log: Logger): Promise<() => void> {
  const { main, second, socket, dataDir } = sockets;
  const runtime = runtimeDir(env);
  if (HAS_PIPES || runtime === null || !socket.startsWith(`${runtime}${sep}`)) return () => {};
  let lastProblem = '';
  const listen = async (server: Server, path: string): Promise<void> => {
    try {
      await listenInPrivateDirectory(server, requireSocketPath(path));
    } catch (error) {
      const { message } = toMtError(error);
      if (message !== lastProblem) log.warn({ socket: path, why: message }, 'cannot listen on a control socket');
      lastProblem = message;
    }
  };
  if (socket === runtimeSocket(env) && dataDir === defaultPeerDir(env)) await listen(second, dataDirSocket(env));

  /** Reports the socket's removal, so that the checks can rest. Null if the system provides no such events. */
  let watcher: FSWatcher | null = null;
  const unwatch = (): void => {
    watcher?.close();
    watcher = null;
  };
  const watchSocket = (): void => {
    unwatch();
    watcher = orNull(() => watch(dirname(socket), { persistent: false }, resumeChecks).on('error', unwatch));
  };
  watchSocket();

  let isChecking = false;
  const check = async (): Promise<void> => {
    if (isChecking) return;
    isChecking = true;
    // Closing unlinks the path, so it must happen before a new socket is bound there.
    if (main.listening && !existsSync(socket)) main.close();
    if (!main.listening && existsSync(runtime)) {
      await listen(main, socket);
      watchSocket();
    }
    isChecking = false;
  };
  const isInPlace = (): boolean => watcher !== null && main.listening && existsSync(socket);
  const ticker = everyWhileBusy(CHECK_MS, () => void check(), isInPlace);
  return () => {
    ticker.stop();
    unwatch();
  };
}
