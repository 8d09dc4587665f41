// The refusals of plain HTTP: on the TLS port, and under `--plain-http` from anybody but a proxy. They repeat nothing
// of the request, whose path may be a link's secret and whose Host is untrusted. Only the TLS port's front page is
// redirected: `curl -f` would take a redirect for the file, and a client that followed a redirect would keep sending
// its password in clear text.
import type { Logger } from 'pino';
import { plainHost } from '../../../codec/ids.ts';
import type { Exchange } from './exchange.ts';

/** A refused address is logged once in each window, so that strangers cannot fill the log. */
export const REFUSAL_LOG = { windowMs: 600_000, addressesMax: 10 } as const;

const PROXY_ADVICE =
  'The proxy sends http:// to a port that needs https://. Start the server or gateway with --plain-http, --trust-proxy and --url, or let the proxy use https://.\n';

/**
 * Reports whether a connection's first bytes are plain HTTP. A method is in upper case, and a TLS record begins with a
 * byte below 32.
 */
export function isPlainHttp(first: Buffer): boolean {
  return /^[A-Z]/.test(first.toString('latin1', 0, 1));
}

/** Returns the raw HTTP response. @param first the bytes that have arrived. @param url the gateway's URL. */
export function plainHttpResponse(first: Buffer, url: string): string {
  const start = first.toString('latin1');
  // A proxy's visitor is at `url` already, so a redirect would loop. Incomplete headers may be a proxy's too.
  const isProxied = /^x-forwarded-proto:[ \t]*https/im.test(start);
  const isRedirected = /^(GET|HEAD) \/ /.test(start) && start.includes('\r\n\r\n') && !isProxied;

  const body = isProxied
    ? PROXY_ADVICE
    : `This port needs https:// instead of http://. The gateway's address is ${url}\n`;
  return [
    ...(isRedirected ? ['HTTP/1.1 302 Found', `Location: ${url}/`] : ['HTTP/1.1 400 Bad Request']),
    'Content-Type: text/plain; charset=utf-8',
    `Content-Length: ${Buffer.byteLength(body)}`,
    'Connection: close',
    '',
    start.startsWith('HEAD ') ? '' : body,
  ].join('\r\n');
}

/** Refuses requests that have bypassed the proxy. It names the caller's address, which `--trust-proxy` may lack. */
export class NonProxyRefuser {
  readonly #log: Logger;
  readonly #logged = new Set<string>();
  #windowEndMs = 0;

  constructor(log: Logger) {
    this.#log = log;
  }

  refuse({ request, response }: Exchange, url: string): void {
    const address = plainHost(request.socket.remoteAddress ?? '');
    this.#logOnce(address, performance.now());
    response.writeHead(403, { 'content-type': 'text/plain; charset=utf-8', connection: 'close' });
    response.end(`This port serves only the proxies of --trust-proxy, and ${address} is not one. Open ${url}\n`);
  }

  #logOnce(address: string, nowMs: number): void {
    if (nowMs >= this.#windowEndMs) {
      this.#logged.clear();
      this.#windowEndMs = nowMs + REFUSAL_LOG.windowMs;
    }
    if (this.#logged.has(address) || this.#logged.size >= REFUSAL_LOG.addressesMax) return;

    this.#logged.add(address);
    this.#log.warn({ address }, 'a request was refused. If this address is your proxy, add it to --trust-proxy');
  }
}
