// The server side of TLS on a stream that is not a TCP connection. A secured socket can be matched to its stream only
// by addresses, which such a stream lacks. So each stream gets its own TLS server.
import type { Duplex } from 'node:stream';
import { createServer, type TLSSocket, type TlsOptions } from 'node:tls';

/** Runs the server's TLS handshake on a stream. A failed handshake destroys the stream. */
export function acceptTls(stream: Duplex, options: TlsOptions, onSecure: (socket: TLSSocket) => void): void {
  createServer(options, onSecure)
    .on('tlsClientError', (_error, socket) => socket.destroy())
    .emit('connection', stream);
}
