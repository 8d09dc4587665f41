// A bucket that fails, delays, loses answers, applies requests late, and omits keys from listings.
import { directoryOf, lastObjectOf, ObjectNames } from '../../../daemon/bucket/objects/format.ts';
import { BucketError, type ObjectStorage } from '../../../daemon/bucket/objects/storage.ts';
import type { Process } from './server.ts';
import type { File, Simulation } from './simulation.ts';

export const STORE_KEY = Buffer.alloc(32, 7);

const isSegment = (key: string): boolean => key.startsWith('log/');

export class Provider {
  readonly objects = new Map<string, Buffer>();
  isDown = false;
  refusesSegments = false;
  /** The next DELETE arrives late. With two servers, all do. */
  delaysDeletions = false;
  requestCount = 0;
  readonly #sim: Simulation;
  readonly #names: ObjectNames;

  constructor(sim: Simulation, createdAtMs: number) {
    this.#sim = sim;
    this.#names = new ObjectNames(STORE_KEY, directoryOf(STORE_KEY, { groupId: 'g', createdAtMs }));
  }

  keysOf(file: File): string[] {
    return Array.from({ length: lastObjectOf(file) + 1 }, (_, object) => this.#names.prefixOf(file) + object);
  }

  isWhole(file: File): boolean {
    return this.keysOf(file).every((key) => this.objects.has(key));
  }

  hasAny(file: File): boolean {
    return this.keysOf(file).some((key) => this.objects.has(key));
  }

  storageOf(process: Process): ObjectStorage {
    const { oracles, prng, scenario } = this.#sim;
    const { server } = process;
    const request = <T>(what: string, effect: (isLate: boolean) => T): Promise<T> => {
      // A content that the provider has lost is tried again, with a backoff.
      if (![...oracles.harmed].some(({ name }) => what.startsWith(`GET ${name}.`))) this.requestCount++;
      const fail = (isUnanswered: boolean) => new BucketError('unavailable', 'No response', { isUnanswered });
      const isDelayed = this.delaysDeletions && what.startsWith('DELETE');
      this.delaysDeletions &&= !isDelayed || this.#sim.servers.length > 1;
      const isRefused = this.isDown || (this.refusesSegments && what.startsWith('PUT segment'));
      return process.request(what, effect, fail, isRefused ? 'refused' : isDelayed ? 'late' : null);
    };
    const describe = (key: string): string =>
      isSegment(key)
        ? `segment ${key.split('/')[2]!.replace(/\b0+/g, '')}`
        : `${this.#fileAt(key)?.name ?? 'owner'}${/\.\d+$/.exec(key) ?? ''}`;
    const listed = (prefix: string): string[] =>
      [...this.objects.keys()]
        .filter((key) => key.startsWith(prefix) && !(this.#sim.hasFaults && prng.chance(scenario.omissionRate)))
        .sort();

    return {
      put: (key, body) => {
        const file = this.#fileAt(key);
        if (file) oracles.onWriteSent(process, file);
        if (isSegment(key)) oracles.onSegmentSent(process);
        return request(`PUT ${describe(key)}`, (isLate) => {
          if (key === 'owner') oracles.onOwnerWritten(server);
          if (file && isLate) oracles.writtenLate.add(file);
          this.objects.set(key, body);
        });
      },
      get: (key, start, end) =>
        request(`GET ${describe(key)}`, () => {
          if (!this.objects.has(key)) throw new BucketError('missing', 'No such key');
          return this.objects.get(key)!.subarray(start, end);
        }),
      delete: (key) => {
        const file = this.#fileAt(key)!;
        oracles.onDeleteSent(process, file);
        return request(`DELETE ${describe(key)}`, () => {
          if (this.objects.delete(key)) oracles.onDeleted(server, file);
        });
      },
      list: (prefix, _signal, after = '') => {
        const rowOf = (key: string) => ({ key, size: this.objects.get(key)!.length, writtenAtMs: 0 });
        const rows = () =>
          request('LIST', () =>
            listed(prefix)
              .filter((key) => key > after)
              .map(rowOf),
          );
        return (async function* () {
          yield* await rows();
        })();
      },
      directories: () =>
        request('LIST /', () => [
          ...new Set([...this.objects.keys()].flatMap((key) => (key.includes('/') ? key.split('/')[0]! : []))),
        ]),
    };
  }

  #fileAt(key: string): File | undefined {
    const parsed = this.#names.parse(key);
    return parsed ? this.#sim.files.get(parsed.content.hash) : undefined;
  }
}
