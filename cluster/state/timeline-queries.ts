// Reads of a tree's earlier states, in the shapes of codec/rewind-rpc.ts. Each checks who asks and changes nothing.
import { MtError } from '../../codec/errors.ts';
import { fileNameOfPath, isBelow } from '../../codec/group-path.ts';
import type { Difference, Moment } from '../../codec/rewind-rpc.ts';
import { refusalsOf } from './commit-plan.ts';
import { isInFolder } from './folders.ts';
import { requireSession } from './guards.ts';
import type { OfGroup } from './queries.ts';
import type { Daemon, File, Group } from './records.ts';
import type { State } from './state.ts';
import { spansAt, stateOf } from './timeline.ts';
import type { PathState, Span, TreeSnapshot } from './timeline-records.ts';
import { filesWith, recordAt } from './tree.ts';
import { syncedGroup } from './tree-queries.ts';
import type { Entry, Tree } from './tree-records.ts';
import type { Actor } from './types.ts';
import { mayEdit } from './versions.ts';

/** A page fits a frame, and takes a few milliseconds even if no path on it has changed. */
export const PAGE_BYTES_MAX = 272 * 1024;
export const ROW_BYTES_MAX = 192;
const PAGE_PATHS_MAX = 50_000;

export interface PathRecords {
  readonly path: string;
  readonly entry: Entry | undefined;
  /** Oldest first. */
  readonly spans: readonly Span[];
}

/** Every path from `from` on that has an entry or had one, in order. Do not change the tree meanwhile. */
export function* pathsOf(tree: Tree, from: string): Generator<PathRecords> {
  const entries = tree.entries.values(from);
  const allSpans = tree.timeline.spans.values({ path: from, revision: 0 });
  let entry: Entry | undefined = entries.next().value;
  let span: Span | undefined = allSpans.next().value;
  while (entry !== undefined || span !== undefined) {
    const path = span === undefined || (entry !== undefined && entry.path <= span.path) ? entry!.path : span.path;
    const spans: Span[] = [];
    for (; span?.path === path; span = allSpans.next().value) spans.push(span);
    const isPresent = entry?.path === path;
    yield { path, entry: isPresent ? entry : undefined, spans };
    if (isPresent) entry = entries.next().value;
  }
}

export function recordsAt(tree: Tree, path: string): PathRecords {
  return { path, entry: tree.entries.get(path), spans: spansAt(tree, path) };
}

function spanAt({ spans }: PathRecords, revision: number): Span | undefined {
  return spans.find((span) => span.revision <= revision && revision < span.ended);
}

/** Null if the path did not exist then. */
export function stateAt(records: PathRecords, revision: number): PathState | null {
  const { entry } = records;
  if (entry !== undefined && entry.revision <= revision) return stateOf(entry);
  const span = spanAt(records, revision);
  return span === undefined || span.kind === 'removed' ? null : span;
}

function isSameState(a: PathState | null, b: PathState | null): boolean {
  if (a === null || b === null) return a === b;
  const isSameTime = a.mtime === b.mtime || a.mtime === null || b.mtime === null;
  return a.kind === b.kind && a.content === b.content && a.executable === b.executable && isSameTime;
}

/**
 * A version that has this content and a complete copy, under this name if there is one.
 * @param isForPath the copy must be available under this name. Only a daemon with a folder serves a content under another name than its own.
 */
export function sourceOf(
  group: Group,
  { path, content }: Pick<PathState, 'path' | 'content'>,
  isForPath = false,
): File | undefined {
  const name = fileNameOfPath(path);
  const key = { content: { manifestHash: content }, name, retired: 1 };
  for (const file of group.tree!.contents.values(key)) {
    if (file.name !== name || file.content.manifestHash !== content) break;
    if (file.completeCount > 0) return file;
  }
  for (const file of filesWith(group, content)) if (isForPath ? isInFolder(file) : file.completeCount > 0) return file;
  return undefined;
}

export function requireSnapshot({ id, tree }: Group, name: string): TreeSnapshot {
  const snapshot = tree?.timeline.snapshots.find((one) => one.name === name);
  if (snapshot !== undefined) return snapshot;
  throw new MtError(
    'NO_SUCH_SNAPSHOT',
    `${id} has no snapshot named ${name}`,
    `List them with: mt list_snapshots ${id}`,
  );
}

/** @param nowMs by the cluster's clock. */
export function resolveMoment(state: State, actor: Actor, params: OfGroup & { moment: Moment }, nowMs = state.now) {
  const group = syncedGroup(state, actor, params.group_id);
  const { moment } = params;
  const current = group.tree?.revision ?? 0;
  if ('snapshot' in moment) return { revision: requireSnapshot(group, moment.snapshot).revision, current };
  if ('revision' in moment) {
    requireKnown(group, moment.revision);
    return { revision: moment.revision, current };
  }
  if (moment.at > nowMs) throw new MtError('INVALID_ARGUMENT', 'That time is in the future', 'Name an earlier one.');
  if (moment.at < (group.tree?.timeline.startAt ?? group.createdAt)) throw beforeHistory(group, 'That time');
  return { revision: group.tree === null ? 0 : revisionAt(group.tree, moment.at), current };
}

function revisionAt({ feed, timeline }: Tree, atMs: number): number {
  let latest = timeline.start;
  const visit = (revision: number, at: number): void => {
    if (at <= atMs && revision > latest) latest = revision;
  };
  feed.each(({ revision, stamp }) => visit(revision, stamp.at));
  timeline.spans.each(({ revision, stamp, ended, endStamp, exactUntil, exactUntilAt }) => {
    visit(exactUntil, exactUntilAt);
    visit(revision, stamp.at);
    visit(ended, endStamp.at);
  });
  return latest;
}

/** @throws MtError INVALID_ARGUMENT unless the whole tree at this revision is known. */
export function requireKnown(group: Group, revision: number): void {
  const { id, tree } = group;
  const current = tree?.revision ?? 0;
  if (revision > current) {
    throw new MtError('INVALID_ARGUMENT', `${id} has no revision r${revision} yet`, `Its newest is r${current}.`);
  }
  if (tree === null || revision >= tree.timeline.start) return;
  if (!tree.timeline.snapshots.some((one) => one.revision === revision)) throw beforeHistory(group, `r${revision}`);
}

function beforeHistory({ id, tree }: Group, what: string): MtError {
  const start = tree?.timeline.start ?? 0;
  return new MtError(
    'INVALID_ARGUMENT',
    `${what} is before the retained history of ${id}, which begins at r${start}`,
    'Name a later moment, or a snapshot.',
  );
}

interface DifferenceParams extends OfGroup {
  readonly path: string | null;
  readonly revision: number;
  readonly until: number;
  readonly by: string | null;
  readonly after: string | null;
}

export function listDifferences(state: State, actor: Actor, params: DifferenceParams) {
  const group = syncedGroup(state, actor, params.group_id);
  const { daemon } = requireSession(state, actor);
  const { path: root, revision, by, after } = params;
  const { tree } = group;
  requireKnown(group, revision);
  if (after === null) requireScope(state, group, params);
  const differences: Difference[] = [];
  let [bytes, pathCount] = [0, 0];
  for (const records of tree === null ? [] : pathsOf(tree, after ?? root ?? '')) {
    const { path, entry, spans } = records;
    if (root !== null && !path.startsWith(root)) break;
    if (bytes > PAGE_BYTES_MAX || ++pathCount > PAGE_PATHS_MAX) return { differences, next: path };
    if (root !== null && path !== root && !isBelow(path, root)) continue;
    const changed = entry?.revision ?? spans.at(-1)!.ended;
    if (changed <= revision) continue;
    const goal = by === null ? { revision, isOverridden: false } : goalWithout(records, by, revision);
    const [now, before] = [entry ? stateOf(entry) : null, stateAt(records, goal?.revision ?? revision)];
    if (isSameState(now, before)) continue;
    const isOverridden = goal?.isOverridden || changed > params.until;
    let verdict: Difference['verdict'] = goal === null ? 'others' : isOverridden ? 'overridden' : 'revert';
    if (verdict === 'revert') {
      const needsContent = before?.kind === 'file' && before.content !== now?.content;
      const source = needsContent ? sourceOf(group, before, true) : null;
      if (source === undefined) verdict = 'unavailable';
      else requireRight(state, { group, daemon, path }, now, source);
      const span = spanAt(records, goal!.revision);
      if (verdict === 'revert' && span && span.exactUntil <= goal!.revision) verdict = 'thinned';
    }
    const brief = (one: PathState | null) => one && { kind: one.kind as 'file' | 'directory' | 'link', id: one.id };
    const revisions = { expect: entry?.revision ?? 0, revision: goal?.revision ?? revision };
    differences.push({ path, ...revisions, now: brief(now), before: brief(before), verdict });
    bytes += ROW_BYTES_MAX + 3 * path.length;
  }
  return { differences, next: null };
}

/** A mistyped path or user must not pass for "nothing has changed". */
function requireScope(state: State, group: Group, { path, by, revision }: DifferenceParams): void {
  const { id, tree } = group;
  if (path !== null && !(tree && (recordAt(tree, path) || spansAt(tree, path).length > 0))) {
    throw new MtError('NO_SUCH_FILE', `${id} has never had "${path}"`, `List its files with: mt list_files ${id}`);
  }
  if (by === null) return;
  if (tree && revision < tree.timeline.start) throw beforeHistory(group, 'With --by, that snapshot');
  const madeChange = ({ stamp }: Entry | Span): boolean => stamp.by === by;
  if (state.users.has(by) || tree?.feed.items().some(madeChange)) return;
  throw new MtError('NO_SUCH_MEMBER', `There is no user ${by}`, `List the members with: mt list_members ${id}`);
}

/** The revision before the user's last run of changes at this path after `since`. Null if the user made none. */
function goalWithout({ entry, spans }: PathRecords, user: string, since: number) {
  const steps: { revision: number; by: string; state: PathState | null; isExact: boolean }[] = [];
  for (const [index, span] of spans.entries()) {
    const { revision, stamp, kind, ended, endStamp, exactUntil } = span;
    const isExact = spans[index - 1]?.exactUntil === spans[index - 1]?.ended;
    steps.push({ revision, by: stamp.by, state: kind === 'removed' ? null : span, isExact });
    const isFollowed = (spans[index + 1] ?? entry)?.revision === ended;
    if (!isFollowed) steps.push({ revision: ended, by: endStamp.by, state: null, isExact: exactUntil === ended });
  }
  if (entry) steps.push({ revision: entry.revision, by: entry.stamp.by, state: stateOf(entry), isExact: true });
  const changes = steps.filter(
    ({ revision, state, isExact }, i) =>
      revision > since && !(isExact && isSameState(state, steps[i - 1]?.state ?? null)),
  );
  const last = changes.map(({ by }) => by).lastIndexOf(user);
  if (last < 0) return null;
  const other = changes
    .slice(0, last)
    .filter(({ by }) => by !== user)
    .at(-1);
  return { revision: other?.revision ?? since, isOverridden: last < changes.length - 1 };
}

/** So that a rewind that cannot be completed changes nothing. The log checks each path again. */
function requireRight(
  state: State,
  { group, daemon, path }: { group: Group; daemon: Daemon; path: string },
  now: PathState | null,
  source: File | null,
): void {
  const step = now
    ? ({ op: 'remove', path, expect: now.revision } as const)
    : ({ op: 'mkdir', path, expect: 0 } as const);
  const [refusal] = refusalsOf(state, group, { daemon, shareLimit: Number.MAX_SAFE_INTEGER }, [step]);
  const reason: string | undefined = refusal?.reason;
  const isOthers = source !== null && now?.kind !== 'file' && !mayEdit(source, daemon.user);
  if (!isOthers && (reason === undefined || reason === 'stale' || reason === 'limit')) return;
  throw new MtError(
    reason === 'locked' ? 'LOCKED' : 'FORBIDDEN',
    `You cannot rewind "${path}". ${refusal?.message ?? `Only ${source!.publisher.id} or the owner may bring it back`}`,
    `Nothing was changed. Rewind only a part of the group, or ask its owner, ${group.owner.id}.`,
  );
}
