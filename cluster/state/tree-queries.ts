// The reads of a synced folder, in the shapes of codec/tree-rpc.ts. As in queries.ts, each checks who asks and changes nothing.

import { fileNameOfPath } from '../../codec/group-path.ts';
import { PAGE_ITEMS_MAX } from '../../codec/limits.ts';
import type { Change, Cursor, GroupSettings } from '../../codec/tree-rpc.ts';
import { fromHex, toHex } from './bytes.ts';
import { isForked, revisionTimeOf } from './cursors.ts';
import { isFolderMissing, receives } from './folders.ts';
import { requireMember, requireSession, requireTreeRules } from './guards.ts';
import { hasPast, NO_CONTENT } from './past-contents.ts';
import { leftOf, membersGroup, noShortfall, noTree, type OfGroup, type TreeSizeOf } from './queries.ts';
import type { Group } from './records.ts';
import type { State } from './state.ts';
import { isPinnedContent } from './timeline.ts';
import { fileOf, filesWith, recordAt } from './tree.ts';
import { type Entry, type FeedKey, PROOF_SINCE } from './tree-records.ts';
import type { Actor } from './types.ts';
import { versionsOf } from './versions.ts';

/** With the longest ignore rules (192 KiB), a page still fits a frame. */
const PAGE_BYTES_MAX = 272 * 1024;
/** A change without its path and target. */
const CHANGE_BYTES_MAX = 256;

interface FeedPosition {
  readonly since: number;
  readonly after: string | null;
  readonly cursor?: Cursor | undefined;
}

/** The result of `changes` without `epoch`, which the state does not know. */
export function changes(
  state: State,
  actor: Actor,
  { group_id, since, after, cursor }: OfGroup & FeedPosition,
  treeSizeOf = noTree,
) {
  const group = syncedGroup(state, actor, group_id);
  const { tree } = group;
  const from = after === null ? { revision: since + 1, path: '' } : keyAt(after);
  const rows: Change[] = [];
  let next: string | null = null;
  let bytes = 0;
  for (const entry of tree?.feed.values(from) ?? []) {
    bytes += CHANGE_BYTES_MAX + 3 * (entry.path.length + entry.target.length);
    if (bytes > PAGE_BYTES_MAX) {
      next = `${entry.revision}/${entry.path}`;
      break;
    }
    rows.push(changeOf(entry, treeSizeOf));
  }
  const { joined, isReader } = requireMember(group, requireSession(state, actor).daemon.user);
  const settings = after === null ? { ...settingsOf(group), ...(isReader && { reader: true }) } : null;
  return {
    ...{ revision: tree?.revision ?? 0, horizon: tree?.horizon ?? 0, joined, settings, changes: rows, next },
    ...(state.version >= PROOF_SINCE && { revision_at: revisionTimeOf(tree) }),
    ...(cursor && isForked(tree, cursor) && { forked: true as const }),
  };
}

/** `after` names the first row of the next page. */
function keyAt(after: string): FeedKey {
  return { revision: Number.parseInt(after, 10) || 0, path: after.slice(after.indexOf('/') + 1) };
}

function settingsOf({ createdAt, owner, everyoneEdits, tree }: Group): GroupSettings {
  const rules = tree?.rules.map(({ pattern }) => pattern) ?? [];
  return { created_at: createdAt, owner: owner.id, team: tree?.team ?? false, everyone_edits: everyoneEdits, rules };
}

function changeOf(entry: Entry, treeSizeOf: TreeSizeOf): Change {
  const { path, kind, revision, id, origin, target, maker } = entry;
  const file = kind === 'file' ? fileOf(entry) : null;
  return {
    path,
    kind: file && treeSizeOf(file.content.manifestHash) !== null ? 'bundle' : kind,
    revision,
    id,
    began: file?.began ?? origin,
    version: file?.version ?? 0,
    size: file?.content.size ?? 0,
    hash: file && fromHex(file.content.manifestHash),
    mtime_ms: file?.mtime ?? null,
    executable: file?.executable ?? false,
    target,
    publisher: (kind === 'link' ? maker : file?.publisher)?.id ?? '',
    ...(entry.lock && { locked_by: entry.lock.user.id }),
  };
}

interface PastItem {
  readonly path: string;
  readonly hash: Uint8Array | null;
}

export function checkPast(state: State, actor: Actor, params: OfGroup & { readonly items: readonly PastItem[] }) {
  const group = syncedGroup(state, actor, params.group_id);
  const past = params.items.map(({ path, hash }) => {
    const hex = hash === null ? NO_CONTENT : toHex(hash);
    if (group.tree && hasPast(recordAt(group.tree, path)?.past ?? '', hex)) return true;
    const { earlier, removed } = versionsOf(state, group, fileNameOfPath(path));
    return [...earlier, ...removed].some(({ content }) => content.manifestHash === hex);
  });
  return { past };
}

export function checkContents(
  state: State,
  actor: Actor,
  params: OfGroup & { readonly hashes: readonly Uint8Array[] },
  shortfallOf = noShortfall,
) {
  const group = syncedGroup(state, actor, params.group_id);
  const retiredAt = (hash: string) => {
    let latest = 0;
    for (const file of filesWith(group, hash)) {
      if (file.retired === 0) return null;
      latest = Math.max(latest, file.retiredAt, file.publishedAt, 1);
    }
    return latest;
  };
  const hashes = params.hashes.map(toHex);
  const known = new Map([...new Set(hashes)].map((hash) => [hash, retiredAt(hash)]));
  const held = new Set([...known.keys()].filter((hash) => isHeld(group, hash)));
  const isMissing = (hash: string): boolean => {
    for (const file of filesWith(group, hash)) {
      for (const share of file.sharers.values()) {
        if (share.complete && leftOf(file, share, shortfallOf) !== 0 && !isFolderMissing(share.daemon, group))
          return false;
      }
    }
    return true;
  };
  const missing = new Set([...held].filter(isMissing));
  return {
    missing: hashes.map((hash) => missing.has(hash)),
    retired_at: hashes.map((hash) => known.get(hash) as number | null),
    lost: hashes.map((hash) => !held.has(hash)),
    pinned: hashes.map((hash) => isPinnedContent(group, hash)),
  };
}

function isHeld(group: Group, hash: string): boolean {
  for (const { completeCount } of filesWith(group, hash)) if (completeCount > 0) return true;
  return false;
}

/** Every daemon with a receiving folder is a keeper, so the keepers are the devices. @param nowMs when those online were last seen. */
export function listDevices(state: State, actor: Actor, { group_id }: OfGroup, nowMs = state.now) {
  const group = syncedGroup(state, actor, group_id);
  const caller = requireSession(state, actor).daemon;
  const devices = state.keepers.of(group).map(({ daemon }) => {
    const folders = daemon.folders.filter((folder) => folder.group === group && receives(folder.mode));
    const [newest] = folders.sort((a, b) => b.seenAt - a.seenAt || (a.id < b.id ? -1 : 1));
    const online = daemon.session?.online ?? false;
    return {
      user_id: daemon.user.id,
      name: newest?.name ?? '',
      is_caller: daemon === caller,
      online,
      applied: newest ? Math.min(...folders.map(({ applied }) => applied)) : null,
      ...(newest?.state && { state: newest.state }),
      last_seen: online ? nowMs : (newest?.seenAt ?? daemon.user.seenAt),
    };
  });
  // A frame holds one page. Those furthest behind matter most to whoever waits for them.
  if (devices.length > PAGE_ITEMS_MAX) {
    devices.sort((a, b) => Number(b.is_caller) - Number(a.is_caller) || (a.applied ?? 0) - (b.applied ?? 0));
  }
  return { revision: group.tree?.revision ?? 0, devices: devices.slice(0, PAGE_ITEMS_MAX) };
}

export function syncedGroup(state: State, actor: Actor, groupId: string): Group {
  requireTreeRules(state, 'A synced folder');
  return membersGroup(state, actor, groupId);
}
