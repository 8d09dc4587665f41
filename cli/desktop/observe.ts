// Asks the daemon for the state of its folders. A failure is an observation too.
import { isMtError, nullOn } from '../../codec/errors.ts';
import type { Ask } from '../client/folders.ts';
import type { Observation } from './status.ts';

/** @throws MtError INTERRUPTED */
export async function observe(ask: Ask): Promise<Observation> {
  try {
    // CANCELLED: a folder was closed during the request, as by a logout.
    const answer = await ask('list_folders', {}).catch(nullOn('CANCELLED'));
    return (answer ?? (await ask('list_folders', {}))).folders;
  } catch (error) {
    if (isMtError(error, 'INTERRUPTED')) throw error;
    if (isMtError(error, 'NOT_LOGGED_IN')) return 'logged_out';
    if (isMtError(error, 'DAEMON_VERSION')) return 'other_version';
    return isMtError(error, 'DAEMON_UNREACHABLE') ? 'not_running' : 'no_answer';
  }
}
