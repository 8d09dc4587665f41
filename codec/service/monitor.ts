// Serves /metrics for Prometheus, /healthz (the process lives) and /readyz (it can serve) if the user wants that:
// on loopback, or on MT_METRICS_HOST. Shows numbers only, never the name of a user, group or file.
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { type AddressInfo, isIP } from 'node:net';
import type { Registry } from '@prometheus-io/client';
import { isLoopback } from '../auth/tracker-info.ts';
import { MtError } from '../errors.ts';
import { type Address, formatAddress, printable } from '../ids.ts';

const HOST_DEFAULT = '127.0.0.1';
const PORT_MAX = 65_535;
/** Enough for a scraper or two, and a person. */
const CONNECTIONS_MAX = 16;
const REQUEST_MS_MAX = 5_000;

/** The configuration of the server for /metrics, /healthz and /readyz. */
export interface MonitorOptions {
  /** 0 for any free port. */
  readonly port: number;
  readonly registry: Registry;
  /** Returns why the program cannot serve, or null if it is ready. */
  readonly whyNotReady: () => string | null;
}

/** A running HTTP server for /metrics, /healthz and /readyz. */
export interface Monitor {
  readonly host: string;
  readonly port: number;
  close(): Promise<void>;
}

/** Starts the monitoring server. @throws MtError ADDRESS_IN_USE, PERMISSION, INVALID_ARGUMENT */
export async function startMonitor(options: MonitorOptions): Promise<Monitor> {
  const host = metricsHost(process.env);
  // Imported lazily, because the module also loads WebSocket and all of undici (4 MB).
  const { createServer } = await import('node:http');
  const server = createServer(
    { requestTimeout: REQUEST_MS_MAX, headersTimeout: REQUEST_MS_MAX },
    (request, response) => {
      void handleRequest({ ...options, host }, request, response);
    },
  );
  server.maxConnections = CONNECTIONS_MAX;
  await listen(server, { host, port: options.port });
  return {
    host,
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

function metricsHost(env: NodeJS.ProcessEnv): string {
  const host = env.MT_METRICS_HOST || HOST_DEFAULT;
  if (isIP(host) !== 0) return host;
  const message = `MT_METRICS_HOST takes an IP address, not "${printable(host)}"`;
  throw new MtError('INVALID_ARGUMENT', message, 'For every address: MT_METRICS_HOST=0.0.0.0');
}

async function handleRequest(
  { registry, whyNotReady, host }: MonitorOptions & { readonly host: string },
  request: IncomingMessage,
  response: ServerResponse,
) {
  const respond = (status: number, text: string, type = 'text/plain; charset=utf-8') => {
    response.writeHead(status, { 'content-type': type, 'cache-control': 'no-store' });
    response.end(request.method === 'HEAD' ? undefined : text);
  };
  // Checking the Host header defeats DNS rebinding. Off loopback, scrapers use names that this program cannot know.
  const requestedHost = (request.headers.host ?? '').replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1');
  if (isLoopback(host) && !isLoopback(requestedHost)) return respond(403, 'loopback only\n');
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

function listen(server: Server, address: Address): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) => {
      const isTaken = error.code === 'EADDRINUSE';
      const message = `The monitoring port ${formatAddress(address)} ${isTaken ? 'is taken' : `cannot be used (${error.code})`}`;
      const code = isTaken ? 'ADDRESS_IN_USE' : 'PERMISSION';
      const setting = error.code === 'EADDRNOTAVAIL' ? 'MT_METRICS_HOST' : '--metrics-port';
      reject(new MtError(code, message, `Choose another ${setting}.`, { cause: error }));
    });
    server.listen(address.port, address.host, resolve);
  });
}
