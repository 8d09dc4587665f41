// The reads of a file manager, in the shapes of codec/browse-rpc.ts. As in queries.ts, each checks who asks and changes nothing.
import type { DeletedFile, ListedEntry } from '../../codec/browse-rpc.ts';
import { type EntryQuery, matcherOf, PageSelector, type Sortable, sortKeyOf } from '../../codec/entry-order.ts';
import { fileNameOfPath, isBelow, parentOf, pathOfFileName } from '../../codec/group-path.ts';
import { eventsOf } from './history.ts';
import {
  copiesOf,
  noShortfall,
  noTree,
  type OfGroup,
  type ShortfallOf,
  seedersOnline,
  type TreeSizeOf,
} from './queries.ts';
import type { File } from './records.ts';
import type { State } from './state.ts';
import { fileOf } from './tree.ts';
import { syncedGroup } from './tree-queries.ts';
import type { Entry, Tree } from './tree-records.ts';
import type { Actor } from './types.ts';

/** What one call examines, at about 10 ms: entries, and retired versions. */
const ENTRIES_PER_CALL = 20_000;
const VERSIONS_PER_CALL = 5_000;
const PAGE_BYTES_MAX = 384 * 1024;
/** A deleted file without its paths. */
const DELETED_BYTES_MAX = 128;

interface Range extends OfGroup {
  readonly from: string | null;
}

export function browse(
  state: State,
  actor: Actor,
  { group_id, from, ...query }: Range & EntryQuery,
  shortfallOf = noShortfall,
  treeSizeOf = noTree,
) {
  const { tree } = syncedGroup(state, actor, group_id);
  const matches = matcherOf(query);
  const selector = new PageSelector<Entry>(query);
  let [examined, total] = [0, 0];
  let resume: string | null = null;
  for (const entry of tree ? candidates(tree, query, from ?? '') : []) {
    if (examined++ === ENTRIES_PER_CALL) {
      resume = entry.path;
      break;
    }
    if (!matches(entry.path)) continue;
    total++;
    const file = query.order !== 'name' && entry.kind === 'file' ? fileOf(entry) : null;
    selector.add(sortKeyOf(columnsOf(entry, file), query.order), entry);
  }
  const { items, hasMore } = selector.page();
  return { entries: items.map((entry) => describe(entry, shortfallOf, treeSizeOf)), has_more: hasMore, total, resume };
}

function candidates(tree: Tree, { scope, text }: EntryQuery, from: string): Iterable<Entry> {
  if (scope === 'search') return tree.entries.values(from);
  if (scope === 'directory') return children(tree, text, from);
  const entry = tree.entries.get(text);
  return entry ? [entry] : [];
}

/** Seeks past the descendants of each child, so the cost does not depend on them. */
function* children(tree: Tree, directory: string, from: string): Generator<Entry> {
  const prefix = directory === '' ? '' : `${directory}/`;
  for (let start: string | null = from > prefix ? from : prefix; start !== null; ) {
    const entries: Iterable<Entry> = tree.entries.values(start);
    start = null;
    for (const entry of entries) {
      if (!entry.path.startsWith(prefix)) return;
      const slash = entry.path.indexOf('/', prefix.length);
      if (slash >= 0) {
        // '0' follows '/'.
        start = `${entry.path.slice(0, slash)}0`;
        break;
      }
      yield entry;
    }
  }
}

function columnsOf({ path, kind, maker }: Entry, file: File | null): Sortable {
  if (file) return { path, kind, size: file.content.size, changed_at: file.mtime ?? file.publishedAt, editor: file.by };
  return { path, kind, size: 0, changed_at: null, editor: kind === 'link' ? (maker?.id ?? null) : null };
}

function describe(entry: Entry, shortfallOf: ShortfallOf, treeSizeOf: TreeSizeOf): ListedEntry {
  const { kind, revision } = entry;
  if (kind !== 'file')
    return { ...columnsOf(entry, null), kind: kind === 'link' ? kind : 'directory', revision, file: null };
  const file = fileOf(entry);
  const { manifestHash, sha1, pieceCount } = file.content;
  return {
    ...columnsOf(entry, file),
    kind: treeSizeOf(manifestHash) === null ? 'file' : 'bundle',
    revision,
    file: {
      version: file.version,
      publisher: file.publisher.id,
      sha1,
      piece_count: pieceCount,
      copies: copiesOf(file, shortfallOf),
      seeders: seedersOnline(file, shortfallOf),
    },
  };
}

export function listDeleted(
  state: State,
  actor: Actor,
  { group_id, from, path: within }: Range & { readonly path: string },
  shortfallOf = noShortfall,
) {
  const group = syncedGroup(state, actor, group_id);
  const prefix = fileNameOfPath(within);
  const files: DeletedFile[] = [];
  let [examined, bytes] = [0, 0];
  let name: string | null = null;
  for (const file of state.retired.values({ group, name: from ?? prefix, retired: 0 })) {
    if (file.group !== group || !file.name.startsWith(prefix)) break;
    if (file.name !== name) {
      if (examined >= VERSIONS_PER_CALL || bytes > PAGE_BYTES_MAX) return { files, resume: file.name };
      name = file.name;
    }
    examined++;
    const path = pathOfFileName(file.name);
    if (path !== within && !isBelow(path, within)) continue;
    if (!file.removed || group.files.has(file.name) || copiesOf(file, shortfallOf) === 0) continue;
    // Several files may have had this name. The last one counts.
    if (files.at(-1)?.path === path) files.pop();
    const user_id = removerOf(state, file);
    files.push({
      path,
      top: outermostMissing(group.tree, path),
      version: file.version,
      size: file.content.size,
      at: file.retiredAt,
      user_id,
    });
    bytes += DELETED_BYTES_MAX + 6 * path.length;
  }
  return { files, resume: null };
}

function outermostMissing(tree: Tree | null, path: string): string {
  const parent = parentOf(path);
  return parent === '' || tree?.entries.has(parent) ? path : outermostMissing(tree, parent);
}

/** One log entry has one author, so any event at the index of the removal names the user. */
function removerOf(state: State, { group, retired }: File): string | null {
  const [event] = eventsOf(state, { group: group.id, index: retired, position: -1 });
  return event?.index === retired ? event.user : null;
}
