// The private socket from the gateway of `mt server` to its tracker. A connection begins with the visitor's IP address,
// padded with spaces to HEADER_SIZE, and goes on as one to the tracker's TCP port does. Only the server's user can open
// it.
import { isIP, type Server, type Socket } from 'node:net';
import { MtError } from '../errors.ts';
import { connectPrivately, listenPrivately } from '../system/network/private-socket.ts';
import { readExactly } from '../wire/read-exactly.ts';

/** Not `*.sock`: those are supervisors' sockets. */
const NAME = 'tunnel';
/** An IPv6 address has at most 45 characters. */
const HEADER_SIZE = 48;

/**
 * Listens on the tunnel socket, replacing an existing one: the caller holds the tracker's lock, so that socket is
 * stale.
 * @throws the system's error.
 */
export function listenForTunnel(server: Server, directory: string): Promise<void> {
  return listenPrivately(server, directory, NAME);
}

/**
 * Connects to the tunnel socket, and sends the visitor's address.
 * @throws the system's error if the tracker is down, or offers no tunnel.
 */
export async function connectToTunnel(directory: string, visitor: string): Promise<Socket> {
  const socket = await connectPrivately(directory, NAME);
  socket.write(visitor.padEnd(HEADER_SIZE));
  return socket;
}

/** Reads the visitor's IP address from the start of a connection. @throws MtError CLOSED, PROTOCOL */
export async function readVisitor(socket: Socket): Promise<string> {
  const visitor = (await readExactly(socket, HEADER_SIZE)).toString('latin1').trimEnd();
  if (isIP(visitor) === 0) throw new MtError('PROTOCOL', "expected a visitor's IP address");
  return visitor;
}
