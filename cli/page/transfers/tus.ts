// Sends one file to a gateway with tus. Each `send` is one attempt, which the queue retries: tus-js-client's own
// retries give up during an outage, and start from the first byte when a HEAD returns 503.

import { withCause } from '../../../codec/causes/causes.ts';
import { RequestError, STOPPED } from '../api/server.ts';
import { randomId, requireReadable } from './dropped.ts';
import { type Progress, type Skip, SMALL_BYTES_MAX, type Task, TEMPORARY } from './queue.ts';

/** The bytes per request: the most that an outage wastes behind a proxy that buffers requests. */
const CHUNK_BYTES = 8 * 2 ** 20;
/** The idle timeout. After a sleep or a change of network, a request may hang without failing. */
const SILENCE_MS_MAX = 45_000;
/**
 * The most restarts from the first byte. Two visitors whose files together exceed a link's quota would displace each
 * other for ever.
 */
const RESTARTS_MAX = 3;
/** The code of a refusal that is no failure. */
const SKIPPED = 'SKIPPED';
const NO_RESPONSE = { code: TEMPORARY, ...withCause('The server does not answer', 'upload_cut') };
const RESUMING = { code: TEMPORARY, message: 'The upload is being resumed' };

type Library = typeof import('tus-js-client');
type Response = import('tus-js-client').HttpResponse;

let library: Promise<Library> | null = null;
let failedUrl: string | undefined;

/**
 * Loads tus-js-client on demand. Chromium caches a failed import, so a retry adds a random query to the URL that the
 * error names.
 */
export function loadTus(): Promise<Library> {
  library ??= (failedUrl ? import(`${failedUrl}?${randomId()}`) : import('tus-js-client')).catch((error: Error) => {
    failedUrl ??= /https?:[^\s?]+\.js/.exec(error.message)?.[0];
    library = null;
    throw new RequestError(NO_RESPONSE);
  });
  return library;
}

export class TusTask implements Task {
  readonly #endpoint: string;
  readonly #file: File;
  readonly #metadata: Record<string, string>;
  #url: string | null = null;
  #attemptCount = 0;
  #restartCount = 0;
  #isAllSent = false;

  constructor(endpoint: string, file: File, metadata: Readonly<Record<string, string>>) {
    this.#endpoint = new URL(endpoint, location.href).href;
    this.#file = file;
    // With `key`, the gateway recognises a creation whose response was lost.
    this.#metadata = { key: randomId(), ...metadata, mtime: (file.lastModified / 1_000).toFixed(3) };
  }

  /** Sets a value for the next creation of the upload. */
  setMetadata(key: string, value: string): void {
    this.#metadata[key] = value;
  }

  async send(progress: Progress): Promise<Skip | undefined> {
    const { Upload } = await loadTus();
    if (progress.signal.aborted) throw new RequestError(STOPPED);
    try {
      await this.#attempt(Upload, progress);
      return undefined;
    } catch (error) {
      if (error instanceof RequestError && error.code === SKIPPED) return { skipped: error.message };
      const isCut = error instanceof RequestError && error.reason === NO_RESPONSE.cause;
      if (isCut && !this.#isAllSent) await requireReadable(this.#file);
      throw error;
    }
  }

  discard(): string | undefined {
    if (this.#isAllSent) return 'It may already have arrived.';
    if (this.#url) fetch(this.#url, { method: 'DELETE', headers: { 'tus-resumable': '1.0.0' } }).catch(() => {});
    this.#url = null;
    return undefined;
  }

  #attempt(Upload: Library['Upload'], { signal, report }: Progress): Promise<void> {
    const { size } = this.#file;
    let resolve: () => void;
    let reject: (error: RequestError) => void;
    const promise = new Promise<void>((...settle) => {
      [resolve, reject] = settle;
    });

    let timer = 0;
    const fail = (error: RequestError): void => {
      void upload.abort();
      reject(error);
    };
    const expectMore = (): void => {
      clearTimeout(timer);
      timer = setTimeout(() => fail(new RequestError(NO_RESPONSE)), SILENCE_MS_MAX);
    };

    // Only in the first attempt, because a browser may hide a refusal that arrives while it is still sending.
    const hasData = this.#attemptCount++ === 0 && size <= SMALL_BYTES_MAX;
    const upload = new Upload(this.#file, {
      endpoint: this.#endpoint,
      uploadUrl: this.#url,
      metadata: this.#metadata,
      chunkSize: CHUNK_BYTES,
      retryDelays: null,
      storeFingerprintForResuming: false,
      uploadDataDuringCreation: hasData,
      onUploadUrlAvailable: () => {
        this.#url = upload.url;
      },
      onProgress: (sentBytes) => {
        expectMore();
        this.#isAllSent = sentBytes === size;
        report(sentBytes, size);
      },
      onAfterResponse: (request, response) => {
        expectMore();
        // A repeated creation may find bytes from before a reload, and tus-js-client would start at 0 regardless.
        const isAhead = response.getStatus() === 201 && !hasData && Number(response.getHeader('upload-offset')) > 0;
        if (isAhead) this.#url = new URL(response.getHeader('location')!, this.#endpoint).href;
        else if (response.getStatus() < 400) return;
        fail(isAhead ? new RequestError(RESUMING) : this.#errorOf(request.getMethod(), response));
        throw new Error('Refused');
      },
      onError: () => fail(new RequestError(NO_RESPONSE)),
      onSuccess: () => resolve(),
    });

    const onStop = () => fail(new RequestError(STOPPED));
    signal.addEventListener('abort', onStop);
    expectMore();
    upload.start();
    return promise.finally(() => {
      clearTimeout(timer);
      signal.removeEventListener('abort', onStop);
    });
  }

  #errorOf(method: string, response: Response): RequestError {
    const status = response.getStatus();
    const [code, sentence] = response.getHeader('upload-error')?.split(' ') ?? [];
    // Without that header, the response is a proxy's.
    const message = sentence
      ? decodeURIComponent(sentence)
      : `The upload was refused on its way to the server (HTTP ${status})`;
    if (response.getHeader('upload-skipped'))
      return new RequestError({ code: SKIPPED, ...withCause(message, 'other') });
    if ([408, 429, 502, 503, 504].includes(status)) {
      const brief = response.getHeader('upload-error-message');
      return new RequestError(brief ? { code: TEMPORARY, message: decodeURIComponent(brief) } : NO_RESPONSE);
    }
    // The next HEAD distinguishes an offset mismatch from a real conflict.
    const again = new RequestError(RESUMING);
    if (method === 'PATCH' && status === 409) return again;
    this.#isAllSent = false;
    if (method !== 'POST' && code === 'NO_SUCH_FILE') {
      this.#url = null;
      if (++this.#restartCount <= RESTARTS_MAX) return again;
    }
    return new RequestError({ code: code ?? 'REFUSED', ...withCause(message, 'other') });
  }
}
