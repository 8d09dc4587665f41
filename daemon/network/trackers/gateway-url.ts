// Queries the trackers for the gateway's public URL.
import { nullOn } from '../../../codec/errors.ts';
import type { CallSettings, TrackerClient } from './client.ts';

/**
 * Dummy heartbeat parameters. The trackers compare them only with the spools of the caller's key, and a daemon has
 * none.
 */
const NO_SPOOLS = { address: { host: 'localhost', port: 1 }, reach: { addresses: [] } };

/**
 * Reads the gateway's URL with a gateway heartbeat, the only read that returns it without a group.
 * @returns null if the trackers do not respond; `url` is null if none is recorded.
 */
export async function readGatewayUrl(
  client: TrackerClient,
  wait: CallSettings,
): Promise<{ url: string | null } | null> {
  const answer = await client.read('gateway_heartbeat', NO_SPOOLS, wait).catch(nullOn());
  return answer && { url: answer.gateway_url };
}
