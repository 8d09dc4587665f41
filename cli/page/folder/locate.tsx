// The two ways to continue with a folder that is missing: name its new place, or fetch its files into the old one.
import type { FolderRow } from '../../../codec/control/folder-api.ts';
import { firstSyncWarnings } from '../../render/first-sync.ts';
import { ask } from '../api/server.ts';
import { reloadListings } from '../state/listing.ts';
import { computer } from '../state/store.ts';
import { shortPath } from '../transfers/fetching.ts';
import { Chooser } from '../widgets/chooser.tsx';
import { Dialog, DialogButton } from '../widgets/dialog.tsx';
import { attempt, tell } from '../widgets/notices.tsx';
import { choose } from '../widgets/question.tsx';

export interface FolderProps {
  readonly folder: FolderRow;
  readonly onChanged: () => Promise<void>;
}

export function MissingFolderButtons({ folder, onChanged }: FolderProps) {
  const { group_id } = folder;
  const continueIn = (path: string) =>
    attempt(async () => {
      if (!(await isConfirmed(folder, path))) return;
      await ask('sync', { group_id, path, selection: null, paused: null });
      tell(`${shortPath(path)} is the folder of ${group_id} now.`);
      await onChanged();
      reloadListings();
    });
  return (
    <>
      <button type="button" class="quiet-button" onClick={() => continueIn(folder.path)}>
        Download again
      </button>
      <DialogButton text="Locate folder" class="">
        {(close) => (
          <Dialog title={`Where is the folder of ${group_id} now?`} onClose={close}>
            <p>It was {shortPath(folder.path)}. Open it in its new place.</p>
            <Chooser start="" onFile={null}>
              {({ path }) => (
                <button type="button" disabled={path === computer.value?.home} onClick={() => continueIn(path)}>
                  Use this folder
                </button>
              )}
            </Chooser>
          </Dialog>
        )}
      </DialogButton>
    </>
  );
}

/** The moved folder itself needs no question. Any other directory does, because its files would be published. */
async function isConfirmed({ group_id, path: before }: FolderRow, path: string): Promise<boolean> {
  const place = shortPath(path);
  const arrival = `The files of ${group_id} are downloaded into ${place}. Changes in the missing folder that had not synced are not among them.`;
  if (path === before) {
    const text = `${arrival} Anything that is in ${place} now is shared with ${group_id}. If its disk is only unplugged, connect it instead.`;
    return (await choose('Download the files again?', text, ['Go back', 'Download'])) === 'Download';
  }
  const { first } = await ask('preview_sync', { group_id, path });
  if (first === null) return true;
  const text = [...firstSyncWarnings(group_id, place, first, 'page'), arrival].join(' ');
  return (await choose('This is not the missing folder', text, ['Sync it anyway', 'Go back'])) === 'Sync it anyway';
}
