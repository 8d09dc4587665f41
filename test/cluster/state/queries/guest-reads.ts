// Makes every read that a guest may make, from every revision and through all pages. A new read of the guests' list
// does not compile until it has a row here.

import type { GuestRead } from '../../../../cluster/node/server/guest-gate.ts';
import { listActivity, listRecent } from '../../../../cluster/state/queries/activity-queries.ts';
import { resolveAppPassword, snapshotScopeOf } from '../../../../cluster/state/queries/app-queries.ts';
import { browse } from '../../../../cluster/state/queries/browse-queries.ts';
import { listLastCopies, listOnlyCopies } from '../../../../cluster/state/queries/computer-queries.ts';
import { listContents, listOnlyHere, overview } from '../../../../cluster/state/queries/copy-queries.ts';
import { listLargeDeletions } from '../../../../cluster/state/queries/large-deletions.ts';
import { listSpooled } from '../../../../cluster/state/queries/link-listing.ts';
import { listLinkDirectory } from '../../../../cluster/state/queries/link-queries.ts';
import { listOwnCopies } from '../../../../cluster/state/queries/own-copies.ts';
import { listPast } from '../../../../cluster/state/queries/past-listing.ts';
import { findEntry, followPath, listDirectory } from '../../../../cluster/state/queries/path-queries.ts';
import { listFiles } from '../../../../cluster/state/queries/queries.ts';
import { listDifferences } from '../../../../cluster/state/queries/timeline-queries.ts';
import { listDeleted, listRemoved } from '../../../../cluster/state/queries/trash.ts';
import { changes } from '../../../../cluster/state/queries/tree-queries.ts';
import { planUndo } from '../../../../cluster/state/queries/undo-plan.ts';
import { history } from '../../../../cluster/state/queries/version-queries.ts';
import { listLocks } from '../../../../cluster/state/rules/files/locks.ts';
import { listSnapshotEntries } from '../../../../cluster/state/rules/files/tree-snapshots.ts';
import { listUnsecured } from '../../../../cluster/state/rules/files/unsecured.ts';
import { isMtError } from '../../../../codec/errors.ts';
import type { PastPosition } from '../../../../codec/tracker/tree-rpc.ts';
import { eventsIn } from '../rows.ts';
import { ALL, fingerprintOf, type StateWorld } from '../world.ts';

/** Reads whose results have no path, except one that the request named. */
type WithoutPaths =
  | `${'password' | 'second_factor' | 'sso'}_status`
  | `check_${'password' | 'past' | 'contents' | 'folder' | 'purged' | 'holders'}`
  | `list_${'sessions' | 'groups' | 'own_groups' | 'own_requests' | 'members' | 'colleagues' | 'devices'}`
  | `list_${'versions' | 'seeders' | 'holders' | 'snapshot_names'}`
  | `${'report' | 'call'}_peer`
  | ('operator_role' | 'heartbeat' | 'goodbye' | 'dial_back' | 'find_display_name' | 'directory_totals')
  | ('list_restored_contents' | 'plan_stop_share' | 'watch_overview')
  | ('resolve_moment' | 'describe_snapshot' | 'count_copies' | 'get_manifest');
/** Reads that name only what the group has at that moment. */
type OfThePresent =
  `watch_${'session' | 'tree' | 'file'}` | `locate_${'file' | 'batch' | 'holders'}` | 'list_computers';
type Walked = Exclude<GuestRead, WithoutPaths | OfThePresent>;

const G = { group_id: 'g' };

interface Probes {
  /** The paths to name in requests. '' is the top. */
  readonly paths: readonly string[];
  readonly revisions: readonly number[];
}

/** Returns the JSON of each read's results, cursors and errors. */
export function readEverything(world: StateWorld, user: string, { paths, revisions }: Probes): Map<string, string> {
  const { state } = world;
  const actor = world.actor(user);
  const tree = state.groups.get('g')!.tree!;
  const places = paths.flatMap((path) => revisions.map((revision) => ({ ...G, path, revision })));
  const computer = { ...G, ...ALL, user_id: user, fingerprint: fingerprintOf(user) };
  const search = { ...G, scope: 'search', text: 'n', order: 'name', descending: false, after: null } as const;
  const rewind = { until: tree.revision, by: null };
  const snapshotScopes = state.appPasswords
    .of(user)
    .flatMap((app) => tree.snapshots.map((snapshot) => snapshotScopeOf(resolveAppPassword(state, app)!, snapshot)));

  const results: Record<Walked | 'link_list_directory', unknown> = {
    link_list_directory: snapshotScopes.flatMap((scope) =>
      paths.map((path) => pages((from) => listLinkDirectory(state, scope, { path, revision: null, from }))),
    ),
    changes: [0, ...revisions].flatMap((since) => [
      pages((after) => changes(state, actor, { ...G, since, after }, 2)),
      pages((after) => changes(state, actor, { ...G, since, after, whole_move: true })),
    ]),
    list_past: pages<PastPosition>((after) => listPast(state, actor, { ...G, after })),
    history: pages((after) => history(state, actor, { ...G, file_name: null, after: after ?? '0.0', limit: 7 })),
    list_activity: paths.map((directory) =>
      listActivity(state, actor, { ...G, directory, user_id: null, before: null, after: null }),
    ),
    list_large_deletions: listLargeDeletions(state, actor, state.now),
    list_recent: listRecent(state, actor),
    plan_undo: eventsIn(state, 'g').map((event) =>
      pages(() => planUndo(state, actor, { ...G, key: event, at: event.at })),
    ),
    list_deleted: [
      ...paths.map((path) => pages((from) => listDeleted(state, actor, { ...G, path, from }))),
      pages((from) => listDeleted(state, actor, { ...G, path: '', from, newest_first: true })),
    ],
    list_removed: pages((after) => listRemoved(state, actor, { ...G, ...ALL, after })),
    list_directory: places.map((place) => pages((from) => listDirectory(state, actor, { ...place, from }))),
    find_entry: places.map((place) => pages(() => findEntry(state, actor, place))),
    follow_path: places.map((place) => pages(() => followPath(state, actor, { ...place, path: `${place.path}/a` }))),
    list_differences: places.flatMap(({ path, ...place }) =>
      [true, false].map((by_entry) =>
        pages((after) => listDifferences(state, actor, { ...place, ...rewind, path: path || null, by_entry, after })),
      ),
    ),
    list_snapshot_entries: tree.snapshots.map(({ name }) =>
      pages((after) => listSnapshotEntries(state, actor, { ...G, name, after })),
    ),
    list_unsecured: tree.snapshots.map(({ name }) =>
      pages((after) => listUnsecured(state, actor, { ...G, name, after })),
    ),
    browse: pages((from) => browse(state, actor, { ...search, from })),
    list_files: listFiles(state, actor, { ...G, ...ALL }),
    list_contents: pages((after) => listContents(state, actor, { ...G, ...ALL, after })),
    list_locks: listLocks(state, actor, { ...G, ...ALL }),
    list_spooled: listSpooled(state, actor, { ...G, from: null }),
    list_only_copies: listOnlyCopies(state, actor, computer),
    list_last_copies: listLastCopies(state, actor, computer),
    list_only_here: listOnlyHere(state, actor, ALL),
    list_own_copies: pages((after) => listOwnCopies(state, actor, { ...G, after, limit: 3 })),
    overview: overview(state, actor, {}),
  };
  return new Map(Object.entries(results).map(([read, result]) => [read, JSON.stringify(result)]));
}

/** Returns all pages of a read. A refusal counts as its last page. */
function pages<Cursor = string>(read: (cursor: Cursor | null) => object): object[] {
  const all: object[] = [];
  let cursor: Cursor | null = null;
  try {
    do {
      const page: { next?: Cursor; resume?: Cursor } = read(cursor);
      all.push(page);
      cursor = page.next ?? page.resume ?? null;
    } while (cursor !== null);
  } catch (error) {
    if (!isMtError(error)) throw error;
    all.push(error.toWire());
  }
  return all;
}
