// Keeps the remote tree equal to the group's tree, from the trackers' change feed.

import type { Change } from '../../../codec/tree-rpc.ts';
import { hexOf } from '../../system/hex.ts';
import { isIdentical, isSame, type Remote, type Row } from '../core/entries.ts';
import { unconfirmed } from '../core/reconcile.ts';
import { GroupReplaced } from '../rules/failures.ts';
import { anchorSelection, followAnchors, moveAnchors } from './anchors.ts';
import type { Workspace } from './workspace.ts';

/** Superseded entries that a row remembers until it is reconciled: the oldest ones, and the latest. */
const INCOMING_MAX = 4;
const PAGES_PER_CHECKPOINT = 20;

/** Reads the feed to its end. The reconciler must not run before this has succeeded once after every commit. */
export async function readFeed(space: Workspace): Promise<void> {
  const { db, trackers } = space;
  let since = db.progress.revision;
  let after: string | null = null;
  /** Removals after this revision are needed. */
  let needed = since;
  for (let pageCount = 1; ; pageCount++) {
    space.disk.release();
    const { epoch, joined, cursor, isForgotten: hasLostCommits } = db.progress;
    const page = await trackers.changes({ since, after, ...(cursor && { cursor }) });
    const madeAt = db.progress.settings?.created_at ?? space.record.groupMadeAt;
    if (page.settings && madeAt !== null && page.settings.created_at !== madeAt) throw new GroupReplaced(space.groupId);
    // Older trackers know no cursor, and are noticed only until they have passed the revision.
    const isOtherLog = page.epoch !== epoch || page.forked === true || page.revision < since || hasLostCommits === true;
    const isForgotten = epoch !== null && (isOtherLog || page.joined !== joined);
    if (isForgotten) await distrustGroup(space, isOtherLog);
    const next = page.revision_at === undefined ? undefined : { revision: page.revision, at: page.revision_at };
    Object.assign(db.progress, { epoch: page.epoch, joined: page.joined, cursor: next, purged: page.purged });
    const isFirstOfLoad = since === 0 && after === null;
    if (!isFirstOfLoad && (isForgotten || page.horizon > needed)) {
      db.progress.revision = 0;
      [since, after] = [0, null];
      continue;
    }
    if (isFirstOfLoad || page.changes.length > 0) anchorSelection(space);
    if (isFirstOfLoad) {
      needed = page.revision;
      await forgetRemote(space);
    }
    db.progress.settings = page.settings ?? db.progress.settings;
    for (const change of page.changes) setRemote(space, space.trees.get(change.path), remoteOf(change));
    recordLocks(space, page.changes);
    moveAnchors(space, page.changes);
    after = page.next;
    if (after === null) {
      Object.assign(db.progress, { revision: page.revision, revisionAtMs: page.revision_at });
      if (db.progress.anchors) followAnchors(space);
      return;
    }
    if (pageCount % PAGES_PER_CHECKPOINT === 0) await space.checkpoint();
  }
}

function recordLocks({ db }: Workspace, changes: readonly Change[]): void {
  const locks = db.progress.locks ?? {};
  const idAt = new Map(Object.entries(locks).map(([id, { path }]) => [path, Number(id)]));
  for (const { path, id, locked_by: holder } of changes) {
    // After a move the lock may have its new path already.
    const before = idAt.get(path) ?? 0;
    if (locks[before]?.path === path) delete locks[before];
    if (holder !== undefined) locks[id] = { path, holder };
  }
  db.progress.locks = locks;
}

function remoteOf(change: Change): Remote | null {
  const { kind, revision, id, began, version, size, executable, publisher } = change;
  if (kind === 'removed') return null;
  const content = change.hash ? hexOf(change.hash) : change.target;
  return { kind, content, revision, id, began, version, size, mtimeMs: change.mtime_ms, executable, publisher };
}

function setRemote({ trees }: Workspace, row: Row, remote: Remote | null): void {
  if (isIdentical(row.remote, remote)) return;
  const isUnapplied = row.remote !== null && !isSame(row.remote, row.base?.remote) && row.state !== 'unselected';
  const incoming = isUnapplied
    ? [...(row.marks.incoming ?? []).slice(0, INCOMING_MAX - 1), row.remote!]
    : row.marks.incoming;
  trees.update(row.path, { remote, marks: { ...row.marks, incoming }, state: 'dirty' });
}

/** Before the whole tree is loaded again. The base stays trusted. */
async function forgetRemote(space: Workspace): Promise<void> {
  space.db.progress.locks = {};
  for (const row of space.trees.below('')) {
    setRemote(space, row, null);
    if (space.clock.isSliceOver()) await space.pause();
  }
}

/**
 * The group may have lost files that nobody deleted: the trackers went back to a backup, or the user left and took the only copies along.
 * No file is deleted here until the trackers have been asked about it.
 * @param isOtherLog revisions of the base mean nothing any more, so no deletion is published either.
 */
async function distrustGroup(space: Workspace, isOtherLog: boolean): Promise<void> {
  const { db, trees, archived, clock } = space;
  Object.assign(db.progress, { revision: 0, intent: null, applied: 0, reported: '', token: 0 });
  delete db.progress.isForgotten;
  delete db.progress.cleanAfter;
  space.purgeBacklog.reset();
  if (isOtherLog) Object.assign(db.progress, { hasStaleClaims: true, isCorrectingClaims: true });
  // Another log may have given the same ids to other entries.
  if (isOtherLog) delete db.progress.anchors;
  else anchorSelection(space);
  // A crashed run may have installed files that no row knows yet.
  db.progress.firstScan ??= 'new';
  for (const row of trees.below('')) {
    const isListed = row.remote !== null && isSame(row.remote, row.base?.local);
    const doubt = { unverified: true as const, ...(isListed && { listedAtMs: db.progress.revisionAtMs }) };
    const marks = { ...row.marks, incoming: undefined, ...(row.local && doubt) };
    trees.update(row.path, {
      base: row.base && isOtherLog ? unconfirmed(row.base) : row.base,
      remote: null,
      marks,
      state: 'dirty',
    });
    if (clock.isSliceOver()) await space.pause();
  }
  for (const page of archived.pages(1_000)) {
    for (const file of page) archived.put({ ...file, fate: 'unreceived' });
  }
  space.contents.claimAll();
}

/** Has every content declared again for which the trackers count this daemon. @throws MtError */
export async function claimCounted({ db, trackers, contents }: Workspace): Promise<void> {
  for await (const page of trackers.listVersions())
    for (const { hash, isCounted } of page) if (isCounted) contents.claim(hash);
  delete db.progress.hasStaleClaims;
}
