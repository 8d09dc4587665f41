// A folder on this computer that is the same for everybody who syncs it with the group.
import { useEffect, useState } from 'preact/hooks';
import type { FolderRow } from '../../../codec/folder-api.ts';
import { statusSummary } from '../../render/folder-status.ts';
import { plural } from '../../render/numbers.ts';
import { Chooser } from './chooser.tsx';
import { ConfirmButton, Dialog } from './dialog.tsx';
import { shortPath } from './fetching.ts';
import { Icon } from './icons.tsx';
import { attempt } from './notices.tsx';
import { choose } from './question.tsx';
import { ask } from './server.ts';
import { describeFolder } from './share.tsx';
import { computer, keepFresh } from './store.ts';
import { withoutCommands } from './words.ts';

const LOOK_MS = 5_000;
const TROUBLES_SHOWN = 3;

export function TeamFolder({ groupId }: { groupId: string }) {
  /** Null: there is none; undefined: not known yet. */
  const [known, setKnown] = useState<FolderRow | null | undefined>();
  const [isOpen, setIsOpen] = useState(false);
  const look = async () => {
    const answer = await ask('list_folders', {}).catch(() => null);
    if (answer) setKnown(answer.folders.find(({ group_id, mode }) => group_id === groupId && mode !== 'send') ?? null);
  };
  useEffect(() => keepFresh(look, LOOK_MS), [groupId]);
  const start = async (folder: string, isNew: boolean) => {
    setIsOpen(false);
    if (!isNew && !(await isSure(groupId, folder))) return;
    const done = `${shortPath(folder)} is the folder of ${groupId} now.`;
    await attempt(() => ask('sync', { group_id: groupId, path: folder, selection: null, paused: null }), done);
    await look();
  };
  if (known === undefined) return null;
  if (known?.mode === 'two-way') {
    const { path } = known;
    const stop = () =>
      attempt(() => ask('unsync', { group_id: groupId }), 'Its files stay on this computer.').then(look);
    const resume = () =>
      attempt(() => ask('sync', { group_id: groupId, path: null, selection: null, paused: false })).then(look);
    return (
      <div class="team-folder">
        <Icon name={known.status === 'attention' || known.status === 'held' ? 'warning' : 'folder'} />
        <span class="name">
          Your folder <b>{shortPath(path)}</b>: {statusSummary(known)}
          <Troubles of={known} />
        </span>
        {known.status === 'paused' && (
          <button type="button" class="quiet-button" onClick={resume}>
            Resume
          </button>
        )}
        <ConfirmButton
          action="Stop"
          of={`syncing ${shortPath(path)}`}
          question={`Stop syncing ${shortPath(path)} with ${groupId}? Its files stay on this computer, and stay shared.`}
          onYes={stop}
        />
      </div>
    );
  }
  return (
    <div class="team-folder">
      <Icon name="folder" />
      <span class="name">Have these files in a folder of yours</span>
      <button type="button" class="quiet-button" onClick={() => (known ? start(known.path, false) : setIsOpen(true))}>
        {known ? `Sync ${shortPath(known.path)}` : 'Sync a folder'}
      </button>
      {isOpen && (
        <Dialog title={`A folder for ${groupId}`} onClose={() => setIsOpen(false)}>
          <p>
            All files of {groupId} come into it. What you put there, edit, rename or delete reaches everybody in{' '}
            {groupId}.
          </p>
          <Chooser start="" onFile={null}>
            {({ path: folder, parent, entries }) => (
              <>
                {parent !== null && folder !== computer.value?.home && (
                  <button type="button" class="quiet-button" onClick={() => start(folder, false)}>
                    Use this folder
                  </button>
                )}
                {entries.every(({ name }) => name !== groupId) && (
                  <button type="button" onClick={() => start(within(folder, groupId), true)}>
                    New folder “{groupId}” here
                  </button>
                )}
              </>
            )}
          </Chooser>
        </Dialog>
      )}
    </div>
  );
}

function Troubles({ of: { troubles } }: { of: FolderRow }) {
  return (
    <>
      {troubles.slice(0, TROUBLES_SHOWN).map(({ file, message }) => (
        <span key={`${file}${message}`} class="quiet">
          {file === null ? '' : `${file}: `}
          {withoutCommands(message)}
        </span>
      ))}
      {troubles.length > TROUBLES_SHOWN && (
        <span class="quiet">and {plural(troubles.length - TROUBLES_SHOWN, 'more file')}</span>
      )}
    </>
  );
}

/** What is there already is shared too, and what others have fetched cannot be taken back. */
async function isSure(groupId: string, path: string): Promise<boolean> {
  let isSure = false;
  await attempt(async () => {
    const { isEmpty, text } = await describeFolder(path);
    const warning = `${text} can then be downloaded by everybody in ${groupId}.`;
    isSure = isEmpty || (await choose(`Sync ${shortPath(path)}?`, warning, ['Go back', 'Sync it'])) === 'Sync it';
  });
  return isSure;
}

function within(folder: string, name: string): string {
  const separator = folder.includes('\\') ? '\\' : '/';
  return folder.endsWith(separator) ? folder + name : folder + separator + name;
}
