// Implements the reader's `PathPort` (reader/ports.ts) with the tracker client and its session.

import type { TrackerClient } from '../../network/trackers/client.ts';
import { versionParamsOf } from '../../network/trackers/tracker-port.ts';
import type { GroupPath, PathPort } from './ports.ts';

/** Builds the reader's view of the trackers' tree. The option `detailed` is as in codec/tracker/path-rpc.ts. */
export function makePathPort(
  client: Pick<TrackerClient, 'read'>,
  options: { readonly detailed?: true } = {},
): PathPort {
  const ofPath = ({ groupId, path, revision }: GroupPath) => ({ group_id: groupId, path, revision, ...options });
  return {
    findEntry: (at, wait) => client.read('find_entry', ofPath(at), wait),
    listDirectory: (at, from, wait) => client.read('list_directory', { ...ofPath(at), from }, wait),
    listHolders: async (file, wait) => (await client.read('list_holders', versionParamsOf(file), wait)).holders,
  };
}
