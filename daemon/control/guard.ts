// The control method `guard`: turns a folder's guard against mass changes on or off, and confirms or undoes the changes
// that it holds back.
import type { ControlApi } from '../../codec/control-api.ts';
import { MtError } from '../../codec/errors.ts';
import type { Handlers } from '../../codec/rpc.ts';
import type { Folder } from '../folder/folder.ts';
import type { ControlContext } from './context.ts';

/** A program that is still changing files delays the user's answer at most this long. */
const SETTLE_MS_MAX = 15_000;
const RECHECK_MS = 200;

export function guardHandlers({ folders, modes }: ControlContext): Pick<Handlers<ControlApi>, 'guard'> {
  return {
    guard: async ({ group_id, action }, { signal }) => {
      await folders.active();
      const folder = modes.requireReceiver(group_id);
      const { guard } = folder.engine.parts;
      if (folder.record.mode !== 'two-way' && !guard.isHolding) {
        throw new MtError(
          'INVALID_ARGUMENT',
          `The folder of ${group_id} only receives, so it has no guard`,
          `To sync it in both directions: mt sync ${group_id} <directory>`,
        );
      }
      if (action === 'confirm' || action === 'undo') await settle(folder, signal);
      const released = await folder.change(async () => {
        const { hold } = guard;
        if (action === 'on' || action === 'off') guard.turn(action === 'on');
        else if (hold) await guard[action]();
        return action === 'on' ? null : hold;
      });
      return { group_id, path: folder.record.path, guard: guard.isOn, released, held: guard.isHolding };
    },
  };
}

/** Scans the folder and waits until its changes are debounced, so that the answer covers all that happened before it. @throws MtError */
async function settle(folder: Folder, signal: AbortSignal): Promise<void> {
  const { engine } = folder;
  const scanCount = await folder.change(({ parts }) => {
    parts.scanner.request('', true);
    return engine.fullScanCount;
  });
  const deadline = AbortSignal.timeout(SETTLE_MS_MAX);
  for (;;) {
    await folder.nextChange(AbortSignal.any([signal, AbortSignal.timeout(RECHECK_MS)]));
    if (signal.aborted || folder.signal.aborted) throw new MtError('CANCELLED', 'The command was cancelled');
    if (folder.failure) throw new MtError('NEEDS_ATTENTION', folder.failure.message, folder.failure.suggestion);
    const isScanned = engine.fullScanCount > scanCount;
    const isQuiet = !folder.isBusy && !engine.parts.scanner.debounce.isWaiting && !engine.space.trees.has('unsettled');
    if (isScanned && (isQuiet || deadline.aborted)) return;
    if (deadline.aborted && !folder.isBusy) {
      const details = `See its status: mt sync ${folder.record.groupId}`;
      throw new MtError('TIMEOUT', `${folder.record.path} could not be scanned`, details);
    }
  }
}
