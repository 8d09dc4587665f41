// Serves GET and HEAD for one version of a file, with ranges and conditions as in RFC 9110. The caller has authorised
// the request, and sets the media type and the headers that keep the content from running.
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Writable } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { type ByteRange, type ByteSink, type FileNode, type FileTree, versionTagOf } from '../content/file-tree.ts';
import { type ErrorCode, MtError } from '../errors.ts';
import { getOrInsert } from '../maps.ts';
import { timeSliced } from '../time-slices.ts';

/** The largest write. TLS encrypts a whole write into new memory, which a slow client would hold for long. */
const WRITE_SIZE_MAX = 256 * 1024;

export const RETRY_AFTER_S = 5;

const STATUS_OF: Partial<Record<ErrorCode, number>> = {
  INVALID_ARGUMENT: 400,
  NOT_LOGGED_IN: 403,
  NOT_MEMBER: 403,
  FORBIDDEN: 403,
  NO_SUCH_GROUP: 404,
  NO_SUCH_FILE: 404,
  NO_SUCH_SNAPSHOT: 404,
  PATH_NOT_FOUND: 410,
  TOO_LARGE: 413,
  INTERNAL: 500,
  DISK_FULL: 507,
};

const HEAD_IS_KNOWN = new MtError('CANCELLED', 'HEAD needs no further bytes');

const transports = new WeakMap<Socket, Socket>();
/** One error serves all responses, because it is also the reason with which each finished one aborts its signal. */
const CLIENT_GONE = new MtError('CANCELLED', 'The client has gone');
const closeControllers = new WeakMap<ServerResponse, AbortController>();

/** Content that can be sent over HTTP with ranges and validators. */
export interface Servable {
  readonly size: number;
  /** The ETag's value. It differs whenever the bytes do. */
  readonly tag: string;
  readonly changedAtMs: number;
  read(range: ByteRange, sink: ByteSink, signal: AbortSignal): Promise<void>;
}

/** Adapts a file of a `FileTree` for sending over HTTP. */
export function servableOf(tree: FileTree, file: FileNode): Servable {
  const read: Servable['read'] = (range, sink, signal) => tree.read(file, range, sink, signal);
  return { size: file.size, tag: versionTagOf(file), changedAtMs: file.changed_at, read };
}

/**
 * Sends a file or a range of it. The status goes out with the first verified bytes, so a file that nobody can supply
 * still gets a proper error. HEAD also reads that far, and so has the same status as GET.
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

  const signal = closeSignal(response);
  const begin = (): void => {
    if (response.headersSent) return;
    signal.throwIfAborted();
    const part = range && { 'content-range': `bytes ${first}-${first + length - 1}/${size}` };
    response.writeHead(range ? 206 : 200, { ...validators, ...part, 'content-length': length });
  };
  const sink: ByteSink = async (bytes) => {
    if (request.method === 'HEAD') throw HEAD_IS_KNOWN;
    begin();
    for (let at = 0; at < bytes.length; at += WRITE_SIZE_MAX) {
      // While the kernel accepts the bytes, Node completes write after write without yielding to the event loop.
      await timeSliced(() => write(response, bytes.subarray(at, at + WRITE_SIZE_MAX)));
    }
  };

  try {
    if (length > 0) await file.read({ first, length }, sink, signal);
  } catch (error) {
    if (error !== HEAD_IS_KNOWN) throw error;
  }
  begin();
  response.end();
}

/**
 * Responds with the error's message. If the response has begun, it resets the connection, so that the client cannot
 * mistake a part for the whole.
 */
export function sendError(response: ServerResponse, error: MtError): void {
  if (response.headersSent) return resetConnection(response);
  const status = STATUS_OF[error.code] ?? 503;
  if (status === 503) response.setHeader('retry-after', RETRY_AFTER_S);
  sendText(response, status, `${error.message}.`);
}

/** Records the TCP socket below a TLS socket, which `resetConnection` needs: Node can reset only the former. */
export function recordTransport(socket: Socket, transport: Socket): void {
  transports.set(socket, transport);
}

/**
 * Aborts a response, with a TCP reset if possible. A reset also discards what the kernel would still deliver to a slow
 * client.
 */
export function resetConnection(response: ServerResponse): void {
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

/** Sends a body with its Content-Length, which Node would omit for HEAD. */
export function sendBody(response: ServerResponse, status: number, type: string, body: string | Buffer): void {
  response.writeHead(status, { 'content-type': type, 'content-length': Buffer.byteLength(body) }).end(body);
}

/** Returns the signal that aborts when the response is finished or cancelled, or the client disconnects. */
export function closeSignal(response: ServerResponse): AbortSignal {
  return closeControllerOf(response).signal;
}

/**
 * Stops the work on a response, by aborting its `closeSignal`. A response that has begun is reset, since its writer may
 * be waiting for the client. Otherwise the connection stays open for an error.
 */
export function cancelResponse(response: ServerResponse, reason: unknown): void {
  closeControllerOf(response).abort(reason);
  if (response.headersSent && !response.writableEnded) resetConnection(response);
}

function closeControllerOf(response: ServerResponse): AbortController {
  return getOrInsert(closeControllers, response, () => {
    const closed = new AbortController();
    if (response.destroyed) closed.abort(CLIENT_GONE);
    else response.once('close', () => closed.abort(CLIENT_GONE));
    return closed;
  });
}

/** Writes the bytes, and resolves when the kernel has accepted them. @throws MtError CANCELLED */
export function write(response: Writable, bytes: Uint8Array | string): Promise<void> {
  return new Promise((resolve, reject) => {
    // Node drops the callback of a write to a socket that is already destroyed.
    const onClose = () => reject(CLIENT_GONE);
    response.once('close', onClose);
    // Without corking, Node encrypts and sends in the next tick, where time slicing cannot account for it.
    response.cork();
    response.write(bytes, (error) => {
      response.off('close', onClose);
      if (error) onClose();
      else resolve();
    });
    response.uncork();
  });
}

/** Formats an HTTP date. It is capped at the year 9999, since members choose modification times. */
export function httpDate(unixMs: number): string {
  return new Date(Math.min(unixMs, Date.UTC(9999, 11, 31))).toUTCString();
}

/**
 * Evaluates a request's preconditions (RFC 9110 §13.2.2), ignoring invalid dates.
 * @returns the status to send, or null to proceed.
 */
export function unmetCondition(headers: IncomingHttpHeaders, etag: string, modifiedMs: number): 304 | 412 | null {
  const { 'if-match': match, 'if-none-match': noneMatch } = headers;
  const names = (header: string, tags: readonly string[]) => header.split(',').some((tag) => tags.includes(tag.trim()));
  if (match === undefined ? modifiedMs > parseHttpDate(headers['if-unmodified-since']) : !names(match, ['*', etag]))
    return 412;
  if (noneMatch !== undefined) return names(noneMatch, ['*', etag, `W/${etag}`]) ? 304 : null;
  // Only the exact date, as in nginx: a new version may have an earlier one.
  return modifiedMs === parseHttpDate(headers['if-modified-since']) ? 304 : null;
}

/** Parses the three date formats of RFC 9110 §5.6.7; asctime's has no zone. @returns NaN for any other text. */
export function parseHttpDate(text = ''): number {
  return /^[A-Z][a-z]+,? .+ \d\d:\d\d:\d\d (GMT|\d{4})$/.test(text)
    ? Date.parse(text.replace(/\d$/, '$& GMT'))
    : Number.NaN;
}

/**
 * Parses a single range (RFC 9110 §14.1.2), whose length is not positive if it is outside the file. Returns null for
 * any other header.
 */
function rangeOf(header: string | undefined, size: number): ByteRange | null {
  const [, from, to] = /^bytes=(\d*)-(\d*)$/i.exec(header ?? '') ?? [];
  if (size === 0 || (!from && !to)) return null;
  const first = from ? Number(from) : Math.max(0, size - Number(to));
  const end = from && to ? Math.min(Number(to) + 1, size) : size;
  return { first, length: end - first };
}
