// What the store needs from a bucket, and how that fails. The S3 client implements it.
import { type ErrorCode, MtError } from '../../../codec/errors.ts';

export interface ListedObject {
  readonly key: string;
  readonly size: number;
  /** When it was written, in Unix ms by the bucket's clock. */
  readonly writtenAtMs: number;
}

/** Keys are relative to the store's prefix. Each method throws BucketError, or the reason of its signal. */
export interface ObjectStorage {
  /** Returns how many bytes of objects have arrived so far, including those of unfinished reads. */
  receivedBytes?(): number;
  /**
   * Resolves once the bucket has acknowledged the whole object.
   * @param onUnanswered is called for each attempt that may still take effect, even if a later one succeeds.
   */
  put(key: string, body: Buffer, signal?: AbortSignal, onUnanswered?: () => void): Promise<void>;
  /** Reads the part of a range that exists, which may be empty. @param end exclusive; absent: the object's end. */
  get(key: string, start?: number, end?: number, signal?: AbortSignal): Promise<Buffer>;
  /**
   * Succeeds also if the object is absent. Unless it throws a BucketError that `isUnanswered`, no request of this call
   * can take effect later. That holds for an aborted call too.
   */
  delete(key: string, signal?: AbortSignal): Promise<void>;
  /** Lists in the order of the keys, from the first that follows `after`. A listing may omit an object that exists. */
  list(prefix: string, signal?: AbortSignal, after?: string): AsyncIterable<ListedObject>;
  /** Lists the distinct components that follow `parent`, which is empty or ends in `/`, and precede another `/`. */
  directories(signal?: AbortSignal, parent?: string): Promise<string[]>;
}

const CODE_OF = {
  /** `NoSuchKey`, or a 403 for an object that a listing lacks. A missing bucket does not mean that it is gone. */
  missing: 'INTEGRITY',
  /** An object did not decrypt, twice in a row. */
  damaged: 'INTEGRITY',
  /** An object is refused while `owner` can be read, as in an archive class. */
  unreadable: 'FORBIDDEN',
  /** The bytes that were offered for an upload do not match their manifest. */
  source: 'INTEGRITY',
  /** `owner` does not decrypt with the store's key. */
  store_key: 'BAD_CREDENTIALS',
  later_format: 'NEEDS_ATTENTION',
  access_key: 'BAD_CREDENTIALS',
  secret: 'BAD_CREDENTIALS',
  permission: 'FORBIDDEN',
  region: 'INVALID_ARGUMENT',
  bucket: 'INVALID_ARGUMENT',
  /** The host does not exist, or does not speak S3. */
  address: 'INVALID_ARGUMENT',
  certificate: 'NEEDS_ATTENTION',
  clock: 'NEEDS_ATTENTION',
  /** Any other refusal, such as a quota. */
  refused: 'NEEDS_ATTENTION',
  /** No connection, no response, or a failure of the provider. */
  unavailable: 'TIMEOUT',
} as const satisfies Record<string, ErrorCode>;

export type BucketErrorKind = keyof typeof CODE_OF;

/** Its message is for the operator, and has no secret and no file name. */
export class BucketError extends MtError {
  readonly kind: BucketErrorKind;
  /** The request may have reached the bucket, and may still take effect. */
  readonly isUnanswered: boolean;

  constructor(kind: BucketErrorKind, message: string, options: { advice?: string; isUnanswered?: boolean } = {}) {
    super(CODE_OF[kind], message, options.advice);
    this.kind = kind;
    this.isUnanswered = options.isUnanswered ?? false;
  }
}

export function isBucketError(error: unknown, ...kinds: BucketErrorKind[]): error is BucketError {
  return error instanceof BucketError && (kinds.length === 0 || kinds.includes(error.kind));
}

/** Returns a `catch` handler that maps these kinds of error to null, and rethrows the rest. */
export function nullOnKinds(...kinds: BucketErrorKind[]): (error: unknown) => null {
  return (error) => {
    if (isBucketError(error, ...kinds)) return null;
    throw error;
  };
}

/** Reports whether a failed request may still take effect. */
export function mayStillArrive(error: unknown): boolean {
  return !isBucketError(error) || error.isUnanswered;
}

/** Reports whether an error shows that the bucket has lost an object of a content. No other error does. */
export function isLoss(error: unknown): boolean {
  return isBucketError(error, 'missing', 'damaged');
}

/** Reports whether an error shows that the bucket has lost an object, or refuses to send just that one. */
export function isUnusable(error: unknown): boolean {
  return isLoss(error) || isBucketError(error, 'unreadable');
}

/** A `catch` handler that maps an object which is lost or refused to null, and rethrows the rest. */
export function nullIfUnusable(error: unknown): null {
  if (isUnusable(error)) return null;
  throw error;
}
