// Decides what a keeper fetches next and what it gives up, from what the group has, what is here, and the room. Knows no disk, no network
// and no clock. A keeper gives up a copy only by a command of the trackers' log, so that two of them never drop the last ones together.
//
//   fewest copies first;  out of room: expired ──▶ removed files and earlier versions, oldest first ──▶ files that others have enough of
import { RETIRED_MS } from '../../../codec/limits.ts';
import { costOf, peakOf, type Sized } from './room.ts';

/** A listed file is given up only while so many others have all of it, and can be asked for it now: who is off may be gone for good. */
export const OTHERS_MIN = 2;
/** Removed files and earlier versions are fetched only while this part of the room stays free: new files would push them out again. */
const SPARE_FOR_NEW = 1 / 10;
/** In one plan: another one follows. */
const GIVEN_UP_MAX = 1_000;

export interface KeepOptions {
  /** null: as much as the disk has. */
  readonly roomBytes: number | null;
  /** Only files that fewer than so many others keep; null: all. */
  readonly copies: number | null;
  /** Earlier versions to keep of each file, however old. */
  readonly versions: number;
}

/** One content of the group: a listed file, an earlier version, or a version of a removed file. */
export interface Content extends Sized {
  readonly fileName: string;
  readonly version: number;
  readonly isListed: boolean;
  /** When it was removed or replaced; Unix ms. */
  readonly retiredAtMs: number | null;
  /** Other daemons that have all of it; how many of them are keepers, and how many can send it now. */
  readonly copies: number;
  readonly keepers: number;
  readonly seeders: number;
  /** `kept`: fetched by this keeper, which may give it up; `own`: here, and not its business; `coming`: being fetched. */
  readonly here: 'kept' | 'own' | 'coming' | null;
  /** This keeper has it, in the directory that it had before: it is fetched from there, or given up there. */
  readonly movesFrom?: object;
}

export interface Plan<C extends Content> {
  /** In this order; together they fit. */
  readonly fetch: readonly C[];
  /** First, so that there is room. `others`: how many others must have it for that. */
  readonly giveUp: readonly { readonly content: C; readonly others: number }[];
  /** Under way, and not wanted any more. */
  readonly cancel: readonly C[];
  /** Listed files that are wanted and do not fit. */
  readonly short: number;
  /** Listed files that are wanted, and that nobody can send now. */
  readonly sourceless: number;
}

export interface Situation<C extends Content> {
  /** By name, then version. */
  readonly contents: readonly C[];
  readonly options: KeepOptions;
  /** Taken by what this keeper has, whether the group still has it or not; what is coming aside. */
  readonly usedBytes: number;
  readonly nowMs: number;
  /** Another one for each keeper: with equal needs they begin with different files. */
  readonly salt: number;
}

export function planKeep<C extends Content>(situation: Situation<C>): Plan<C> {
  const { contents, options, usedBytes, nowMs, salt } = situation;
  const isWorthwhile = retention(contents, options, nowMs);
  const othersMin = Math.max(OTHERS_MIN, options.copies ?? 0);
  const isNeeded = ({ keepers, movesFrom, seeders }: C) =>
    options.copies === null || keepers < options.copies || (movesFrom !== undefined && seeders < othersMin);
  const isWanted = (content: C) => (content.isListed ? isNeeded(content) : isWorthwhile(content));
  const isInTheWay = earlierInTheWay(contents);
  const cancel = contents.filter((content) => content.here === 'coming' && !isWanted(content));
  const left = contents.filter((content) => content.here === null && content.movesFrom && !isWanted(content));
  const expired = contents.filter((content) => content.here === 'kept' && !content.isListed && !isWorthwhile(content));
  const holds = new Holds(contents, new Set(expired), options, usedBytes);
  cancel.push(...holds.stopComing(new Set(cancel)));
  holds.shrink();
  const wanted = contents.filter((content) => content.here === null && isWanted(content));
  const fetch: C[] = [];
  let [short, sourceless] = [0, 0];
  const files = wanted.filter(({ isListed }) => isListed);
  for (const content of byNeed(files, salt)) {
    if (content.seeders === 0) sourceless++;
    else if (holds.makeRoom(content)) fetch.push(content);
    else short++;
  }
  // Only now: for a newest version that does not fit, an earlier one would be cancelled and fetched for ever.
  const next = new Set(fetch.map(({ fileName }) => fileName));
  const stopped = new Set(cancel);
  cancel.push(...contents.filter((one) => isInTheWay(one) && next.has(one.fileName) && !stopped.has(one)));
  const spare = (options.roomBytes ?? 0) * SPARE_FOR_NEW;
  const retired = wanted.filter(({ isListed, seeders }) => !isListed && seeders > 0);
  for (const content of retired.sort((a, b) => b.retiredAtMs! - a.retiredAtMs!)) {
    if (holds.freeBytes - peakOf(content) >= (content.movesFrom ? 0 : spare)) {
      holds.take(content);
      fetch.push(content);
    }
  }
  return {
    fetch,
    giveUp: [
      ...[...expired, ...left].map((content) => ({ content, others: content.isListed ? othersMin : 0 })),
      ...holds.givenUp,
    ],
    cancel,
    short,
    sourceless,
  };
}

/** Which of the removed files and earlier versions are to be here. */
function retention(
  contents: readonly Content[],
  { versions }: KeepOptions,
  nowMs: number,
): (content: Content) => boolean {
  /** Of each listed file, the first of the versions that are kept however old. */
  const firstKept = new Map<string, number>();
  if (versions > 0) {
    const earlier = new Map<string, number[]>();
    const listed = new Map(contents.filter(({ isListed }) => isListed).map((content) => [content.fileName, content]));
    for (const { fileName, version, isListed } of contents) {
      const newest = listed.get(fileName);
      if (isListed || !newest || version >= newest.version) continue;
      earlier.set(fileName, [...(earlier.get(fileName) ?? []), version]);
    }
    for (const [name, numbers] of earlier)
      firstKept.set(name, numbers.sort((a, b) => a - b).at(-versions) ?? numbers[0]!);
  }
  return ({ fileName, version, retiredAtMs, copies, here, movesFrom }) => {
    if (version >= (firstKept.get(fileName) ?? Number.POSITIVE_INFINITY)) return true;
    if (retiredAtMs === null || nowMs - retiredAtMs > RETIRED_MS) return false;
    // What is here stays; of the rest, what the next loss would end is saved.
    return here !== null || movesFrom !== undefined || copies < OTHERS_MIN;
  };
}

/** One download of a name runs at a time. Who has an earlier version may be slow or gone, and the newest waits for nobody. */
function earlierInTheWay(contents: readonly Content[]): (content: Content) => boolean {
  const isEarlierComing = ({ here, isListed }: Content) => here === 'coming' && !isListed;
  if (!contents.some(isEarlierComing)) return () => false;
  const isAwaited = ({ here, isListed, seeders }: Content) => isListed && here === null && seeders > 0;
  const awaited = new Set(contents.filter(isAwaited).map(({ fileName }) => fileName));
  return (content) => isEarlierComing(content) && awaited.has(content.fileName);
}

/** Fewest copies first; ties in another order at each keeper. */
function byNeed<C extends Content>(files: readonly C[], salt: number): C[] {
  const keyed = files.map((content) => ({ content, key: scatter(content.fileName, salt) }));
  keyed.sort((a, b) => a.content.copies - b.content.copies || a.key - b.key);
  return keyed.map(({ content }) => content);
}

/** FNV-1a. */
function scatter(text: string, salt: number): number {
  let hash = (0x811c9dc5 ^ salt) >>> 0;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193) >>> 0;
  return hash;
}

/** What is here and may go, and the room that is left. */
class Holds<C extends Content> {
  readonly givenUp: { content: C; others: number }[] = [];
  freeBytes: number;
  readonly #othersMin: number;
  /** Removed files and earlier versions, oldest first; then files, what most others have first. */
  #going: C[];
  /** Being fetched; what most others have first. */
  readonly #coming: readonly C[];
  /** What could go at most for a file, by how many others have that. */
  readonly #reach = new Map<number, number>();

  constructor(contents: readonly C[], expired: ReadonlySet<C>, { roomBytes, copies }: KeepOptions, usedBytes: number) {
    this.#othersMin = Math.max(OTHERS_MIN, copies ?? 0);
    const kept = contents.filter((content) => content.here === 'kept' && !expired.has(content));
    const coming = contents.filter(({ here }) => here === 'coming');
    this.#coming = coming.toSorted((a, b) => b.copies - a.copies);
    const taken = usedBytes - sumOf([...expired]) + sumOf(coming);
    this.freeBytes = (roomBytes ?? Number.POSITIVE_INFINITY) - taken;
    // The version before one that is coming saves most of its bytes: it goes last.
    const updated = new Set(coming.map(({ fileName }) => fileName));
    const rank = ({ fileName, retiredAtMs }: C) => (updated.has(fileName) ? Number.MAX_VALUE : retiredAtMs!);
    const retired = kept.filter(({ isListed }) => !isListed).sort((a, b) => rank(a) - rank(b));
    this.#going = [...retired, ...kept.filter(({ isListed }) => isListed).sort((a, b) => b.copies - a.copies)];
  }

  take(content: C): void {
    this.freeBytes -= costOf(content);
  }

  /**
   * Its user gave it less room than it has taken: what is still coming goes first, and nobody misses it.
   * @param cancelled are not wanted any more. @returns what is to be cancelled, too.
   */
  stopComing(cancelled: ReadonlySet<C>): C[] {
    this.freeBytes += sumOf([...cancelled]);
    const stopped = enough(
      this.#coming.filter((content) => !cancelled.has(content)),
      -this.freeBytes,
    );
    this.freeBytes += sumOf(stopped);
    return stopped;
  }

  /** Then a file that one other has may go too, for that is what it is told. */
  shrink(): void {
    for (const others of [this.#othersMin, 1]) {
      if (this.freeBytes >= 0) return;
      const mayGo = this.#going.filter(({ isListed, seeders }) => !isListed || seeders >= others);
      this.#giveUp(fewest(mayGo, -this.freeBytes), others);
    }
  }

  /** @returns false: it does not fit, and too little may go for it. */
  makeRoom(content: C): boolean {
    const missing = peakOf(content) - this.freeBytes;
    if (missing > 0) {
      if (this.givenUp.length >= GIVEN_UP_MAX || this.#reachOf(content.copies) < missing) return false;
      this.#giveUp(fewest(this.#mayGoFor(content.copies), missing), this.#othersMin);
    }
    this.take(content);
    return true;
  }

  #mayGoFor(copies: number): C[] {
    return this.#going.filter((one) => !one.isListed || (one.seeders >= this.#othersMin && one.copies > copies));
  }

  #reachOf(copies: number): number {
    const known = this.#reach.get(copies) ?? sumOf(this.#mayGoFor(copies));
    this.#reach.set(copies, known);
    return known;
  }

  #giveUp(contents: readonly C[], others: number): void {
    const gone = new Set(contents);
    this.givenUp.push(...contents.map((content) => ({ content, others: content.isListed ? others : 0 })));
    this.freeBytes += sumOf(contents);
    this.#going = this.#going.filter((content) => !gone.has(content));
    this.#reach.clear();
  }
}

/** The first of them that take so many bytes together. */
function enough<C extends Content>(contents: readonly C[], bytes: number): C[] {
  let left = bytes;
  return contents.filter((content) => {
    if (left <= 0) return false;
    left -= costOf(content);
    return true;
  });
}

/** The same without those that need not go: so nothing of it fits into what is left, and comes back. The last of them stay first. */
function fewest<C extends Content>(contents: readonly C[], bytes: number): C[] {
  const going = enough(contents, bytes);
  let excess = sumOf(going) - bytes;
  const needed = going.toReversed().filter((one) => {
    if (costOf(one) > excess) return true;
    excess -= costOf(one);
    return false;
  });
  return needed.reverse();
}

function sumOf(contents: readonly Content[]): number {
  return contents.reduce((sum, content) => sum + costOf(content), 0);
}
