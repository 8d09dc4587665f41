// What both ends of the tunnel share: a byte stream over a WebSocket, with back-pressure in both directions.
import { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';

/** The gateway's URL path for the WebSocket that carries connections to the tracker. */
export const TUNNEL_PATH = '/tunnel';
/**
 * The largest WebSocket message, since a receiver buffers each message whole. The stream that `ws` offers would send
 * each write as one message of any size.
 */
const MESSAGE_BYTES_MAX = 64 * 1024;

/**
 * Compression is off because the payload is TLS. Automatic pongs are off because they would pile up for a peer that
 * pings and does not read.
 */
export const WEBSOCKET_OPTIONS = {
  maxPayload: MESSAGE_BYTES_MAX,
  maxFragments: 64,
  maxBufferedChunks: 1_024,
  perMessageDeflate: false,
  autoPong: false,
} as const;

export function streamOverWebSocket(webSocket: WebSocket): Duplex {
  const stream = new Duplex({
    allowHalfOpen: false,
    read: () => webSocket.resume(),
    write(chunk: Buffer, _encoding, done) {
      let at = 0;
      for (; chunk.length - at > MESSAGE_BYTES_MAX; at += MESSAGE_BYTES_MAX)
        webSocket.send(chunk.subarray(at, at + MESSAGE_BYTES_MAX));
      // A failed write is followed by `close`. An error here would discard the bytes that have arrived and were not
      // read yet.
      webSocket.send(chunk.subarray(at), () => done());
    },
    final(done) {
      webSocket.close();
      done();
    },
    destroy(error, done) {
      webSocket.terminate();
      done(error);
    },
  });

  webSocket.on('message', (bytes: Buffer) => stream.push(bytes) || webSocket.pause());
  webSocket.on('close', () => stream.push(null));
  webSocket.on('error', () => stream.destroy());
  respondToPings(webSocket);
  return stream;
}

/**
 * Responds to pings, because proxies close a WebSocket that ignores them. While a pong is unsent, only the newest ping
 * gets a pong (RFC 6455 §5.5.3).
 */
function respondToPings(webSocket: WebSocket): void {
  let isSending = false;
  let unanswered: Buffer | null = null;
  const send = (): void => {
    const data = unanswered;
    unanswered = null;
    isSending = data !== null;
    if (data !== null) webSocket.pong(data, undefined, send);
  };
  webSocket.on('ping', (data: Buffer) => {
    unanswered = data;
    if (!isSending) send();
  });
}
