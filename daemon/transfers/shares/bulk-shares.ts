// Registers many downloaded files as shares, with one log entry for hundreds of them. Whatever that entry does not
// cover takes the way of a single download, through the outbox.

import { nullOn } from '../../../codec/errors.ts';
import type { FileRef } from '../../../codec/ids.ts';
import { RECORDED_SHARES_MAX } from '../../../codec/tracker/logged-commands.ts';
import type { CallSettings, TrackerClient } from '../../network/trackers/client.ts';
import type { StoredSession } from '../../storage/database/settings-table.ts';
import type { ServableShare } from '../../storage/database/share-table.ts';
import { RECORD_MS_MAX, type Shares } from './registry.ts';

/** Few enough that the outbox delivers them within the time that each one waits. */
const SINGLES_AT_ONCE = 8;

interface Deps {
  readonly client: TrackerClient;
  readonly shares: Shares;
}

/** Shares current versions of a group's files. @returns a warning if the trackers have not recorded all of them. */
export async function shareDownloaded(
  deps: Deps,
  groupId: string,
  downloaded: readonly ServableShare[],
): Promise<string | null> {
  const { shares } = deps;
  // A pending `stop_share` or `drop_copy` would end a share that overtakes it.
  const pending = shares.pendingNames(groupId);
  // A share at another path moves, or becomes an earlier copy. So does a spare copy of an overwritten one.
  const hasOtherPath = (share: ServableShare): boolean => {
    const known = shares.record(share);
    return known !== null && (known.path !== share.path || shares.spares.of(known).length > 0);
  };
  const isSingle = (share: ServableShare): boolean =>
    hasOtherPath(share) || pending.has(share.fileName) || shares.overwrittenOutOfOrder(share) !== null;
  const { plain = [], singles = [] } = Object.groupBy(downloaded, (share) => (isSingle(share) ? 'singles' : 'plain'));
  while (plain.length > 0) singles.push(...(await recordTogether(deps, plain.splice(0, RECORDED_SHARES_MAX))));
  let warning: string | null = null;
  while (singles.length > 0) {
    // After a warning, the trackers are waited for only once more.
    const some: ServableShare[] = singles.splice(0, warning === null ? SINGLES_AT_ONCE : singles.length);
    for (const result of await Promise.all(some.map((share) => shares.addDownloaded(share)))) warning ??= result;
  }
  return warning;
}

/** Stores and announces the shares. @returns those that were not recorded: all, with trackers before log rules 8. */
async function recordTogether(deps: Deps, batch: readonly ServableShare[]): Promise<readonly ServableShare[]> {
  const session = deps.shares.addUnannounced(batch);
  return (await recordShares(deps, session, batch, { timeoutMs: RECORD_MS_MAX }).catch(nullOn())) ?? batch;
}

/**
 * Announces stored shares with one command.
 * @param batch 1 to RECORDED_SHARES_MAX shares of one group.
 * @returns those that the trackers have refused.
 * @throws MtError as `TrackerClient.command`.
 */
export async function recordShares<S extends FileRef & { readonly manifestHash: Uint8Array }>(
  { client, shares }: Deps,
  session: StoredSession,
  batch: readonly S[],
  settings: CallSettings,
): Promise<S[]> {
  const files = batch.map((share) => ({
    file_name: share.fileName,
    manifest_hash: Uint8Array.from(share.manifestHash),
  }));
  const params = { group_id: batch[0]!.groupId, files };
  const result = await client.command('record_shares', params, { ...settings, session: session.token });

  const refused = new Set(result.refused);
  const recorded = batch.filter((_, index) => !refused.has(index));
  shares.markAllAnnounced(recorded, session);
  return batch.filter((_, index) => refused.has(index));
}
