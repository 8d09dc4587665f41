// Groups the files that have arrived through upload links into deliveries, of which their makers are notified. They
// are read from the history, so every way to upload is covered, and a delivery outlasts its link.

import { isBelow, parentOf, pathOfFileName } from '../../../codec/group-path.ts';
import { getOrInsert } from '../../../codec/maps.ts';
import { DAY_MS, MINUTE_MS } from '../../../codec/time.ts';
import type { Delivery } from '../../../codec/tracker/activity-rpc.ts';
import { isRetiredFrom, requireSession } from '../access/guards.ts';
import type { Actor } from '../log/types.ts';
import type { Group } from '../model/records.ts';
import type { State } from '../model/state.ts';
import { LIMIT } from '../storage/database.ts';

/** The longest pause within a delivery. A file counts only once it is complete, and a large one takes many minutes. */
const PAUSE_MS_MAX = 30 * MINUTE_MS;
/** Reaches a maker who was away for two weeks. */
const AGE_MS_MAX = 14 * DAY_MS;
/** The newest events that one call reads, at about 1 µs each. */
const EXAMINED_MAX = 100_000;
const LISTED_MAX = 50;
/** A new name begins no new delivery, or a visitor could cause any number of notifications. */
const NAMES_MAX = 3;

/** The files that were received after a revision, oldest first. */
const RECEIVED = `
  SELECT user, file, at, log_index FROM (
    SELECT log_index, type, user, file, at FROM events
    WHERE tree = ? AND log_index > ? ORDER BY log_index DESC, position DESC ${LIMIT}
  )
  WHERE type = 'received' ORDER BY log_index`;

type ReceivedRow = [maker: string, file: string, at: number, logIndex: number];

interface Run extends Omit<Delivery, 'group_id'> {
  readonly maker: string;
  readonly names: Set<string>;
  /** The path of the link; '' also if the link ended or moved before its events were read. */
  readonly linkPath: string;
}

/** A group's deliveries up to a revision, oldest first. */
interface Known {
  revision: number;
  runs: Run[];
}

/** Every member's desktop polls, so each event is read only once. */
const cache = new WeakMap<Group, Known>();

/** Has the group's events read again, after a visitor's name has changed. */
export function forgetDeliveries(group: Group): void {
  cache.delete(group);
}

/** Returns the recent deliveries through the caller's upload links, newest first. */
export function listDeliveries(state: State, actor: Actor, nowMs: number): { deliveries: Delivery[] } {
  const { daemon } = requireSession(state, actor);
  const { user } = daemon;
  const deliveries: Delivery[] = [];
  for (const group of user.groups) {
    if (group.tree === null || isRetiredFrom(group, daemon)) continue;
    const known = getOrInsert(cache, group, () => ({ revision: 0, runs: [] }));
    if (known.revision < group.tree.revision) readNewEvents(state, group, known);
    known.runs = known.runs.filter(({ at }) => at >= nowMs - AGE_MS_MAX);

    for (const run of known.runs.filter(({ maker }) => maker === user.id).slice(-LISTED_MAX)) {
      const { files, since, at, names } = run;
      const path = existingDirectory(state, group, run.path);
      deliveries.push({
        group_id: group.id,
        path,
        files,
        since,
        at,
        ...(names.size > 0 && { visitor_names: [...names] }),
      });
    }
  }
  return { deliveries: deliveries.sort((a, b) => b.at - a.at).slice(0, LISTED_MAX) };
}

function readNewEvents(state: State, group: Group, known: Known): void {
  const rows = state.storage.query(RECEIVED, group.number, known.revision, EXAMINED_MAX) as ReceivedRow[];
  known.revision = group.tree!.revision;
  if (rows.length === 0) return;

  // An event does not name its link. It is taken to be the maker's innermost one that contains the file. Those of known
  // deliveries count too, so that the end of a link does not split its last delivery.
  const present = state.gateway
    .linksIn(group.id)
    .flatMap(({ terms }) => (terms.mode === 'upload' ? { maker: terms.maker.id, linkPath: terms.path } : []));
  const keyOf = ({ maker, linkPath }: Pick<Run, 'maker' | 'linkPath'>): string => JSON.stringify([maker, linkPath]);
  const latest = new Map(known.runs.map((run) => [keyOf(run), run]));
  const links = [...present, ...latest.values()].sort((a, b) => b.linkPath.length - a.linkPath.length);

  for (const [maker, file, at, log_index] of rows) {
    const path = pathOfFileName(file);
    const linkPath = links.find((link) => link.maker === maker && isBelow(path, link.linkPath))?.linkPath ?? '';
    let run = latest.get(keyOf({ maker, linkPath }));
    if (run === undefined || at - run.at > PAUSE_MS_MAX) {
      run = { maker, linkPath, path: parentOf(path), files: 0, since: at, at, names: new Set() };
      latest.set(keyOf(run), run);
      known.runs.push(run);
    }
    while (!isBelow(path, run.path)) run.path = parentOf(run.path);
    const visitor = state.events.visitorOf({ tree: group.number, log_index, type: 'received' });
    if (visitor && run.names.size < NAMES_MAX) run.names.add(visitor.name);
    run.files++;
    run.at = at;
  }
}

/** Returns the directory or its nearest ancestor that still exists, so that no purged name is shown. */
function existingDirectory(state: State, group: Group, path: string): string {
  const exists = path === '' || state.entries.at(group, path)?.kind === 'directory';
  return exists ? path : existingDirectory(state, group, parentOf(path));
}
