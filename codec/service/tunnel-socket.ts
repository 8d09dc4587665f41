// The private socket from the gateway of `mt server` to its tracker. A connection begins with the visitor's IP address,
// padded with spaces to HEADER_SIZE, and goes on as one to the tracker's TCP port does. Only the server's user can open
// it.
import { once } from 'node:events';
import { openSync, rmSync } from 'node:fs';
import { connect, isIP, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { MtError } from '../errors.ts';
import { getOrInsert } from '../maps.ts';
import { DIRECTORY_HANDLE_FLAGS, HAS_PROC_FD, pathThroughFd } from '../system/files/open-files.ts';
import { makePrivateDirectory } from '../system/files/private.ts';
import { generatePipe, HAS_PIPES, readPipeFile, writePipeFile } from '../system/network/pipes.ts';
import { readExactly } from '../wire/read-exactly.ts';

/** Not `*.sock`: those are supervisors' sockets. */
const NAME = 'tunnel';
/** An IPv6 address has at most 45 characters. */
const HEADER_SIZE = 48;

const heldDirectories = new Map<string, string>();

/**
 * Listens on the tunnel socket, replacing an existing one: the caller holds the tracker's lock, so that socket is
 * stale.
 * @throws the system's error.
 */
export async function listenForTunnel(server: Server, directory: string): Promise<void> {
  makePrivateDirectory(directory);
  rmSync(join(directory, NAME), { force: true });
  const pipe = HAS_PIPES ? generatePipe(NAME) : null;
  await once(server.listen(pipe?.name ?? pathIn(directory)), 'listening');
  if (pipe) writePipeFile(join(directory, NAME), pipe);
}

/**
 * Connects to the tunnel socket, and sends the visitor's address.
 * @throws the system's error if the tracker is down, or offers no tunnel.
 */
export async function connectToTunnel(directory: string, visitor: string): Promise<Socket> {
  const socket = connect(HAS_PIPES ? readPipeFile(join(directory, NAME)).name : pathIn(directory));
  await once(socket, 'connect');
  socket.on('error', () => {}).write(visitor.padEnd(HEADER_SIZE));
  return socket;
}

/** Reads the visitor's IP address from the start of a connection. @throws MtError CLOSED, PROTOCOL */
export async function readVisitor(socket: Socket): Promise<string> {
  const visitor = (await readExactly(socket, HEADER_SIZE)).toString('latin1').trimEnd();
  if (isIP(visitor) === 0) throw new MtError('PROTOCOL', "expected a visitor's IP address");
  return visitor;
}

/** Returns the socket's path, through a directory handle where possible, since the path is limited to 107 bytes. */
function pathIn(directory: string): string {
  const hold = (): string => pathThroughFd(openSync(directory, DIRECTORY_HANDLE_FLAGS), directory);
  return join(HAS_PROC_FD ? getOrInsert(heldDirectories, directory, hold) : directory, NAME);
}
