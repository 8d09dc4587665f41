// Explains why no seeder delivered a content, and names who has it.
import { MtError, withCommand } from '../../../codec/errors.ts';
import { pathOfFileName } from '../../../codec/group-path.ts';
import type { RemoteHolderRow } from '../../../codec/tracker/path-rpc.ts';
import type { RangeUnavailable } from '../fetch/ranges/seeders.ts';

const LISTED_MAX = 5;
const NO_COPY = 'the copy there is changed, damaged or missing';

/** What is known about a content's holders and sources, to explain why a read failed. */
export interface SourceFacts {
  /** Users with a complete copy; null if the trackers did not respond. */
  readonly holders: readonly RemoteHolderRow[] | null;
  /** Users that the trackers list as sources, and those of them that are banned. */
  readonly sources: readonly string[];
  readonly banned: readonly string[];
  readonly problems: RangeUnavailable['problems'];
}

/** Builds the NO_SEEDERS error that names each holder of a file, and why it did not deliver. */
export function unavailableError(fileName: string, facts: SourceFacts): MtError {
  const start = `"${pathOfFileName(fileName)}" cannot be read right now`;
  const holderIds = (facts.holders ?? []).map(({ user_id }) => user_id);
  const userIds = [...new Set([...facts.sources, ...facts.problems.keys(), ...holderIds])];
  if (userIds.length === 0) {
    const why = facts.holders ? 'no computer has this version any more' : 'nobody who has it is online';
    return new MtError(
      'NO_SEEDERS',
      `${start}: ${why}`,
      withCommand('See which versions have a copy with: ', 'mt list_versions'),
    );
  }
  const named = userIds.slice(0, LISTED_MAX).map((userId) => `${userId} (${stateOf(userId, facts)})`);
  const more = userIds.length > LISTED_MAX ? ` and ${userIds.length - LISTED_MAX} more` : '';
  return new MtError(
    'NO_SEEDERS',
    `${start}. Who has it: ${named.join(', ')}${more}`,
    'Try again when a computer with an intact copy is online.',
  );
}

function stateOf(userId: string, { holders, sources, banned, problems }: SourceFacts): string {
  const problem = problems.get(userId);
  if (banned.includes(userId)) return 'sent wrong bytes, and is banned';
  if (problem === 'silent' || problem?.code === 'PROTOCOL') return 'does not send it';
  if (problem?.code === 'NO_SUCH_SHARE') return NO_COPY;
  if (problem?.code === 'FORBIDDEN' || problem?.code === 'OVERLOADED') return `refused: ${problem.message}`;
  if (problem || sources.includes(userId)) return 'cannot be reached';
  return holders?.some(({ user_id, online }) => user_id === userId && online) ? NO_COPY : 'offline';
}
