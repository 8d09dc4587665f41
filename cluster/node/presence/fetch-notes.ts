// The leader's notes on who is fetching which content, in the order of their requests. They are only in memory, and a
// lost note costs bandwidth and nothing else. This file has no clock.
import { LRUCache } from 'lru-cache';
import { getOrInsert, lruLimit } from '../../../codec/maps.ts';
import { FETCH_NOTE_TTL_MS, STORE_HEAD_START_MS } from '../../../codec/tracker/fetch-hints.ts';
import type { Participant } from './fetch-plan.ts';

/** The most notes of one content. Later fetchers get hints, but are named in none. */
export const FETCHERS_PER_CONTENT_MAX = 1_024;
/** The most references to notes over all contents, at 8 bytes each. A content itself counts as CONTENT_WEIGHT. */
export const NOTES_WEIGHT_MAX = 1_000_000;
const CONTENT_WEIGHT = 40;
/** The most fetches that can be renewed, and the most running head starts. */
const FETCHES_MAX = 20_000;
const NO_NOTES: readonly FetchNote[] = [];

/** One fetch of one daemon. All of its contents share the note. */
export interface FetchNote extends Participant {
  readonly userId: string;
  expiresAtMs: number;
}

export class FetchNotes {
  /** By group and content. The lists are immutable, so that the contents of a batch can share one. */
  readonly #contents = new LRUCache<string, readonly FetchNote[]>({
    maxSize: NOTES_WEIGHT_MAX,
    sizeCalculation: ({ length }) => CONTENT_WEIGHT + length,
  });
  /** By daemon and fetch number. */
  readonly #fetches = new LRUCache<string, FetchNote>(lruLimit(FETCHES_MAX));
  /** By content, when the store's head start began. */
  readonly #headStarts = new LRUCache<string, number>(lruLimit(FETCHES_MAX));
  /** The groups whose store has let a head start pass, and has fetched nothing since. It may be full. */
  readonly #idleStores = new LRUCache<string, true>(lruLimit(FETCHES_MAX));
  #lastExpiryMs = 0;

  /** The memory in use, in the unit of NOTES_WEIGHT_MAX. */
  get weight(): number {
    return this.#contents.calculatedSize;
  }

  /** Creates or renews the note of a fetch. */
  renew(daemon: Omit<FetchNote, 'expiresAtMs'>, fetch: number, nowMs: number): FetchNote {
    this.#lastExpiryMs = nowMs + FETCH_NOTE_TTL_MS;
    const fresh = { ...daemon, expiresAtMs: this.#lastExpiryMs };
    const note = getOrInsert<string, FetchNote>(this.#fetches, `${daemon.fingerprint} ${fetch}`, () => fresh);
    return Object.assign(note, fresh);
  }

  /**
   * Adds a note to contents. A daemon that has a note there keeps its position.
   * @returns the fetchers of each content, oldest first, with this note among them.
   */
  add(note: FetchNote, groupId: string, contents: readonly string[], nowMs: number): (readonly FetchNote[])[] {
    if (note.isStore) this.#idleStores.delete(groupId);
    const successors = new Map<readonly FetchNote[], FetchNote[]>();
    return contents.map((content) => {
      const key = `${groupId} ${content}`;
      const before = this.#contents.get(key) ?? NO_NOTES;
      const after = getOrInsert(successors, before, () => withNote(before, note, nowMs));
      if (after.length <= FETCHERS_PER_CONTENT_MAX) this.#contents.set(key, after);
      return after;
    });
  }

  /**
   * Reports whether a new fetcher should wait for the store to begin one of these contents, which the store lacks.
   * Nobody is referred to a store that has not begun.
   */
  awaitsStore(fingerprint: string, groupId: string, contents: readonly string[], nowMs: number): boolean {
    if (this.#idleStores.has(groupId)) return false;
    const endsWait = (note: FetchNote): boolean =>
      note.expiresAtMs > nowMs && (note.isStore || note.fingerprint === fingerprint);
    const key = contents
      .map((content) => `${groupId} ${content}`)
      .find((key) => !this.#contents.get(key)?.some(endsWait));
    if (key === undefined) return false;

    if (nowMs - getOrInsert<string, number>(this.#headStarts, key, () => nowMs) < STORE_HEAD_START_MS) return true;
    this.#idleStores.set(groupId, true);
    return false;
  }

  /** Frees the memory once every note has expired. */
  prune(nowMs: number): void {
    if (this.#fetches.size > 0 && nowMs >= this.#lastExpiryMs) this.clear();
  }

  clear(): void {
    this.#contents.clear();
    this.#fetches.clear();
    this.#headStarts.clear();
  }
}

function withNote(notes: readonly FetchNote[], note: FetchNote, nowMs: number): FetchNote[] {
  const live = notes.filter(({ expiresAtMs }) => expiresAtMs > nowMs);
  const position = live.findIndex(({ fingerprint }) => fingerprint === note.fingerprint);
  live[position < 0 ? live.length : position] = note;
  return live;
}
