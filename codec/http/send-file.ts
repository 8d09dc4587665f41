// Answers GET and HEAD for one version of a file, with ranges and conditions as in RFC 9110. The caller has authorised the request, and
// sets the media type and the headers that keep the content from running.
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Writable } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { type ByteRange, type ByteSink, type FileNode, type FileTree, versionTagOf } from '../content/file-tree.ts';
import { type ErrorCode, MtError } from '../errors.ts';
import { timeSliced } from '../time-slices.ts';

/** TLS encrypts a whole write into new memory, which a slow client would hold for long. */
const WRITE_SIZE_MAX = 256 * 1024;

export const RETRY_AFTER_S = 5;

const STATUS_OF: Partial<Record<ErrorCode, number>> = {
  INVALID_ARGUMENT: 400,
  NOT_LOGGED_IN: 403,
  NOT_MEMBER: 403,
  FORBIDDEN: 403,
  NO_SUCH_GROUP: 404,
  NO_SUCH_FILE: 404,
  PATH_NOT_FOUND: 410,
  TOO_LARGE: 413,
  INTERNAL: 500,
  DISK_FULL: 507,
};

const HEAD_IS_KNOWN = new MtError('CANCELLED', 'HEAD needs no further bytes');

const transports = new WeakMap<Socket, Socket>();

export interface Servable {
  readonly size: number;
  /** Differs whenever the bytes do. */
  readonly tag: string;
  readonly changedAtMs: number;
  read(range: ByteRange, sink: ByteSink, signal: AbortSignal): Promise<void>;
}

export function servableOf(tree: FileTree, file: FileNode): Servable {
  const read: Servable['read'] = (range, sink, signal) => tree.read(file, range, sink, signal);
  return { size: file.size, tag: versionTagOf(file), changedAtMs: file.changed_at, read };
}

/**
 * The status is sent with the first verified bytes, so a file that nobody can supply still gets a proper error. HEAD reads up to
 * there too, and so has the same status as GET.
 * @throws what the read throws. Pass it to `sendError`.
 */
export async function sendFile(request: IncomingMessage, response: ServerResponse, file: Servable): Promise<void> {
  const { headers } = request;
  const { size } = file;
  const etag = `"${file.tag}"`;
  // §8.8.2.1: never a date in the future.
  const modified = httpDate(Math.min(file.changedAtMs, Date.now()));
  const validators = { etag, 'last-modified': modified, 'accept-ranges': 'bytes' };
  const unmet = unmetCondition(headers, etag, Date.parse(modified));
  if (unmet !== null) return void response.writeHead(unmet, validators).end();
  // A date in If-Range never matches: two versions may have the same modification time.
  const range = (headers['if-range'] ?? etag) === etag ? rangeOf(headers.range, size) : null;
  if (range && range.length <= 0) return void response.writeHead(416, { 'content-range': `bytes */${size}` }).end();
  const { first, length } = range ?? { first: 0, length: size };
  const begin = (): void => {
    if (response.headersSent) return;
    const part = range && { 'content-range': `bytes ${first}-${first + length - 1}/${size}` };
    response.writeHead(range ? 206 : 200, { ...validators, ...part, 'content-length': length });
  };
  const sink: ByteSink = async (bytes) => {
    if (request.method === 'HEAD') throw HEAD_IS_KNOWN;
    begin();
    for (let at = 0; at < bytes.length; at += WRITE_SIZE_MAX) {
      // While the kernel takes the bytes, Node completes one write after another within a single turn.
      await timeSliced(() => write(response, bytes.subarray(at, at + WRITE_SIZE_MAX)));
    }
  };
  try {
    if (length > 0) await file.read({ first, length }, sink, closeSignal(response));
  } catch (error) {
    if (error !== HEAD_IS_KNOWN) throw error;
  }
  begin();
  response.end();
}

/** Answers with the error's sentence. If the answer has begun, it cuts the connection, so that the client cannot take a part for the whole. */
export function sendError(response: ServerResponse, error: MtError): void {
  if (response.headersSent) return cutConnection(response);
  const status = STATUS_OF[error.code] ?? 503;
  if (status === 503) response.setHeader('retry-after', RETRY_AFTER_S);
  sendText(response, status, `${error.message}.`);
}

/** Lets `cutConnection` reset a TLS connection, which Node can do only through the TCP socket below it. */
export function noteTransport(socket: Socket, transport: Socket): void {
  transports.set(socket, transport);
}

/** A reset also discards what the kernel would still deliver to a slow client. */
export function cutConnection(response: ServerResponse): void {
  const transport = response.socket && (transports.get(response.socket) ?? response.socket);
  const isTcp = transport?.remotePort !== undefined && !(transport instanceof TLSSocket);
  if (isTcp && !transport.destroyed) transport.resetAndDestroy();
  else response.destroy();
}

export function sendText(response: ServerResponse, status: number, sentence: string): void {
  response.removeHeader('content-disposition');
  response.setHeader('x-content-type-options', 'nosniff');
  sendBody(response, status, 'text/plain; charset=utf-8', `${sentence}\n`);
}

/** With its length, which Node would leave out for HEAD. */
export function sendBody(response: ServerResponse, status: number, type: string, body: string): void {
  response.writeHead(status, { 'content-type': type, 'content-length': Buffer.byteLength(body) }).end(body);
}

/** Aborted when the response is over, or the client has gone. */
export function closeSignal(response: ServerResponse): AbortSignal {
  const closed = new AbortController();
  if (response.destroyed) closed.abort(clientGone());
  else response.once('close', () => closed.abort(clientGone()));
  return closed.signal;
}

/** Resolves when the kernel has taken the bytes. @throws MtError CANCELLED */
export function write(response: Writable, bytes: Uint8Array | string): Promise<void> {
  return new Promise((resolve, reject) => {
    // Node drops the callback of a write to a socket that is already destroyed.
    const onClose = () => reject(clientGone());
    response.once('close', onClose);
    // Otherwise Node encrypts and sends in the next tick, after all writers have found time left in the turn.
    response.cork();
    response.write(bytes, (error) => {
      response.off('close', onClose);
      if (error) onClose();
      else resolve();
    });
    response.uncork();
  });
}

/** Members choose modification times, and HTTP's years have four digits. */
export function httpDate(unixMs: number): string {
  return new Date(Math.min(unixMs, Date.UTC(9999, 11, 31))).toUTCString();
}

function clientGone(): MtError {
  return new MtError('CANCELLED', 'The client has gone');
}

/** RFC 9110 §13.2.2. An invalid date is ignored. */
export function unmetCondition(headers: IncomingHttpHeaders, etag: string, modifiedMs: number): 304 | 412 | null {
  const { 'if-match': match, 'if-none-match': noneMatch } = headers;
  const names = (header: string, tags: readonly string[]) => header.split(',').some((tag) => tags.includes(tag.trim()));
  if (match === undefined ? modifiedMs > parseHttpDate(headers['if-unmodified-since']) : !names(match, ['*', etag]))
    return 412;
  if (noneMatch !== undefined) return names(noneMatch, ['*', etag, `W/${etag}`]) ? 304 : null;
  // Only the exact date, as in nginx: a new version may have an earlier one.
  return modifiedMs === parseHttpDate(headers['if-modified-since']) ? 304 : null;
}

/** The three forms of §5.6.7, of which asctime's names no zone. @returns NaN for any other text. */
export function parseHttpDate(text = ''): number {
  return /^[A-Z][a-z]+,? .+ \d\d:\d\d:\d\d (GMT|\d{4})$/.test(text)
    ? Date.parse(text.replace(/\d$/, '$& GMT'))
    : Number.NaN;
}

/** One range of RFC 9110 §14.1.2; its length is not positive if it is outside the file. Any other header is ignored. */
function rangeOf(header: string | undefined, size: number): ByteRange | null {
  const [, from, to] = /^bytes=(\d*)-(\d*)$/i.exec(header ?? '') ?? [];
  if (size === 0 || (!from && !to)) return null;
  const first = from ? Number(from) : Math.max(0, size - Number(to));
  const end = from && to ? Math.min(Number(to) + 1, size) : size;
  return { first, length: end - first };
}
