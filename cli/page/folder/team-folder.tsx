// A synced folder's status line, with what needs a decision, and the offer to start syncing.
import { useState } from 'preact/hooks';
import { formatHeldChanges } from '../../../codec/control/hold-text.ts';
import type { Id } from '../../../codec/ids.ts';
import { safeDirectoryName } from '../../../codec/text/directory-name.ts';
import { capitalize } from '../../../codec/text/sentence.ts';
import { isInTransit, transferPhrases } from '../../render/backlog.ts';
import { DEVICE_REASONS } from '../../render/folder-status.ts';
import { formatSize } from '../../render/numbers.ts';
import { type RpcResult, rpc } from '../api/server.ts';
import { useInTransit } from '../state/in-transit.ts';
import { useQuery } from '../state/live.tsx';
import { groupName, personName } from '../state/names.ts';
import { hrefTo } from '../state/page-state.ts';
import { shortPath } from '../transfers/fetching.ts';
import { Banner } from '../widgets/banners.tsx';
import { Button, QuietButton } from '../widgets/buttons.tsx';
import { ConfirmButton, Dialog } from '../widgets/dialog.tsx';
import { Icon, type IconName } from '../widgets/icons.tsx';
import { attempt, showNotice } from '../widgets/notices.tsx';
import { formatWhen } from '../widgets/when.ts';
import { Conflicts } from './conflicts.tsx';
import { useShownPath } from './drive.tsx';
import { useFirstSync } from './first-sync.tsx';
import { FolderChooser } from './folder-field.tsx';
import { ProblemList } from './problem-list.tsx';
import { type FolderProblem, folderSummaryOf } from './problems.ts';
import { WaitingFiles } from './waiting-files.tsx';

export type SyncedFolder = RpcResult<'show_folder'>;

const TOTALS_MS = 10_000;
const REASONS: typeof DEVICE_REASONS = { ...DEVICE_REASONS, held: 'waiting for its user to confirm many changes' };
const ICONS: Readonly<Record<SyncedFolder['status'] | 'stalled', IconName>> = {
  stalled: 'warning',
  up_to_date: 'check',
  syncing: 'sync',
  offline: 'cloud',
  paused: 'pause',
  held: 'pause',
  attention: 'folder',
};

interface StatusProps {
  readonly folder: SyncedFolder;
  readonly problems: readonly FolderProblem[];
  /** The daemon did not respond to the last request. */
  readonly isStale: boolean;
  readonly onChanged: () => Promise<void>;
}

/** Shows a synced folder's path and status, with controls to pause it and to decide on held changes. */
export function StatusLine({ folder, problems, isStale, onChanged }: StatusProps) {
  const { group_id, path, status, devices, conflict_files } = folder;
  const shownPath = useShownPath(folder);
  const [showsDevices, setShowsDevices] = useState(false);
  const isPaused = status === 'paused';
  const pause = () =>
    attempt(() => rpc('sync', { group_id, path: null, selection: null, paused: !isPaused })).then(onChanged);
  const decide = (action: 'confirm' | 'undo') =>
    attempt(() => rpc('guard', { group_id, action, only_held: true })).then(onChanged);

  const isStopped = problems[0]?.severity === 'stopped';
  const phrases = isStale || isStopped || isPaused || status === 'offline' ? [] : transferPhrases(folder, personName);
  const isTransferring = phrases.length > 0;
  const isStalled = isTransferring && !isInTransit(folder);
  useInTransit(isTransferring && !isStalled, { isSending: Boolean(folder.sending) });

  const summary = isTransferring ? (
    <a class="name transfer-line" href={hrefTo('transfers')} title="Show the transfers">
      {phrases.map(capitalize).join('. ').replaceAll(/(\d) /g, '$1\u00a0')}
    </a>
  ) : (
    <span class="name">
      <span class="if-wide">Your folder </span>
      <b title={path}>{shownPath}</b>: {isStale ? 'status unknown' : folderSummaryOf(folder)}
    </span>
  );
  if (isStale || isStopped) {
    return (
      <div class="status-line">
        <div class="team-folder summary">
          <Icon name="folder" />
          {summary}
        </div>
        {!isStale && <ProblemList folder={folder} problems={problems} onChanged={onChanged} />}
      </div>
    );
  }

  const shown = isStalled ? 'stalled' : isTransferring ? 'syncing' : status;
  return (
    <div class={`status-line is-${shown}`}>
      <div class="team-folder summary">
        <Icon name={ICONS[shown]} />
        {summary}
        {devices.length > 0 && (!isTransferring || isStalled) && (
          <button type="button" class="link" onClick={() => setShowsDevices(true)}>
            <Icon name="computer" />
            <span>
              {devices.filter(({ up_to_date }) => up_to_date).length} of {devices.length}
              <span class="if-wide"> {devices.length === 1 ? 'computer' : 'computers'} current</span>
            </span>
          </button>
        )}
        <Button class={isPaused ? undefined : 'quiet-button'} text={isPaused ? 'Resume' : 'Pause'} onClick={pause} />
      </div>
      {isPaused && <p class="quiet consequence">No changes are sent or received until you resume.</p>}
      <ProblemList folder={folder} problems={problems} onChanged={onChanged} />
      {folder.held && (
        <Banner class="team-folder decision" urgency="alarm" summary="Did you mean to change this many files?">
          <Icon name="warning" />
          <span class="name">
            <b>Did you mean to change this many files?</b>
            <span class="quiet">{formatHeldChanges(folder.held)}. The others have not received these changes.</span>
          </span>
          <ConfirmButton
            action="Publish"
            of="these changes"
            question={`Apply these changes (${formatHeldChanges(folder.held)}) for everybody in ${groupName(group_id)}?`}
            onYes={() => decide('confirm')}
          />
          <Button text="Get the files back" onClick={() => decide('undo')} />
        </Banner>
      )}
      <WaitingFiles groupId={group_id} waiting={folder.waiting ?? []} onChanged={onChanged} />
      {conflict_files.length > 0 && <Conflicts groupId={group_id} conflicts={conflict_files} onChanged={onChanged} />}
      {showsDevices && (
        <Dialog title={`Computers that sync ${groupName(group_id)}`} onClose={() => setShowsDevices(false)}>
          <ul class="cards">
            {devices.map(({ user_id, name, online, up_to_date, is_sending, status: reported, last_seen }, index) => (
              <li key={index}>
                <Icon name="computer" />
                <span class="name">
                  {personName(user_id)}
                  <span class="quiet">
                    {[name, online ? 'online' : `last seen ${formatWhen(last_seen)}`, reported && REASONS[reported]]
                      .filter(Boolean)
                      .join(' · ')}
                  </span>
                </span>
                <span class={up_to_date ? 'state is-synced' : 'state'}>
                  {is_sending ? 'Sending' : up_to_date ? 'Up to date' : 'Behind'}
                </span>
              </li>
            ))}
          </ul>
          <p class="quiet">If a computer is gone for good, choose “Retire” beside it on the People tab.</p>
        </Dialog>
      )}
    </div>
  );
}

/** Offers to sync a group with a folder. @param kept a keeper's folder, which can become two-way. */
export function SyncOffer({
  groupId,
  kept: known,
  onChanged: refresh,
}: {
  groupId: Id;
  kept: SyncedFolder | null;
  onChanged: () => Promise<void>;
}) {
  const [isOpen, setIsOpen] = useState(false);
  const { data: totals } = useQuery('count_copies', isOpen ? { group_id: groupId } : null, TOTALS_MS);
  const firstSync = useFirstSync();
  const name = groupName(groupId);

  const start = async (folder: string) => {
    setIsOpen(false);
    await attempt(async () => {
      if (await firstSync.start(groupId, folder)) showNotice(`${shortPath(folder)} now syncs with ${name}.`);
    });
    await refresh();
  };

  return (
    <div class="status-line team-folder summary">
      <Icon name="folder" />
      <span class="name">
        Keep these files in a folder<span class="if-wide"> on this computer</span>
      </span>
      <QuietButton
        text={known ? `Sync ${shortPath(known.path)}` : 'Sync a folder'}
        onClick={() => (known ? start(known.path) : setIsOpen(true))}
      />
      {isOpen && (
        <Dialog title={`A folder for ${name}`} onClose={() => setIsOpen(false)}>
          <p>
            The files of {name}
            {totals && totals.files > 0 && ` (${formatSize(totals.size)})`} are downloaded into this folder. Whatever
            you add, edit, rename or delete there changes for everybody in the group.
          </p>
          <FolderChooser newName={safeDirectoryName(name, [])} onChosen={start} />
        </Dialog>
      )}
      {firstSync.dialog}
    </div>
  );
}
