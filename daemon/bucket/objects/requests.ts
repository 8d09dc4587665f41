// The ways of reading and deleting objects that both formats share.
import { forEachConcurrently } from '../../base/system/concurrently.ts';
import { damaged } from './format.ts';
import { BucketError, isBucketError, type ObjectStorage } from './storage.ts';

export const OWNER_KEY = 'owner';
/** For requests without a large body. */
export const REQUESTS_AT_ONCE = 16;

/** Reads and opens a range of an object. Damage counts only the second time, since it may have happened on the way. */
export async function getAndOpen<T>(
  storage: ObjectStorage,
  { key, start = 0, end }: { key: string; start?: number; end?: number },
  open: (sealed: Buffer) => T | Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  const read = (): Promise<Buffer> => storage.get(key, start, end, signal);
  const requireOwnRefusal = async (error: unknown): Promise<void> => {
    if (!isBucketError(error, 'permission', 'refused')) throw error;
    await storage.get(OWNER_KEY, 0, undefined, signal).catch(() => Promise.reject(error));
  };
  const sealed = await read().catch(async (first: unknown) => {
    // So does a refusal, since the whole bucket may have just recovered.
    await requireOwnRefusal(first);
    return await read().catch(async (second: unknown) => {
      await requireOwnRefusal(second);
      throw unreadable();
    });
  });
  try {
    return await open(sealed);
  } catch {
    return await open(await read());
  }
}

/** Reads an object's last byte and one beyond. @throws BucketError `damaged` if it has another size. */
export function requireSize(storage: ObjectStorage, key: string, size: number, signal?: AbortSignal): Promise<void> {
  const expectOneByte = (sealed: Buffer): void => {
    if (sealed.length !== 1) throw damaged();
  };
  return getAndOpen(storage, { key, start: size - 1, end: size + 1 }, expectOneByte, signal);
}

/** Deletes objects, a few at a time. @throws BucketError, which `isUnanswered` if any of the requests was. */
export async function deleteEach<T>(objects: Iterable<T>, remove: (object: T) => Promise<void>): Promise<void> {
  let unanswered: BucketError | undefined;
  const attempt = (object: T): Promise<void> =>
    remove(object).catch((error: unknown) => {
      if (isBucketError(error) && error.isUnanswered) unanswered = error;
      throw error;
    });
  await forEachConcurrently(objects, REQUESTS_AT_ONCE, attempt).catch((error: unknown) => {
    throw unanswered ?? error;
  });
}

function unreadable(): BucketError {
  const advice = "Check the bucket's policy, and that no rule moves objects to an archive class.";
  return new BucketError('unreadable', 'The bucket refuses to send a content that it has', { advice });
}
