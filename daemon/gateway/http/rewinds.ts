// A member's rewind. Its plan is held in memory, so the gateway limits the size of a plan, and how many there are at
// once.

import type { RewindResult } from '../../../codec/control/rewind-api.ts';
import { MtError } from '../../../codec/errors.ts';
import { Slots } from '../../../codec/service/slots.ts';
import { type RewindRequest, type RewindTrackers, rewind } from '../../folder/rewind/rewind.ts';
import { CONCURRENCY } from './limits.ts';

/** The maximum number of paths in a plan: about 10 MB. */
const PATHS_MAX = 10_000;
/** A longer path counts as several. */
const PATH_LENGTH = 256;

const running = new Slots(CONCURRENCY.rewinds);

/**
 * Runs a rewind within the limits on plan size and concurrency.
 * @throws MtError OVERLOADED; INVALID_ARGUMENT if the plan is too large.
 */
export function boundedRewind(
  trackers: RewindTrackers,
  userId: string,
  request: RewindRequest,
  pathsMax = PATHS_MAX,
): Promise<RewindResult> {
  let count = 0;
  const differences: RewindTrackers['differences'] = async (scope) => {
    if (scope.after === null) count = 0;
    const page = await trackers.differences(scope);
    for (const { path } of page.differences) count += Math.ceil(path.length / PATH_LENGTH);
    if (count <= pathsMax) return page;
    throw new MtError(
      'INVALID_ARGUMENT',
      'Too many files have changed since then to rewind them here in one step',
      'Choose one folder in the history and rewind that, or use the program on a computer.',
    );
  };
  return running.use(userId, () => rewind({ ...trackers, differences }, request));
}
