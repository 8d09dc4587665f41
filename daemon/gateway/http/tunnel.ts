// The gateway's end of the tunnel: it joins a WebSocket to the private socket of its server's tracker. Nothing in a
// request chooses the destination, and the bytes are TLS that the gateway cannot read. The tracker closes connections
// that are silent or do not authenticate.

import { type IncomingMessage, STATUS_CODES } from 'node:http';
import type { Duplex } from 'node:stream';
import type { WebSocketServer } from 'ws';
import { isMtError } from '../../../codec/errors.ts';
import { Slots } from '../../../codec/service/slots.ts';
import { TokenBuckets } from '../../../codec/service/token-bucket.ts';
import { connectToTunnel } from '../../../codec/service/tunnel-socket.ts';
import { streamOverWebSocket, TUNNEL_PATH, WEBSOCKET_OPTIONS } from '../../base/system/websocket-stream.ts';
import { ADDRESSES_MAX, TIMEOUTS } from './limits.ts';

/**
 * The limits on concurrent tunnels. A daemon has one for the tracker, and one for each relayed transfer. `each` is for
 * one address.
 */
export const TUNNELS_AT_ONCE = { total: 1_024, each: 256 } as const;
/** The rate limit on new tunnels per address. Each costs the tracker a TLS handshake. */
const NEW_TUNNELS = { burst: 300, perSecond: 30 } as const;
/** How long one end may read the last bytes after the other has closed. */
const LINGER_MS = 30_000;

/** An HTTP request to upgrade its connection to a WebSocket. */
export interface Upgrade {
  readonly request: IncomingMessage;
  readonly socket: Duplex;
  readonly head: Buffer;
  readonly visitor: string;
  /** Called once the tunnel's limits count this connection. */
  readonly onAdmitted: () => void;
}

export function isForTunnel({ url, headers }: IncomingMessage): boolean {
  return url === TUNNEL_PATH && headers.upgrade?.toLowerCase() === 'websocket';
}

/** Forwards WebSocket connections to the local tracker's socket, for daemons that can only use HTTPS. */
export class Tunnel {
  readonly #directory: string;
  readonly #slots = new Slots(TUNNELS_AT_ONCE);
  readonly #rates = new TokenBuckets(NEW_TUNNELS, ADDRESSES_MAX);
  #server: Promise<WebSocketServer> | undefined;

  /** @param directory contains the tracker's socket. */
  constructor(directory: string) {
    this.#directory = directory;
  }

  accept(upgrade: Upgrade): void {
    const { request, socket, visitor } = upgrade;
    socket.on('error', () => socket.destroy());
    // Only browsers send Origin. A foreign page must not reach a tracker in its visitor's network.
    if (request.headers.origin !== undefined) return refuse(socket, 403);
    if (this.#rates.tryTake(visitor, performance.now()) > 0) return refuse(socket, 429);
    this.#slots
      .use(visitor, () => this.#forward(upgrade))
      .catch((error: unknown) => refuse(socket, isMtError(error, 'OVERLOADED') ? 429 : 503));
  }

  /** Pipes the WebSocket to the tracker and back. Resolves when both connections have closed. */
  async #forward({ request, socket, head, visitor, onAdmitted }: Upgrade): Promise<void> {
    const visitorGone = closeOf(socket);
    this.#server ??= import('ws').then(
      (ws) => new ws.WebSocketServer({ ...WEBSOCKET_OPTIONS, noServer: true, clientTracking: false }),
    );
    const server = await this.#server;
    const tracker = await connectToTunnel(this.#directory, visitor);
    const trackerGone = closeOf(tracker);

    let isOpen = false;
    // This call is synchronous, and rejects an invalid handshake itself.
    server.handleUpgrade(request, socket, head, (webSocket) => {
      isOpen = true;
      onAdmitted();
      const stream = streamOverWebSocket(webSocket).on('error', () => {});
      stream.pipe(tracker).pipe(stream);
      stream.once('close', () => tracker.destroySoon());
      tracker.once('close', () => stream.end().resume());
    });
    if (!isOpen) tracker.destroy();

    const cut = (): void => {
      socket.destroy();
      tracker.destroy();
    };
    // A close by the tracker goes unnoticed behind unread bytes, so time out.
    tracker.setTimeout(TIMEOUTS.sendMs, cut);
    await Promise.race([visitorGone, trackerGone]);
    const timer = setTimeout(cut, LINGER_MS).unref();
    await Promise.all([visitorGone, trackerGone]);
    clearTimeout(timer);
  }
}

function closeOf(stream: Duplex): Promise<unknown> {
  return new Promise((resolve) => stream.once('close', resolve));
}

function refuse(socket: Duplex, status: number): void {
  socket.end(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`, () =>
    socket.destroy(),
  );
}
