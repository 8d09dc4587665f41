// Starts the page's background process for somebody who sets up syncing in a desktop's terminal. Without it, nothing
// would notify them when syncing stops.
import { existsSync } from 'node:fs';
import { isAtDesktop } from '../../codec/system/desktop/session.ts';
import type { DaemonRpc } from '../client/folders.ts';
import { hasDocument } from '../server/files.ts';
import { isPermanentPageDeclined, readPermanentPage, startPageWithDaemon } from './address/permanent-page.ts';

/**
 * Starts the page's process if the user is at a desktop and has not declined it. The command has already done its work,
 * so nothing here makes it fail.
 */
export async function monitorIfAtDesktop(rpc: DaemonRpc, socket: string, note: (text: string) => void): Promise<void> {
  const kept = readPermanentPage(socket);
  // A service runs the page, or a server runs the daemon.
  const isManaged = kept?.withDaemon === false || hasDocument('options');
  if (!isAtDesktop(process.env) || isManaged || isPermanentPageDeclined(socket)) return;
  try {
    // A daemon in a container has its data elsewhere.
    if (!existsSync((await rpc('status', {})).data_dir)) return;
    await startPageWithDaemon(socket);
    if (!kept) note('You get a notification if syncing stops. To turn that off: mt daemon start --no-web');
  } catch (error) {
    note(`Warning: you get no notification if syncing stops. ${(error as Error).message}`);
  }
}
