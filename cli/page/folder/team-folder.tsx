// A synced folder's status line, with what needs a decision, and the offer to start syncing.
import { useState } from 'preact/hooks';
import type { ControlApi } from '../../../codec/control/control-api.ts';
import type { Selection } from '../../../codec/control/folder-api.ts';
import { heldChanges } from '../../../codec/control/hold-text.ts';
import type { FirstSync } from '../../../codec/control/preview-api.ts';
import type { Result } from '../../../codec/wire/rpc-types.ts';
import { firstFetchText, firstSyncWarnings, gitignoreOffer, offerText } from '../../render/first-sync.ts';
import { DEVICE_REASONS } from '../../render/folder-status.ts';
import { formatSize, plural } from '../../render/numbers.ts';
import { ask } from '../api/server.ts';
import { useAnswer } from '../state/live.tsx';
import { computer } from '../state/store.ts';
import { shortPath } from '../transfers/fetching.ts';
import { lazy } from '../viewer/lazy.tsx';
import { Chooser } from '../widgets/chooser.tsx';
import { ConfirmButton, Dialog } from '../widgets/dialog.tsx';
import { Icon, type IconName } from '../widgets/icons.tsx';
import { attempt } from '../widgets/notices.tsx';
import { choose } from '../widgets/question.tsx';
import { formatWhen } from '../widgets/when.ts';
import { TroubleList } from './trouble-list.tsx';
import { summaryOf, type Trouble } from './troubles.ts';
import { WaitingFiles } from './waiting-files.tsx';

/** It shows files as the viewer does. */
const ConflictDialog = lazy(async () => (await import('./conflict.tsx')).ConflictDialog);

export type SyncedFolder = Result<ControlApi, 'show_folder'>;

const TOTALS_MS = 10_000;
const REASONS: typeof DEVICE_REASONS = { ...DEVICE_REASONS, held: 'waiting for an answer about many changes' };
const CONFLICTS_SHOWN = 3;
const ICONS: Readonly<Record<SyncedFolder['status'], IconName>> = {
  up_to_date: 'check',
  syncing: 'sync',
  offline: 'cloud',
  paused: 'pause',
  held: 'pause',
  attention: 'folder',
};

interface StatusProps {
  readonly folder: SyncedFolder;
  readonly troubles: readonly Trouble[];
  /** The daemon did not answer the last request. */
  readonly isStale: boolean;
  readonly onChanged: () => Promise<void>;
}

export function StatusLine({ folder, troubles, isStale, onChanged }: StatusProps) {
  const { group_id, path, status, devices, conflict_files } = folder;
  const [showsDevices, setShowsDevices] = useState(false);
  const [conflict, setConflict] = useState<SyncedFolder['conflict_files'][number] | null>(null);
  const isPaused = status === 'paused';
  const pause = () =>
    attempt(() => ask('sync', { group_id, path: null, selection: null, paused: !isPaused })).then(onChanged);
  const decide = (action: 'confirm' | 'undo') =>
    attempt(() => ask('guard', { group_id, action, only_held: true })).then(onChanged);
  const isStopped = troubles[0]?.severity === 'stopped';
  const summary = (
    <span class="name">
      <span class="if-wide">Your folder </span>
      <b title={path}>{shortPath(path)}</b>: {isStale ? 'status unknown' : summaryOf(folder)}
    </span>
  );
  if (isStale || isStopped) {
    return (
      <div class="status-line">
        <div class="team-folder summary">
          <Icon name="folder" />
          {summary}
        </div>
        {!isStale && <TroubleList folder={folder} troubles={troubles} onChanged={onChanged} />}
      </div>
    );
  }
  return (
    <div class={`status-line is-${status}`}>
      <div class="team-folder summary">
        <Icon name={ICONS[status]} />
        {summary}
        {devices.length > 0 && (
          <button type="button" class="link" onClick={() => setShowsDevices(true)}>
            <Icon name="computer" />
            <span>
              {devices.filter(({ up_to_date }) => up_to_date).length} of {devices.length}
              <span class="if-wide"> {devices.length === 1 ? 'computer' : 'computers'} current</span>
            </span>
          </button>
        )}
        <button type="button" class={isPaused ? undefined : 'quiet-button'} onClick={pause}>
          {isPaused ? 'Resume' : 'Pause'}
        </button>
      </div>
      {isPaused && <p class="quiet consequence">No changes are sent or received until you resume.</p>}
      <TroubleList folder={folder} troubles={troubles} onChanged={onChanged} />
      {folder.held && (
        <div class="team-folder decision" role="alert">
          <Icon name="warning" />
          <span class="name">
            <b>Did you mean to change so many files?</b>
            <span class="quiet">{heldChanges(folder.held)}. The others have not received these changes.</span>
          </span>
          <ConfirmButton
            action="Publish"
            of="these changes"
            question={`Apply these changes (${heldChanges(folder.held)}) for everybody in ${group_id}?`}
            onYes={() => decide('confirm')}
          />
          <button type="button" onClick={() => decide('undo')}>
            Get the files back
          </button>
        </div>
      )}
      <WaitingFiles groupId={group_id} waiting={folder.waiting ?? []} onChanged={onChanged} />
      {conflict_files.slice(0, CONFLICTS_SHOWN).map((one) => (
        <div key={one.path} class="team-folder decision">
          <Icon name="warning" />
          <span class="name">
            <b>{one.original}</b> was changed in two places.
          </span>
          <button
            type="button"
            class="quiet-button"
            aria-label={`Compare ${one.path}`}
            onClick={() => setConflict(one)}
          >
            Compare
          </button>
        </div>
      ))}
      {folder.conflicts > CONFLICTS_SHOWN && (
        <p class="quiet consequence">After these: {plural(folder.conflicts - CONFLICTS_SHOWN, 'more conflict')}.</p>
      )}
      {conflict && (
        <ConflictDialog
          groupId={group_id}
          {...conflict}
          onClose={() => {
            setConflict(null);
            void onChanged();
          }}
        />
      )}
      {showsDevices && (
        <Dialog title={`Computers that sync ${group_id}`} onClose={() => setShowsDevices(false)}>
          <ul class="cards">
            {devices.map(({ user_id, name, online, up_to_date, status: reported, last_seen }, index) => (
              <li key={index}>
                <Icon name="computer" />
                <span class="name">
                  {user_id}
                  <span class="quiet">
                    {[name, online ? 'online' : `last seen ${formatWhen(last_seen)}`, reported && REASONS[reported]]
                      .filter(Boolean)
                      .join(' · ')}
                  </span>
                </span>
                <span class={up_to_date ? 'state is-synced' : 'state'}>{up_to_date ? 'Up to date' : 'Behind'}</span>
              </li>
            ))}
          </ul>
          <p class="quiet">Forget a computer that is gone for good under People.</p>
        </Dialog>
      )}
    </div>
  );
}

/** @param kept a keeper's folder, which can become two-way. */
export function SyncOffer({
  groupId,
  kept: known,
  onChanged: refresh,
}: {
  groupId: string;
  kept: SyncedFolder | null;
  onChanged: () => Promise<void>;
}) {
  const [isOpen, setIsOpen] = useState(false);
  const { answer: totals } = useAnswer('count_copies', isOpen ? { group_id: groupId } : null, TOTALS_MS);
  const start = async (folder: string) => {
    setIsOpen(false);
    const plan = await confirmedPlan(groupId, folder);
    if (plan === null) return;
    const done = `${shortPath(folder)} is the folder of ${groupId} now.`;
    await attempt(
      () => ask('sync', { group_id: groupId, path: folder, selection: plan.selection, paused: null }),
      done,
    );
    await refresh();
  };
  return (
    <div class="status-line team-folder summary">
      <Icon name="folder" />
      <span class="name">
        Have these files in a folder<span class="if-wide"> of yours</span>
      </span>
      <button type="button" class="quiet-button" onClick={() => (known ? start(known.path) : setIsOpen(true))}>
        {known ? `Sync ${shortPath(known.path)}` : 'Sync a folder'}
      </button>
      {isOpen && (
        <Dialog title={`A folder for ${groupId}`} onClose={() => setIsOpen(false)}>
          <p>
            All files of {groupId}
            {totals && totals.files > 0 && ` (${formatSize(totals.size)})`} come into it. What you put there, edit,
            rename or delete reaches everybody in {groupId}.
          </p>
          <Chooser start="" onFile={null}>
            {({ path: folder, parent, entries }) => (
              <>
                {parent !== null && folder !== computer.value?.home && (
                  <button type="button" class="quiet-button" onClick={() => start(folder)}>
                    Use this folder
                  </button>
                )}
                {entries.every(({ name }) => name !== groupId) && (
                  <button type="button" onClick={() => start(within(folder, groupId))}>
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

export interface FirstSyncPlan {
  /** null if the group fits, and syncing the directory publishes nothing. */
  readonly warning: string | null;
  /** The part that fits, which the warning names. */
  readonly selection: Selection | null;
}

export async function planFirstSync(group_id: string, path: string): Promise<FirstSyncPlan> {
  const first = await previewWithOffer(group_id, path);
  // Trackers of an earlier release have no totals.
  const fetch = first && (await ask('preview_fetch', { group_id, path, selection: null }).catch(() => null));
  const fit =
    fetch?.fits === false
      ? [
          firstFetchText(group_id, fetch),
          ...(fetch.offer ? [offerText(fetch.offer), 'Only that will be synced; Settings has the choice.'] : []),
        ]
      : [];
  const warning = [...fit, ...firstSyncWarnings(group_id, shortPath(path), first, 'page')].join(' ') || null;
  return { warning, selection: fetch?.offer?.selection ?? null };
}

/** What the first sync publishes, after the user has decided about the directory's .gitignore. */
async function previewWithOffer(group_id: string, path: string): Promise<FirstSync | null> {
  const { first } = await ask('preview_sync', { group_id, path });
  if (!first?.unused_gitignore?.may_turn_on) return first;
  const choices = ['Sync them too', 'Leave them out'];
  if ((await choose('Files that git ignores', gitignoreOffer(group_id, shortPath(path)), choices)) !== choices[1])
    return first;
  await ask('use_gitignore', { group_id, on: true });
  return (await ask('preview_sync', { group_id, path })).first;
}

/** Asks for confirmation: the existing files are shared too, which cannot be undone. @returns null unless the user is sure. */
async function confirmedPlan(groupId: string, path: string): Promise<FirstSyncPlan | null> {
  let confirmed: FirstSyncPlan | null = null;
  await attempt(async () => {
    const plan = await planFirstSync(groupId, path);
    const { warning } = plan;
    if (warning === null || (await choose(`Sync ${shortPath(path)}?`, warning, ['Go back', 'Sync it'])) === 'Sync it')
      confirmed = plan;
  });
  return confirmed;
}

function within(folder: string, name: string): string {
  const separator = folder.includes('\\') ? '\\' : '/';
  return folder.endsWith(separator) ? folder + name : folder + separator + name;
}
