// Turns the trackers' change feed into pages with one opaque cursor. The cursor carries all that a folder stores about
// its place in the feed (daemon/folder/engine/round/feed.ts), so the daemon keeps nothing for a reader.
import * as v from 'valibot';
import type { ChangeRow, ChangesPage } from '../../../codec/control/changes-api.ts';
import { MtError } from '../../../codec/errors.ts';
import { countSchema, idSchema, tokenSchema } from '../../../codec/ids.ts';
import { orNull } from '../../../codec/or-null.ts';
import type { TrackerApi } from '../../../codec/tracker/tracker-rpc.ts';
import { type Change, cursorSchema } from '../../../codec/tracker/tree-rpc.ts';
import type { Params, Result } from '../../../codec/wire/rpc.ts';

/** A cursor between two pages names one file, and the numbers of its directories. */
const CURSOR_LENGTH_MAX = 32_768;

type FeedPage = Result<TrackerApi, 'changes'>;
/** Reads one page of the trackers' feed. */
export type ReadFeed = (request: Omit<Params<TrackerApi, 'changes'>, 'session'>) => Promise<FeedPage>;

/** A cursor is this as JSON, in base64url. Programs store cursors, so later releases must still accept it. */
const positionSchema = v.object({
  group: idSchema,
  epoch: tokenSchema,
  joined: countSchema,
  /** The newest revision that any row so far may be from. */
  seen: cursorSchema,
  /** The reader needs the removals after this revision. During a reset, it is that of the first page. */
  needed: countSchema,
  /** The parameters of the next page. */
  since: countSchema,
  after: v.nullable(v.string()),
});
type Position = v.InferOutput<typeof positionSchema>;

/**
 * Returns the page after a cursor, or the first page of the whole tree if the feed cannot continue there.
 * @throws MtError INVALID_ARGUMENT for a malformed cursor or another group's, PROTOCOL_VERSION, or the trackers' error.
 */
export async function readChanges(readFeed: ReadFeed, group_id: string, cursor: string | null): Promise<ChangesPage> {
  if (cursor !== null) {
    const position = parseCursor(cursor, group_id);
    const page = await readFeed({ group_id, since: position.since, after: position.after, cursor: position.seen });
    if (continues(page, position)) return { reset: false, ...advance(page, position) };
  }

  const page = await readFeed({ group_id, since: 0, after: null });
  return { reset: true, ...advance(page, { group: group_id, since: 0, needed: page.revision }) };
}

function continues(page: FeedPage, position: Position): boolean {
  const isSameLog = page.epoch === position.epoch && !page.forked;
  // A guest gets no removal from before joining. A recreated group has new memberships too.
  const isSameMembership = page.joined === position.joined;
  const hasAllRemovals = page.horizon <= position.needed;
  return isSameLog && isSameMembership && hasAllRemovals;
}

/** Returns a page's rows, and the cursor that follows them. */
function advance(page: FeedPage, from: Pick<Position, 'group' | 'since' | 'needed'>): Omit<ChangesPage, 'reset'> {
  const { epoch, joined, revision, revision_at: at, next: after } = page;

  const more = after !== null;
  const { since, needed } = more ? from : { since: revision, needed: revision };
  const position: Position = { group: from.group, epoch, joined, seen: { revision, at }, needed, since, after };
  // A reset leaves out earlier removals. One that happens between its pages may concern a row that the reader has.
  const changes = page.changes.filter((change) => change.kind !== 'removed' || change.revision > from.needed);
  return { cursor: Buffer.from(JSON.stringify(position)).toString('base64url'), changes: changes.map(rowOf), more };
}

function rowOf({ path, kind, id, version, size, executable, target, locked_by }: Change): ChangeRow {
  return { path, kind, id, version, size, executable, target: target || null, locked_by: locked_by ?? null };
}

function parseCursor(cursor: string, groupId: string): Position {
  const advice = 'Use the cursor of an earlier answer for this group, or leave it out to get the whole tree.';
  const decode = (): Position => v.parse(positionSchema, JSON.parse(Buffer.from(cursor, 'base64url').toString()));
  const position = cursor.length <= CURSOR_LENGTH_MAX ? orNull(decode) : null;
  if (position === null) throw new MtError('INVALID_ARGUMENT', 'The cursor is malformed', advice);
  if (position.group !== groupId)
    throw new MtError('INVALID_ARGUMENT', `The cursor belongs to ${position.group}, not to ${groupId}`, advice);
  return position;
}
