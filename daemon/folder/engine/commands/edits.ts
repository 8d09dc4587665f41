// The file manager's changes to a two-way folder. Each one changes the disk between two rounds of the engine, as a user
// would, and the engine then publishes it. A file that is deleted or replaced moves to the archive, so that the trash
// works even if no other computer has it.

import { createHash, randomBytes } from 'node:crypto';
import { cp, rename, rm } from 'node:fs/promises';
import { join as joinPath } from 'node:path';
import { isMtError, MtError } from '../../../../codec/errors.ts';
import { isBelow, join, leafName, parentOf, pathProblem } from '../../../../codec/group-path.ts';
import { printable } from '../../../../codec/ids.ts';
import { SMALL_FILE_BYTES_MAX } from '../../../../codec/limits.ts';
import { archivedError } from '../../../../codec/tracker/archiving-api.ts';
import type { EntryEdit } from '../../../../codec/tracker/entry-edits.ts';
import { conflictOriginalOf } from '../../../base/system/conflict-name.ts';
import { fileError, isErrno } from '../../../base/system/disk-error.ts';
import { hasContent, isOsMetadata, isSame, type Row } from '../../core/entries.ts';
import { confirmationOf } from '../../core/guard.ts';
import { errnoOf, StaleScan } from '../../ports/disk.ts';
import { PRIVATE_DIRECTORY } from '../../rules/ignore.ts';
import { DEBOUNCE_MS } from '../base/debounce.ts';
import type { ArchiveDisposition } from '../database/archive-table.ts';
import type { Deps } from '../round/deps.ts';
import type { TaskQueue } from '../round/task-queue.ts';
import { deleteOsMetadata } from '../scan/os-metadata.ts';

/** How long a change waits for the round that publishes it. Its outcome does not depend on that. */
const ROUND_MS_MAX = 1_000;
const WRITE_BITS = 0o222;

/**
 * What the folder has done with one edit. `kept`: the entries that do not sync, and so stay. `isForGroup`: the edit
 * concerns entries that are not on the disk, or are another member's, so the trackers must still make it.
 */
type EditOutcome = { readonly error: unknown } | { readonly kept: number; readonly isForGroup: boolean };

export class Edits {
  readonly #deps: Deps;
  readonly #tasks: TaskQueue;
  readonly #isMoving: () => boolean;

  constructor(deps: Deps, tasks: TaskQueue, isMoving: () => boolean) {
    this.#deps = deps;
    this.#tasks = tasks;
    this.#isMoving = isMoving;
  }

  makeDirectory(path: string): Promise<void> {
    return this.#edit([path], (deps) => deps.workspace.disk.makeDirectory(requireFree(deps, path)));
  }

  /**
   * Moves and deletes entries on the disk. A refusal does not stop the other edits.
   * @param prefersGroup leave the edits of fully synced entries to the trackers.
   * @returns also whether the folder publishes its changes now.
   */
  apply(
    edits: readonly EntryEdit[],
    { prefersGroup = false } = {},
  ): Promise<{ outcomes: EditOutcome[]; isPublishing: boolean }> {
    const paths = edits.flatMap(({ path, to }) => (to === null ? path : [path, to]));
    return this.#edit(paths, async (deps) => {
      const outcomes: EditOutcome[] = [];
      for (const edit of edits) {
        await pauseIfDue(deps);
        if (prefersGroup && isAllSynced(deps, edit)) {
          outcomes.push({ kept: 0, isForGroup: true });
          continue;
        }
        try {
          const { path, to } = edit;
          outcomes.push(
            to === null ? await remove(deps, path) : { kept: 0, isForGroup: !tryMove(deps, { ...edit, to }) },
          );
        } catch (error) {
          if (!isMtError(error) && !isErrno(error) && !(error instanceof StaleScan)) throw error;
          outcomes.push({ error: explain(error, edit.path) });
        }
        deps.preconditions.reset();
      }
      return { outcomes, isPublishing: !deps.workspace.record.isPaused && !deps.guard.isHolding };
    });
  }

  /**
   * Moves a file or directory into the folder.
   * @param source an absolute path, which is removed unless the call fails.
   * @returns the entry's path in the folder.
   */
  async add(path: string, source: string, existing: 'refuse' | 'replace' | 'keep'): Promise<string> {
    const place = (deps: Deps): string => {
      if (existing === 'keep') return freeName(deps, path, (number) => (number === 1 ? '' : ` (${number})`));
      if (existing === 'refuse' || deps.workspace.trees.get(path).local?.kind !== 'file') requireFree(deps, path);
      return path;
    };
    await this.#edit([path], place);
    return await this.#withStaged(path, source, (staged) =>
      this.#edit([path], (deps) => {
        const target = place(deps);
        const role = deps.workspace.trees.get(target).local?.kind === 'file' ? 'update' : 'new';
        deps.workspace.disk.inheritAccess(staged, deps.workspace.diskPath(target), role);
        replace(deps, staged, target);
        return target;
      }),
    );
  }

  /**
   * Saves an edit of a small file, which keeps its permissions.
   * @param source as for `add`.
   * @param sha1 of the bytes that were edited.
   * It identifies the version, because an unpublished file has no revision.
   * @throws MtError VERSION_CONFLICT if the disk or the group has another version, LOCKED, FORBIDDEN
   */
  async replace(path: string, source: string, sha1: string): Promise<void> {
    await this.#untilSettled(path);
    await this.#withStaged(path, source, (staged) =>
      this.#edit([path], async (deps) => {
        const { workspace, preconditions, archive } = deps;
        const row = requireVersion(deps, path, sha1);
        const { mode, executable } = preconditions.require(row)!;
        if (workspace.disk.stat(staged)?.kind !== 'file')
          throw new MtError('INVALID_ARGUMENT', `Only a file can replace ${path}`);
        workspace.disk.setAttributes(staged, { mtimeMs: null, executable, mode });
        workspace.disk.inheritAccess(staged, workspace.diskPath(path), 'update');
        await workspace.disk.flush([staged], []);
        preconditions.reset();
        preconditions.require(row);
        archive.replace(row, staged, dispositionOf(row));
        workspace.relyOn(workspace.diskPath(path));
      }),
    );
  }

  /**
   * Waits until the path is no longer unsettled. The archive takes only a hashed file, and the previous save is hashed
   * after its debounce.
   */
  async #untilSettled(path: string): Promise<void> {
    const { clock } = this.#deps.workspace;
    const deadlineMs = clock.monotonicMs() + 2 * DEBOUNCE_MS;
    const isUnsettled = ({ workspace }: Deps): boolean => workspace.trees.get(path).local?.kind === 'unsettled';
    while ((await this.#edit([path], isUnsettled)) && clock.monotonicMs() < deadlineMs)
      await this.#tasks.nextChange(ROUND_MS_MAX);
  }

  /** Moves `source` to the folder's disk for `use`, and back if that fails. */
  async #withStaged<T>(path: string, source: string, use: (staged: string) => Promise<T>): Promise<T> {
    const staged = `${this.#deps.workspace.archiveDirectory}/.added-${randomBytes(8).toString('hex')}`;
    const absolute = joinPath(this.#deps.workspace.disk.root, staged);
    try {
      this.#deps.workspace.disk.requireSafeStaging(this.#deps.workspace.diskPath(path));
      const exactly = { recursive: true, verbatimSymlinks: true, preserveTimestamps: true };
      await rename(source, absolute).catch(() => cp(source, absolute, exactly));
      const result = await use(staged);
      await rm(source, { recursive: true, force: true });
      return result;
    } catch (error) {
      await rename(absolute, source).catch(() => rm(absolute, { recursive: true, force: true }));
      throw isErrno(error) ? fileError(error, path) : error;
    }
  }

  /**
   * Resolves a conflict by keeping the copy, the original or both.
   * @param path of the conflict copy.
   * @returns where its content is now; the original's path if that was kept alone.
   */
  resolveConflict(path: string, keep: 'copy' | 'original' | 'both'): Promise<string> {
    const original = conflictOriginalOf(path);
    if (original === null) throw new MtError('INVALID_ARGUMENT', `${printable(path)} is not a conflict copy`);
    return this.#edit([path, original], (deps) => {
      const { trees, policy } = deps.workspace;
      const copy = requireLocal(deps, path);
      if (keep === 'both') {
        const author = /.* \((\S+) \d{4}-/s.exec(path)![1];
        const to = freeName(deps, original, (number) => ` (${author}${number === 1 ? '' : ` ${number}`})`);
        move(deps, path, to);
        return to;
      }
      requireRight(deps, copy);
      const { remote } = trees.get(original);
      if (keep === 'original') discard(deps, copy);
      else if (remote && !policy.mayEdit(remote)) throw forbidden(deps, trees.get(original));
      else replace(deps, deps.workspace.diskPath(path), original);
      return original;
    });
  }

  /**
   * Runs `work` on a current scan of `paths`. A refusal does not reach the engine, which would restart as after a
   * crash.
   */
  async #edit<T>(paths: readonly string[], work: (deps: Deps) => T | Promise<T>): Promise<T> {
    for (const path of paths) requireValid(path);
    if (this.#deps.workspace.failure) throw this.#deps.workspace.failure;
    if (this.#isMoving() || this.#deps.workspace.fullScanCount === 0) {
      throw new MtError('NEEDS_ATTENTION', 'The folder is still being scanned or moved', 'Try again in a moment.');
    }
    const outcome = await this.#tasks.change(async () => {
      const { scanner, preconditions } = this.#deps;
      const scan = (): Promise<void> => {
        for (const path of paths) scanner.requestDeep(path);
        return scanner.scan('none');
      };
      await scan();
      preconditions.reset();
      const present = presentInDrive(this.#deps, paths);
      const done = await (async () => ({ result: await work(this.#deps) }))().catch((error: unknown) => ({ error }));
      const { workspace, driveRecords } = this.#deps;
      for (const path of present) if (!workspace.disk.stat(workspace.diskPath(path))) driveRecords.onRemoved(path);
      preconditions.reset();
      await scan();
      return done;
    });
    if ('error' in outcome) throw explain(outcome.error, paths[0]!);
    await this.#tasks.nextChange(ROUND_MS_MAX);
    return outcome.result;
  }
}

/** Returns the entries of a hidden folder at and below these paths. Their removal is published only with a mark. */
function presentInDrive({ workspace: { policy, trees } }: Deps, paths: readonly string[]): string[] {
  const rows = policy.isInDrive ? paths.flatMap((path) => [trees.get(path), ...trees.below(path)]) : [];
  return rows.flatMap(({ path, local }) => (local?.inode ? path : []));
}

function explain(error: unknown, path: string): unknown {
  if (error instanceof StaleScan)
    return new MtError('VERSION_CONFLICT', `${error.path} is being changed`, 'Try again in a moment.');
  return isErrno(error) ? fileError(error, path) : error;
}

/** Reports whether an edit touches nothing that only the disk has, so that the trackers can make it. */
function isAllSynced({ workspace: { trees } }: Deps, { path, to }: EntryEdit): boolean {
  const root = trees.get(path);
  const destination = to === null ? [] : [to, parentOf(to)].filter(Boolean).map((other) => trees.get(other));
  const rows = [root, ...trees.below(path), ...destination];
  return root.remote !== null && rows.every(hasNoLocalChange);
}

function hasNoLocalChange(row: Row): boolean {
  return row.local ? isOsMetadata(row) || isUnchanged(row) : !row.base;
}

function isUnchanged({ state, local, base }: Row): boolean {
  return state === 'synced' && isSame(local, base?.local);
}

/** Deletes an entry and its descendants from the disk, except those that do not sync. */
async function remove(deps: Deps, path: string): Promise<EditOutcome> {
  const { trees, policy } = deps.workspace;
  const outcome = { kept: 0, isForGroup: false };
  const rows = [trees.get(path), ...trees.below(path)];
  if (rows[0]!.state === 'ignored') {
    throw new MtError(
      'INVALID_ARGUMENT',
      `${path} does not sync, so it could not be restored`,
      'Delete it in your file manager.',
    );
  }
  // The folder may not have read the entry from the feed yet.
  if (!rows[0]!.local && !rows[0]!.remote) outcome.isForGroup = true;
  // A file that is still being debounced or hashed has no known content under which to archive it.
  const unread = rows.find(({ local }) => local?.kind === 'unsettled' && local.inode !== '');
  if (unread) throw new StaleScan(unread.path);

  // Children come first, so that a directory can be empty when its turn comes.
  for (const row of rows.reverse()) {
    const { local, remote, state } = row;
    const isSynced = local && state !== 'ignored' && (hasContent(local) || local.kind === 'link');
    if (local?.kind === 'directory') removeIfEmpty(deps, row.path);
    else if (isOsMetadata(row)) continue;
    else if (state === 'ignored' || (local && !isSynced && local.kind !== 'unsettled')) outcome.kept++;
    else if (remote && (!local || (remote.kind !== 'directory' && !policy.mayRemove(remote))))
      outcome.isForGroup = true;
    else if (isSynced) discardConfirmed(deps, row);
    await pauseIfDue(deps);
  }
  return outcome;
}

/** Archives an entry whose deletion the user has confirmed for everybody, so the guard does not count it. */
function discardConfirmed(deps: Deps, row: Row): void {
  const { trees } = deps.workspace;
  discard(deps, row);
  if (!hasContent(row.remote)) return;
  trees.update(row.path, {
    marks: { ...trees.get(row.path).marks, confirmed: confirmationOf({ ...row, local: null }) },
  });
}

async function pauseIfDue({ workspace: { clock, disk }, preconditions }: Deps): Promise<void> {
  if (!clock.isSliceOver()) return;
  disk.release();
  await clock.pause();
  preconditions.reset();
}

/**
 * Moves an entry on the disk.
 * @returns false if it is left to the trackers, as when the disk lacks the entry or its destination, or the folder
 * lacks the right.
 */
function tryMove(deps: Deps, { path, to, replace: replaces }: EntryEdit & { readonly to: string }): boolean {
  const { trees, policy } = deps.workspace;
  const row = trees.get(path);
  const target = trees.get(to);
  const isAbsent = ({ local, remote }: Row): boolean => !local && remote !== null;
  const isForeign = ({ remote }: Row): boolean => !!remote && remote.kind !== 'directory' && !policy.mayRemove(remote);
  const needed = [row, ...(parentOf(to) === '' ? [] : [trees.get(parentOf(to))]), ...(replaces ? [target] : [])];
  if (row.remote && (needed.some(isAbsent) || [row, ...trees.below(path)].some(isForeign))) return false;

  if (replaces && row.local?.kind === 'file' && target.local?.kind === 'file') {
    // The trackers replace a file in one step, which History shows as a move. A folder would publish two changes.
    if ([row, target].every(isUnchanged)) return false;
    if (target.state === 'ignored')
      throw new MtError('FORBIDDEN', `${to} does not sync, so it could not be restored`, 'Keep both files instead.');
    if (target.remote && !policy.mayEdit(target.remote)) throw forbidden(deps, target);
    // The source may be gone, and the target must not be archived in vain.
    requireLocal(deps, path);
    replace(deps, deps.workspace.diskPath(path), to);
  } else move(deps, path, to);
  return true;
}

function move(deps: Deps, path: string, to: string): void {
  const { workspace } = deps;
  const row = requireLocal(deps, path);
  if (isBelow(to, path))
    throw new MtError('INVALID_ARGUMENT', `${path} cannot move into itself`, 'Choose another folder.');
  for (const moved of [row, ...workspace.trees.below(path)]) requireRight(deps, moved);
  const from = workspace.diskPath(path);
  // A disk that ignores case finds the entry itself under its new spelling.
  const isRespelled =
    to !== path &&
    to.toLowerCase() === path.toLowerCase() &&
    !workspace.trees.get(to).local &&
    !workspace.trees.get(to).remote &&
    workspace.disk.stat(workspace.diskPath(to))?.inode === workspace.disk.stat(from)?.inode;
  workspace.disk.rename(from, isRespelled ? workspace.diskPath(to) : requireFree(deps, to));
}

/** Renames a disk path to `path`. A file that is there moves to the archive first. */
function replace(deps: Deps, from: string, path: string): void {
  const { workspace } = deps;
  const row = workspace.trees.get(path);
  if (row.local?.kind === 'file') discard(deps, row);
  else requireFree(deps, path);
  workspace.disk.rename(from, workspace.diskPath(path));
  deps.scanner.requestDeep(path);
}

function discard({ workspace, preconditions, archive }: Deps, row: Row): void {
  if (!hasContent(row.local) && row.local?.kind !== 'link') throw new StaleScan(row.path);
  const stat = preconditions.require(row);
  if (row.local!.kind === 'link') workspace.disk.unlink(workspace.diskPath(row.path));
  else archive.take(row, stat, dispositionOf(row));
}

function dispositionOf({ local, base }: Row): ArchiveDisposition | undefined {
  return isSame(local, base?.local) ? undefined : 'unreceived';
}

/**
 * Returns the row of a file that the user may change, that has these bytes, and of which the group has no newer
 * version.
 */
function requireVersion(deps: Deps, path: string, sha1: string): Row {
  const { workspace } = deps;
  const row = workspace.trees.get(path);
  const { base, local, remote } = row;
  if (workspace.policy.isReader || (remote && !workspace.policy.mayEdit(remote))) throw forbidden(deps, row);
  if (row.state === 'ignored')
    throw new MtError('FORBIDDEN', `${path} does not sync`, 'Edit it with a program on this computer.');
  const stat = workspace.disk.stat(workspace.diskPath(path));
  const bytes =
    stat?.kind === 'file' && stat.size <= SMALL_FILE_BYTES_MAX && workspace.disk.read(workspace.diskPath(path));
  const isBehind = remote !== null && !isSame(remote, base?.remote) && !isSame(remote, local);
  if (!bytes || createHash('sha1').update(bytes).digest('hex') !== sha1 || isBehind)
    throw new MtError('VERSION_CONFLICT', `${path} has changed since it was opened`, 'Open it again.');
  if ((stat.mode & WRITE_BITS) === 0)
    throw new MtError('FORBIDDEN', `${path} is read-only on this computer`, 'Make it writable, and try again.');
  if (local?.kind !== 'file')
    throw new MtError('NEEDS_ATTENTION', `A program may still be writing ${path}`, 'Try again in a moment.');
  return row;
}

function removeIfEmpty({ workspace }: Deps, path: string): void {
  deleteOsMetadata(workspace, path);
  try {
    workspace.disk.removeDirectory(workspace.diskPath(path));
  } catch (error) {
    if (errnoOf(error) !== 'ENOTEMPTY' && errnoOf(error) !== 'EEXIST') throw error;
  }
}

/** Returns the first free name with a suffix before its extension. */
function freeName(deps: Deps, path: string, suffixOf: (number: number) => string): string {
  const [, stem, extension] = /^(.+?)((?:\.[^.]+)?)$/s.exec(leafName(path))!;
  for (let number = 1; ; number++) {
    const candidate = join(parentOf(path), `${stem}${suffixOf(number)}${extension}`);
    requireValid(candidate);
    if (!isTaken(deps, candidate)) return candidate;
  }
}

function isTaken({ workspace }: Deps, path: string): boolean {
  const { base, remote } = workspace.trees.get(path);
  // An entry that was deleted here a moment ago is free, though the group still has it.
  return workspace.disk.stat(workspace.diskPath(path)) !== null || (remote !== null && !isSame(remote, base?.remote));
}

/** Checks that an entry can be created at the path. @returns the path as the disk spells it. */
function requireFree(deps: Deps, path: string): string {
  const parent = parentOf(path);
  if (parent !== '' && requireLocal(deps, parent).local!.kind !== 'directory') {
    throw new MtError('INVALID_ARGUMENT', `${parent} is not a folder that syncs`, 'Choose another folder.');
  }
  if (isTaken(deps, path)) throw new MtError('DESTINATION_EXISTS', `${path} already exists`, 'Choose another name.');
  return deps.workspace.diskPath(path);
}

function requireLocal({ workspace }: Deps, path: string): Row {
  const row = workspace.trees.get(path);
  if (row.local && workspace.disk.stat(workspace.diskPath(path))) return row;
  const advice =
    row.state === 'unselected'
      ? 'Select it for syncing first.'
      : 'It may have been moved, or not have arrived yet. Try again.';
  throw new MtError('PATH_NOT_FOUND', `${path} is not on this computer`, advice);
}

function requireRight(deps: Deps, row: Row): void {
  const { workspace } = deps;
  const { remote } = row;
  if (remote && remote.kind !== 'directory' && !workspace.policy.mayRemove(remote)) throw forbidden(deps, row);
}

/** Returns the error that explains why the user may not change the row's entry. */
export function forbidden({ workspace: { policy, groupId } }: Deps, { path, remote }: Row): MtError {
  if (policy.isArchived) return archivedError(groupId);
  const holder = remote && policy.lockedBy?.(remote);
  if (holder) return new MtError('LOCKED', `${path} is locked by ${holder}`, `Ask ${holder} to unlock it.`);
  if (policy.isReader)
    return new MtError(
      'FORBIDDEN',
      'You are a reader of this group, so you cannot change its files',
      'Ask the owner to make you a member.',
    );
  return new MtError(
    'FORBIDDEN',
    `You may not change ${path}`,
    `Ask ${remote!.publisher}, or have the owner let every member edit.`,
  );
}

function requireValid(path: string): void {
  const isPrivate = path.split('/').some((name) => name.toLowerCase() === PRIVATE_DIRECTORY);
  const problem = isPrivate ? 'That name is reserved' : pathProblem(path);
  if (problem !== null)
    throw new MtError('INVALID_NAME', `"${printable(path)}" cannot be a path. ${problem}`, 'Choose another name.');
}
