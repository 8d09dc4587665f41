// One search across the user's groups. The trackers search each group, and only the first page of all matches is kept.
import type { FoundEntry } from '../../../codec/control/browse-api.ts';
import { PageSelector, sortKeyOf } from '../../../codec/entry-order.ts';
import { nullOn } from '../../../codec/errors.ts';
import type { TrackerApi } from '../../../codec/tracker/tracker-rpc.ts';
import type { Params, Result } from '../../../codec/wire/rpc.ts';
import { forEachConcurrently } from '../../base/system/concurrently.ts';

/** Groups searched concurrently: enough to hide the round trips, while other calls can still use the connection. */
const GROUPS_AT_ONCE = 8;

type Range = Result<TrackerApi, 'browse'>;

export async function searchGroups(
  browse: (params: Omit<Params<TrackerApi, 'browse'>, 'session'>) => Promise<Range>,
  groupIds: readonly string[],
  text: string,
): Promise<{ entries: FoundEntry[]; total: number }> {
  const query = { scope: 'search', text, order: 'name', descending: false, after: null } as const;
  const selector = new PageSelector<FoundEntry>(query);
  let total = 0;
  await forEachConcurrently(groupIds, GROUPS_AT_ONCE, async (group_id) => {
    let from: string | null = null;
    do {
      // The user has left the group meanwhile, or this computer was retired from it.
      const range: Range | null = await browse({ group_id, from, ...query }).catch(
        nullOn('NOT_MEMBER', 'NO_SUCH_GROUP', 'FORBIDDEN'),
      );
      if (range === null) return;
      for (const { revision: _revision, ...entry } of range.entries)
        selector.add(sortKeyOf(entry, query.order), { group_id, ...entry });
      total += range.total;
      from = range.resume;
    } while (from !== null);
  });
  return { entries: selector.page().items, total };
}
