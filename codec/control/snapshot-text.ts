// Sentences about a snapshot's files that lack a safe copy, for the daemon, `mt` and the page.
import { MtError, withCommand } from '../errors.ts';
import type { SnapshotGaps } from './rewind-api.ts';

export function describeUnsecured({ unsecured = [], unsecured_count = 0 }: SnapshotGaps): string {
  const more = unsecured_count > unsecured.length ? ` and ${unsecured_count - unsecured.length} more` : '';
  return `One edit could destroy the snapshot's version of ${unsecured.join(', ')}${more}: no second computer or version archive has confirmed a copy`;
}

/** Refuses to report success for a snapshot with such files. @throws MtError NEEDS_ATTENTION */
export function requireSecured(groupId: string, snapshot: SnapshotGaps & { readonly name: string }): void {
  if (!snapshot.unsecured) return;
  throw new MtError(
    'NEEDS_ATTENTION',
    `The snapshot ${snapshot.name} was taken, but is not safe yet. ${describeUnsecured(snapshot)}`,
    withCommand(
      'Change none of these files until another computer syncs or keeps them: ',
      `mt wait ${groupId} --everyone`,
      '. Next time, a longer --timeout waits for that, and --yes accepts the risk.',
    ),
  );
}
