// New folder, rename, move and delete.
import { useState } from 'preact/hooks';
import type { EntryRow } from '../../../codec/control/browse-api.ts';
import type { Id } from '../../../codec/ids.ts';
import { plural } from '../../render/numbers.ts';
import { childOf, fileNameOf, lastNameOf, parentOf } from '../../render/paths.ts';
import { isGateway } from '../api/mode.ts';
import { rpc } from '../api/server.ts';
import { reloadListings } from '../state/listing.ts';
import { groupName } from '../state/names.ts';
import { isArchived } from '../state/page-state.ts';
import { download } from '../transfers/fetching.ts';
import { downloadInBrowser } from '../transfers/gateway-transfers.ts';
import { ConfirmButton, Dialog, DialogButton, FormDialog } from '../widgets/dialog.tsx';
import { Icon } from '../widgets/icons.tsx';
import { attempt, showNotice } from '../widgets/notices.tsx';
import { useSubmit } from '../widgets/submit.ts';
import { DirectoryChooser } from './directory-chooser.tsx';
import { LinkButton } from './links.tsx';

export function NewFolderButton({ groupId, directory }: { groupId: Id; directory: string }) {
  const create = (name: string) => rpc('make_directory', { group_id: groupId, path: childOf(directory, name) });
  return (
    <DialogButton
      text={
        <>
          <Icon name="newFolder" />
          <span class="if-wide">New folder</span>
        </>
      }
    >
      {(close) => <NameDialog title="New folder" action="Create" name="" onName={create} onClose={close} />}
    </DialogButton>
  );
}

interface ActionsProps {
  readonly groupId: Id;
  readonly entries: readonly EntryRow[];
  readonly canEdit: boolean;
  readonly onDone: () => void;
}

/** The buttons that act on the selected files and directories, such as rename, move and delete. */
export function EntryActions({ groupId: group_id, entries, canEdit, onDone }: ActionsProps) {
  const [dialog, setDialog] = useState<'rename' | 'move' | null>(null);
  // A search may select a directory together with its descendants.
  const paths = entries
    .map(({ path }) => path)
    .filter((path, _, all) => !all.some((other) => path.startsWith(`${other}/`)));
  const first = paths[0]!;
  const what = paths.length === 1 ? lastNameOf(first) : plural(paths.length, 'item');

  const forEach = async (work: (path: string) => Promise<unknown>, done: string) => {
    const isDone = await attempt(async () => {
      for (const path of paths) await work(path);
    }, done);
    reloadListings();
    if (isDone) onDone();
  };

  const moveTo = (directory: string) =>
    forEach(async (path) => {
      if (parentOf(path) !== directory)
        await rpc('move_entry', { group_id, path, to: childOf(directory, lastNameOf(path)) });
    }, `Moved ${what}.`);

  const remove = () =>
    forEach(async (path) => {
      const { kept } = await rpc('delete_entry', { group_id, path });
      if (kept > 0)
        showNotice(
          `${path} stays on this computer, because it contains ${plural(kept, 'item that does', 'items that do')} not sync.`,
        );
    }, `Deleted ${what}.`);

  const canDownload = isGateway || (!canEdit && entries.every(({ file, state }) => file && state === 'remote'));
  const canDelete =
    canEdit || (!isGateway && !isArchived(group_id) && entries.every(({ kind }) => kind !== 'directory'));
  const saveAll = async () => {
    for (const path of paths) {
      if (!isGateway) await download({ group_id, file_name: fileNameOf(path), version: null });
      else if (!(await downloadInBrowser(group_id, path))) return;
    }
    onDone();
  };
  const rename = (name: string) => rpc('move_entry', { group_id, path: first, to: childOf(parentOf(first), name) });

  return (
    <>
      {canDownload && (
        <button type="button" class="quiet-button" onClick={saveAll}>
          Download
        </button>
      )}
      {entries.length === 1 && <LinkButton groupId={group_id} entry={entries[0]!} />}
      {canEdit && paths.length === 1 && (
        <button type="button" class="quiet-button" onClick={() => setDialog('rename')}>
          Rename
        </button>
      )}
      {canEdit && (
        <button type="button" class="quiet-button" onClick={() => setDialog('move')}>
          Move
        </button>
      )}
      {canDelete ? (
        <ConfirmButton
          action="Delete"
          of={what}
          onYes={remove}
          question={`Delete ${what} for everybody in ${groupName(group_id)}? You can restore the group’s files from the Trash.`}
        />
      ) : (
        !isGateway && <span class="quiet">To rename, move or delete folders, sync this group with your computer.</span>
      )}
      {dialog === 'rename' && (
        <NameDialog
          title={`Rename ${what}`}
          action="Rename"
          name={what}
          onName={rename}
          onClose={() => setDialog(null)}
        />
      )}
      {dialog === 'move' && (
        <MoveDialog groupId={group_id} what={what} moved={paths} onMove={moveTo} onClose={() => setDialog(null)} />
      )}
    </>
  );
}

interface NameProps {
  readonly title: string;
  readonly action: string;
  readonly name: string;
  readonly onName: (name: string) => Promise<unknown>;
  readonly onClose: () => void;
}

function NameDialog({ title, action, name: before, onName, onClose }: NameProps) {
  const [name, setName] = useState(before);
  const submit = async () => {
    if (name === before || (await attempt(() => onName(name.trim().normalize())))) onClose();
    reloadListings();
  };
  return (
    <FormDialog title={title} action={action} onSubmit={submit} onClose={onClose}>
      <label>
        Name
        <input
          autofocus
          required
          pattern="[^\/\\]+"
          title="A name without a slash"
          value={name}
          onInput={({ currentTarget }) => setName(currentTarget.value)}
        />
      </label>
    </FormDialog>
  );
}

interface MoveProps {
  readonly groupId: Id;
  readonly what: string;
  readonly moved: readonly string[];
  readonly onMove: (directory: string) => Promise<void>;
  readonly onClose: () => void;
}

function MoveDialog({ groupId, what, moved, onMove, onClose }: MoveProps) {
  const [directory, setDirectory] = useState(parentOf(moved[0]!));
  const { isBusy, submit } = useSubmit(() => onMove(directory));
  return (
    <Dialog title={`Move ${what}`} onClose={onClose}>
      <p>
        To <b>{directory || 'All files'}</b>
      </p>
      <DirectoryChooser groupId={groupId} directory={directory} onChoose={setDirectory} without={moved} />
      <footer>
        <button type="button" disabled={isBusy} onClick={submit}>
          Move here
        </button>
      </footer>
    </Dialog>
  );
}
