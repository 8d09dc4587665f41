// Queries under an app password (codec/tracker/app-rpc.ts). Anyone with the secret can call the trackers directly, so
// they enforce its scope, not the gateway.

import { MtError } from '../../../codec/errors.ts';
import { isBelow, join, parentOf, pathProblem } from '../../../codec/group-path.ts';
import { boundMtime } from '../../../codec/mtime.ts';
import type { AppLookup, AppLookupResult, AppStat, AppView } from '../../../codec/tracker/app-rpc.ts';
import type { TrackedComputer } from '../../../codec/tracker/computer-rpc.ts';
import { lockOf } from '../access/access.ts';
import { requireNotArchived } from '../access/archived.ts';
import { signOnAdvice } from '../access/sign-on.ts';
import { fromHex } from '../base/bytes.ts';
import type { AppPassword } from '../model/app-passwords.ts';
import { isPastDate } from '../model/clock.ts';
import type { Entry } from '../model/entry.ts';
import type { State } from '../model/state.ts';
import { lockRowOf } from '../tree/lock-records.ts';
import { findIgnoringCase } from '../tree/similar-names.ts';
import { findLinkEntry, type LinkScope } from './link-queries.ts';
import type { ServablePiecesOf } from './queries.ts';
import { requireSnapshot } from './timeline-queries.ts';

/** The minimum interval between logged uses of an app password. */
const USE_NOTED_MS = 3_600_000;
/** How long a file counts as new. A file manager may create all files of a large copy before it fills the first. */
const NEW_FILE_MS = 24 * 3_600_000;

/** An app password that is in force, and the present path of its directory. */
export interface ResolvedAppPassword {
  readonly app: AppPassword;
  readonly root: string;
  /** Since this revision, the directory has had that path. */
  readonly revision: number;
}

/**
 * Authenticates an app password.
 * @param secretHash in hex.
 * @throws MtError BAD_CREDENTIALS, whether it is wrong, expired or revoked.
 */
export function requireAppPassword(
  state: State,
  secretHash: string,
  elapsedMs: number,
  nowMs = 0,
): ResolvedAppPassword {
  const app = state.appPasswords.get(secretHash);
  const isOver = app !== undefined && app.terms.endsAt > 0 && app.terms.endsAt <= elapsedMs;
  const open = app && !isOver && !isPastDate(app.terms, nowMs) && resolveAppPassword(state, app);
  if (open && app.terms.user.isLapsed)
    throw new MtError(
      'BAD_CREDENTIALS',
      'This app password is paused, because its account has lapsed',
      signOnAdvice(state),
    );
  if (open) return open;
  throw new MtError('BAD_CREDENTIALS', 'This app password is wrong or has ended', 'Make a new one.');
}

/** Resolves an app password's directory, or returns null if that is gone. */
export function resolveAppPassword(state: State, app: AppPassword): ResolvedAppPassword | null {
  const { group, entry, revision } = app.terms;
  if (!state.isApplying) state.directories.limitCache();
  if (entry === 0) return { app, root: '', revision };
  const directory = state.entries.withId(group, entry);
  if (directory?.kind !== 'directory') return null;
  return { app, root: directory.path, revision: Math.max(revision, directory.pathRevision) };
}

/** Returns the app password's read scope, which equals that of a link to the newest content of its directory. */
export function scopeOf({ app: { terms }, root, revision }: ResolvedAppPassword): LinkScope {
  const { group, user: maker, fingerprint, secretHash: id } = terms;
  return {
    terms: {
      id,
      group,
      maker,
      fingerprint,
      mode: 'newest',
      path: root,
      isDirectory: true,
      revision,
      showsHidden: true,
    },
  };
}

/**
 * Returns the read scope of a snapshot, which equals that of a fixed link to the whole group.
 * @param wanted with `revision`, another snapshot that has taken the name counts as absent.
 * @throws MtError FORBIDDEN, NO_SUCH_SNAPSHOT
 */
export function snapshotScopeOf(
  open: ResolvedAppPassword,
  wanted: { readonly name: string; readonly revision?: number },
): LinkScope {
  const { group, readsSnapshots } = open.app.terms;
  if (!readsSnapshots)
    throw new MtError('FORBIDDEN', 'This app password does not read snapshots', 'Make one that has this right.');

  const { name, revision } = requireSnapshot(group, wanted.name);
  if (revision !== (wanted.revision ?? revision))
    throw new MtError('NO_SUCH_SNAPSHOT', `The snapshot ${name} was replaced during the download`, 'Start again.');
  return { terms: { ...scopeOf(open).terms, mode: 'fixed', revision }, isSnapshot: true };
}

function mayWrite({ terms: { isWritable, group, user } }: AppPassword): boolean {
  return isWritable && !group.isArchived && group.members.get(user.id)?.isReader === false;
}

/** Throws FORBIDDEN if the app password is read-only, its user is a reader, or its group is archived. */
export function requireWritable(app: AppPassword): void {
  if (mayWrite(app)) return;
  const { isWritable, group } = app.terms;
  if (isWritable) requireNotArchived(group);
  const message = isWritable ? `You are a reader of ${group.id}, and cannot change it` : 'This app password only reads';
  throw new MtError('FORBIDDEN', message);
}

/** Reports whether this app password wrote the file's current version within NEW_FILE_MS. */
export function isOwnNewFile(app: AppPassword, { writer, by, publishedAt }: Entry, nowMs: number): boolean {
  return writer === app.writer && by === app.terms.user.id && nowMs - publishedAt <= NEW_FILE_MS;
}

/** Reports whether an app password's recorded last use is old enough to be updated. */
export function shouldRecordUse({ usedAt }: AppPassword, nowMs: number): boolean {
  return nowMs - usedAt >= USE_NOTED_MS;
}

/** Returns what a gateway needs to serve an app password: its user, directory, rights and ignore rules. */
export function appViewOf(state: State, { app, root }: ResolvedAppPassword, nowMs: number): AppView {
  const { user, group, firstPath } = app.terms;
  const isVacant = firstPath !== root && state.entries.at(group, firstPath) === undefined;
  return {
    user_id: user.id,
    group_id: group.id,
    path: root,
    former_path: isVacant ? firstPath : null,
    may_write: mayWrite(app),
    is_use_due: shouldRecordUse(app, nowMs),
    ...(app.terms.isAddOnly && { add: true }),
    team: group.tree?.team ?? false,
    rules: group.tree?.rules.map(({ pattern }) => pattern) ?? [],
  };
}

/**
 * Validates a path relative to the app password's directory, and returns its path in the group.
 * @throws MtError INVALID_NAME
 */
export function pathBelow(root: string, path: string): string {
  const problem = pathProblem(path) ?? pathProblem(join(root, path));
  if (problem === null) return join(root, path);
  throw new MtError('INVALID_NAME', `A group cannot have this name. ${problem}`);
}

/** Looks up a path below an app password's directory, with its parent and any name that differs only in case. */
export function statForApp(state: State, { app, root }: ResolvedAppPassword, relative: string): AppStat {
  const { group, entry: id } = app.terms;
  const may_write = mayWrite(app);
  if (relative === '') {
    const entry = { id, kind: 'directory', hash: null, changed_at: 0, lock: null } as const;
    return { may_write, directory: null, entry, similar: null };
  }
  const path = pathBelow(root, relative);
  const parent = parentOf(path) === '' ? { kind: 'directory', id: 0 } : state.entries.at(group, parentOf(path));
  const like = findIgnoringCase(state, group, path);
  return {
    may_write,
    directory: parent?.kind === 'directory' ? parent.id : null,
    entry: like?.path === path ? statOf(state, app, like) : null,
    similar: like && like.path !== path ? like.leaf : null,
  };
}

/** Looks up a path of the group, if it is below the app password's directory. */
export function lookUpForApp(
  state: State,
  open: ResolvedAppPassword,
  { as, path }: AppLookup,
  servablePiecesOf: ServablePiecesOf,
): AppLookupResult {
  const { root } = open;
  if (!isBelow(path, root)) return {};
  if (as === 'stat') return { stat: statForApp(state, open, root === '' ? path : path.slice(root.length + 1)) };
  return { found: findLinkEntry(state, scopeOf(open), { path, revision: null, detailed: true }, servablePiecesOf) };
}

/** Returns the app password's row in the list of its user's computers. */
export function appRowOf(state: State, app: AppPassword): TrackedComputer {
  const { user, group, fingerprint, name, firstPath, isWritable, expiresAt } = app.terms;
  const path = resolveAppPassword(state, app)?.root ?? firstPath;
  return {
    user_id: user.id,
    fingerprint,
    name,
    logged_in: true,
    online: false,
    last_seen: app.usedAt,
    state: null,
    kind: 'app_password',
    app_password: {
      group_id: group.id,
      path: pathProblem(path) === null ? path : firstPath,
      write: isWritable,
      expires_at: expiresAt || null,
      ...(user.isLapsed && { paused: true }),
      ...(app.terms.isAddOnly && { add: true }),
      ...(app.terms.readsSnapshots && { snapshots: true }),
    },
  };
}

function statOf(state: State, app: AppPassword, entry: Entry): AppStat['entry'] {
  const { id, kind, content, treeSize, mtime, stamp, path } = entry;
  const lock = lockOf(entry);
  return {
    id,
    kind: kind === 'file' ? (treeSize === null ? 'file' : 'bundle') : kind === 'link' ? 'link' : 'directory',
    hash: kind === 'file' ? fromHex(content.manifestHash) : null,
    changed_at: boundMtime(mtime ?? stamp.at),
    lock: lock ? lockRowOf(state, path, lock) : null,
    ...(app.terms.isAddOnly && isOwnNewFile(app, entry, state.now) && { own: content.size === 0 ? 'empty' : 'filled' }),
  };
}
