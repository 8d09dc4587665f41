// A link pins nothing, so the history may lose a state that the link shows. No later read could notice that: the path
// seems not to have existed. So each link records such a loss when it happens (log rules 5).
import { parentOf } from '../../../codec/group-path.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import type { Directory } from '../model/directories.ts';
import { ENTRY_KINDS } from '../model/entry.ts';
import type { Link, LinkLosses } from '../model/gateway-records.ts';
import type { Group } from '../model/records.ts';
import type { Span } from '../model/spans.ts';
import type { State } from '../model/state.ts';

/** The revisions from `from` to before `until`. */
interface Period {
  readonly from: number;
  readonly until: number;
}

/** Returns what the link has lost from its history. Before rules 5, any loss in the group is assumed to affect it. */
export function lossesOf(state: State, link: Link): LinkLosses {
  return state.version >= RULES_SINCE.liveLinks ? link.losses : possibleLosses(link);
}

/** Initialises every link's losses at the upgrade to rules 5. */
export function adoptEarlierLosses({ gateway }: State): void {
  for (const link of gateway.linksByExpiry.values()) gateway.setLosses(link, possibleLosses(link));
}

function possibleLosses({ terms: { mode, revision, group } }: Link): LinkLosses {
  const { start = 0, purged = 0 } = group.tree ?? {};
  return { isPartial: mode === 'fixed' && revision < start, purged: purged > revision ? purged : 0 };
}

/** Flags the fixed links that show these spans as partial. Call it before age, quota or thinning deletes the spans. */
export function noteForgotten(state: State, group: Group, spans: readonly Span[]): void {
  for (const { link } of linksShowing(state, group, spans)) {
    if (link.terms.mode === 'fixed') state.gateway.setLosses(link, { isPartial: true });
  }
}

/** Returns the fixed links that show nothing but one of these spans, and so end with its purge. */
export function linksEndedBy(state: State, group: Group, spans: readonly Span[]): Set<Link> {
  const ended = new Set<Link>();
  for (const { link, path } of linksShowing(state, group, spans))
    if (link.terms.mode === 'fixed' && path === link.terms.path) ended.add(link);
  return ended;
}

/**
 * Yields each link that shows or has shown one of the spans, with the path at which it does. A link may appear
 * repeatedly.
 */
export function* linksShowing(
  state: State,
  group: Group,
  spans: readonly Span[],
): Generator<{ link: Link; path: string }> {
  if (state.version < RULES_SINCE.liveLinks || spans.length === 0 || !state.gateway.hasLinksIn(group.id)) return;
  const showing = state.gateway.linksIn(group.id).filter(({ terms }) => terms.mode !== 'upload');
  const byPath = Map.groupBy(showing, ({ terms }) => terms.path);
  for (const { dir, name, kind, revision, ended } of spans) {
    if (ENTRY_KINDS[kind] === 'removed') continue;
    const lifetime = { from: revision, until: ended };
    for (const { prefix, ...period } of prefixesOf(state, state.directories.get(dir), lifetime)) {
      const path = prefix + name;
      for (let root: string | null = path; root !== null; root = root === '' ? null : parentOf(root)) {
        for (const link of byPath.get(root) ?? []) if (showsAnyOf(link, period)) yield { link, path };
      }
    }
  }
}

function showsAnyOf({ terms: { mode, revision } }: Link, { from, until }: Period): boolean {
  return revision < until && (mode !== 'fixed' || from <= revision);
}

/** Yields the paths that a directory had during a period, as far as its moves are still recorded. */
function* prefixesOf(state: State, directory: Directory, period: Period): Generator<Period & { prefix: string }> {
  if (directory.lastMove <= period.from) return yield { ...period, prefix: directory.prefix };
  const { directories } = state;
  const condition = 'dir = ? AND revision > ? AND since < ? ORDER BY revision';
  const stays = directories.moves
    .select('dir', condition, directory.id, period.from, period.until)
    .map((move) => ({ parent: move.old_parent, name: move.old_name, from: move.since, until: move.revision }));
  stays.push({ parent: directory.parent!.id, name: directory.name, from: directory.row!.moved, until: period.until });
  for (const stay of stays) {
    const from = Math.max(period.from, stay.from);
    const until = Math.min(period.until, stay.until);
    for (const outer of from < until ? prefixesOf(state, directories.get(stay.parent), { from, until }) : [])
      yield { ...outer, prefix: `${outer.prefix}${stay.name}/` };
  }
}
