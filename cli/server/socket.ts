// The supervisor's lock and socket. A connection gets the status as one line, and may send `stop`.
// cli/bin/mt-healthcheck.cjs reads that line too.

import { once } from 'node:events';
import { openSync, readdirSync, rmSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { isMtError, MtError } from '../../codec/errors.ts';
import { orNull } from '../../codec/or-null.ts';
import { ownTrackerDir } from '../../codec/system/base/default-paths.ts';
import { errnoOf } from '../../codec/system/base/errno.ts';
import { fileError } from '../../codec/system/files/file-error.ts';
import { DIRECTORY_HANDLE_FLAGS, HAS_PROC_FD, pathThroughFd } from '../../codec/system/files/open-files.ts';
import { makePrivateDirectory } from '../../codec/system/files/private.ts';
import { waitForLock } from '../../codec/system/files/process-lock.ts';
import { generatePipe, HAS_PIPES, readPipeFile, writePipeFile } from '../../codec/system/network/pipes.ts';
import { inUseElsewhereError } from '../../codec/system/process/directory-claim.ts';
import { serverDir } from './files.ts';
import type { ServerStatus } from './status.ts';

const LOCK_FILE = 'lock.sqlite';
const SUFFIX = '.sock';
const RESPONSE_MS_MAX = 10_000;

interface SocketHandlers {
  status(): ServerStatus;
  stop(): void;
}

/**
 * Makes this process the only supervisor.
 * @returns whether an earlier one was killed.
 * @throws MtError DATA_DIR_LOCKED, DISK_FULL, PERMISSION
 */
export async function claimSocket(served: SocketHandlers): Promise<boolean> {
  const lock = await lockServer();
  const own = `${Math.random().toString(36).slice(2, 10)}${SUFFIX}`;
  const remove = (name: string): void => rmSync(join(serverDir(), name), { force: true });
  process.once('exit', () => {
    remove(own);
    lock[Symbol.dispose]();
  });

  // A supervisor from before the lock existed is found only by its socket.
  const running = await querySupervisor();
  if (running) throw serverRunningError(running);
  const stale = socketNames();
  stale.forEach(remove);

  const server = createServer((socket) => {
    socket.on('error', () => {}).on('data', (bytes) => bytes.includes('stop') && served.stop());
    socket.write(`${JSON.stringify(served.status())}\n`);
  });
  await listen(server, own);

  return stale.length > 0;
}

/** Takes the supervisor's lock. A holder that reports no status is starting or exiting, so it is waited for. */
async function lockServer(): Promise<Disposable> {
  const onBusy = async (): Promise<void> => {
    const running = await querySupervisor();
    if (running) throw serverRunningError(running);
    requireNoServerElsewhere();
  };
  try {
    requireNoServerElsewhere();
    makePrivateDirectory(serverDir());
    return await waitForLock(join(serverDir(), LOCK_FILE), { onBusy });
  } catch (cause) {
    throw isMtError(cause) ? cause : fileError(cause, `The server's lock cannot be made in ${serverDir()}`);
  }
}

/**
 * Refuses if another computer runs the server from the same state directory. Its supervisor's socket does not answer
 * here, and would be deleted as a dead one.
 * @throws MtError DATA_DIR_LOCKED
 */
function requireNoServerElsewhere(): void {
  const error = inUseElsewhereError(ownTrackerDir(process.env));
  if (error) throw error;
}

export function serverRunningError({ pid }: ServerStatus): MtError {
  return new MtError(
    'DATA_DIR_LOCKED',
    `The server is already running (process ${pid})`,
    'See its state with: mt server status. To restart it or change its options, first run: mt server stop',
  );
}

/**
 * Returns the supervisor's status, or null if none runs.
 * @param request `stop` also stops the supervisor, and waits for its exit.
 * @throws MtError TIMEOUT
 */
export async function querySupervisor(request?: 'stop'): Promise<ServerStatus | null> {
  const responses = await Promise.all(socketNames().map((name) => querySocket(name, request)));
  return responses.find(isStatus) ?? null;
}

function isStatus(answer: ServerStatus | null | 'dead'): answer is ServerStatus {
  return answer !== 'dead' && answer !== null;
}

/** Queries one socket. @returns null if its supervisor has no status yet, or 'dead' if nothing responds. */
function querySocket(name: string, request?: 'stop'): Promise<ServerStatus | null | 'dead'> {
  const address = orNull(() => (HAS_PIPES ? readPipeFile(join(serverDir(), name)).name : addressOf(name)));
  if (address === null) return Promise.resolve('dead');

  return new Promise((resolve, reject) => {
    const socket: Socket = connect({ path: address, timeout: RESPONSE_MS_MAX }).setEncoding('utf8');
    let received = '';
    socket.on('timeout', () => {
      reject(
        new MtError(
          'TIMEOUT',
          'The server does not answer',
          'Its supervisor may be frozen, or the computer overloaded.',
        ),
      );
      socket.destroy();
    });
    socket.on('error', (error) => {
      if (errnoOf(error) === 'EACCES') reject(fileError(error, `The server's socket in ${serverDir()} cannot be used`));
    });

    socket.on('data', (text: string) => {
      received += text;
      if (!received.endsWith('\n')) return;
      if (request && received !== 'null\n') socket.setTimeout(0).write(request);
      else socket.destroy();
    });
    socket.on('close', () => resolve(received.endsWith('\n') ? (JSON.parse(received) as ServerStatus | null) : 'dead'));
  });
}

async function listen(server: Server, name: string): Promise<void> {
  try {
    const pipe = HAS_PIPES ? generatePipe(name) : null;
    await once(server.listen(pipe?.name ?? addressOf(name)), 'listening');
    if (pipe) writePipeFile(join(serverDir(), name), pipe);
  } catch (cause) {
    throw fileError(cause, `The server's socket cannot be made in ${serverDir()}`);
  }
}

function socketNames(): string[] {
  return (orNull(() => readdirSync(serverDir())) ?? []).filter((name) => name.endsWith(SUFFIX));
}

let directory: string | undefined;

/** Returns a socket's path, through a directory handle where possible, because such a path has at most 107 bytes. */
function addressOf(name: string): string {
  directory ??= HAS_PROC_FD ? pathThroughFd(openSync(serverDir(), DIRECTORY_HANDLE_FLAGS), serverDir()) : serverDir();
  return join(directory, name);
}
