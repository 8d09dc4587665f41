// The warning of `mt add_member` about computers that cannot hold back the changes from a user's absence.
import { escapeForTerminal } from './escape.ts';

/** Returns a line to append to the answer, or '' if the user has no such computer. */
export function olderComputersWarning(groupId: string, userId: string, names: readonly string[] | undefined): string {
  if (!names) return '';
  return (
    `\n${userId} runs a release before 0.8.0 on: ${escapeForTerminal(names.join(', '))}. If a folder of ${groupId} is left there from an ` +
    `earlier membership, it publishes the files that were created or edited in it since. Ask ${userId} to check it and to upgrade.`
  );
}
