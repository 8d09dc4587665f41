// The choice of what to sync from a group that does not fit on the disk.

import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Selection } from '../../../codec/control/folder-api.ts';
import type { FirstFetchPreview } from '../../../codec/control/space-api.ts';
import type { Id } from '../../../codec/ids.ts';
import { firstFetchText, selectionOfferText } from '../../render/first-sync.ts';
import { formatSize, plural } from '../../render/numbers.ts';
import { rpc } from '../api/server.ts';
import { Loading, useRequest } from '../state/live.tsx';
import { groupName } from '../state/names.ts';
import { shortPath } from '../transfers/fetching.ts';
import { Button, QuietButton } from '../widgets/buttons.tsx';
import { Dialog } from '../widgets/dialog.tsx';
import { Checkbox } from '../widgets/fields.tsx';
import { restInDriveText, SaveInDrive, switchDrive, useDrive } from './drive.tsx';
import { withChoice } from './selection.ts';
import { SelectionTree } from './selection-tree.tsx';

export interface PartProps {
  readonly groupId: Id;
  readonly path: string;
  /** The preview for the whole group. Its offer is ticked at first. */
  readonly whole: FirstFetchPreview;
  /** null: the user went back. */
  readonly onAnswer: (selection: Selection | null) => void;
}

export function PartDialog({ groupId, path, whole, onAnswer }: PartProps): JSX.Element {
  const [selection, setSelection] = useState<Selection>(whole.offer?.selection ?? { only: [], skip: [] });
  const measure = () => rpc('preview_fetch', { group_id: groupId, path, selection });
  const { data: part, problem } = useRequest(measure, selection);

  const drive = useDrive();
  const [wantsDrive, setWantsDrive] = useState(true);
  const accept = (): void => {
    onAnswer(selection);
    if (wantsDrive && drive?.state !== 'mounted') void switchDrive(true);
  };

  return (
    <Dialog title={`Sync part of ${groupName(groupId)}`} onClose={() => onAnswer(null)}>
      <p class="wraps">
        {firstFetchText(groupName(groupId), whole)} {whole.offer && selectionOfferText(whole.offer)} Tick what to keep
        in {shortPath(path)}. You can change this later in Settings.
      </p>
      <SelectionTree
        groupId={groupId}
        directory=""
        hasFiles
        selection={selection}
        onSelect={(entry, isOn) => setSelection(withChoice(selection, entry, isOn))}
      />
      <div role="status">
        {part ? (
          <b>
            Ticked: {plural(part.files, 'file')} ({formatSize(part.size)}).{' '}
            {part.fits ? 'That fits.' : 'That is too much.'}
          </b>
        ) : (
          <Loading problem={problem} />
        )}
      </div>
      {drive && (
        <Checkbox
          text={restInDriveText(drive)}
          checked={wantsDrive}
          disabled={drive.state === 'mounted'}
          onChange={setWantsDrive}
        />
      )}
      <footer>
        <QuietButton text="Go back" onClick={() => onAnswer(null)} />
        {!whole.fits && <SaveInDrive groupId={groupId} onSaved={() => onAnswer(null)} />}
        <Button text="Sync this part" disabled={!part?.fits} onClick={accept} />
      </footer>
    </Dialog>
  );
}
