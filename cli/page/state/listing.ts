// A directory or a search result, loaded one page at a time and refreshed while it is shown.
import { signal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import type { EntryRow } from '../../../codec/control/browse-api.ts';
import type { ControlApi } from '../../../codec/control/control-api.ts';
import type { EntryQuery } from '../../../codec/entry-order.ts';
import type { Id } from '../../../codec/ids.ts';
import type { Result } from '../../../codec/wire/rpc-types.ts';
import { RequestError, rpc } from '../api/server.ts';
import { setIfNew, startPolling } from './page-state.ts';

type Listing = Result<ControlApi, 'list_entries'>;
/** The scope and order of a file listing, without its paging cursor. */
export type Query = Omit<EntryQuery, 'after'>;

const REFRESH_MS = 1_500;
/** Refreshing takes at most a tenth of the time. */
const REST_FACTOR = 10;

/** Rises when the page has changed something, so that every listing reloads at once. */
const changeCount = signal(0);

export function reloadListings(): void {
  changeCount.value++;
}

/** Returns the query that lists a directory in ascending order of name. */
export function directoryQuery(directory: string): Query {
  return { scope: 'directory', text: directory, order: 'name', descending: false };
}

/** Loads a directory or search result page by page, and polls it while the component is mounted. */
export function useListing(group_id: Id, query: Query) {
  const loader = useMemo(() => new Loader(group_id, query), [group_id, JSON.stringify(query)]);
  useEffect(() => startPolling(() => loader.refresh(), REFRESH_MS), [loader]);
  useEffect(() => changeCount.subscribe(() => loader.listing.peek() && void loader.load()), [loader]);
  return { listing: loader.listing.value, problem: loader.problem.value, showMore: () => loader.load(1) };
}

/** Returns one entry, kept up to date: undefined while it loads, null if the group lacks it. */
export function useEntry(groupId: Id, path: string): EntryRow | null | undefined {
  const { listing } = useListing(groupId, { ...directoryQuery(path), scope: 'entry' });
  return listing ? (listing.entries[0] ?? null) : undefined;
}

class Loader {
  readonly listing = signal<Listing | null>(null);
  readonly problem = signal<RequestError | null>(null);
  readonly #params: Query & { group_id: Id };
  #pageCount = 1;
  #loadCount = 0;
  #restsUntilMs = 0;

  constructor(group_id: Id, query: Query) {
    this.#params = { group_id, ...query };
  }

  async refresh(): Promise<void> {
    if (performance.now() >= this.#restsUntilMs) await this.load();
  }

  /** Loads the listing. @param more 1 appends a page; 0 reloads all shown pages. */
  async load(more: 0 | 1 = 0): Promise<void> {
    const number = ++this.#loadCount;
    const beganMs = performance.now();
    let all = more ? this.listing.peek() : null;
    this.#pageCount += more;
    try {
      for (let left = more || this.#pageCount; left > 0 && all?.next !== null; left--) {
        const page: Listing = await rpc('list_entries', { ...this.#params, after: all?.next ?? null });
        const entries = new Map([...(all?.entries ?? []), ...page.entries].map((entry) => [entry.path, entry]));
        all = { ...page, entries: [...entries.values()] };
      }
      if (number !== this.#loadCount) return;
      setIfNew(this.listing, all);
      this.problem.value = null;
    } catch (error) {
      if (error instanceof RequestError) this.problem.value = error;
    }
    this.#restsUntilMs = performance.now() + (performance.now() - beganMs) * REST_FACTOR;
  }
}
