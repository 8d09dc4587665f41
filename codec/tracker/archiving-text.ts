// The words for what archiving or reopening a group reports, shared by the tracker, `mt` and the page.
import type { AffectedComputer, ArchivingReport } from './archiving-api.ts';

const LISTED_MAX = 10;

/** Returns the warnings of a report, as sentences without a full stop. */
export function archivingWarnings({ lacking = [], unnamed = 0, computers = [] }: ArchivingReport): string[] {
  const count = lacking.length + unnamed;
  const paths = lacking.map((path) => `"${path}"`);
  const files = paths.length > 0 ? listOf(paths, count) : `${count} of the files`;
  const about = (reason: AffectedComputer['reason'], text: string): string[] => {
    const found = computers.filter((computer) => computer.reason === reason);
    const names = found.map(({ user_id, name }) => `${name || 'a computer'} (${user_id})`);
    return names.length > 0 ? [`${text}: ${listOf(names, names.length)}`] : [];
  };
  return [
    ...(count > 0 ? [`The server's store lacks ${files}`] : []),
    ...about('unpublished', 'These computers are not up to date, and may have unpublished changes'),
    ...about('offline', 'These computers are offline, and may have unpublished changes'),
  ];
}

function listOf(names: readonly string[], count: number): string {
  const listed = names.slice(0, LISTED_MAX);
  return listed.join(', ') + (count > listed.length ? `, and ${count - listed.length} more` : '');
}
