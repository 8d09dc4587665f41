// The response to `http://` on the TLS port. It repeats nothing of the request, whose path may be a link's secret and
// whose Host is untrusted. Only the front page is redirected: `curl -f` would take a redirect for the file, and a
// client that followed a redirect would keep sending its password in clear text.

/**
 * Reports whether a connection's first bytes are plain HTTP. A method is in upper case, and a TLS record begins with a
 * byte below 32.
 */
export function isPlainHttp(first: Buffer): boolean {
  return /^[A-Z]/.test(first.toString('latin1', 0, 1));
}

/** Returns the raw HTTP response. @param first the bytes that have arrived. @param url the gateway's URL. */
export function plainHttpResponse(first: Buffer, url: string): string {
  const start = first.toString('latin1', 0, 8);
  const body = `This port needs https:// instead of http://. The gateway's address is ${url}\n`;
  return [
    ...(/^(GET|HEAD) \/ /.test(start) ? ['HTTP/1.1 302 Found', `Location: ${url}/`] : ['HTTP/1.1 400 Bad Request']),
    'Content-Type: text/plain; charset=utf-8',
    `Content-Length: ${Buffer.byteLength(body)}`,
    'Connection: close',
    '',
    start.startsWith('HEAD ') ? '' : body,
  ].join('\r\n');
}
