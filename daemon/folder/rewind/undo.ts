// Carries out the undo of changes, which the trackers have planned (cluster/state/queries/undo-plan.ts).

import { isMtError, MtError } from '../../../codec/errors.ts';
import type { UndoPlan } from '../../../codec/tracker/activity-rpc.ts';
import type { Revert } from '../../../codec/tracker/rewind-rpc.ts';
import { forEachConcurrently } from '../../base/system/concurrently.ts';
import { refusalOf } from './restore.ts';
import { type Reverter, sendReverts } from './reverts.ts';

/** The plans that are requested at once. */
const PLANS_AT_ONCE = 16;
/** The changes between two reports of progress. */
const CHANGES_PER_STEP = 250;

/** Sends the planned revert. @throws MtError if the log refuses it; then nothing has changed. */
export async function undo(trackers: Reverter, { revert }: UndoPlan): Promise<void> {
  const [refusal] = (await trackers.revert([revert])).refused;
  if (refusal) throw errorOf(refusal.reason, revert);
}

/**
 * Undoes each change that no later one has overtaken.
 * @param onDone called with the number of changes that a step has undone.
 * @returns the errors of the others.
 */
export async function undoAll<Change>(
  trackers: Reverter & { plan(change: Change): Promise<UndoPlan> },
  changes: readonly Change[],
  onDone: (count: number) => void,
): Promise<MtError[]> {
  const errors: MtError[] = [];
  for (let first = 0; first < changes.length; first += CHANGES_PER_STEP) {
    const reverts: Revert[] = [];
    await forEachConcurrently(changes.slice(first, first + CHANGES_PER_STEP), PLANS_AT_ONCE, async (change) => {
      try {
        reverts.push((await trackers.plan(change)).revert);
      } catch (error) {
        if (!isMtError(error, 'FILE_EXISTS', 'NO_SUCH_FILE', 'NO_SEEDERS')) throw error;
        errors.push(error);
      }
    });
    const errorCount = errors.length;
    for await (const { item, reason } of sendReverts(trackers, reverts, (revert) => revert))
      errors.push(errorOf(reason, item));
    onDone(reverts.length - (errors.length - errorCount));
  }
  return errors;
}

function errorOf(reason: string, revert: Revert): MtError {
  const { path } = revert.from ?? revert;
  switch (reason) {
    case 'locked':
      return new MtError('LOCKED', `"${path}" is locked`, 'Try again when it is unlocked.');
    case 'forbidden':
      return new MtError('FORBIDDEN', `You may not change "${path}"`, 'Ask the group’s owner to undo this.');
    case 'unavailable':
    case 'unconfirmed':
    case 'limit':
      return refusalOf(reason, path);
    default:
      return new MtError(
        'FILE_EXISTS',
        `The change to "${path}" was not undone, because another change to it or its folder is in the way`,
        'Look at the newest changes in the history.',
      );
  }
}
