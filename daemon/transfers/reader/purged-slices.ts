// Empties the cache of purged contents. It drops every content that the trackers no longer know, since nobody could
// read that one anyway.
import { MtError } from '../../../codec/errors.ts';
import { BATCH_ITEMS_MAX } from '../../../codec/tracker/tree-rpc.ts';
import type { TrackerClient } from '../../network/trackers/client.ts';
import type { Reader } from './reader.ts';

/**
 * Drops a group's purged contents. If the trackers do not respond, it drops the group's whole cache, since no later
 * event would retry.
 */
export async function dropPurged(reader: Reader, client: TrackerClient, groupId: string): Promise<void> {
  const all = reader.hashesOf(groupId);
  const unknown = new Set<string>();
  for (let from = 0; from < all.length; from += BATCH_ITEMS_MAX) {
    const page = all.slice(from, from + BATCH_ITEMS_MAX);
    const hashes = page.map((hash) => Buffer.from(hash, 'hex'));
    const answer = await client.read('check_contents', { group_id: groupId, hashes }).catch(() => null);
    if (answer === null) return await reader.cache.drop((content) => content.groupId === groupId);
    for (const [index, hash] of page.entries()) if (answer.retired_at[index] === 0) unknown.add(hash);
  }
  const error = new MtError('NO_SUCH_FILE', `This version is no longer in ${groupId}`);
  await reader.drop((content) => content.groupId === groupId && unknown.has(content.hash), error);
}
