// The file manager's changes to a two-way folder. Each one changes the disk between two rounds of the engine, as a user
// would, and the engine then publishes it. A file that is deleted or replaced moves to the archive, so that the trash
// works even if no other computer has it.
import { randomBytes } from 'node:crypto';
import { cp, rename, rm } from 'node:fs/promises';
import { join as joinPath } from 'node:path';
import { MtError } from '../../codec/errors.ts';
import { isBelow, parentOf, pathProblem } from '../../codec/group-path.ts';
import { printable } from '../../codec/ids.ts';
import { originalOf } from '../folder/core/conflict-name.ts';
import { hasContent, isSame, type Row } from '../folder/core/entries.ts';
import { errnoOf, StaleScan } from '../folder/disk.ts';
import type { Engine } from '../folder/engine.ts';
import type { Folder } from '../folder/folder.ts';
import { PRIVATE_DIRECTORY } from '../folder/ignore.ts';
import { join, lastName } from '../folder/workspace.ts';
import { fileError, isErrno } from '../system/disk-error.ts';

/** How long a change waits for the round that publishes it. Its outcome does not depend on that. */
const ROUND_MS_MAX = 1_000;

export function makeDirectory(folder: Folder, path: string): Promise<void> {
  return edit(folder, [path], (engine) => engine.space.disk.makeDirectory(requireFree(engine, path)));
}

export function moveEntry(folder: Folder, path: string, to: string): Promise<void> {
  return edit(folder, [path, to], (engine) => move(engine, path, to));
}

/** @param source absolute. It is gone afterwards, unless the call fails. @returns the path that it got. */
export async function addEntry(
  folder: Folder,
  path: string,
  source: string,
  existing: 'refuse' | 'replace' | 'keep',
): Promise<string> {
  const place = (engine: Engine): string => {
    if (existing === 'keep') return freeName(engine, path, (number) => (number === 1 ? '' : ` (${number})`));
    if (existing === 'refuse' || engine.space.trees.get(path).local?.kind !== 'file') requireFree(engine, path);
    return path;
  };
  await edit(folder, [path], place);
  const staged = `${folder.engine.space.archiveDirectory}/.added-${randomBytes(8).toString('hex')}`;
  const absolute = joinPath(folder.disk.root, staged);
  try {
    await rename(source, absolute).catch(() => cp(source, absolute, { recursive: true, verbatimSymlinks: true }));
    const placed = await edit(folder, [path], (engine) => {
      const target = place(engine);
      replace(engine, staged, target);
      return target;
    });
    await rm(source, { recursive: true, force: true });
    return placed;
  } catch (error) {
    await rename(absolute, source).catch(() => rm(absolute, { recursive: true, force: true }));
    throw isErrno(error) ? fileError(error, path) : error;
  }
}

/** @param path of the conflict copy. @returns where its content is now; the original's path if that was kept alone. */
export function resolveConflict(folder: Folder, path: string, keep: 'copy' | 'original' | 'both'): Promise<string> {
  const original = originalOf(path);
  if (original === null) throw new MtError('INVALID_ARGUMENT', `${printable(path)} is not a conflict copy`);
  return edit(folder, [path, original], (engine) => {
    const { trees, policy } = engine.space;
    const copy = requireLocal(engine, path);
    if (keep === 'both') {
      const author = /.* \((\S+) \d{4}-/s.exec(path)![1];
      const to = freeName(engine, original, (number) => ` (${author}${number === 1 ? '' : ` ${number}`})`);
      move(engine, path, to);
      return to;
    }
    requireRight(engine, copy);
    const { remote } = trees.get(original);
    if (keep === 'original') discard(engine, copy);
    else if (remote && !policy.mayEdit(remote)) throw forbidden(engine, trees.get(original));
    else replace(engine, engine.space.diskPath(path), original);
    return original;
  });
}

/**
 * Deletes an entry and its descendants from the disk, except those that do not sync.
 * @returns how many stay, and the group's files that this folder cannot delete: they are not on the disk, or are another member's.
 */
export function deleteEntry(folder: Folder, path: string): Promise<{ kept: number; others: string[] }> {
  return edit(folder, [path], async (engine) => {
    const { trees, disk, policy, clock } = engine.space;
    const outcome = { kept: 0, others: [] as string[] };
    const rows = [trees.get(path), ...trees.below(path)];
    if (rows[0]!.state === 'ignored') {
      throw new MtError(
        'INVALID_ARGUMENT',
        `${path} does not sync, so it could not be restored`,
        'Delete it in your file manager.',
      );
    }
    const unread = rows.find(({ local }) => local?.kind === 'unsettled' && local.inode !== '');
    if (unread) throw new StaleScan(unread.path);
    for (const row of rows.reverse()) {
      const { local, remote, state } = row;
      const isSynced = local && state !== 'ignored' && (hasContent(local) || local.kind === 'link');
      if (local?.kind === 'directory') removeIfEmpty(engine, row.path);
      else if (state === 'ignored' || (local && !isSynced && local.kind !== 'unsettled')) outcome.kept++;
      else if (hasContent(remote) && (!local || !policy.mayRemove(remote!))) outcome.others.push(row.path);
      else if (isSynced) discard(engine, row);
      if (!clock.isSliceOver()) continue;
      disk.release();
      await clock.pause();
      engine.parts.preconditions.reset();
    }
    return outcome;
  });
}

/** Runs `work` on a current scan of `paths`. A refusal does not reach the engine, which would restart as after a crash. */
async function edit<T>(folder: Folder, paths: readonly string[], work: (engine: Engine) => T | Promise<T>): Promise<T> {
  for (const path of paths) requireValid(path);
  if (folder.failure) throw folder.failure;
  if (folder.isMoving || folder.engine.fullScanCount === 0) {
    throw new MtError('NEEDS_ATTENTION', 'The folder is still being scanned or moved', 'Try again in a moment.');
  }
  const outcome = await folder.change(async (engine) => {
    const { scanner, preconditions } = engine.parts;
    const scan = (): Promise<boolean> => {
      for (const path of paths) scanner.request(path, true);
      return scanner.scan();
    };
    await scan();
    preconditions.reset();
    const done = await (async () => ({ result: await work(engine) }))().catch((error: unknown) => ({ error }));
    preconditions.reset();
    await scan();
    return done;
  });
  if ('error' in outcome) throw explain(outcome.error, paths[0]!);
  await folder.nextChange(AbortSignal.timeout(ROUND_MS_MAX));
  return outcome.result;
}

function explain(error: unknown, path: string): unknown {
  if (error instanceof StaleScan)
    return new MtError('VERSION_CONFLICT', `${error.path} is being changed`, 'Try again in a moment.');
  return isErrno(error) ? fileError(error, path) : error;
}

function move(engine: Engine, path: string, to: string): void {
  const { space } = engine;
  const row = requireLocal(engine, path);
  if (isBelow(to, path))
    throw new MtError('INVALID_ARGUMENT', `${path} cannot move into itself`, 'Choose another folder.');
  for (const moved of [row, ...space.trees.below(path)]) requireRight(engine, moved);
  const from = space.diskPath(path);
  // A disk that ignores case finds the entry itself under its new spelling.
  const isRespelled =
    to !== path &&
    to.toLowerCase() === path.toLowerCase() &&
    !space.trees.get(to).local &&
    !space.trees.get(to).remote &&
    space.disk.stat(space.diskPath(to))?.inode === space.disk.stat(from)?.inode;
  space.disk.rename(from, isRespelled ? space.diskPath(to) : requireFree(engine, to));
}

/** Renames a disk path to `path`. A file that is there moves to the archive first. */
function replace(engine: Engine, from: string, path: string): void {
  const { space } = engine;
  const row = space.trees.get(path);
  if (row.local?.kind === 'file') discard(engine, row);
  else requireFree(engine, path);
  space.disk.rename(from, space.diskPath(path));
  engine.parts.scanner.request(path, true);
}

function discard({ space, parts }: Engine, row: Row): void {
  if (!hasContent(row.local) && row.local?.kind !== 'link') throw new StaleScan(row.path);
  parts.preconditions.require(row);
  if (row.local!.kind === 'link') space.disk.unlink(space.diskPath(row.path));
  else parts.archive.take(row, isSame(row.local, row.base?.local) ? 'restorable' : 'exempt');
}

function removeIfEmpty({ space }: Engine, path: string): void {
  try {
    space.disk.removeDirectory(space.diskPath(path));
  } catch (error) {
    if (errnoOf(error) !== 'ENOTEMPTY' && errnoOf(error) !== 'EEXIST') throw error;
  }
}

/** The first free name with a suffix before its extension. */
function freeName(engine: Engine, path: string, suffixOf: (number: number) => string): string {
  const [, stem, extension] = /^(.+?)((?:\.[^.]+)?)$/s.exec(lastName(path))!;
  for (let number = 1; ; number++) {
    const candidate = join(parentOf(path), `${stem}${suffixOf(number)}${extension}`);
    requireValid(candidate);
    if (!isTaken(engine, candidate)) return candidate;
  }
}

function isTaken({ space }: Engine, path: string): boolean {
  const { base, remote } = space.trees.get(path);
  // An entry that was deleted here a moment ago is free, though the group still has it.
  return space.disk.stat(space.diskPath(path)) !== null || (remote !== null && !isSame(remote, base?.remote));
}

/** @returns the path as the disk spells it. */
function requireFree(engine: Engine, path: string): string {
  const parent = parentOf(path);
  if (parent !== '' && requireLocal(engine, parent).local!.kind !== 'directory') {
    throw new MtError('INVALID_ARGUMENT', `${parent} is not a folder that syncs`, 'Choose another folder.');
  }
  if (isTaken(engine, path)) throw new MtError('DESTINATION_EXISTS', `${path} already exists`, 'Choose another name.');
  return engine.space.diskPath(path);
}

function requireLocal({ space }: Engine, path: string): Row {
  const row = space.trees.get(path);
  if (row.local && space.disk.stat(space.diskPath(path))) return row;
  const advice =
    row.state === 'unselected'
      ? 'Select it for syncing first.'
      : 'It may have been moved, or not have arrived yet. Try again.';
  throw new MtError('PATH_NOT_FOUND', `${path} is not on this computer`, advice);
}

function requireRight(engine: Engine, row: Row): void {
  const { space } = engine;
  const { remote } = row;
  if (remote && remote.kind !== 'directory' && !space.policy.mayRemove(remote)) throw forbidden(engine, row);
}

function forbidden({ space: { policy } }: Engine, { path, remote }: Row): MtError {
  const holder = policy.lockedBy?.(remote!);
  if (holder) return new MtError('LOCKED', `${path} is locked by ${holder}`, `Ask ${holder} to unlock it.`);
  if (policy.isReader)
    return new MtError('FORBIDDEN', 'A reader changes no files', 'Ask the owner to make you a member.');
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
