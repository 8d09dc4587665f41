// Implements the reader's `PathPort` (reader/ports.ts) with the tracker client and its session.
import type { GroupPath, PathPort } from '../reader/ports.ts';
import type { TrackerClient } from './client.ts';
import { ofVersion } from './tracker-port.ts';

export function makePathPort(client: Pick<TrackerClient, 'read'>): PathPort {
  const ofPath = ({ groupId, path, revision }: GroupPath) => ({ group_id: groupId, path, revision });
  return {
    findEntry: (at, wait) => client.read('find_entry', ofPath(at), wait),
    listDirectory: (at, from, wait) => client.read('list_directory', { ...ofPath(at), from }, wait),
    listHolders: async (file, wait) => (await client.read('list_holders', ofVersion(file), wait)).holders,
  };
}
