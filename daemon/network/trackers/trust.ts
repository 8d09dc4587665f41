// Pins the cluster's key: the one in the tracker info file, or else the first one seen (trust on first use, which needs
// the user's consent beyond loopback). In a key rotation, the old key vouches for the new one. This file opens no
// connection.

import { createPublicKey, type KeyObject, type X509Certificate } from 'node:crypto';
import { fingerprintOf, verifyTrackerChain } from '../../../codec/auth/identity.ts';
import { isLoopback } from '../../../codec/auth/tracker-info.ts';
import { MtError } from '../../../codec/errors.ts';
import { type Address, formatAddress } from '../../../codec/ids.ts';
import type { SettingsTable } from '../../storage/database/settings-table.ts';
import type { Route } from './routes.ts';

export class ClusterTrust {
  readonly #settings: SettingsTable;
  /** Keys from the tracker info file. If there are any, only they and their successors are trusted. */
  readonly #named: readonly string[];
  readonly #trustFirstUse: boolean;
  #keys: readonly KeyObject[];

  constructor(settings: SettingsTable, namedFingerprints: readonly string[], trustFirstUse: boolean) {
    this.#settings = settings;
    this.#named = namedFingerprints;
    this.#trustFirstUse = trustFirstUse;
    this.#keys = this.#load();
    // This is a different cluster, so the stored membership no longer applies.
    if (this.#keys.length === 0) for (const key of ['members', 'tunnels'] as const) settings.delete(key);
  }

  /** Public keys that tickets may be signed with; empty until a tracker was met. */
  get keys(): readonly KeyObject[] {
    return this.#keys;
  }

  /** Reports whether trackers with this key would be refused for sure. */
  isOtherCluster(fingerprint: string): boolean {
    const pins = this.pins;
    return pins.length > 0 && !pins.includes(fingerprint);
  }

  /** Fingerprints of the trusted keys; empty before first use. */
  get pins(): readonly string[] {
    return [...new Set([...this.#named, ...this.#keys.map(fingerprintOf)])];
  }

  /**
   * Verifies the certificate chain of a tracker at `address` against the pinned keys. Stores nothing: see `accept`.
   * @throws MtError UNTRUSTED_CLUSTER with the fingerprint that was seen.
   */
  check(chain: readonly X509Certificate[], address: Route, nowMs: number): ReturnType<typeof verifyTrackerChain> {
    const pins = this.pins;
    const isPinned = (seen: string, companion: string | null): boolean => {
      if (pins.includes(seen) || (companion !== null && pins.includes(companion))) return true;
      if (pins.length > 0) return refuseMismatch(seen, pins, address);
      if (!address.tunnel && (this.#trustFirstUse || isLoopback(address.host))) return true;
      return refuseUnknown(seen, address);
    };
    return verifyTrackerChain(chain, isPinned, nowMs);
  }

  /** Stores the keys of a fully authenticated tracker as the cluster's. A key that it no longer presents is retired. */
  accept(clusterKeys: readonly KeyObject[]): void {
    if (String(this.#settings.get('cluster_named') ?? []) !== String(this.#named)) {
      this.#settings.set('cluster_named', [...this.#named]);
    }
    const known = new Set(this.#keys.map(fingerprintOf));
    if (clusterKeys.length === known.size && clusterKeys.every((key) => known.has(fingerprintOf(key)))) return;
    this.#keys = clusterKeys;
    this.#settings.set(
      'cluster_keys',
      this.#keys.map((key) => ({
        fingerprint: fingerprintOf(key),
        pem: key.export({ type: 'spki', format: 'pem' }) as string,
      })),
    );
  }

  #load(): readonly KeyObject[] {
    const known = (this.#settings.get('cluster_keys') ?? []).map(({ pem }) => createPublicKey(pem));
    const before = this.#settings.get('cluster_named') ?? [];
    // A key that was removed from the file may have been stolen, so the keys that it vouched for are dropped too.
    const isKept = before.length > 0 && before.every((named) => this.#named.includes(named));
    const isSameCluster = this.#named.length === 0 || isKept;
    return isSameCluster ? known : known.filter((key) => this.#named.includes(fingerprintOf(key)));
  }
}

function refuseUnknown(seen: string, address: Address): never {
  throw new MtError(
    'UNTRUSTED_CLUSTER',
    `This daemon does not know yet whether to trust the tracker at ${formatAddress(address)}. Its key is ${seen}`,
    `Ask the person who runs the trackers whether this key is right. If it is, add the line "key ${seen}" to the tracker info file.`,
  );
}

function refuseMismatch(seen: string, pins: readonly string[], address: Address): never {
  throw new MtError(
    'UNTRUSTED_CLUSTER',
    `The tracker at ${formatAddress(address)} has the key ${seen}, but this daemon trusts only ${pins.join(' and ')}. ` +
      'It belongs to another cluster, or somebody intercepts the connection',
    'Ask the person who runs the trackers. If they have a new key, put it into the tracker info file.',
  );
}
