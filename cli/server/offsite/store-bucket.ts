// The part of an off-site copy for a store in a bucket. The copy has none of that store's files, and only counts them.
import { setTimeout as sleep } from 'node:timers/promises';
import type { InventoryGroup } from '../../../codec/control/inventory.ts';
import { MtError } from '../../../codec/errors.ts';
import type { BucketStatus } from '../../../codec/tracker/bucket-status.ts';
import type { DaemonRpc } from '../../client/folders.ts';
import { storedOptions } from '../files.ts';
import type { OffsiteSettings } from '../offsite-state.ts';
import { bucketAddressOf, storeSocketOf } from '../store.ts';
import { withDaemonRpc } from '../store-warnings.ts';
import { isBesideStore } from './address.ts';
import type { CopiedGroup } from './copies.ts';
import { type Inventory, needsContent } from './inventory.ts';

const RESPONSE_MS_MAX = 30_000;
/** Proof waits for the first copy, so a file on a closed laptop must not delay one for long. */
const WAIT_MS_MAX = 30_000;
const CHECK_MS = 250;

/** Throws unless this server may change the repository. @throws MtError NEEDS_ATTENTION, TIMEOUT */
export async function requireBucketOwner({ variables }: OffsiteSettings, signal: AbortSignal): Promise<void> {
  const address = bucketAddressOf(storedOptions() ?? {});
  if (address === null) return;
  const status = await untilStatus(signal, WAIT_MS_MAX, ({ is_owner, problem }) => is_owner !== null || !!problem);
  const refusal = ownerRefusal(status?.is_owner ?? null, variables.RESTIC_REPOSITORY!, address);
  if (refusal) throw refusal;
}

/**
 * Only the bucket's owner changes the copies, so that a rehearsal or a replaced server cannot displace the newest one.
 * A repository elsewhere is still used while the owner is unknown, as in an outage of the bucket.
 */
export function ownerRefusal(isOwner: boolean | null, repository: string, address: string): MtError | null {
  if (isOwner === false) {
    const advice = 'If this server replaces that one, run: mt server bucket take';
    return new MtError('NEEDS_ATTENTION', "Another server owns the store's bucket, so no copy is changed", advice);
  }
  if (isOwner || !isBesideStore(repository, address)) return null;
  return new MtError('TIMEOUT', 'The store has not reached its bucket, so no copy is changed', 'See: mt server status');
}

/**
 * Waits for the store to catch up.
 * @returns whether its claims are those of the bucket. While a directory store moves in, they are the directory's.
 */
export async function catchUpBucket(signal: AbortSignal, waitMsMax: number): Promise<boolean> {
  const top = await withStore(signal, (rpc) => rpc('show_top_folder', {}));
  if (top?.state !== 'off') return false;
  await untilStatus(signal, Math.min(waitMsMax, WAIT_MS_MAX), ({ pending, problem }) => pending === 0 || !!problem);
  return true;
}

/** Returns the record of a group whose files are in the bucket. */
export function bucketCoverageOf(inventory: Inventory, { group_id, number }: InventoryGroup): CopiedGroup {
  const counts = { in_bucket: 0, missing: 0, lost: 0 };
  for (const entry of inventory.entriesOf(group_id))
    if (needsContent(entry)) counts[entry.in_store ? 'in_bucket' : entry.copies > 0 ? 'missing' : 'lost']++;
  const isAllLost = counts.lost > 0 && counts.in_bucket === 0;
  const reason = counts.missing > 0 || isAllLost ? 'not_here' : null;
  return { group_id, number, files: 0, size: 0, ...counts, reason, folder: null };
}

/** Returns the store's status once it is as wanted, or at the deadline; null if the store does not respond. */
function untilStatus(
  signal: AbortSignal,
  waitMsMax: number,
  isWanted: (status: BucketStatus) => boolean,
): Promise<BucketStatus | null> {
  const deadlineMs = performance.now() + waitMsMax;
  return withStore(signal, async (rpc) => {
    for (; ; await sleep(CHECK_MS)) {
      const status = await rpc('bucket_status', {});
      if (isWanted(status) || performance.now() >= deadlineMs) return status;
    }
  });
}

function withStore<T>(signal: AbortSignal, work: (rpc: DaemonRpc) => Promise<T>): Promise<T | null> {
  return withDaemonRpc(storeSocketOf(storedOptions() ?? {}), signal, work, RESPONSE_MS_MAX);
}
