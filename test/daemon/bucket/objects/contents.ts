// Contents for tests of the bucket's format, and a bucket in memory.
import { createCipheriv, hash } from 'node:crypto';
import * as assert from 'uvu/assert';
import type { StoredContent, Trailer } from '../../../../daemon/bucket/objects/format.ts';
import { type GroupObjects, isFamily } from '../../../../daemon/bucket/objects/group-objects.ts';
import {
  BucketError,
  type BucketErrorKind,
  isBucketError,
  type ListedObject,
  type ObjectStorage,
} from '../../../../daemon/bucket/objects/storage.ts';
import type { Upload } from '../../../../daemon/bucket/objects/upload.ts';
import { hashBytes } from '../../../../daemon/storage/disk/hash-bytes.ts';

export const MiB = 2 ** 20;
export const LAB = { groupId: 'lab', createdAtMs: 1_800_000_000_000 };

export interface Sample extends Upload {
  readonly content: StoredContent;
  readonly bytes: Buffer;
}

export function sampleOf(bytes: Buffer, pieceSize?: number): Sample {
  const hashed = hashBytes(bytes, pieceSize);
  const trailer: Trailer = {
    manifest: hashed.manifest,
    group: LAB,
    path: 'plans/secret plan.txt',
    attributes: { modifiedAtMs: 1_800_000_001_000, isExecutable: false },
    versionAtMs: 1_800_000_002_000,
  };
  const read = async (into: Buffer, position: number): Promise<void> => void bytes.copy(into, 0, position);
  return { content: { hash: hashed.hash, size: bytes.length }, bytes, trailer, read };
}

/** Returns bytes that look random, and depend only on the arguments. */
export function noise(size: number, name = ''): Buffer {
  return createCipheriv('aes-256-ctr', hash('sha256', name, 'buffer'), Buffer.alloc(16)).update(Buffer.alloc(size));
}

export async function listAll<T>(rows: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const row of rows) all.push(row);
  return all;
}

/** Returns whether each listed content is complete. */
export async function completeness(objects: GroupObjects): Promise<boolean[]> {
  return (await listAll(objects.list())).flatMap((listed) => (isFamily(listed) ? [] : listed.completeFormats !== 0));
}

export async function failsAs(kind: BucketErrorKind, work: Promise<unknown>): Promise<BucketError> {
  const error = await work.then(
    () => 'success',
    (caught: unknown) => caught,
  );
  assert.ok(isBucketError(error, kind), `expected ${kind}, got ${(error as BucketError).kind}: ${error}`);
  return error as BucketError;
}

export class MemoryStorage implements ObjectStorage {
  readonly objects = new Map<string, Buffer>();
  /** Each request as `PUT 0`, with the object's number, or with `h` for a head, `m` for a marker and `p` for a part. */
  readonly log: string[] = [];
  /** Runs before each request, and may delay it or throw. */
  before: (request: string) => unknown = () => {};
  omits: (key: string) => boolean = () => false;

  /** Returns the key of the only content's object. */
  keyOf(object: number): string {
    return [...this.objects.keys()].find((key) => key.endsWith(`.${object}`))!;
  }

  async put(key: string, body: Buffer): Promise<void> {
    await this.#begin('PUT', key);
    this.objects.set(key, body);
  }

  async get(key: string, start?: number, end?: number): Promise<Buffer> {
    await this.#begin('GET', key);
    const object = this.objects.get(key);
    if (!object) throw new BucketError('missing', 'no such key');
    return object.subarray(start, end);
  }

  async delete(key: string): Promise<void> {
    await this.#begin('DELETE', key);
    this.objects.delete(key);
  }

  async *list(prefix: string, _signal?: AbortSignal, after = ''): AsyncGenerator<ListedObject> {
    await this.#begin('LIST', '');
    for (const key of [...this.objects.keys()].sort())
      if (key.startsWith(prefix) && key > after && !this.omits(key))
        yield { key, size: this.objects.get(key)!.length, writtenAtMs: 1 };
  }

  async directories(_signal?: AbortSignal, parent = ''): Promise<string[]> {
    const below = [...this.objects.keys()].flatMap((key) => (key.startsWith(parent) ? key.slice(parent.length) : []));
    return [...new Set(below.flatMap((key) => (key.includes('/') ? key.split('/')[0]! : [])))];
  }

  async #begin(operation: string, key: string): Promise<void> {
    const request = `${operation} ${/\/([mp])-/.exec(key)?.[1] ?? key.split('.').at(-1)}`.trim();
    this.log.push(request);
    await this.before(request);
  }
}
