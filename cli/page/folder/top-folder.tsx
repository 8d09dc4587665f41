// The top folder: the groups that wait for this computer, and where new groups appear.

import { signal } from '@preact/signals';
import { useState } from 'preact/hooks';
import type { WaitingGroup } from '../../../codec/control/top-folder-api.ts';
import type { Id } from '../../../codec/ids.ts';
import { safeDirectoryName } from '../../../codec/text/directory-name.ts';
import { leftBehindText, looseFilesText, whyWaiting } from '../../render/arrivals.ts';
import { rpc } from '../api/server.ts';
import { useQuery } from '../state/live.tsx';
import { personLabel, serverName } from '../state/names.ts';
import { computer, refreshGroups } from '../state/page-state.ts';
import { shortPath } from '../transfers/fetching.ts';
import { Banner } from '../widgets/banners.tsx';
import { Button, QuietButton } from '../widgets/buttons.tsx';
import { FormDialog } from '../widgets/dialog.tsx';
import { Checkbox } from '../widgets/fields.tsx';
import { Icon } from '../widgets/icons.tsx';
import { attempt } from '../widgets/notices.tsx';
import { SaveInDrive } from './drive.tsx';
import { useFirstSync } from './first-sync.tsx';
import { FolderField, joinLocalPath } from './folder-field.tsx';

const REFRESH_MS = 3_000;
const STORAGE_KEY = 'mini-torrent postponed groups';
/** The top folder's name if the server has no display name. */
const DEFAULT_NAME = 'Team folders';

/** The ids of the waiting groups that only "This computer" shows. */
const postponed = signal<readonly string[] | null>(null);

/** Returns the path of `name` in the user's home directory. */
export function inHome(name: string): string {
  return joinLocalPath(computer.value?.home ?? '', name);
}

/** Returns the default path of the top folder. @throws RequestError */
export async function proposeTopFolder(): Promise<string> {
  const { display_name } = await rpc('find_display_name', { of: { kind: 'server' } });
  return inHome(safeDirectoryName(display_name ?? DEFAULT_NAME, []));
}

export function TopFolderField({ path, onInput }: { path: string; onInput: (path: string) => void }) {
  const newName = safeDirectoryName(serverName.value ?? DEFAULT_NAME, []);
  return <FolderField label="Folder for your groups" path={path} newName={newName} onChosen={onInput} />;
}

/** The banner of waiting groups, above every view but "This computer". */
export function WaitingBar() {
  const { data, refresh } = useQuery('show_top_folder', {}, REFRESH_MS);
  const hidden = postponed.value ?? localStorage.getItem(STORAGE_KEY)?.split(' ') ?? [];
  const postpone = (groupId: Id) => {
    postponed.value = [...hidden, groupId];
    localStorage.setItem(STORAGE_KEY, postponed.value.join(' '));
  };
  const waiting =
    data?.waiting.filter(({ group_id, cause }) => cause !== 'archived' && !hidden.includes(group_id)) ?? [];
  return <WaitingGroups waiting={waiting} onChanged={refresh} onPostpone={postpone} />;
}

interface WaitingProps {
  readonly waiting: readonly WaitingGroup[];
  readonly onChanged: () => Promise<void>;
  readonly onPostpone?: (groupId: Id) => void;
}

function WaitingGroups({ waiting, onChanged, onPostpone }: WaitingProps) {
  const firstSync = useFirstSync();
  if (waiting.length === 0) return null;

  const act = (work: () => Promise<unknown>, done?: string) => attempt(work, done).then(onChanged).then(refreshGroups);
  const syncExisting = ({ group_id, directory }: WaitingGroup) =>
    act(() => firstSync.start(group_id, directory!.path, { isDoubtful: true }));
  const syncPart = (group: WaitingGroup) =>
    act(async () => firstSync.start(group.group_id, await newFolderPath(group), { isDoubtful: true, isPart: true }));
  const acceptLabel = ({ directory }: WaitingGroup): string => (directory ? 'Get it in a new folder' : 'Get it');
  const accept = ({ group_id, display_name }: WaitingGroup) =>
    act(() => rpc('accept_group', { group_id }), `${display_name ?? group_id} now syncs with this computer.`);

  return (
    <section class="status-line" aria-label="Groups that are not on this computer yet">
      {waiting.map((group) => (
        <Banner
          key={group.group_id}
          class="team-folder decision"
          urgency="info"
          summary={`${group.display_name ?? group.group_id} does not sync yet`}
          isPinned={!onPostpone}
        >
          <Icon name="folder" />
          <span class="name">
            <b>{group.display_name ?? group.group_id}</b>{' '}
            {group.directory ? 'does not sync yet.' : 'is not on this computer yet.'}
            <span class="quiet">
              {whyWaiting({ ...group, added_by: group.added_by && personLabel(group.added_by) })}.
            </span>
          </span>
          {onPostpone && <QuietButton text="Not now" onClick={() => onPostpone(group.group_id)} />}
          {group.directory && (
            <QuietButton text={`Use ${shortPath(group.directory.path)}`} onClick={() => syncExisting(group)} />
          )}
          {(group.cause === 'room' || group.cause === 'size') && (
            <Button
              class={group.cause === 'size' ? 'quiet-button' : undefined}
              text="Sync part of it"
              onClick={() => syncPart(group)}
            />
          )}
          {(group.cause === 'room' || group.cause === 'size') && (
            <SaveInDrive groupId={group.group_id} onSaved={() => onChanged().then(refreshGroups)} />
          )}
          {group.cause !== 'room' && (
            <Button
              text={acceptLabel(group)}
              label={`${acceptLabel(group)}: ${group.display_name ?? group.group_id}`}
              onClick={() => accept(group)}
            />
          )}
        </Banner>
      ))}
      {firstSync.dialog}
    </section>
  );
}

/** Returns an unused path for a group's folder in the top folder. */
async function newFolderPath({ group_id, display_name }: WaitingGroup): Promise<string> {
  const { path, folders, loose } = await rpc('show_top_folder', {});
  const taken = [...loose, ...folders.map((folder) => folder.path.split(/[\\/]/).at(-1)!)];
  return joinLocalPath(path ?? (await proposeTopFolder()), safeDirectoryName(display_name ?? group_id, taken));
}

/** The top folder's section of "This computer". */
export function TopFolderSettings() {
  const { data, refresh } = useQuery('show_top_folder', {}, REFRESH_MS);
  /** null: the dialog is closed. */
  const [typed, setTyped] = useState<string | null>(null);
  const [isMove, setIsMove] = useState(false);
  if (data === null) return null;

  const { path, state, waiting, loose, notes, left_behind } = data;
  const open = () => attempt(async () => setTyped(path ?? (await proposeTopFolder())));
  const set = async (to: string | null) => {
    if (await attempt(() => rpc('set_top_folder', { path: to, ...(isMove && to !== null && { move: true }) })))
      setTyped(null);
    await refresh();
  };

  return (
    <>
      <h2>New groups</h2>
      <ul class="cards">
        <li>
          <Icon name={state === 'missing' || loose.length + notes.length > 0 ? 'warning' : 'folder'} />
          <span class="name">
            {path === null
              ? 'New groups do not get a folder automatically.'
              : `New groups appear in ${shortPath(path)}.`}
            {state === 'missing' && (
              <span class="quiet">That folder cannot be found. Connect its disk, or choose its new place.</span>
            )}
            {loose.length > 0 && <span class="quiet">{looseFilesText(loose)}</span>}
            {left_behind && <span class="quiet">{leftBehindText(left_behind.map((left) => shortPath(left)))}</span>}
            {notes.length > 0 && <span class="quiet">{notes.join(' ')}</span>}
          </span>
          {path !== null && <QuietButton text="Turn off" onClick={() => set(null)} />}
          <QuietButton text="Choose a place" onClick={open} />
        </li>
      </ul>
      <WaitingGroups waiting={waiting} onChanged={refresh} />
      {typed !== null && (
        <FormDialog
          title="Where new groups appear"
          action="Save"
          onSubmit={() => set(typed)}
          onClose={() => setTyped(null)}
        >
          <TopFolderField path={typed} onInput={setTyped} />
          <p class="quiet">If one of your groups has no folder on this computer yet, it gets one here.</p>
          {state === 'ok' && (
            <Checkbox text="Move my groups’ folders there too" checked={isMove} onChange={setIsMove} />
          )}
        </FormDialog>
      )}
    </>
  );
}
