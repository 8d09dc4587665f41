// Control methods about synced folders.

import { because, problemFromError } from '../../../codec/causes/causes.ts';
import type { ControlResult } from '../../../codec/control/control-api.ts';
import type { FolderRow } from '../../../codec/control/folder-api.ts';
import { isMtError, MtError, toMtError, withCommand } from '../../../codec/errors.ts';
import { WAITING_LISTED_MAX } from '../../../codec/limits.ts';
import { diskAnswers } from '../../base/system/network-disks.ts';
import { shownSelection } from '../../folder/core/selection.ts';
import { isInPlace } from '../../folder/disk/root.ts';
import { type FolderStatus, rowOf } from '../../folder/engine/engine.ts';
import type { Devices } from '../../folder/ports/trackers.ts';
import type { Folder } from '../../folder/service/folder.ts';
import { isNetworkStore } from '../../folder/service/pacing.ts';
import { stateOfDevice, waitForFolders } from '../../folder/service/wait.ts';
import type { TrackerClient } from '../../network/trackers/client.ts';
import { type ControlContext, type ControlHandlers, callOptions } from '../base/context.ts';
import { memberNamed } from '../base/member-names.ts';
import { requireHarmlessFirstSync } from './first-sync-check.ts';

type Methods = 'sync' | 'list_folders' | 'relist_folders' | 'watch_overview' | 'show_folder' | 'wait_for_folder';

/**
 * To be current, a status queries the trackers and has the folder check its marker. These timeouts bound the two waits.
 */
const PROBE_MS_MAX = 2_000;
const ROUND_MS_MAX = 300;
/**
 * The extra wait for a round that has found no change yet, since only its end distinguishes `up_to_date` from
 * `syncing`.
 */
const CHECK_MS_MAX = 1_500;

/** Each folder's last query for its status, unless that has failed: the group's revision, and when it was sent. */
const lastQueries = new WeakMap<Folder, { readonly revision: number; readonly notificationCount: number }>();

const NO_DETAILS = {
  only: [],
  skip: [],
  conflict_files: [],
  ignored_paths: [],
  archived: [],
  history_since: null,
  devices: [],
};

export function folderHandlers(context: ControlContext): ControlHandlers<Methods> {
  const { client, folders, modes, session, top } = context;
  return {
    sync: async ({ group_id, path, selection, paused, yes, ...rest }, { signal }) => {
      const wait = callOptions(rest, signal);
      if (path !== null && !yes) await requireHarmlessFirstSync(context, { groupId: group_id, path, wait, signal });
      const { folder, isNew, ended } = await modes.sync(group_id, path, { selection, isPaused: paused }, wait);
      await untilAnnounced(folder, signal);
      return { group_id, path: folder.record.path, new_sync: isNew, ...(ended && { ended }) };
    },
    list_folders: async ({ or_none }, { signal }) => {
      const unstarted = await unstartedRows(folders);
      if (unstarted) return { folders: unstarted };
      const active = await folders.active().catch((error: unknown) => {
        if (or_none && isMtError(error, 'NOT_LOGGED_IN')) return [];
        throw error;
      });
      const rows = active.map(async (folder) => shownRow(folder, await listedStatus(client, folder, signal)));
      return { folders: await Promise.all(rows) };
    },
    relist_folders: async (_params, { signal }) => {
      const unstarted = await unstartedRows(folders);
      if (unstarted) return { folders: unstarted };
      const rows = (await folders.active()).map(async (folder, index) => {
        // Where heartbeats are rare, the first folder's query reveals a lost tracker.
        const mayReuse = client.tracker !== null && (client.noticesLossSoon || index > 0);
        return shownRow(folder, await listedStatus(client, folder, signal, { mayReuse }));
      });
      return { folders: await Promise.all(rows) };
    },
    watch_overview: async (_params, { signal, emit }) => {
      let hasRun = false;
      const onEvent = (): void => {
        hasRun = true;
        emit({});
      };
      const ended = AbortSignal.any([signal, session.signal]);
      await client.watchOnce('watch_overview', {}, onEvent, ended).catch((error: unknown) => {
        if (!hasRun) throw error;
      });
      return { should_poll: client.noticesLossSoon };
    },
    show_folder: async ({ group_id, brief }, { signal }) => {
      const unstarted = (await unstartedRows(folders))?.find((row) => row.group_id === group_id && row.mode !== 'send');
      if (unstarted) return { ...unstarted, ...NO_DETAILS };

      await folders.active();
      const folder = modes.requireReceiver(group_id);
      const { status, group } = await currentStatus(client, folder, signal);
      const devices = group ? deviceRowsOf(group, status) : [];

      const hasLocks = group !== null && Object.keys(folder.view.progress.locks ?? {}).length > 0;
      const locks =
        hasLocks &&
        (await client.listAll('list_locks', { group_id }, { timeoutMs: PROBE_MS_MAX, signal }).catch(() => null));
      const waiting = folder.view.waiting().slice(0, WAITING_LISTED_MAX);
      const details = {
        ...(waiting.length > 0 && { waiting }),
        ...(locks && { locks }),
        conflict_files: folder.view.conflictFiles(),
        ignored_paths: brief ? [] : folder.view.ignoredPaths(),
        archived: brief ? [] : folder.view.orphans(),
        undo_since: folder.view.undo.sinceMs,
        undo_limited: folder.view.undo.isLimited,
        history_since: group?.history_since ?? null,
      };
      return { ...shownRow(folder, status), ...shownSelection(folder.record.selection), ...details, devices };
    },
    wait_for_folder: async ({ group_id, user_id, everyone, leave_open, timeout_ms }, { signal }) => {
      const ofGroup = (await folders.active()).filter(({ record }) => record.groupId === group_id);
      await top.followRenames(callOptions({ timeout_ms }, signal));
      // This throws the error that explains why the group has no folder here.
      if (ofGroup.length === 0) modes.requireReceiver(group_id);

      const members =
        user_id === null ? null : await client.listAll('list_members', { group_id }, { signal }).catch(() => null);
      // A wait for somebody who is no member would never end.
      const userId = members && user_id !== null ? memberNamed(members, user_id) : user_id;
      if (members && userId === null) {
        throw new MtError(
          'NO_SUCH_MEMBER',
          `${user_id} is not a member of ${group_id}`,
          withCommand('List its members with: ', `mt list_members ${group_id}`),
        );
      }

      const engines = ofGroup.map(({ engine }) => engine);
      const revision = await waitForFolders(engines, {
        userId,
        everyone,
        timeoutMs: timeout_ms,
        signal,
        leavesOpenFiles: leave_open,
        listDevices: (either) => client.read('list_devices', { group_id }, { signal: either }),
      });
      const hasOpen = leave_open === true && ofGroup.some(({ view }) => view.openFiles.length > 0);
      const waiting = ofGroup.flatMap(({ view }) => view.waiting()).slice(0, WAITING_LISTED_MAX);
      return {
        group_id,
        revision,
        ...(hasOpen && { has_open: true as const }),
        ...(waiting.length > 0 && { waiting }),
      };
    },
  };
}

/**
 * Waits until a new folder has announced itself to the trackers. Once the command that started the folder has returned,
 * `mt wait --everyone` on another computer must wait for it.
 */
export async function untilAnnounced({ engine }: Folder, signal: AbortSignal): Promise<void> {
  while (engine.isAnnouncing && !signal.aborted && !engine.signal.aborted) await engine.nextChange(20, signal);
}

/** Returns the status of folders that could not be started, or null if there are none. Their counts are unknown. */
async function unstartedRows(folders: ControlContext['folders']): Promise<FolderRow[] | null> {
  const unstarted = await folders.unstarted();
  if (!unstarted?.records.length) return null;
  return unstarted.records.map(({ groupId, path, mode }) => ({
    group_id: groupId,
    path,
    mode,
    status: 'attention',
    state: 'waiting',
    missing: 0,
    pending: 0,
    sending: null,
    receiving: null,
    guard: mode === 'two-way',
    held: null,
    conflicts: 0,
    ignored: 0,
    troubles: [{ file: null, ...problemFromError(unstarted.failure) }],
    notes: [],
  }));
}

/**
 * Returns a folder's status for a listing of all folders. A dormant folder that is in place relies on the trackers'
 * notifications, because a query and a round for each of thousands would outlast the caller's timeout. So does the
 * idle store on a network disk, where monitoring would otherwise cause most of the requests.
 * @param mayReuse the caller knows that the group's senders have not changed since the folder's last query.
 */
export async function listedStatus(
  client: TrackerClient,
  folder: Folder,
  signal: AbortSignal,
  { mayReuse = false } = {},
): Promise<FolderStatus> {
  const { engine, view, record } = folder;
  const isRemote = isNetworkStore(view.settings);
  const mayRest = !view.failure && (engine.isDormant || (isRemote && !engine.isBusy));
  const isResting =
    mayRest && (await (isRemote ? diskAnswers(record.path) : isInPlace(record))) && !folder.signal.aborted;
  if (isResting) return statusOf(folder, client.tracker ? engine.notifiedRevision : client.offlineError);

  const last = mayReuse ? lastQueries.get(folder) : undefined;
  if (!last || last.notificationCount !== folder.notificationCount || last.revision !== view.progress.revision)
    return (await currentStatus(client, folder, signal)).status;
  if (!folder.signal.aborted && folder.quietRoot.confirm()) return statusOf(folder, last.revision);
  await diskAnswers(record.path);
  return await statusAfterRound(client, folder, last.revision, signal);
}

function statusOf({ engine, transferStatus }: Folder, probe: number | MtError): FolderStatus {
  const status = engine.status(probe);
  const transfers = transferStatus.fields(status);
  const resumed = new Set(status.problems.filter((row) => transferStatus.isResumed(row)).map(({ path }) => path));
  return {
    ...status,
    ...transfers,
    troubles: status.troubles.filter(({ file }) => file === null || !resumed.has(file)),
  };
}

/**
 * Returns the row that users see. A folder whose files the store has no room for is not up to date, although its engine
 * has nothing left to do.
 */
function shownRow({ transferStatus, view, signal }: Folder, status: FolderStatus): FolderRow {
  const archive_size = signal.aborted ? 0 : view.archive.totals().size;
  const row: FolderRow = { ...rowOf(status), ...(archive_size > 0 && { archive_size }) };
  const count = transferStatus.unstoredCount;
  const isRunning = !status.failure && ['up_to_date', 'syncing', 'attention'].includes(row.status);
  if (count === 0 || !isRunning) return row;
  return {
    ...row,
    status: 'attention',
    state: row.state === 'complete' ? 'waiting' : row.state,
    troubles: [...row.troubles, { file: null, ...because('store_full', { count: String(count) }) }],
  };
}

/** Lists the group's computers. This one shows its current status, and the others what they last reported. */
function deviceRowsOf(group: Devices, own: FolderStatus): ControlResult<'show_folder'>['devices'] {
  const ownState = own.failure?.code === 'PATH_NOT_FOUND' ? 'missing' : own.status;
  return group.devices.map((device) => {
    const { user_id, name, online, last_seen, is_caller } = device;
    const reported = stateOfDevice(device, group.revision);
    const state = is_caller ? ownState : reported === 'unpublished' ? 'attention' : reported;
    const row = { user_id, name, online, up_to_date: state === 'up_to_date', status: state, last_seen };
    const isSending = is_caller
      ? Boolean(own.sending)
      : online &&
        group.senders?.some((sender) => !sender.is_caller && sender.user_id === user_id && sender.state === 'sending');
    return row.up_to_date && isSending ? { ...row, is_sending: true } : row;
  });
}

/**
 * Queries the trackers, waits briefly for a round, and returns the folder's status.
 * @returns `group` null if the query failed.
 */
export async function currentStatus(
  client: TrackerClient,
  folder: Folder,
  signal: AbortSignal,
): Promise<{ status: FolderStatus; group: Devices | null }> {
  // The round below would wait for the probe longer than the status waits for the round.
  await diskAnswers(folder.record.path);
  // A daemon that has just started has no connection and no error yet.
  const mayQuery = client.tracker !== null || !client.connectionError;
  const answer = mayQuery ? await queryGroup(client, folder, signal) : client.offlineError;
  if (answer instanceof MtError) {
    lastQueries.delete(folder);
    return { status: await statusAfterRound(client, folder, answer, signal), group: null };
  }
  return { status: await statusAfterRound(client, folder, answer.revision, signal), group: answer };
}

/** Queries the group's revision and computers, and gives the folder its senders. */
async function queryGroup(client: TrackerClient, folder: Folder, signal: AbortSignal): Promise<Devices | MtError> {
  const { notificationCount } = folder;
  const params = { group_id: folder.record.groupId };
  const answer = await client.read('list_devices', params, { timeoutMs: PROBE_MS_MAX, signal }).catch(toMtError);
  if (answer instanceof MtError) return answer;
  folder.transferStatus.onSenders(answer.senders);
  lastQueries.set(folder, { revision: answer.revision, notificationCount });
  return answer;
}

/** Waits briefly for a round, and returns the folder's status. @param probe the group's revision, or the error. */
async function statusAfterRound(
  client: TrackerClient,
  folder: Folder,
  probe: number | MtError,
  signal: AbortSignal,
): Promise<FolderStatus> {
  const { engine } = folder;
  const afterRounds = async (limitMs: number): Promise<FolderStatus> => {
    // An `AbortSignal.timeout` would wake the idle daemon again after each poll of the icon.
    const deadlineMs = performance.now() + limitMs;
    while (engine.isBusy && performance.now() < deadlineMs && !signal.aborted && !folder.signal.aborted)
      await engine.nextChange(20, signal);
    // A file that was published during these rounds must count as being sent.
    if (!(probe instanceof MtError) && folder.view.progress.revision > probe) await queryGroup(client, folder, signal);
    if (folder.signal.aborted) throw new MtError('CANCELLED', 'The folder was closed meanwhile');
    return statusOf(folder, probe);
  };

  engine.hurry();
  engine.wake();
  const status = await afterRounds(ROUND_MS_MAX);
  const isChecking = engine.isBusy && status.pending === 0 && ['syncing', 'up_to_date'].includes(status.status);
  return isChecking ? await afterRounds(CHECK_MS_MAX) : status;
}
