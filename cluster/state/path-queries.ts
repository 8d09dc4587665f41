// Reads of one path or directory at a revision, in the shapes of codec/path-rpc.ts. Each checks who asks and changes nothing.
import { fileNameOfPath, parentOf } from '../../codec/group-path.ts';
import { HOLDERS_TOLD_MAX, type PathRow } from '../../codec/path-rpc.ts';
import { fromHex } from './bytes.ts';
import { requireSession } from './guards.ts';
import { fileMeant, type OfContent } from './locating.ts';
import { noTree, type OfGroup, type TreeSizeOf } from './queries.ts';
import type { Group } from './records.ts';
import type { State } from './state.ts';
import {
  PAGE_BYTES_MAX,
  type PathRecords,
  pathsOf,
  ROW_BYTES_MAX,
  recordsAt,
  requireKnown,
  sourceOf,
  stateAt,
} from './timeline-queries.ts';
import { Span } from './timeline-records.ts';
import { syncedGroup } from './tree-queries.ts';
import type { Tree } from './tree-records.ts';
import type { Actor } from './types.ts';

/** What a path that did not exist at the revision counts against a page, which bounds the time of one call. */
const SKIPPED_BYTES = 32;

interface OfPath extends OfGroup {
  readonly path: string;
  readonly revision: number | null;
}

export function findEntry(state: State, actor: Actor, params: OfPath, treeSizeOf = noTree) {
  const { group, revision } = groupAt(state, actor, params);
  for (let path = params.path; group.tree && path !== ''; path = parentOf(path)) {
    const entry = rowAt(group, recordsAt(group.tree, path), revision, treeSizeOf);
    if (entry) return { revision, entry: path === params.path || entry.kind !== 'directory' ? entry : null };
  }
  return { revision, entry: null };
}

export function listDirectory(
  state: State,
  actor: Actor,
  params: OfPath & { readonly from: string | null },
  treeSizeOf = noTree,
) {
  const { group, revision } = groupAt(state, actor, params);
  const entries: PathRow[] = [];
  let bytes = 0;
  for (const records of group.tree ? children(group.tree, params.path, params.from ?? '') : []) {
    if (bytes > PAGE_BYTES_MAX) return { revision, entries, next: records.path };
    const row = rowAt(group, records, revision, treeSizeOf);
    if (row) entries.push(row);
    bytes += row ? ROW_BYTES_MAX + 3 * (row.path.length + (row.source ?? row.target ?? '').length) : SKIPPED_BYTES;
  }
  return { revision, entries, next: null };
}

export function listHolders(state: State, actor: Actor, params: OfContent) {
  const isOnline = new Map<string, boolean>();
  for (const { complete, daemon } of fileMeant(state, requireSession(state, actor).daemon, params).sharers.values()) {
    const { id } = daemon.user;
    if (complete) isOnline.set(id, isOnline.get(id) === true || daemon.session?.online === true);
    if (isOnline.size === HOLDERS_TOLD_MAX) break;
  }
  return { holders: [...isOnline].map(([user_id, online]) => ({ user_id, online })) };
}

function groupAt(state: State, actor: Actor, { group_id, revision }: OfPath): { group: Group; revision: number } {
  const group = syncedGroup(state, actor, group_id);
  if (revision !== null) requireKnown(group, revision);
  return { group, revision: revision ?? group.tree?.revision ?? 0 };
}

/** Seeks past the descendants of each child, so the cost does not depend on them. */
function* children(tree: Tree, directory: string, from: string): Generator<PathRecords> {
  const prefix = directory === '' ? '' : `${directory}/`;
  for (let start: string | null = from > prefix ? from : prefix; start !== null; ) {
    const paths: Iterable<PathRecords> = pathsOf(tree, start);
    start = null;
    for (const records of paths) {
      if (!records.path.startsWith(prefix)) return;
      const slash = records.path.indexOf('/', prefix.length);
      if (slash >= 0) {
        // '0' follows '/'.
        start = `${records.path.slice(0, slash)}0`;
        break;
      }
      yield records;
    }
  }
}

function rowAt(group: Group, records: PathRecords, revision: number, treeSizeOf: TreeSizeOf): PathRow | null {
  const held = stateAt(records, revision);
  if (held === null) return null;
  const { path, kind, size, content } = held;
  const row = { path, size, changed_at: held.mtime ?? held.stamp.at };
  if (kind === 'link') return { ...row, kind, target: content };
  if (kind !== 'file') return { ...row, kind: 'directory' };
  const source = sourceOf(group, held)?.name;
  return {
    ...row,
    kind: treeSizeOf(content) === null ? 'file' : 'bundle',
    hash: fromHex(content),
    ...(source !== undefined && source !== fileNameOfPath(path) && { source }),
    ...(held.executable && { executable: true }),
    ...(held instanceof Span && held.exactUntil <= revision && { thinned: true }),
  };
}
