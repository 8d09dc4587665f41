// Builds the rows of `mt show_shares`: each share with the current state of its file.
import type { ShareRow } from '../../../codec/control/control-api.ts';
import type { ShareRecord } from '../../storage/database/share-table.ts';
import { statUnchanged } from './bulk-stat.ts';
import type { Shares } from './registry.ts';

/** The number of shares per stat job. It is bounded because other work waits for the same thread. */
const CHECKS_AT_ONCE = 500;

/** Lists the shares of the logged-in user or, without a login, of all users of this daemon. */
export async function listShares(shares: Shares): Promise<ShareRow[]> {
  const rows: ShareRow[] = [];
  const records = shares.session ? shares.records() : shares.everyRecord();
  for (let from = 0; from < records.length; from += CHECKS_AT_ONCE) {
    const some = records.slice(from, from + CHECKS_AT_ONCE);
    const intact = await statUnchanged(some.filter((record) => shares.files.problemOf(record) === null));
    for (const record of some) {
      if (!intact.has(record)) await shares.checkFile(record);
      // The check may have moved the share to a spare copy.
      const now = shares.record(record) ?? record;
      rows.push(shares.files.row(now, usualState(shares, now)));
    }
  }
  return rows;
}

function usualState({ session }: Shares, record: ShareRecord): ShareRow['state'] {
  if (record.userId !== session?.userId) return 'not_shared';
  return record.announced === session.token ? 'shared' : 'pending';
}
