// How the entries of a group are searched, sorted and paged. The trackers and the daemon share it, because the daemon
// merges their pages with its own entries. It uses no locale, so both sides agree on the order.
import * as v from 'valibot';
import { isBelow, parentOf } from './group-path.ts';
import { TREE_PATH_BYTES_MAX } from './limits.ts';
import { foldForSearch, foldLetters, searchTermsOf } from './search.ts';

/** The page size, chosen so that a page of the longest paths fits a frame. */
export const ENTRIES_PER_PAGE = 100;

/** A path whose length alone is checked, so it may be empty or invalid in a group. */
export const pathTextSchema = v.pipe(v.string(), v.maxLength(TREE_PATH_BYTES_MAX));

/** An entry's position in a sorted listing. `value` is the sorted column, and 0 when sorting by name. */
export const sortKeySchema = v.strictObject({
  path: pathTextSchema,
  is_directory: v.boolean(),
  value: v.union([v.pipe(v.number(), v.safeInteger()), v.pipe(v.string(), v.maxLength(64))]),
});
export type SortKey = v.InferOutput<typeof sortKeySchema>;

export const entryQueryEntries = {
  /** `text` is a directory ('' for the top), words to search the whole group for, or the path of one entry. */
  scope: v.picklist(['directory', 'search', 'entry']),
  text: pathTextSchema,
  order: v.picklist(['name', 'size', 'changed', 'editor']),
  descending: v.boolean(),
  /** The `next` of the page before. */
  after: v.nullable(sortKeySchema),
};
/** The scope, order and cursor of a request for a page of a group's entries. */
export type EntryQuery = v.InferOutput<v.StrictObjectSchema<typeof entryQueryEntries, undefined>>;

/** The fields of an entry by which a listing can be sorted. */
export interface Sortable {
  readonly path: string;
  readonly kind: string;
  readonly size: number;
  readonly changed_at: number | null;
  readonly editor: string | null;
}

export function sortKeyOf({ path, kind, size, changed_at, editor }: Sortable, order: EntryQuery['order']): SortKey {
  const value =
    order === 'name' ? 0 : order === 'size' ? size : order === 'changed' ? (changed_at ?? 0) : (editor ?? '');
  return { path, is_directory: kind === 'directory', value };
}

/**
 * Returns a query's path predicate. A search matches a path that contains every word, at least one of them in its last
 * component.
 */
export function pathMatcherOf({ scope, text }: Pick<EntryQuery, 'scope' | 'text'>): (path: string) => boolean {
  if (scope === 'entry') return (path) => path === text;
  if (scope === 'directory') return (path) => isBelow(path, text) && parentOf(path).length === text.length;
  const words = searchTermsOf(text);
  return (path) => {
    const start = path.lastIndexOf('/') + 1;
    return nameMatcherOf(words, path.slice(0, start))(path.slice(start));
  };
}

/**
 * Returns the search predicate for the names in one directory.
 * @param prefix the directory's path, with its trailing slash.
 */
export function nameMatcherOf(words: readonly string[], prefix: string): (leaf: string) => boolean {
  const folded = foldForSearch(prefix);
  const missing = words.filter((word) => !folded.includes(word));
  return (leaf) => {
    const name = foldForSearch(leaf);
    const has = (word: string): boolean => name.includes(word);
    return missing.length > 0 ? missing.every(has) : words.some(has);
  };
}

interface Ranked<T> {
  readonly key: SortKey;
  /** The last path component, folded. */
  readonly name: string;
  readonly item: T;
}

/**
 * Selects one page from entries that arrive in any order, without sorting or holding all of them. Directories come
 * first.
 */
export class PageSelector<T> {
  readonly #sign: 1 | -1;
  readonly #after: Ranked<null> | null;
  #best: Ranked<T>[] = [];
  /** The last entry of a full page. Later ones cannot be on it. */
  #last: Ranked<T> | null = null;
  #hasMore = false;

  constructor({ descending, after }: Pick<EntryQuery, 'descending' | 'after'>) {
    this.#sign = descending ? -1 : 1;
    this.#after = after && ranked(after, null);
  }

  /** Offers an entry for the page. @param leaf the path's last component, if the caller has it. */
  add(key: SortKey, item: T, leaf?: string): void {
    const entry = ranked(key, item, leaf);
    if (this.#after && this.#compare(entry, this.#after) <= 0) return;
    if (this.#last && this.#compare(entry, this.#last) > 0) this.#hasMore = true;
    else if (this.#best.push(entry) === 2 * ENTRIES_PER_PAGE) this.#trim();
  }

  /** Returns the sorted page. `hasMore`: further entries follow it. */
  page(): { readonly items: T[]; readonly lastKey: SortKey | null; readonly hasMore: boolean } {
    this.#trim();
    return {
      items: this.#best.map(({ item }) => item),
      lastKey: this.#best.at(-1)?.key ?? null,
      hasMore: this.#hasMore,
    };
  }

  #trim(): void {
    this.#best.sort((a, b) => this.#compare(a, b));
    this.#hasMore ||= this.#best.length > ENTRIES_PER_PAGE;
    this.#best = this.#best.slice(0, ENTRIES_PER_PAGE);
    this.#last = this.#best[ENTRIES_PER_PAGE - 1] ?? null;
  }

  #compare(a: Ranked<unknown>, b: Ranked<unknown>): number {
    return compareRanked(a, b, this.#sign);
  }
}

/** Sorts the entries of one directory as a listing by name does. */
export function sortedByName<T extends Pick<Sortable, 'path' | 'kind'>>(entries: readonly T[]): T[] {
  return entries
    .map((entry) => ranked({ path: entry.path, is_directory: entry.kind === 'directory', value: 0 }, entry))
    .sort((a, b) => compareRanked(a, b, 1))
    .map(({ item }) => item);
}

function compareRanked(a: Ranked<unknown>, b: Ranked<unknown>, sign: 1 | -1): number {
  if (a.key.is_directory !== b.key.is_directory) return a.key.is_directory ? -1 : 1;
  const order =
    compare(a.key.value, b.key.value) || compareNaturally(a.name, b.name) || compare(a.key.path, b.key.path);
  return sign * order;
}

function ranked<T>(key: SortKey, item: T, leaf = key.path.slice(key.path.lastIndexOf('/') + 1)): Ranked<T> {
  return { key, item, name: foldLetters(leaf) };
}

function compare(a: string | number, b: string | number): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Compares names, with runs of digits as numbers, so `file 2` precedes `file 10`. */
function compareNaturally(a: string, b: string): number {
  let i = 0;
  let j = 0;
  while (i < a.length && j < b.length) {
    if (!isDigit(a, i) || !isDigit(b, j)) {
      const order = a.charCodeAt(i++) - b.charCodeAt(j++);
      if (order !== 0) return order;
      continue;
    }
    while (a[i] === '0') i++;
    while (b[j] === '0') j++;
    let order = 0;
    for (; isDigit(a, i) && isDigit(b, j); i++, j++) order ||= a.charCodeAt(i) - b.charCodeAt(j);
    order = Number(isDigit(a, i)) - Number(isDigit(b, j)) || order;
    if (order !== 0) return order;
  }
  return a.length - i - (b.length - j);
}

function isDigit(text: string, at: number): boolean {
  if (at >= text.length) return false;
  const code = text.charCodeAt(at);
  return code >= 48 && code <= 57;
}
