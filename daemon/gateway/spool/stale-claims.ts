// Releases contents that have left the spool but for which the trackers still list this gateway, as they do after a
// restore. A restore closes every connection to the trackers, so the claims are checked once per connection.
import { nullOn } from '../../../codec/errors.ts';
import { formatAddress } from '../../../codec/ids.ts';
import { pagesOf } from '../../../codec/pages.ts';
import type { SpoolClaim } from '../../../codec/tracker/gateway-rpc.ts';
import { hexOf } from '../../base/system/hex.ts';
import type { TrackerClient } from '../../network/trackers/client.ts';
import type { Spool } from './spool.ts';

/** The trackers' error codes once a spool was retired, or its user has left the group. */
export const SPOOL_REFUSAL_CODES = ['NOT_LOGGED_IN', 'NOT_MEMBER', 'NO_SUCH_GROUP', 'FORBIDDEN'] as const;

export class StaleClaims {
  readonly #spool: Spool;
  readonly #client: TrackerClient;
  /** By user, the connection on which the last complete check began. */
  readonly #checked = new Map<string, string>();

  constructor(spool: Spool, client: TrackerClient) {
    this.#spool = spool;
    this.#client = client;
  }

  /** Releases the stale claims of one user's spool, unless they were checked on this connection. @throws MtError */
  async release(user_id: string, signal: AbortSignal): Promise<void> {
    const spool = this.#spool;
    const client = this.#client;
    const { connection, tracker } = client;
    if (!connection) return;
    const key = `${tracker?.clusterId} ${formatAddress(connection.local)}`;
    if (this.#checked.get(user_id) === key) return;
    const read = (after: SpoolClaim | null) => client.read('list_spool_claims', { user_id, after }, { signal });
    for await (const { held } of pagesOf(read)) {
      if (!held) break;
      const { group_id, hashes } = held;
      // An upload has its row before it is published.
      await spool.exclusively(async () => {
        const release = hashes.filter((hash) => spool.withContent(group_id, hexOf(hash)).length === 0);
        if (release.length === 0) return;
        const changes = { release, evict: [], hold: [], proof: { asked_at: 0, confirmers: [] } };
        await client
          .command('release_spooled', { user_id, group_id, ...changes })
          .catch(nullOn(...SPOOL_REFUSAL_CODES));
      });
    }
    this.#checked.set(user_id, key);
  }
}
