// One request and its response, and how routes read it. Everything in a request is hostile until it has passed one of
// these functions.
import type { IncomingMessage, ServerResponse } from 'node:http';
import * as v from 'valibot';
import { MtError } from '../../../codec/errors.ts';
import { chunksOf } from '../../../codec/http/request-body.ts';
import { cancelResponse } from '../../../codec/http/send-file.ts';
import { countSchema } from '../../../codec/ids.ts';
import { boundMtime } from '../../../codec/mtime.ts';
import { isRetryable } from '../../network/trackers/errors.ts';
import { PublicError } from './errors.ts';
import { BODY_BYTES_MAX, TIMEOUTS } from './limits.ts';

/** One error serves all requests, since a stack trace for each would be a noticeable part of a small one. */
const REQUEST_OVER = new MtError('CANCELLED', 'The request is over');

/** One HTTP request at the gateway and its response. */
export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** The client's address, by which it is throttled. */
  readonly visitor: string;
  /** The proxy reports that it received the request without TLS. */
  readonly isForwardedInClear: boolean;
  /** Aborted when the response is over, the client has gone, or `whileAllowed` was refused. */
  readonly signal: AbortSignal;
  /** The settings of a call to the trackers or to a holder that ends with the request. */
  readonly wait: { readonly signal: AbortSignal; readonly timeoutMs: number };
  /** Returns for how long the client has read none of the pending bytes. */
  stalledMs(): number;
  /** Records that the client has a valid session or link, so that new connections no longer displace its connection. */
  markAuthenticated(): void;
  /** Sends `100 Continue` if the client waits for that. */
  sendContinue(): void;
}

/** A whole number in a query. */
export const numberSchema = v.pipe(v.string(), v.regex(/^\d{1,15}$/), v.transform(Number), countSchema);

/**
 * Checks the request's method, and responds to OPTIONS itself.
 * @param methods the methods that the route supports.
 * @returns whether the caller must still respond.
 * @throws MtError USAGE with the message, for any other method.
 */
export function checkMethod({ request, response }: Exchange, methods: readonly string[], message: string): boolean {
  if (methods.includes(request.method!)) return true;
  response.setHeader('allow', [...methods, 'OPTIONS'].join(', '));
  if (request.method !== 'OPTIONS') throw new PublicError('USAGE', message);
  response.writeHead(204).end();
  return false;
}

/** Returns the request's URL path, without its query and still percent-encoded. */
export function pathOf({ request }: Exchange): string {
  return (request.url ?? '').split('?', 1)[0]!;
}

export function queryOf({ request: { url = '' } }: Exchange): URLSearchParams {
  return new URLSearchParams(url.includes('?') ? url.slice(url.indexOf('?') + 1) : '');
}

export function cookieOf(exchange: Exchange, name: string): string | undefined {
  return cookiesOf(exchange).find((cookie) => cookie.name === name)?.value;
}

/** Returns the request's cookies, in the browser's order. */
export function cookiesOf({ request }: Exchange): { readonly name: string; readonly value: string }[] {
  return (request.headers.cookie ?? '').split(';').map((pair) => {
    const [name = '', ...value] = pair.trim().split('=');
    return { name, value: value.join('=') };
  });
}

/** Sets an HttpOnly, Secure, SameSite=Strict cookie. With a null TTL, it lasts for the browser's session. */
export function setCookie({ response }: Exchange, pair: string, path: string, ttlMs: number | null): void {
  const maxAge = ttlMs === null ? '' : `; Max-Age=${Math.floor(ttlMs / 1_000)}`;
  response.appendHeader('set-cookie', `${pair}; Path=${path}${maxAge}; HttpOnly; Secure; SameSite=Strict`);
}

/** Parses Basic credentials (RFC 7617). Windows and older clients send Latin-1. */
export function basicCredentialsOf({ request }: Exchange): { user: string; password: string } | null {
  const encoded = /^basic +([\w+/]+=*)$/i.exec(request.headers.authorization ?? '')?.[1];
  const bytes = Buffer.from(encoded ?? '', 'base64');
  const text = bytes.toString(bytes.toString().includes('\ufffd') ? 'latin1' : 'utf8');
  const colon = text.indexOf(':');
  return colon < 0 ? null : { user: text.slice(0, colon), password: text.slice(colon + 1) };
}

/** Reports whether the request has a range that does not start at 0. */
export function isResuming({ request }: Exchange): boolean {
  return /^bytes=(?!0-)/i.test(request.headers.range ?? '');
}

/** Returns the body's length, or null if it is not known in advance. */
export function contentLengthOf(exchange: Exchange): number | null {
  const { headers } = exchange.request;
  return headers['transfer-encoding'] === undefined
    ? Number(headers['content-length'] ?? 0)
    : expectedLengthOf(exchange);
}

/**
 * Parses X-Expected-Entity-Length, with which Finder announces the length of a chunked body. Some proxies drop or
 * truncate such a body.
 * @throws MtError INVALID_ARGUMENT
 */
function expectedLengthOf(exchange: Exchange): number | null {
  const isAnnounced = exchange.request.headers['x-expected-entity-length'] !== undefined;
  return isAnnounced ? countIn(exchange, 'X-Expected-Entity-Length') : null;
}

/** Parses a header as a number of bytes. @throws MtError INVALID_ARGUMENT */
export function countIn({ request }: Exchange, header: string): number {
  const text = String(request.headers[header.toLowerCase()]);
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new PublicError('INVALID_ARGUMENT', `${header} must be a number of bytes`);
}

/** Parses a modification time in Unix seconds. @returns Unix ms. @throws MtError INVALID_ARGUMENT */
export function parseMtime(name: string, text: string | string[] | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (/^-?\d{1,11}(\.\d+)?$/.test(String(text))) return boundMtime(Math.round(Number(text) * 1_000));
  throw new PublicError('INVALID_ARGUMENT', `${name} must be a number of seconds since 1970`);
}

/**
 * Refuses a partial (RFC 9110 §14.5) or encoded (§8.4) body, which must not be stored as the file.
 * @throws MtError INVALID_ARGUMENT
 */
export function requireWholeBody({ request: { headers } }: Exchange): void {
  if ((headers['content-encoding'] ?? 'identity').toLowerCase() !== 'identity') {
    throw new PublicError('INVALID_ARGUMENT', 'An upload cannot be encoded', 'Send it without Content-Encoding.');
  }
  if (headers['content-range'] === undefined) return;
  throw new PublicError(
    'INVALID_ARGUMENT',
    'An upload cannot be resumed or sent in parts',
    'Send the whole file, without Content-Range.',
  );
}

/**
 * Yields the request's body. If the caller stops early, the connection stays open for a response.
 * @param signal must abort when the exchange's own signal does.
 * @throws MtError INVALID_ARGUMENT unless the body has the announced length; as `chunksOf`.
 */
export async function* bodyOf(exchange: Exchange, signal: AbortSignal = exchange.signal): AsyncGenerator<Buffer> {
  const { request, sendContinue } = exchange;
  const expectedBytes = expectedLengthOf(exchange);
  let sizeBytes = 0;
  sendContinue();
  for await (const chunk of chunksOf(request, signal)) {
    sizeBytes += chunk.length;
    if (sizeBytes > (expectedBytes ?? Infinity)) break;
    yield chunk;
  }
  if (expectedBytes !== null && sizeBytes !== expectedBytes) {
    const message = `The request does not have the ${expectedBytes} bytes that X-Expected-Entity-Length announces`;
    throw new PublicError('INVALID_ARGUMENT', message, 'Send the file again.');
  }
}

/** Reads a body of at most BODY_BYTES_MAX as text. @throws MtError TOO_LARGE, CANCELLED */
export async function readBody(exchange: Exchange, bytesMax = BODY_BYTES_MAX): Promise<string> {
  const chunks: Buffer[] = [];
  const tooLarge = new MtError('TOO_LARGE', `A request has at most ${bytesMax} bytes`);
  let size = 0;
  if ((contentLengthOf(exchange) ?? 0) > bytesMax) throw tooLarge;
  for await (const chunk of bodyOf(exchange)) {
    size += chunk.length;
    if (size > bytesMax) throw tooLarge;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

/**
 * Reads and validates a JSON body.
 * @throws MtError INVALID_ARGUMENT, which repeats no value, since it may be a password.
 */
export async function readJson<S extends v.GenericSchema>(
  exchange: Exchange,
  schema: S,
  bytesMax = BODY_BYTES_MAX,
): Promise<v.InferOutput<S>> {
  const text = await readBody(exchange, bytesMax);
  let value: unknown;
  try {
    value = JSON.parse(text || '{}');
  } catch {
    throw new MtError('INVALID_ARGUMENT', 'The request is not JSON');
  }
  return validateInput(value, schema);
}

/** Validates a request's input against a schema. @throws MtError INVALID_NAME, INVALID_ARGUMENT */
export function validateInput<S extends v.GenericSchema>(value: unknown, schema: S): v.InferOutput<S> {
  const result = v.safeParse(schema, value, { abortEarly: true });
  if (result.success) return result.output;
  const field = result.issues[0].path?.[0]?.key;
  if (field !== 'path' && field !== 'to')
    throw new MtError('INVALID_ARGUMENT', 'The request is not valid', 'Reload the page.');
  throw new MtError('INVALID_NAME', 'A group cannot have this name', 'Choose a shorter one, without slashes.');
}

/**
 * Runs `work` while repeating `check`. A refusal cancels the whole exchange, which also ends a wait for the client. A
 * retryable failure is not a refusal.
 * @throws the refusal, once `work` has ended and released what it holds. Work that succeeds all the same, such as an
 * upload that was already being published, keeps its result.
 */
export async function whileAllowed<R>(
  exchange: Exchange,
  check: (signal: AbortSignal) => Promise<unknown>,
  work: (signal: AbortSignal) => Promise<R>,
): Promise<R> {
  const over = new AbortController();
  const signal = AbortSignal.any([exchange.signal, over.signal]);
  let refusal: unknown;
  const recheck = async (): Promise<void> => {
    if (signal.aborted) return;
    await check(signal).catch((error: unknown) => {
      if (signal.aborted || isRetryable(error)) return;
      refusal = error;
      cancelResponse(exchange.response, error);
    });
    if (!signal.aborted) timer = setTimeout(recheck, TIMEOUTS.recheckMs);
  };

  let timer = setTimeout(recheck, TIMEOUTS.recheckMs);
  try {
    return await work(signal);
  } catch (error) {
    throw refusal ?? error;
  } finally {
    clearTimeout(timer);
    over.abort(REQUEST_OVER);
  }
}
