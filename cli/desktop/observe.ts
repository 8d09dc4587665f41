// Queries the daemon for the state of its folders. A failure is an observation too.
import { hasCause, pickReason } from '../../codec/causes/causes.ts';
import type { FolderRow } from '../../codec/control/folder-api.ts';
import type { TopFolderStatus } from '../../codec/control/top-folder-api.ts';
import { isMtError, nullOn } from '../../codec/errors.ts';
import { NEEDS_LOCAL_NETWORK_PERMISSION } from '../../codec/system/network/local-network.ts';
import type { DaemonRpc } from '../client/folders.ts';
import { signOnNotice } from '../client/sign-on.ts';
import type { Observation } from './status.ts';

/**
 * Returns the daemon's folders, or why it has not listed them.
 * @param isUnchanged the trackers' responses to the last observation still hold (overview-watch.ts).
 * @throws MtError INTERRUPTED
 */
export async function observeDaemon(rpc: DaemonRpc, { isUnchanged = false } = {}): Promise<Observation> {
  try {
    // CANCELLED: a folder was closed during the request, as by a logout.
    const answer = await rpc(isUnchanged ? 'relist_folders' : 'list_folders', {}).catch(nullOn('CANCELLED'));
    return await withBlockedNetwork(rpc, (answer ?? (await rpc('list_folders', {}))).folders);
  } catch (error) {
    if (isMtError(error, 'INTERRUPTED')) throw error;
    if (isMtError(error, 'NOT_LOGGED_IN'))
      return (await signOnNotice(rpc))?.need === 'lapsed' ? 'lapsed' : 'logged_out';
    if (isMtError(error, 'DAEMON_VERSION')) return 'other_version';
    return isMtError(error, 'DAEMON_UNREACHABLE') ? 'not_running' : 'no_answer';
  }
}

/** Adds a problem to the folders that are offline because the system may be refusing the local network. */
async function withBlockedNetwork(rpc: DaemonRpc, folders: readonly FolderRow[]): Promise<readonly FolderRow[]> {
  if (!NEEDS_LOCAL_NETWORK_PERMISSION || !folders.some(({ status }) => status === 'offline')) return folders;
  const { error } = (await rpc('status', {})).tracker;
  if (!hasCause(error, 'local_network')) return folders;
  const problem = { file: null, code: error!.code, ...pickReason(error!) };
  return folders.map((folder) =>
    folder.status === 'offline' ? { ...folder, troubles: [problem, ...folder.troubles] } : folder,
  );
}

/** Returns the top folder's status; null if the daemon does not report it. */
export async function observeTopFolder(rpc: DaemonRpc, observation: Observation): Promise<TopFolderStatus | null> {
  return typeof observation === 'string' ? null : await rpc('show_top_folder', {}).catch(() => null);
}

/** Returns the groups that wait beside an existing directory, which their user may believe to be syncing. */
export function undecidedGroups(top: TopFolderStatus | null): string[] {
  return top?.waiting.filter(({ directory }) => directory).map(({ group_id }) => group_id) ?? [];
}
