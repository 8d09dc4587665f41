// The S3 requests that the store needs, in path style, signed by aws4. It uses only the endpoint and the keys that it
// is given, and follows no redirect. Bodies are buffers, so a request can be repeated.
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { unescape as percentDecode } from 'node:querystring';
import { setTimeout as sleep } from 'node:timers/promises';
import aws4 from 'aws4';
import { type BucketAccess, bucketUrlOf } from '../../../codec/control/bucket.ts';
import type { ProxyVariables } from '../../../codec/control/proxy-api.ts';
import { orNull } from '../../../codec/or-null.ts';
import { addressOf, proxyFor, proxyVariablesOf } from '../../../codec/system/network/proxy.ts';
import { MINUTE_MS } from '../../../codec/time.ts';
import { timerDelayMs } from '../../base/system/ticks.ts';
import { LOGIN_REFUSED } from '../../network/trackers/proxy.ts';
import { REQUESTS_MAX, RequestWindow } from './request-window.ts';
import {
  type Attempted,
  connectionError,
  isTransient,
  type ListingPage,
  missing,
  readListing,
  readXml,
  responseError,
  type S3Response,
  SilenceError,
  slowListingError,
} from './s3-responses.ts';
import { BucketError, isBucketError, type ListedObject, nullOnKinds, type ObjectStorage } from './storage.ts';

const ATTEMPTS_MAX = 5;
/** More than an object with its trailer, or a page of a listing. */
const RESPONSE_SIZE_MAX = 9 * 2 ** 20;
/** Ends a response that trickles. An object takes this long at 14 KB/s. */
const REQUEST_MS_MAX = 10 * MINUTE_MS;
/** A listing may stay silent this many times as long as other requests, while the provider skips delete markers. */
const SLOW_LISTING_FACTOR = 9;
const LIST_ACTION = 's3:ListBucket';
/** Over TLS, Node sees progress only when a write ends, so one large write on a slow line would look like silence. */
const WRITE_SIZE_MAX = 64 * 1024;

export type S3Access = Omit<BucketAccess, 'key'>;

export interface S3Options {
  /** By default, those of `access` or else of the environment. As in curl, an `http` address uses no proxy. */
  readonly proxy?: ProxyVariables;
  /** How long a connection may be silent. */
  readonly silenceMs?: number;
  /** The shortest first pause; each is twice the last. They add up to over 1 s, as R2 needs between writes of a key. */
  readonly backoffMs?: number;
}

interface S3Request<T> {
  readonly method: 'GET' | 'PUT' | 'DELETE';
  readonly action: string;
  readonly path: string;
  readonly headers?: http.OutgoingHttpHeaders;
  readonly body?: Buffer;
  /** Waits longer for the response. */
  readonly isPatient?: boolean;
  readonly onUnanswered?: (() => void) | undefined;
  /** Returns null unless the response is the expected one. */
  read(response: S3Response): T | null;
}

export class S3Client implements ObjectStorage {
  readonly #access: S3Access;
  readonly #url: URL;
  readonly #bucket: string;
  /** Empty, or ends in `/`. */
  readonly #prefix: string;
  readonly #agent: http.Agent;
  readonly #silenceMs: number;
  readonly #backoffMs: number;
  readonly #window = new RequestWindow();
  /** The bucket's time minus performance.now(). Signing by it keeps a request valid while this clock is wrong. */
  #clockOffsetMs = Date.now() - performance.now();
  /** A refused password is not sent again, because a few failed logins lock a domain account. */
  #isProxyRefused = false;
  #receivedBytes = 0;
  /** A listing has needed the longer wait, so the next ones get it at once. */
  #hasSlowListings = false;

  /** @throws BucketError if the proxy or the authority's file cannot be used. */
  constructor(access: S3Access, { proxy, silenceMs = 20_000, backoffMs = timerDelayMs(150) }: S3Options = {}) {
    this.#access = access;
    this.#url = bucketUrlOf(access.address);
    const [bucket, ...prefix] = this.#url.pathname.split('/').filter(Boolean);
    this.#bucket = bucket!;
    this.#prefix = prefix.map((name) => `${percentDecode(name)}/`).join('');
    this.#agent = agentFor(this.#url, access.ca_file, proxy ?? proxyVariablesOf(access));
    this.#silenceMs = silenceMs;
    this.#backoffMs = backoffMs;
  }

  /** How far this computer's clock is ahead of the bucket's, as of the last response. */
  get clockAheadMs(): number {
    return Date.now() - performance.now() - this.#clockOffsetMs;
  }

  receivedBytes(): number {
    return this.#receivedBytes;
  }

  async put(key: string, body: Buffer, signal?: AbortSignal, onUnanswered?: () => void): Promise<void> {
    const headers = {
      'Content-Length': body.length,
      'Content-MD5': hash('md5', body, 'base64'),
      'Content-Type': 'application/octet-stream',
    };
    const read = (response: S3Response) =>
      (response.status === 200 && isAboutObject(response) && !isTransient(response)) || null;
    await this.#request(
      { method: 'PUT', action: 's3:PutObject', path: this.#pathOf(key), headers, body, read, onUnanswered },
      signal,
    );
  }

  async get(key: string, start = 0, end?: number, signal?: AbortSignal): Promise<Buffer> {
    const isWhole = start === 0 && end === undefined;
    const headers = isWhole ? {} : { Range: `bytes=${start}-${end === undefined ? '' : end - 1}` };
    const read = (response: S3Response): Buffer | null => {
      const { status, headers: received, body } = response;
      if (status === 416) return Buffer.alloc(0);
      if (!isAboutObject(response)) return null;
      // `rclone serve s3` answers a range with 200, and marks it only by the header.
      const range = received['content-range'];
      if (status === 200 && range === undefined) return body.subarray(start, end);
      return (status === 200 || status === 206) && range?.startsWith(`bytes ${start}-`) ? body : null;
    };
    const path = this.#pathOf(key);
    try {
      return await this.#request({ method: 'GET', action: 's3:GetObject', path, headers, read }, signal);
    } catch (error) {
      // Ceph answers 403 for an absent object, if a bucket policy gives the access.
      throw isBucketError(error, 'permission') && (await this.#isUnlisted(key, signal)) ? missing() : error;
    }
  }

  async delete(key: string, signal?: AbortSignal): Promise<void> {
    const read = ({ status, body }: S3Response) => ((status === 204 || status === 200) && body.length === 0) || null;
    const request = { method: 'DELETE', action: 's3:DeleteObject', path: this.#pathOf(key), read } as const;
    await this.#request(request, signal).catch(nullOnKinds('missing'));
  }

  async *list(prefix: string, signal?: AbortSignal, after = ''): AsyncGenerator<ListedObject, undefined> {
    const parameters = { prefix: this.#prefix + prefix, ...(after && { 'start-after': this.#prefix + after }) };
    for await (const { objects } of this.#pages(parameters, signal)) {
      for (const object of objects) {
        const key = object.key.slice(this.#prefix.length);
        if (object.key.startsWith(parameters.prefix) && key > after) yield { ...object, key };
      }
    }
  }

  async directories(signal?: AbortSignal, parent = ''): Promise<string[]> {
    const prefix = this.#prefix + parent;
    const names = new Set<string>();
    for await (const { prefixes } of this.#pages({ prefix, delimiter: '/' }, signal))
      for (const name of prefixes) names.add(name.slice(prefix.length, -1));
    return [...names];
  }

  /** Reports whether the bucket keeps deleted objects as versions; null if it does not say, or the key may not ask. */
  async isVersioned(signal?: AbortSignal): Promise<boolean | null> {
    const path = `/${this.#bucket}?versioning=`;
    const read = (response: S3Response) =>
      isTransient(response) ? null : { fields: readXml(response.body, 'VersioningConfiguration')?.fields };
    const { fields } = await this.#request({ method: 'GET', action: 's3:GetBucketVersioning', path, read }, signal);
    return fields ? fields.get('Status') === 'Enabled' : null;
  }

  /** Closes the connections. Abort the running requests first, or they connect again. */
  close(): void {
    this.#agent.destroy();
  }

  async #isUnlisted(key: string, signal?: AbortSignal): Promise<boolean> {
    const prefix = this.#prefix + key;
    const listing = await this.#pages({ prefix, 'max-keys': '1' }, signal)
      .next()
      .catch(() => null);
    const page = listing?.value;
    return page !== undefined && (page.objects.length > 0 ? page.objects[0]!.key !== prefix : page.token === null);
  }

  #pathOf(key: string): string {
    return `/${this.#bucket}/${(this.#prefix + key).split('/').map(uriEncode).join('/')}`;
  }

  async *#pages(parameters: Record<string, string>, signal?: AbortSignal): AsyncGenerator<ListingPage, undefined> {
    const query = new URLSearchParams({ 'list-type': '2', 'max-keys': '1000', ...parameters });
    const tokens = new Set<string | null>();
    const read = ({ status, body }: S3Response): ListingPage | null => {
      const page = status === 200 ? readListing(body) : null;
      return page && !tokens.has(page.token) ? page : null;
    };
    for (;;) {
      const path = `/${this.#bucket}?${query}`;
      const page = await this.#request({ method: 'GET', action: LIST_ACTION, path, read }, signal);
      yield page;
      if (page.token === null) return;
      tokens.add(page.token);
      query.set('continuation-token', page.token);
    }
  }

  async #request<T>(request: S3Request<T>, signal?: AbortSignal): Promise<T> {
    // The first silence is more likely a dead connection, which a short wait replaces sooner.
    const isListing = request.action === LIST_ACTION;
    let isPatient = isListing && this.#hasSlowListings;
    for (let attempt = 1; ; attempt++) {
      const offsetMs = this.#clockOffsetMs;
      const beganMs = performance.now();
      try {
        const result = await this.#attempt({ ...request, isPatient }, signal);
        if (isPatient && performance.now() - beganMs > this.#silenceMs) this.#hasSlowListings = true;
        return result;
      } catch (error) {
        if (isListing && error instanceof SilenceError) {
          if (isPatient) throw slowListingError(this.#url.host, SLOW_LISTING_FACTOR * this.#silenceMs);
          isPatient = true;
          continue;
        }
        if (isBucketError(error) && error.isUnanswered) request.onUnanswered?.();
        // A second DELETE could succeed while the first is still on its way, and the caller must know of the first.
        if (!isBucketError(error) || (request.method === 'DELETE' && error.isUnanswered)) throw error;
        signal?.throwIfAborted();
        // Servers refuse a wrong time with various codes.
        const wasClockWrong = Math.abs(this.#clockOffsetMs - offsetMs) > MINUTE_MS;
        if (attempt >= ATTEMPTS_MAX || !(error.kind === 'unavailable' || wasClockWrong)) throw error;
      }
      await sleep((1 + Math.random()) * this.#backoffMs * 2 ** (attempt - 1), null, { signal }).catch(() => {});
    }
  }

  async #attempt<T>(request: S3Request<T>, signal?: AbortSignal): Promise<T> {
    const { host } = this.#url;
    const attempted: Attempted = { host, bucket: this.#bucket, region: this.#access.region, action: request.action };
    const release = await this.#window.acquire(signal);
    let response: S3Response | undefined;
    try {
      if (!this.#isProxyRefused) response = await this.#send(request, signal);
    } catch (error) {
      this.#isProxyRefused ||= (error as { statusCode?: number }).statusCode === LOGIN_REFUSED;
      if (!this.#isProxyRefused) throw connectionError(error as NodeJS.ErrnoException, attempted);
    } finally {
      release(response?.status === 503 || response?.status === 429);
    }
    if (!response) throw unusableProxy('has a user name or password that the proxy refuses');

    const result = request.read(response);
    if (result === null) throw responseError(response, attempted);
    return result;
  }

  /** Signs at the moment of sending, since a request may have waited for long. */
  #send({ method, path, headers, body, isPatient }: S3Request<unknown>, signal?: AbortSignal): Promise<S3Response> {
    const { region, access_key_id: accessKeyId, secret_access_key: secretAccessKey, session_token } = this.#access;
    const date = new Date(performance.now() + this.#clockOffsetMs).toISOString().replaceAll(/[-:]|\.\d+/g, '');
    // The signature covers Content-MD5, which covers the body.
    const unsigned = { ...headers, 'X-Amz-Date': date, 'X-Amz-Content-Sha256': 'UNSIGNED-PAYLOAD' };
    const signed = aws4.sign(
      { method, host: this.#url.host, path, headers: unsigned, service: 's3', region },
      { accessKeyId, secretAccessKey, ...(session_token && { sessionToken: session_token }) },
    );

    const { promise, resolve, reject } = Promise.withResolvers<S3Response>();
    const request = (this.#url.protocol === 'https:' ? https : http).request({
      ...addressOf(this.#url),
      method,
      path: signed.path,
      headers: { ...signed.headers, 'User-Agent': 'mini-torrent' },
      agent: this.#agent,
      timeout: this.#silenceMs,
      signal,
    });
    const fail = (code: string): void => {
      reject(Object.assign(new Error(code), { code, isAwaited: request.writableFinished }));
      request.destroy();
    };
    const deadline = setTimeout(fail, REQUEST_MS_MAX, 'ETIMEDOUT');
    request.on('error', reject).on('timeout', () => fail('ETIMEDOUT'));
    if (isPatient) request.on('finish', () => request.setTimeout(SLOW_LISTING_FACTOR * this.#silenceMs));
    request.on('response', (response) => {
      const bucketNowMs = Date.parse(response.headers.date ?? '');
      if (Number.isFinite(bucketNowMs)) this.#clockOffsetMs = bucketNowMs - performance.now();
      const parts: Buffer[] = [];
      let size = 0;
      response.on('error', reject).on('data', (part: Buffer) => {
        size += part.length;
        if (response.statusCode! < 300 && !path.includes('?')) this.#receivedBytes += part.length;
        if (size > RESPONSE_SIZE_MAX) fail('EMSGSIZE');
        else parts.push(part);
      });
      response.on('end', () => {
        resolve({ status: response.statusCode!, headers: response.headers, body: Buffer.concat(parts) });
        // A refusal may come before the body is sent.
        if (!request.writableFinished) request.destroy();
      });
    });
    writeBody(request, body);
    return promise.finally(() => clearTimeout(deadline));
  }
}

function writeBody(request: http.ClientRequest, body: Buffer | undefined): void {
  if (body === undefined || body.length <= WRITE_SIZE_MAX) return void request.end(body);
  request.write(body.subarray(0, WRITE_SIZE_MAX), (error) => {
    if (!error) writeBody(request, body.subarray(WRITE_SIZE_MAX));
  });
}

/** Escapes as the signature does (RFC 3986), since Garage checks it against the path as it was sent. */
function uriEncode(name: string): string {
  return encodeURIComponent(name).replaceAll(/[!'()*]/g, (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`);
}

/** Tells an S3 server's success from that of a web server in its place, such as a maintenance page. */
function isAboutObject({ headers }: S3Response): boolean {
  return headers.etag !== undefined && !headers['content-type']?.startsWith('text/html');
}

function agentFor(url: URL, caFile: string | undefined, variables: ProxyVariables): http.Agent {
  const options = { keepAlive: true, maxFreeSockets: REQUESTS_MAX };
  if (url.protocol === 'http:') return new http.Agent(options);

  const proxy = proxyFor(addressOf(url), variables);
  if (proxy && 'why' in proxy) throw unusableProxy(proxy.why);
  const ca = caFile === undefined ? undefined : orNull(() => readFileSync(caFile));
  if (ca === null) throw new BucketError('certificate', `The authority's certificate ${caFile} cannot be read`);
  return new https.Agent({ ...options, ca, ...(proxy && { proxyEnv: { HTTPS_PROXY: proxy.href } }) });
}

function unusableProxy(why: string): BucketError {
  const advice = 'Correct HTTPS_PROXY, and start the server again.';
  return new BucketError('refused', `The bucket cannot be reached, because the proxy setting ${why}`, { advice });
}
