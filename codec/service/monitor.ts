// Serves /metrics for Prometheus, /healthz (the process lives) and /readyz (it can serve) on a loopback port, if the
// user wants that. Shows numbers only, never the name of a user, group or file.
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Registry } from '@prometheus-io/client';
import { MtError } from '../errors.ts';

const HOST = '127.0.0.1';
const PORT_MAX = 65_535;
/** Enough for a scraper or two, and a person. */
const CONNECTIONS_MAX = 16;
const REQUEST_MS_MAX = 5_000;

/** The configuration of the loopback server for /metrics, /healthz and /readyz. */
export interface MonitorOptions {
  /** 0 for any free port. */
  readonly port: number;
  readonly registry: Registry;
  /** Returns why the program cannot serve, or null if it is ready. */
  readonly whyNotReady: () => string | null;
}

/** A running HTTP server for /metrics, /healthz and /readyz. */
export interface Monitor {
  readonly port: number;
  close(): Promise<void>;
}

/** Starts the monitoring server on loopback. @throws MtError ADDRESS_IN_USE, PERMISSION */
export async function startMonitor(options: MonitorOptions): Promise<Monitor> {
  // Imported lazily, because the module also loads WebSocket and all of undici (4 MB).
  const { createServer } = await import('node:http');
  const server = createServer(
    { requestTimeout: REQUEST_MS_MAX, headersTimeout: REQUEST_MS_MAX },
    (request, response) => {
      void handleRequest(options, request, response);
    },
  );
  server.maxConnections = CONNECTIONS_MAX;
  await listen(server, options.port);
  return {
    port: (server.address() as AddressInfo).port,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

/** Parses a port option, in which 0 is allowed. @throws MtError INVALID_ARGUMENT */
export function parsePort(name: string, text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) <= PORT_MAX) return Number(text);
  throw new MtError('INVALID_ARGUMENT', `${name} takes a port from 0 to ${PORT_MAX}`, '0 means any free port.');
}

async function handleRequest(
  { registry, whyNotReady }: MonitorOptions,
  request: IncomingMessage,
  response: ServerResponse,
) {
  const respond = (status: number, text: string, type = 'text/plain; charset=utf-8') => {
    response.writeHead(status, { 'content-type': type, 'cache-control': 'no-store' });
    response.end(request.method === 'HEAD' ? undefined : text);
  };
  // Checking the Host header defeats DNS rebinding.
  if (!/^(127\.0\.0\.1|localhost)(:\d+)?$/.test(request.headers.host ?? '')) return respond(403, 'loopback only\n');
  if (request.method !== 'GET' && request.method !== 'HEAD') return respond(405, 'GET only\n');
  const path = request.url?.split('?')[0];
  if (path === '/healthz') return respond(200, 'ok\n');
  if (path === '/readyz') {
    const why = whyNotReady();
    return why === null ? respond(200, 'ready\n') : respond(503, `${why}\n`);
  }
  if (path === '/metrics') return respond(200, await registry.metrics(), registry.contentType);
  return respond(404, 'There is /metrics, /healthz and /readyz.\n');
}

function listen(server: Server, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) => {
      const isTaken = error.code === 'EADDRINUSE';
      const message = `The monitoring port ${HOST}:${port} ${isTaken ? 'is taken' : `cannot be used (${error.code})`}`;
      const code = isTaken ? 'ADDRESS_IN_USE' : 'PERMISSION';
      reject(new MtError(code, message, 'Choose another --metrics-port.', { cause: error }));
    });
    server.listen(port, HOST, resolve);
  });
}
