// The check of `mt doctor` for a server that makes off-site copies. It is broken whenever `mt offsite status` exits
// with 9.

import { orNull } from '../../codec/or-null.ts';
import { formatDuration } from '../render/units.ts';
import { isOverdue, OVERDUE_MESSAGE, offsiteStatus } from '../server/offsite/status.ts';
import { bad, type Finding, good, warn } from './checks.ts';

const ADVICE = 'See: mt offsite. To make a copy now: mt offsite run';

/**
 * Checks the age and coverage of the last off-site copy.
 * @param stored the ids of the groups that the store has now.
 */
export function checkOffsiteCopy(stored: readonly string[] = []): Finding[] {
  const status = orNull(offsiteStatus);
  if (status === null)
    return [
      bad('offsite', 'NEEDS_ATTENTION', 'no copies are made, because their settings are damaged', 'See: mt offsite'),
    ];
  const { state, problem, groups } = status;
  if (state === 'off') return [];
  if (isOverdue(status) || status.damaged) {
    const detail = [isOverdue(status) && OVERDUE_MESSAGE, state === 'running' && 'One is under way.', problem];
    return [bad('offsite', 'NEEDS_ATTENTION', detail.filter(Boolean).join(' '), ADVICE)];
  }
  const uncopied = groups.flatMap(({ group_id, reason }) =>
    reason === 'no_folder' && !stored.includes(group_id) ? group_id : [],
  );
  const newer = stored.filter(
    (id) => !groups.some(({ group_id, reason }) => group_id === id && reason !== 'no_folder'),
  );
  const age = formatDuration(Math.max(0, Date.now() - status.last_complete_at!));
  const detail = `the last complete copy is ${age} old${uncopied.length > 0 ? `; without a folder here, and not copied: ${uncopied.join(', ')}` : ''}${newer.length > 0 ? `; stored since, and not copied yet: ${newer.join(', ')}` : ''}`;
  if (problem === null && newer.length === 0) return [good('offsite', detail)];
  return [warn('offsite', 'NEEDS_ATTENTION', problem ? `${detail}. ${problem}` : detail, ADVICE)];
}
