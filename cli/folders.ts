// The folders of a daemon, for commands that must also work with a daemon of an earlier release.
import type { ControlApi } from '../codec/control-api.ts';
import { isMtError } from '../codec/errors.ts';
import type { FolderRow } from '../codec/folder-api.ts';
import type { EventOf, Params, Result } from '../codec/rpc.ts';
import type { ControlMethod } from './control-client.ts';

export type Ask = <M extends ControlMethod>(
  method: M,
  params: Params<ControlApi, M>,
  options?: { unbounded?: boolean; onEvent?: (item: EventOf<ControlApi, M>) => void },
) => Promise<Result<ControlApi, M>>;

/** @returns null if the daemon is too old to report them. */
export async function foldersIfKnown(ask: Ask): Promise<FolderRow[] | null> {
  try {
    return (await ask('list_folders', { or_none: true })).folders;
  } catch (error) {
    if (isMtError(error, 'PROTOCOL', 'DAEMON_VERSION')) return null;
    throw error;
  }
}
