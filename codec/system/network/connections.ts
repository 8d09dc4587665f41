// Identifies the user at the other end of a loopback connection.
import { existsSync, readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { SYSTEM } from '../base/kind.ts';
import { runTool } from '../base/tools.ts';
import { ownUid } from '../base/users.ts';

/**
 * Reports whether a process of this user made the connection. It checks only on Linux, and returns true elsewhere, so
 * the resource must be protected by a secret (`openBrowser` in desktop.ts).
 */
export function isFromOwnUser({ remotePort, localPort }: Pick<Socket, 'remotePort' | 'localPort'>): boolean {
  if (SYSTEM !== 'linux') return true;
  try {
    const ownersIn = (table: string) =>
      socketOwnersOf(readFileSync(`/proc/net/${table}`, 'utf8'), remotePort!, localPort!);
    const uids = ownersIn('tcp');
    // Java connects to an IPv4 address with an IPv6 socket.
    if (existsSync('/proc/net/tcp6')) uids.push(...ownersIn('tcp6'));
    return uids.length > 0 && uids.every((uid) => uid === ownUid());
  } catch {
    return false; // a container without /proc
  }
}

/** Like `isFromOwnUser`, but also checks on macOS, which shows a mount's URL to every user. */
export async function isOwnConnection(socket: Pick<Socket, 'remotePort' | 'localPort'>): Promise<boolean> {
  if (SYSTEM !== 'macos') return isFromOwnUser(socket);
  const { remotePort, localPort } = socket;
  const { output } = await runTool('lsof', ['-nP', '-a', `-u${ownUid()}`, `-iTCP:${remotePort}`, '-Fn']);
  return output.split('\n').includes(`n127.0.0.1:${remotePort}->127.0.0.1:${localPort}`);
}

/**
 * Returns the uids of the sockets between two ports, from /proc/net/tcp. Columns: number, local and remote address,
 * state, queues, timer, retransmits, uid. Ports are in hex.
 */
function socketOwnersOf(table: string, from: number, to: number): number[] {
  const isAt = (address: string | undefined, port: number) =>
    Number.parseInt(address?.split(':')[1] ?? '', 16) === port;
  const rows = table.split('\n').map((line) => line.trim().split(/\s+/));
  return rows.filter(([, local, remote]) => isAt(local, from) && isAt(remote, to)).map((cells) => Number(cells[7]));
}
