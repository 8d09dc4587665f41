// Identifies the user at the other end of a loopback connection.
import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { SYSTEM } from './kind.ts';
import { ownUid } from './users.ts';

/**
 * Whether a process of this user made the connection. Only Linux can tell. Elsewhere this returns true, so the resource
 * must be protected by a secret (`openBrowser` in desktop.ts).
 */
export function isFromOwnUser({ remotePort, localPort }: Pick<Socket, 'remotePort' | 'localPort'>): boolean {
  if (SYSTEM !== 'linux') return true;
  try {
    const uids = makersOf(readFileSync('/proc/net/tcp', 'utf8'), remotePort!, localPort!);
    return uids.length > 0 && uids.every((uid) => uid === ownUid());
  } catch {
    return false; // a container without /proc
  }
}

/** Columns: number, local and remote address, state, queues, timer, retransmits, uid. Ports are in hex. */
function makersOf(table: string, from: number, to: number): number[] {
  const isAt = (address: string | undefined, port: number) =>
    Number.parseInt(address?.split(':')[1] ?? '', 16) === port;
  const rows = table.split('\n').map((line) => line.trim().split(/\s+/));
  return rows.filter(([, local, remote]) => isAt(local, from) && isAt(remote, to)).map((cells) => Number(cells[7]));
}
