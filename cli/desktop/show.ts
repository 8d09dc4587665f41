// `mt desktop show`, which the file manager's entry runs: finds a path's place on the page, and opens it.
import { lstatSync } from 'node:fs';
import { MtError, nullOn } from '../../codec/errors.ts';
import { orNull } from '../../codec/or-null.ts';
import { openBrowser } from '../../codec/system/desktop/desktop.ts';
import { type DaemonRpc, folderRoots } from '../client/folders.ts';
import { foldersContaining, pathBelow } from '../input/group-paths.ts';
import { launchUrlOf, readPermanentPage, startPageWithDaemon } from './address/permanent-page.ts';

/**
 * Opens a local path on the page. Its errors name no file, since they may become notifications.
 * @throws MtError PATH_NOT_FOUND, NOT_LOGGED_IN, NO_SUCH_SHARE
 */
export async function showOnPage(
  absolute: string,
  rpc: DaemonRpc,
  socket: string,
): Promise<{ group_id: string; path: string }> {
  const stat = orNull(() => lstatSync(absolute));
  if (stat === null)
    throw new MtError('PATH_NOT_FOUND', 'There is no such file or folder', 'It may have been moved or deleted.');

  const status = await rpc('status', {}).catch(nullOn('DAEMON_UNREACHABLE'));
  if (status === null)
    throw new MtError('DAEMON_UNREACHABLE', 'mini-torrent is not running', 'Open it from the menu, and try again.');
  if (status.user_id === null) {
    throw new MtError('NOT_LOGGED_IN', 'You are not logged in', 'Open mini-torrent, and log in.');
  }

  const [folder] = foldersContaining(await folderRoots(rpc), absolute);
  if (!folder)
    throw new MtError('NO_SUCH_SHARE', 'This is not in a folder that mini-torrent syncs', 'Move it into one first.');

  const { group_id } = folder;
  const path = pathBelow([folder.path], absolute)!.normalize('NFC');
  const names = path.split('/').filter(Boolean).map(encodeURIComponent);
  const isDirectory = stat.isDirectory() || path === '';
  const listing = ['group', encodeURIComponent(group_id), 'files', ...(isDirectory ? names : names.slice(0, -1))].join(
    '/',
  );
  const route = isDirectory ? listing : `${listing}?view=${names.join('/')}&details`;
  openBrowser(`${await launchUrl(socket)}&to=${encodeURIComponent(route)}`);
  return { group_id, path };
}

/** Returns a single-use URL of the page, starting the page if needed. */
async function launchUrl(socket: string): Promise<string> {
  const kept = readPermanentPage(socket);
  const url =
    (kept && (await launchUrlOf(kept))) ??
    (await startPageWithDaemon(socket).then(() => launchUrlOf(readPermanentPage(socket)!)));
  if (url === null) throw new MtError('TIMEOUT', 'The page does not answer', 'Try again.');
  return url;
}
