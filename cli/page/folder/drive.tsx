// The drive, which shows the files that are not on this computer: its switch, and the offer to leave directories in it.
import { signal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Id } from '../../../codec/ids.ts';
import type { Drive } from '../../desktop/web/responses.ts';
import { selectionOfferText } from '../../render/first-sync.ts';
import { request, rpc } from '../api/server.ts';
import { free } from '../files/space.tsx';
import { useQuery } from '../state/live.tsx';
import { groupName } from '../state/names.ts';
import { startPolling } from '../state/page-state.ts';
import { shortPath } from '../transfers/fetching.ts';
import { Checkbox } from '../widgets/fields.tsx';
import { BusyButton } from '../widgets/form.tsx';
import { attempt, showNotice } from '../widgets/notices.tsx';
import type { FolderProps } from './locate.tsx';

const DRIVE_MS = 3_000;
/** An offer walks the folder on the disk. */
const OFFER_MS = 30_000;
const SIZE_LIMIT = 'Windows opens only files up to 50 MB there.';

const drive = signal<Drive | null>(null);

async function refreshDrive(): Promise<void> {
  drive.value = await request<Drive>('GET', '/drive');
}

/** Polls the drive's state while the component is mounted. */
export function useDrive(): Drive | null {
  useEffect(() => startPolling(refreshDrive, DRIVE_MS), []);
  return drive.value;
}

/** Mounts or unmounts the drive, and shows a failure. @returns why it will not be mounted at login, if so. */
export async function switchDrive(isOn: boolean): Promise<string | null> {
  await attempt(async () => {
    drive.value = await request<Drive>(isOn ? 'POST' : 'DELETE', '/drive');
  });
  return drive.value?.warning ?? null;
}

/** The checkbox of "This computer". */
export function DriveSwitch(): JSX.Element | null {
  const current = useDrive();
  /** The choice that is being carried out. */
  const [wanted, setWanted] = useState<boolean | null>(null);
  const [warning, setWarning] = useState<string | null>(null);
  if (current === null) return null;

  const set = async (isOn: boolean): Promise<void> => {
    setWanted(isOn);
    setWarning(await switchDrive(isOn));
    setWanted(null);
  };
  const sentences = [wanted ? 'Mounting …' : stateText(current), current.has_size_limit && SIZE_LIMIT, warning];
  return (
    <div class="program">
      <Checkbox
        text="Show all my groups in a drive"
        checked={wanted ?? (current.state !== 'off' && current.state !== 'stopped')}
        disabled={wanted !== null}
        onChange={set}
      />
      <p class="quiet" role="status">
        {sentences.filter(Boolean).join(' ')}
      </p>
    </div>
  );
}

function stateText({ path, state, problem, can_save }: Drive): string {
  if (state === 'starting') return 'Mounting …';
  if (state === 'failed') return `It cannot be mounted. ${problem}.`;
  if (problem !== null) return `A file in ${shortPath(path)} could not be read. ${problem}.`;
  const verb = state === 'mounted' ? 'shows' : 'would show';
  const saving = can_save ? 'A group is read-only there until you choose “Save in the drive”.' : 'It is read-only.';
  return `${shortPath(path)} ${verb} every file, and fetches only what you open. ${saving}`;
}

/** Says where the files that a selection leaves out can be opened. */
export function restInDriveText({ path, state, has_size_limit }: Drive): string {
  const where = state === 'mounted' ? 'the drive' : 'a read-only drive,';
  return `Show the rest in ${where} ${shortPath(path)}.${has_size_limit ? ` ${SIZE_LIMIT}` : ''}`;
}

/** Returns the path at which the user finds a folder's files, which for a hidden folder is in the drive. */
export function useShownPath({ group_id, path, in_drive }: FolderProps['folder']): string {
  const isMissing = in_drive === true && drive.value === null;
  useEffect(() => void (isMissing && refreshDrive().catch(() => {})), [isMissing]);
  if (!in_drive) return shortPath(path);
  return drive.value ? shortPath(`${drive.value.path}/${group_id}`) : 'the drive';
}

/** The button that makes a group writable in the drive. It is shown only where the drive can take saves. */
export function SaveInDrive({ groupId, onSaved }: { groupId: Id; onSaved: () => unknown }): JSX.Element | null {
  const current = useDrive();
  if (!current?.can_save) return null;

  const start = async (): Promise<void> => {
    if (!(await attempt(() => rpc('sync_in_drive', { group_id: groupId })))) return;
    if (current.state !== 'mounted') await switchDrive(true);
    const where = shortPath(`${current.path}/${groupId}`);
    if (drive.value?.state === 'mounted') showNotice(`Open and save the files of ${groupName(groupId)} in ${where}.`);
    await onSaved();
  };
  return <BusyButton text="Save in the drive" onSubmit={start} />;
}

/** The section of a group's settings about saving in the drive. */
export function DriveSettings({ folder, onChanged }: FolderProps): JSX.Element | null {
  const current = useDrive();
  if (!current?.can_save) return null;
  const where = shortPath(`${current.path}/${folder.group_id}`);
  return (
    <section>
      <h2>The drive</h2>
      {folder.in_drive ? (
        <p class="quiet">
          You open and save these files in {where}. To use a folder again, run:{' '}
          <code>mt sync {folder.group_id} DIRECTORY</code>
        </p>
      ) : (
        <>
          <p class="quiet">
            You can work in {where} instead of a folder. The drive also shows the files that are not on this computer.
            If you choose that, your files move there from {shortPath(folder.path)}.
          </p>
          <SaveInDrive groupId={folder.group_id} onSaved={onChanged} />
        </>
      )}
    </section>
  );
}

/** Lists the largest directories of a folder that has outgrown its disk, and offers to leave them in the drive. */
export function LeaveInDrive({ folder, onChanged }: FolderProps): JSX.Element | null {
  const { group_id, path } = folder;
  const { data, refresh } = useQuery('preview_fetch', { group_id, path, selection: null }, OFFER_MS);
  const offer = data?.offer;
  const current = useDrive();
  if (!offer || current === null) return null;

  const { selection, left_out } = offer;
  const leave = async () => {
    const paths = selection.only.length === 0 && left_out.map((entry) => entry.path);
    const narrow = () => rpc('sync', { group_id, path: null, selection, paused: null });
    const isNarrowed = await (paths ? free(group_id, paths) : attempt(narrow));
    if (isNarrowed && current.state !== 'mounted') await switchDrive(true);
    await Promise.all([onChanged(), refresh()]);
  };

  return (
    <span class="drive-offer">
      {selectionOfferText(offer)}
      {current.has_size_limit && ` ${SIZE_LIMIT}`}
      <BusyButton text={`Leave ${selection.only.length > 0 ? 'the rest' : 'that'} in the drive`} onSubmit={leave} />
    </span>
  );
}
