// Carries out the undo of one change, which the trackers have planned (cluster/state/queries/undo-plan.ts).
import { MtError } from '../../../codec/errors.ts';
import type { UndoPlan } from '../../../codec/tracker/activity-rpc.ts';
import { refusalOf } from './restore.ts';
import type { Reverter } from './reverts.ts';

/** Sends the planned revert. @throws MtError if the log refuses it; then nothing has changed. */
export async function undo(trackers: Reverter, { revert }: UndoPlan): Promise<void> {
  const [refusal] = (await trackers.revert([revert])).refused;
  const { path } = revert.from ?? revert;
  switch (refusal?.reason) {
    case undefined:
      return;
    case 'locked':
      throw new MtError('LOCKED', `"${path}" is locked`, 'Try again when it is unlocked.');
    case 'forbidden':
      throw new MtError('FORBIDDEN', `You may not change "${path}"`, 'Ask the group’s owner to undo this.');
    case 'unavailable':
    case 'unconfirmed':
    case 'limit':
      throw refusalOf(refusal.reason, path);
    default:
      throw new MtError(
        'FILE_EXISTS',
        `Nothing was undone, because another change to "${path}" or its folder is in the way`,
        'Look at the newest changes in the history.',
      );
  }
}
