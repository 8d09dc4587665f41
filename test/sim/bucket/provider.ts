// A bucket that fails, delays, loses answers, applies requests late or twice, denies that it has an object, and omits
// keys from listings.
import { directoryOf, lastObjectOf, ObjectNames } from '../../../daemon/bucket/objects/format.ts';
import type { Geometry } from '../../../daemon/bucket/objects/part-format.ts';
import { BucketError, type ObjectStorage } from '../../../daemon/bucket/objects/storage.ts';
import { readPlainContent, readPlainHead } from '../../daemon/bucket/objects/plain-reader.ts';
import type { Outcome, Process } from './server.ts';
import type { File, Simulation } from './simulation.ts';

export const STORE_KEY = Buffer.alloc(32, 7);
/** The simulator's files do not compress, so their families are coarse, and each part is one block. */
export const BLOCK_SIZE = 128;
export const GEOMETRY: Geometry = {
  inlineMax: 64,
  loneMax: 3 * BLOCK_SIZE,
  fineMax: 0,
  partedMax: 64 * BLOCK_SIZE,
  partMin: BLOCK_SIZE / 4,
  partMax: BLOCK_SIZE / 4,
  cutBits: 17,
  padding: 16,
  familyObjectsMax: 30,
};

/**
 * `missing`: a 404, although the object exists. `withheld`: a 403 for this object alone. `repeated`: a PUT succeeds,
 * and its first attempt arrives late.
 */
export type Fault = Outcome | 'missing' | 'withheld' | 'repeated';

const isSegment = (key: string): boolean => key.startsWith('log/');
export const isPart = (key: string): boolean => key.includes('/p-');
const isMarker = (key: string): boolean => key.includes('/m-');
export const familyOf = (key: string): string => key.split('/')[2]!;

export class Provider {
  readonly objects = new Map<string, Buffer>();
  isDown = false;
  refusesSegments = false;
  /** The next DELETE arrives late. With two servers, all do. */
  delaysDeletions = false;
  /** A story's faults. A request reads like `PUT c1.h`, `GET c1.m` for a marker, `DELETE part 3` or `LIST family`. */
  fault: (request: string) => Fault | null = () => null;
  /** A story's omissions, by the same names. */
  omits: (name: string) => boolean = () => false;
  requestCount = 0;
  readonly #sim: Simulation;
  readonly #names: ObjectNames;
  /** The keys that every listing omits while the faults last. */
  readonly #hidden = new Set<string>();
  /** The keys whose last GET was a false 404. The next one tells the truth. */
  readonly #denied = new Set<string>();
  readonly #partNumbers = new Map<string, number>();
  readonly #partKeys = new WeakMap<Buffer, string[]>();
  readonly #prefixes = new Map<File, string>();

  constructor(sim: Simulation, createdAtMs: number) {
    this.#sim = sim;
    this.#names = new ObjectNames(STORE_KEY, directoryOf(STORE_KEY, { groupId: 'g', createdAtMs }));
  }

  /** Returns the keys that a reader needs for a content, in each format of which the bucket has an object. */
  copiesOf(file: File): string[][] {
    const prefix = this.#prefixOf(file);
    const segmented = Array.from({ length: lastObjectOf(file) + 1 }, (_, object) => prefix + object);
    const copies = [[`${prefix}h`, ...this.partsOf(file)], segmented];
    return copies.filter((keys) => keys.some((key) => this.objects.has(key)));
  }

  hasHead(file: File): boolean {
    return this.objects.has(`${this.#prefixOf(file)}h`);
  }

  /** Returns the keys of the parts that a content's head names now. */
  partsOf(file: File): string[] {
    const key = `${this.#prefixOf(file)}h`;
    const head = this.objects.get(key);
    return head ? this.#partKeys.getOrInsertComputed(head, () => readPlainHead(STORE_KEY, key, head).partKeys) : [];
  }

  markersOf(file: File): string[] {
    const name = this.#prefixOf(file).slice(-97, -1);
    return [...this.objects.keys()].filter((key) => key.endsWith(`/m-${name}`));
  }

  isWhole(file: File): boolean {
    return this.copiesOf(file).some((keys) => keys.every((key) => this.objects.has(key)));
  }

  /** Reports whether a reader that shares no code with the store gets the content's bytes. */
  decrypts(file: File): boolean {
    return this.copiesOf(file).some(([key]) =>
      readPlainContent(STORE_KEY, this.objects, key!)?.bytes.equals(file.bytes),
    );
  }

  hasAny(file: File): boolean {
    return this.copiesOf(file).length + this.markersOf(file).length > 0;
  }

  /** Deletes an object behind the store's back. */
  lose(key: string): void {
    const { oracles } = this.#sim;
    this.#sim.trace(`  ${this.describe(key)} is lost`);
    const users = [...this.#sim.files.values()].filter((file) => this.copiesOf(file).flat().includes(key));
    // A running upload may have seen the part in a listing.
    for (const file of [...users, ...(isPart(key) ? oracles.uploading : [])]) oracles.harmed.add(file);
    this.objects.delete(key);
  }

  describe(key: string): string {
    if (isSegment(key)) return `segment ${key.split('/')[2]!.replace(/\b0+/g, '')}`;
    if (isPart(key)) return `part ${this.#partNumbers.getOrInsert(key, this.#partNumbers.size)}`;
    const file = this.#fileAt(key);
    return file ? `${file.name}.${isMarker(key) ? 'm' : key.split('.').at(-1)}` : 'owner';
  }

  storageOf(process: Process): ObjectStorage {
    const sim = this.#sim;
    const { oracles, prng, scenario } = sim;
    const happens = (rate = 0): boolean => rate > 0 && sim.hasFaults && prng.chance(rate);
    const request = <T>(what: string, effect: (isLate: boolean) => T, fault = this.#faultOf(what)): Promise<T> => {
      if (!this.#isRetryOfLoss(what, process)) this.requestCount++;
      const fail = (isUnanswered: boolean) => new BucketError('unavailable', 'No response', { isUnanswered });
      const isAnswered = fault === 'missing' || fault === 'withheld' || fault === 'repeated';
      return process.request(what, effect, fail, isAnswered ? null : fault);
    };
    const isOmitted = (key: string): boolean =>
      sim.hasFaults && (prng.chance(scenario.omissionRate) || this.#hidden.has(key) || this.omits(this.describe(key)));

    return {
      put: (key, body, _signal, onUnanswered) => {
        const what = `PUT ${this.describe(key)}`;
        const file = this.#fileAt(key);
        if (file || isPart(key)) oracles.onWriteSent(process, what);
        if (isSegment(key)) oracles.onSegmentSent(process);
        const effect = (isLate: boolean): void => {
          if (key === 'owner') oracles.onOwnerWritten(process.server);
          // A sweep waits for late requests. The deletion of a content without parts does not.
          const isOfFamily = isMarker(key) || (key.endsWith('.h') && file!.size > GEOMETRY.inlineMax);
          if (file && isLate && !isOfFamily) oracles.writtenLate.add(file);
          if (key.includes('/') && !isSegment(key) && happens(scenario.hiddenRate)) this.#hidden.add(key);
          const wasWhole = file !== undefined && this.isWhole(file);
          this.objects.set(key, body);
          if (file) oracles.onWritten(process, file, wasWhole);
        };
        const fault = this.#faultOf(what);
        if (fault === 'repeated' || (onUnanswered && happens(scenario.repeatRate))) {
          request(what, effect, 'late').catch(() => {});
          onUnanswered?.();
        }
        return request(what, effect, fault);
      },
      get: (key, start, end) => {
        const what = `GET ${this.describe(key)}`;
        const fault = this.#faultOf(what);
        const effect = (): Buffer => {
          if (fault === 'withheld') {
            oracles.onDenied(this.#fileAt(key));
            throw new BucketError('permission', 'Access denied');
          }
          const isOfContent = key !== 'owner' && !isSegment(key);
          const isDenied =
            fault === 'missing' || (!this.#denied.delete(key) && isOfContent && happens(scenario.denialRate));
          if (isDenied) {
            this.#denied.add(key);
            oracles.onDenied(this.#fileAt(key));
            sim.trace('    (a false 404)');
          }
          if (isDenied || !this.objects.has(key)) throw new BucketError('missing', 'No such key');
          return this.objects.get(key)!.subarray(start, end);
        };
        const response = request(what, effect, fault);
        response.catch(() => this.#onFailedGet(key));
        return response;
      },
      delete: (key) => {
        const what = `DELETE ${this.describe(key)}`;
        const file = this.#fileAt(key);
        oracles.onDeleteSent(process, what, file);
        return request(what, () => {
          const users = [...sim.files.values()].filter(
            (user) => this.partsOf(user).includes(key) && this.isWhole(user),
          );
          if (!this.objects.delete(key)) return;
          if (file && !isMarker(key)) oracles.onDeleted(process, file);
          for (const user of users) if (!this.isWhole(user)) oracles.onPartDeleted(process, user);
        });
      },
      list: (prefix, _signal, after = '') => {
        const effect = () => {
          const keys = [...this.objects.keys()].filter((key) => key.startsWith(prefix) && !isOmitted(key));
          const listed = keys.filter((key) => key > after).sort();
          return listed.map((key) => ({ key, size: this.objects.get(key)!.length, writtenAtMs: 0 }));
        };
        const isOfFamily = prefix.includes('/parts/');
        const noteShown = (key: string): void => {
          const file = this.#fileAt(key);
          // A proof lists a family too, and looks only for parts.
          if (file && !isOfFamily) process.incarnation.shown.add(file);
        };
        return (async function* () {
          const rows = await request(isOfFamily ? 'LIST family' : 'LIST', effect);
          yield* rows;
          for (const { key } of rows) noteShown(key);
        })();
      },
      directories: () =>
        request('LIST /', () => [
          ...new Set([...this.objects.keys()].flatMap((key) => (key.includes('/') ? key.split('/')[0]! : []))),
        ]),
    };
  }

  /** Once a family has lost a part, a version whose head cannot be read may use that part, and may be released. */
  #onFailedGet(key: string): void {
    const file = key.endsWith('.h') ? this.#fileAt(key) : undefined;
    if (!file) return;
    const families = new Set(this.partsOf(file).map(familyOf));
    const parts = [...this.#sim.oracles.harmed].flatMap((harmed) => this.partsOf(harmed));
    if (parts.some((part) => families.has(familyOf(part)) && !this.objects.has(part))) this.#sim.oracles.onDenied(file);
  }

  #faultOf(request: string): Fault | null {
    const isDelayed = this.delaysDeletions && request.startsWith('DELETE');
    this.delaysDeletions &&= !isDelayed || this.#sim.servers.length > 1;
    if (this.isDown || (this.refusesSegments && request.startsWith('PUT segment'))) return 'refused';
    if (isDelayed) return 'late';
    return this.#sim.hasFaults ? this.fault(request) : null;
  }

  /** A content that the provider has lost is tried again, with a backoff, until that server has claimed it. */
  #isRetryOfLoss(request: string, { server }: Process): boolean {
    const harmed = [...this.#sim.oracles.harmed];
    // A second server learns of a repair only by its next attempt.
    const isDamaged = (file: File): boolean =>
      !this.isWhole(file) || (server !== this.#sim.servers[0] && !server.ledger.claimed.has(file));
    if (/^(GET part|LIST family)/.test(request)) return harmed.some((file) => this.hasHead(file) && isDamaged(file));
    return harmed.some(({ name }) => request.startsWith(`GET ${name}.`));
  }

  #prefixOf(file: File): string {
    return this.#prefixes.getOrInsertComputed(file, () => this.#names.prefixOf(file));
  }

  /** Returns the content of an object, a head or a marker. */
  #fileAt(key: string): File | undefined {
    const name = /[/-]([0-9a-f]{96})(\.\w+)?$/.exec(key)?.[1];
    return name ? this.#sim.files.values().find((file) => this.#prefixOf(file).endsWith(`${name}.`)) : undefined;
  }
}
