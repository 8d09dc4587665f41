// The listing of a file manager (`browse` in codec/browse-rpc.ts). It selects a page by the sorted columns alone, and reads only that page's
// rows whole. As in queries.ts, it checks who asks and changes nothing.
import type { ListedEntry } from '../../codec/browse-rpc.ts';
import {
  type EntryQuery,
  matcherOf,
  PageSelector,
  type Sortable,
  sortKeyOf,
  wordsOf,
} from '../../codec/entry-order.ts';
import { copiesOf, noShortfall, type OfGroup, type ShortfallOf, seedersOnline } from './queries.ts';
import type { Group } from './records.ts';
import type { State } from './state.ts';
import { LIMIT, nameOfStored, storedName } from './storage/database.ts';
import type { Place } from './tables/entries.ts';
import type { Entry, File } from './tables/entry.ts';
import { totalsOf } from './totals.ts';
import { directoryAt } from './tree.ts';
import { syncedGroup } from './tree-queries.ts';
import type { Actor } from './types.ts';

/** What one call ranks, at about 20 ms; and the names that it searches, at about as much. */
export const RANKED_PER_CALL = 25_000;
const SEARCHED_PER_CALL = 100_000;

/** The value that `sortKeyOf` gives an entry, in SQL. */
const SORTED: Readonly<Record<EntryQuery['order'], string>> = {
  name: '0',
  size: 'size',
  changed: 'iif(mtime <> 0, max(0, mtime - 1), published_at)',
  editor: 'iif(kind = 2, owner, published_by)',
};

type Value = number | string;
type Candidate = readonly [name: string, isDirectory: number, value: Value, dir?: number, revision?: number];

interface Range {
  readonly candidates: Candidate[];
  readonly resume: string | null;
}

export function browse(
  state: State,
  actor: Actor,
  { group_id, from, ...query }: OfGroup & { readonly from: string | null } & EntryQuery,
  shortfallOf = noShortfall,
) {
  const group = syncedGroup(state, actor, group_id);
  const selector = new PageSelector<Place>(query);
  let total = 0;
  let resume: string | null = null;
  if (query.scope === 'entry') {
    const entry = state.entries.at(group, query.text);
    total = Number(entry !== undefined);
    if (entry) selector.add(sortKeyOf(columnsOf(entry), query.order), entry);
  } else {
    const listed = query.scope === 'directory' ? state.directories.find(group, query.text) : undefined;
    const matches = query.scope === 'search' ? matcherOf(query) : null;
    const range = matches ? search(state, group, query, from) : childrenOf(state, listed, query, from ?? '');
    // The selector sorts least when the best come first, and the candidates are roughly in ascending order.
    if (query.descending) range.candidates.reverse();
    for (const [name, isDirectory, value, id] of range.candidates) {
      const place = { dir: listed ?? state.directories.get(id!), leaf: nameOfStored(name) };
      const path = place.dir.prefix + place.leaf;
      if (matches && !matches(path)) continue;
      total++;
      selector.add({ path, is_directory: isDirectory === 1, value }, place, place.leaf);
    }
    resume = range.resume;
  }
  const { items, hasMore } = selector.page();
  const entries = items.flatMap((place) => state.entries.live(place) ?? []);
  return { entries: entries.map((entry) => describe(state, entry, shortfallOf)), has_more: hasMore, total, resume };
}

function childrenOf(state: State, directory: Place['dir'] | undefined, { order }: EntryQuery, from: string): Range {
  if (directory === undefined) return { candidates: [], resume: null };
  // Each column comes as one JSON text, which costs half as much as an array for each row.
  const sql = `SELECT max(name), json_group_array(name), json_group_array(is_directory), json_group_array(value)
    FROM (SELECT name, kind = 1 AS is_directory, ${SORTED[order]} AS value FROM entries
      WHERE dir = ? AND stage = 0 AND name >= ? ORDER BY name ${LIMIT})`;
  const first = storedName(from.startsWith(directory.prefix) ? from.slice(directory.prefix.length) : '');
  const [last, ...columns] = state.storage.query(sql, directory.id, first, RANKED_PER_CALL + 1)[0] as string[];
  const [names, areDirectories, values] = columns.map((json) => JSON.parse(json)) as [string[], number[], Value[]];
  const candidates = names.map((name, i): Candidate => [name, areDirectories[i]!, values[i]!]);
  if (candidates.length <= RANKED_PER_CALL) return { candidates, resume: null };
  return { candidates: candidates.filter(([name]) => name !== last), resume: directory.prefix + nameOfStored(last!) };
}

/** The entries whose last name may have one of the words. The feed's index has the names, so other rows are not read. */
function search(state: State, { number }: Group, { text, order }: EntryQuery, from: string | null): Range {
  const { storage } = state;
  const [revision = '', dir = '', name = ''] = from?.split('/') ?? [];
  const first = [Number(revision) || 0, Number(dir) || 0, name];
  const range =
    'FROM entries INDEXED BY entries_feed WHERE retired = 0 AND tree = ? AND (revision, dir, name) >= (?, ?, ?)';
  const sorted = 'ORDER BY revision, dir, name';
  const [end] = storage.query(
    `SELECT revision, dir, name ${range} ${sorted} LIMIT 1 OFFSET ${SEARCHED_PER_CALL}`,
    number,
    ...first,
  );
  const patterns = wordsOf(text).map((word) => `%${word.replace(/[%_\\]/g, '\\$&')}%`);
  // LIKE ignores the case of ASCII letters only, so every other name is a candidate.
  const mayMatch = [...patterns.map(() => "name LIKE ? ESCAPE '\\'"), 'octet_length(name) > length(name)'].join(' OR ');
  const sql = `SELECT name, kind = 1, ${SORTED[order]}, dir, revision ${range} AND (revision, dir, name) < (?, ?, ?)
    AND (${mayMatch}) AND stage = 0 ${sorted} ${LIMIT}`;
  const last = (end ?? [Number.MAX_SAFE_INTEGER, 0, '']) as [number, number, string];
  const candidates = storage.query(
    sql,
    number,
    ...first,
    ...last,
    ...patterns,
    RANKED_PER_CALL + 1,
  ) as unknown as Candidate[];
  const beyond = candidates.length > RANKED_PER_CALL ? candidates.pop() : undefined;
  return { candidates, resume: (beyond ? [beyond[4], beyond[3], beyond[0]] : end)?.join('/') ?? null };
}

function columnsOf({ path, kind, content, mtime, publishedAt, by, publisher }: Entry): Sortable {
  if (kind === 'file')
    return { path, kind, size: content.size, changed_at: Math.max(0, mtime ?? publishedAt), editor: by };
  return { path, kind, size: 0, changed_at: null, editor: kind === 'link' ? (publisher?.id ?? null) : null };
}

function describe(state: State, entry: Entry, shortfallOf: ShortfallOf): ListedEntry {
  const { kind, pathRevision: revision } = entry;
  const listed = { ...columnsOf(entry), revision, file: null };
  if (kind === 'link') return { ...listed, kind };
  if (kind !== 'file') return { ...listed, kind: 'directory', totals: totalsOf(state, directoryAt(state, entry)) };
  const file = entry as File;
  return {
    ...listed,
    kind: file.treeSize === null ? 'file' : 'bundle',
    file: {
      version: file.version,
      publisher: file.publisher.id,
      sha1: file.content.sha1,
      piece_count: file.content.pieceCount,
      copies: copiesOf(file, shortfallOf),
      seeders: seedersOnline(file, shortfallOf),
    },
  };
}
