// Asks the trackers for the gateway's public address.
import { nullOn } from '../../../codec/errors.ts';
import type { CallSettings, TrackerClient } from './client.ts';

/** The trackers compare it only with the spools of the caller's key, and a daemon has none. */
const NO_SPOOLS = { address: { host: 'localhost', port: 1 }, reach: { addresses: [] } };

/**
 * A gateway's heartbeat is the one read that tells the address without a group, also at trackers of release 0.4.0.
 * @returns null if the trackers are too old or do not answer; `url` is null if none is recorded.
 */
export async function readGatewayUrl(
  client: TrackerClient,
  wait: CallSettings,
): Promise<{ url: string | null } | null> {
  const answer = await client.read('gateway_heartbeat', NO_SPOOLS, wait).catch(nullOn());
  return answer && { url: answer.gateway_url };
}
