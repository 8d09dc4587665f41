// The gateway's list of trackers. A daemon takes its list only from a cluster that knows its session. A gateway has no
// session, and cannot distinguish a recovered cluster from a second cluster that was founded by mistake. So a cluster
// with another id adds its addresses, and removes none.
import { formatAddress } from '../../../codec/ids.ts';
import type { TrackerClient } from '../../network/trackers/client.ts';
import type { Setting, SettingsTable } from '../../storage/database/settings-table.ts';

/** The maximum number of addresses kept from earlier clusters: enough for a few. */
const EARLIER_MAX = 16;

export class TrackerList {
  readonly #client: TrackerClient;
  readonly #settings: SettingsTable;

  constructor(client: TrackerClient, settings: SettingsTable) {
    this.#client = client;
    this.#settings = settings;
    client.hints = settings.get('members_source')?.earlier ?? [];
  }

  /** Stores the members that the connected tracker has just reported. */
  update(members: Setting<'members'>): void {
    const client = this.#client;
    const cluster = client.tracker?.clusterId;
    if (!cluster) return;
    if (cluster !== this.#settings.get('members_source')?.cluster) {
      const known = [...(this.#settings.get('members') ?? []).map(({ address }) => address), ...client.hints];
      const earlier = new Map(known.map((address) => [formatAddress(address), address]));
      for (const { address } of members) earlier.delete(formatAddress(address));
      client.hints = [...earlier.values()].slice(0, EARLIER_MAX);
      this.#settings.set('members_source', { cluster, earlier: [...client.hints] });
    }
    client.setMembers(members);
  }
}
