// Finds the group of a command line that leaves it out: the group of the folder that the user is in, or the user's only
// group. Loaded only for lines that may be such.

import { resolve } from 'node:path';
import type { FolderRoot } from '../../codec/control/folder-api.ts';
import { isMtError, MtError, nullOn } from '../../codec/errors.ts';
import { pathOfFileName } from '../../codec/group-path.ts';
import { resolveTypedPath } from '../../codec/system/base/typed-path.ts';
import { type DaemonRpc, folderRoots } from '../client/folders.ts';
import { DRIVE_PATH_COMMANDS, driveRootsOf, groupInDriveAt } from './drive-paths.ts';
import { entryExists, foldersContaining, isDiskPath, readGroupPath, workingDirectory } from './group-paths.ts';

/** The most groups that an error lists. */
const GROUPS_LISTED_MAX = 5;

/** A command line that may have left out its group argument. */
export interface GrouplessLine {
  /** The command. */
  readonly name: string;
  /** Its first argument, if it has one. */
  readonly first: string | undefined;
  /** Whether the argument after the group is a path in the group. */
  readonly takesPath: boolean;
}

/**
 * Infers the group for a line that lacks an argument, or whose first word cannot be a group's name.
 * @returns null if the first word is that group, so that another argument is missing.
 * @throws MtError USAGE if there is no single such group.
 */
export async function groupForShortLine(line: GrouplessLine, rpc: DaemonRpc): Promise<string | null> {
  const needsGroup = (why: string): MtError => new MtError('USAGE', `${line.name} needs <group_id>`, why);
  const groups = await candidates(line, rpc).catch((error: unknown) => {
    if (!isMtError(error, 'DAEMON_UNREACHABLE', 'NOT_LOGGED_IN')) throw error;
    throw needsGroup(`${error.message}, so the group cannot be inferred. ${error.suggestion ?? ''}`.trimEnd());
  });
  const isGroup = line.first !== undefined && groups.includes(line.first);
  if (groups.length === 1) return isGroup && !(await namesPath(line, groups[0]!, rpc)) ? null : groups[0]!;
  if (isGroup) return null;
  if (groups.length === 0) throw needsGroup('You are not in any group yet. See them all with: mt list_groups');
  const more = groups.length > GROUPS_LISTED_MAX ? ', …' : '';
  throw needsGroup(
    `Name one of ${groups.slice(0, GROUPS_LISTED_MAX).join(', ')}${more}, or run the command inside the group's folder.`,
  );
}

/**
 * Infers the group for a line whose first word may be a group or a path. A folder's group is known without the
 * trackers.
 * @returns the group, if no group has that name and the word is an existing path of the implied group; otherwise null.
 * For `mt relocate`, a share's name takes precedence over a group's: scripts give it a file and that file's new path.
 * @throws MtError if the trackers are unavailable, since the command would wait for them a second time.
 */
export async function groupForPathLine(
  line: GrouplessLine & { first: string },
  folders: () => Promise<FolderRoot[]>,
  rpc: DaemonRpc,
): Promise<string | null> {
  try {
    const sharing = line.name === 'relocate' ? await groupSharing(line, rpc) : null;
    if (sharing !== null) return sharing;
    if ((await folders()).some(({ group_id }) => group_id === line.first)) return null;
    if (await groupExists(line.first, rpc)) return null;
    const groups = await candidates(line, rpc);
    return groups.length === 1 && (await namesPath(line, groups[0]!, rpc)) ? groups[0]! : null;
  } catch (error) {
    // The command reports any other error, after it has checked its options.
    if (!isMtError(error) || isMtError(error, 'TRACKER_UNREACHABLE', 'NO_QUORUM', 'TIMEOUT', 'INTERRUPTED'))
      throw error;
    return null;
  }
}

/** Returns the implied group if the first word names one of its single shares, else null. */
async function groupSharing(line: GrouplessLine, rpc: DaemonRpc): Promise<string | null> {
  const { shares } = await rpc('show_shares', { singles: true });
  const named = shares.filter(({ file_name }) => pathOfFileName(file_name) === line.first);
  if (named.length === 0) return null;
  const groups = await candidates(line, rpc);
  return groups.length === 1 && named.some(({ group_id }) => group_id === groups[0]) ? groups[0]! : null;
}

/** Reports whether a group exists. It uses `list_locks`, whose result grows least with the group. */
async function groupExists(group_id: string, rpc: DaemonRpc): Promise<boolean> {
  return (await rpc('list_locks', { group_id }).catch(nullOn('NO_SUCH_GROUP'))) !== null;
}

/**
 * Returns the groups that the line may mean: by a typed path on disk, else by the working directory, else by a
 * relative path into a drive, else all of the user's.
 */
async function candidates({ name, first, takesPath }: GrouplessLine, rpc: DaemonRpc): Promise<string[]> {
  const folders = await folderRoots(rpc);
  const typed = takesPath && first !== undefined && isDiskPath(first) ? resolveTypedPath(first, process.env) : null;
  const here = workingDirectory();
  for (const place of [typed, here]) {
    const around = place === null ? [] : foldersContaining(folders, place);
    if (around.length > 0) return [...new Set(around.map(({ group_id }) => group_id))];
    const inDrive = place !== null && DRIVE_PATH_COMMANDS.has(name) && groupInDriveAt(place);
    if (inDrive) return [inDrive];
  }
  const isRelative = here !== null && first?.includes('/') && DRIVE_PATH_COMMANDS.has(name);
  const below = isRelative && groupInDriveAt(resolve(here, first!));
  if (below) return [below];

  const { groups } = await rpc('list_groups', {});
  return groups.filter(({ standing }) => standing === 'owner' || standing === 'member').map(({ group_id }) => group_id);
}

async function namesPath(line: GrouplessLine, groupId: string, rpc: DaemonRpc): Promise<boolean> {
  const { name, first, takesPath } = line;
  if (!takesPath || first === undefined) return false;
  const roots = (await folderRoots(rpc)).flatMap(({ group_id, path }) => (group_id === groupId ? path : []));
  if (DRIVE_PATH_COMMANDS.has(name)) roots.push(...driveRootsOf(groupId));
  const context = { groupId, roots, rpc, includeRemoved: true };
  try {
    return await entryExists((await readGroupPath(first, context)).path, context);
  } catch (error) {
    // The path is ambiguous, which the command will report.
    if (isMtError(error, 'INVALID_ARGUMENT')) return true;
    throw error;
  }
}
