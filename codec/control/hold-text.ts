// Describes the changes that a folder's guard holds back, for the daemon's errors and for `mt`.
import type { GuardHold } from './folder-api.ts';

/** Formats a hold's counts: `254 deleted, 3 overwritten, 1 new or renamed`. */
export function formatHeldChanges({ deleted, overwritten, added }: GuardHold): string {
  const counts = Object.entries({ deleted, overwritten, 'new or renamed': added }).filter(([, count]) => count > 0);
  return counts.map(([what, count]) => `${count} ${what}`).join(', ') || 'no files';
}

/** Returns the message that the guard has stopped a mass change, with its counts. */
export function describeHold(hold: GuardHold): string {
  return `The guard has stopped publishing a mass change (${formatHeldChanges(hold)})`;
}

/** Returns the commands that confirm or undo a held mass change. */
export function holdAdvice(groupId: string): string {
  return `To publish it: mt sync ${groupId} --confirm. To get the group's files back: mt sync ${groupId} --undo`;
}
