// The store's bucket. Before each scan, a reader that shares no code with the product decrypts the raw objects into the
// store's home, so that every oracle treats the bucket as that computer's disk.
import { hash as digest } from 'node:crypto';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { LogPorts } from '../../../../codec/control/bucket.ts';
import { type PlainContent, readPlainContent, readPlainHead } from '../../../daemon/bucket/objects/plain-reader.ts';
import { type S3Fault, S3Server, STORE_KEY } from '../../../harness/s3-server.ts';
import type { Computer } from './computer.ts';
import { GROUP } from './group.ts';
import type { World } from './world.ts';

/** Room for one large file, so that a second is streamed, and an edit has no basis. */
const CACHE_SIZE = 1.5 * 2 ** 20;
const KEY = Buffer.from(STORE_KEY, 'hex');
const SLOW_DOWN = { status: 503, code: 'SlowDown' };
const FAULTS: readonly S3Fault[] = [SLOW_DOWN, 'lose', { status: 403, code: 'AccessDenied' }, 'cut', 'drop'];

export class StoreBucket {
  readonly s3: S3Server;
  /** The next requests that fail. */
  faultCount = 0;
  readonly #world: World;
  readonly #store: Computer;
  /** By the key of its head, or of its only object in format 1. */
  readonly #mirrored = new Map<string, { object: Buffer; keys: string[]; content: PlainContent; sha1: string }>();

  private constructor(world: World, store: Computer, s3: S3Server, logPorts: LogPorts) {
    this.#world = world;
    this.#store = store;
    this.s3 = s3;
    store.storeBucket = {
      ...s3.access(),
      is_versioned: false,
      cache_size: CACHE_SIZE,
      former_directory: null,
      logPorts,
    };
    s3.fault = ({ operation, key }) => {
      if (this.faultCount === 0) return null;
      this.faultCount--;
      // After an unanswered DELETE, or PUT in a family, the store waits for longer than a story does.
      const isInFamily = operation === 'PUT' && (key.includes('/parts/') || this.#hasMarker(key));
      return operation === 'DELETE' || isInFamily ? SLOW_DOWN : FAULTS[this.faultCount % FAULTS.length];
    };
  }

  static async start(world: World, store: Computer, logPorts: LogPorts): Promise<StoreBucket> {
    return new StoreBucket(world, store, await S3Server.start(), logPorts);
  }

  /** The keys of the contents' objects, as of the last scan. */
  get keys(): string[] {
    return [...this.#mirrored.keys()];
  }

  /** Reports whether the main group has this file or item in the bucket. */
  has(sha1: string): boolean {
    return [...this.#mirrored.values()].some((stored) => stored.sha1 === sha1 && stored.content.about.group === GROUP);
  }

  /** Returns where a content is mirrored. That is an archive, to which the rules for earlier versions apply. */
  pathOf(key: string): string {
    return `.mt-kept/${key.slice(0, 4)}/${key.slice(-10, -2)}`;
  }

  mirror(): void {
    const { objects } = this.s3;
    for (const key of this.#mirrored.keys()) {
      if (this.#mirrored.get(key)!.keys.every((needed) => objects.has(needed))) continue;
      rmSync(this.#store.at(this.pathOf(key)), { recursive: true });
      this.#mirrored.delete(key);
    }
    for (const [key, object] of objects)
      if (/\.[0h]$/.test(key) && this.#mirrored.get(key)?.object !== object) this.#add(key, object);
    this.#requireNoStrayPart();
  }

  /** A family's last marker is deleted after its parts. A part without one would be out of every purge's reach. */
  #requireNoStrayPart(): void {
    const keys = [...this.s3.objects.keys()];
    const families = new Set(keys.filter((key) => key.includes('/m-')).map(dirname));
    const stray = keys.find((key) => key.includes('/p-') && !families.has(dirname(key)));
    if (stray) this.#world.report('leaked', `${stray} belongs to no content`);
  }

  #hasMarker(headKey: string): boolean {
    return this.s3.objects.keys().some((key) => key.endsWith(`/m-${headKey.slice(-98, -2)}`));
  }

  #add(key: string, object: Buffer): void {
    const { objects } = this.s3;
    const content = readPlainContent(KEY, objects, key);
    if (content === null) return;
    const keys = [key, ...(key.endsWith('.h') ? readPlainHead(KEY, key, object).partKeys : [])];
    this.#mirrored.set(key, { object, keys, content, sha1: digest('sha1', content.bytes) });
    const isReadable = (sealed: Buffer): boolean => sealed.includes('content ') || sealed.includes(`"${GROUP}"`);
    if (keys.some((own) => isReadable(objects.get(own)!))) this.#world.report('leaked', `${key} is readable`);

    for (const [name, bytes] of content.files ?? [['file', content.bytes]]) {
      const path = this.#store.at(`${this.pathOf(key)}/${name}`);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, bytes);
      const { about } = content;
      if (!this.#world.disks.contents.get(digest('sha1', bytes))?.groups.has(about.group))
        this.#world.report('leaked', `the bucket has ${about.path} for ${about.group}, which nobody has put there`);
    }
  }
}
