// `mt wait`: returns once this computer, and optionally others, have everything that the group had.

import { describeHold, holdAdvice } from '../../../codec/control/hold-text.ts';
import { MtError, toMtError, withCommand } from '../../../codec/errors.ts';
import type { FolderState } from '../../../codec/tracker/tree-rpc.ts';
import { isDelayedEviction, needsPerson } from '../core/entries.ts';
import type { Engine, FolderStatus } from '../engine/engine.ts';
import type { Devices } from '../ports/trackers.ts';
import { isTemporary, sentenceOf } from '../rules/failures.ts';

/** Conditions are checked after every round and notification, and this often without any. */
const RECHECK_MS = 1_000;
const LISTED_MAX = 3;
/** A file that has kept changing may have been closed just before the wait. By this time its debounce has ended. */
const RESTLESS_MS = 5_000;
/**
 * A wait for other computers repeats if the group has changed meanwhile. The first pass notices that one of them is
 * publishing, the second outlasts its backlog (engine/round/backlog.ts), and the third brings that to everybody. The
 * limit lets a wait end in a group that never rests.
 */
const PASSES_MAX = 3;

/** The parameters of `mt wait`, which blocks until computers have caught up with a group. */
export interface WaitRequest {
  readonly userId: string | null;
  readonly everyone: boolean;
  /**
   * For a wait that no person has requested: files that are still being written are neither published nor waited for.
   */
  readonly leavesOpenFiles?: boolean | undefined;
  readonly timeoutMs: number | undefined;
  readonly signal: AbortSignal;
  /** Queries the group's computers and their progress. @throws MtError */
  listDevices(signal: AbortSignal): Promise<Devices>;
}

/**
 * Waits until these folders, and the requested other computers, are in sync.
 * @param engines of one group.
 * @returns the revision that was reached.
 * @throws MtError NEEDS_ATTENTION, TIMEOUT, CANCELLED
 */
export async function waitForFolders(engines: readonly Engine[], request: WaitRequest): Promise<number> {
  const limit = request.timeoutMs === undefined ? [] : [AbortSignal.timeout(request.timeoutMs)];
  const wait = new Wait(engines[0]!, request, AbortSignal.any([request.signal, ...limit]));
  for (let pass = 1; ; pass++) {
    let revision = 0;
    for (const engine of engines) revision = Math.max(revision, await wait.forThisComputer(engine));
    if (request.userId === null && !request.everyone) return revision;
    const latest = await wait.forOthers(revision);
    if (latest <= revision || pass === PASSES_MAX) return revision;
  }
}

type Device = Devices['devices'][number];

/** What keeps a computer from having the group's files, whatever revision it has applied. */
const STOPPED: Partial<Record<FolderState, string>> = {
  paused: 'its folder is paused',
  held: 'the guard holds its changes',
  missing: 'its folder is missing',
  unpublished: 'it has changes that cannot be published',
};

/** Returns another computer's state from its last report to the trackers. */
export function stateOfDevice({ applied, state }: Device, revision: number): FolderState {
  if (state !== undefined && state !== 'up_to_date') return state;
  return applied !== null && applied >= revision ? 'up_to_date' : 'syncing';
}

function hasRevision({ applied, state }: Device, revision: number): boolean {
  // A starting folder reports 0, which is also the revision of an empty group.
  if (applied === 0 && state === 'syncing') return false;
  return applied !== null && applied >= revision && !(state && STOPPED[state]);
}

class Wait {
  readonly #engine: Engine;
  readonly #request: WaitRequest;
  readonly #signal: AbortSignal;
  /** The reason that a timeout error gives. */
  #behind = 'this computer is not up to date';
  #awaitsOffline = false;

  constructor(engine: Engine, request: WaitRequest, signal: AbortSignal) {
    this.#engine = engine;
    this.#request = request;
    this.#signal = signal;
  }

  async forThisComputer(engine: Engine): Promise<number> {
    const { view } = engine;
    const { leavesOpenFiles } = this.#request;
    using _ = leavesOpenFiles ? null : engine.publishOpenFiles('');

    const beganMs = performance.now();
    // Only a full scan that begins after this call is sure to see the user's latest changes.
    let scanCount = Number.POSITIVE_INFINITY;
    const onScanning = (count: number): void => {
      scanCount = count;
    };
    engine.rescan().then(onScanning, () => {});

    let answer = await this.#devices();
    let target = answer instanceof MtError ? answer : answer.revision;
    for (let isFirst = true; ; isFirst = false) {
      const { isActive, groupId } = engine.record;
      if (!isActive) throw new MtError('CANCELLED', `The folder of ${groupId} was ended before it was up to date`);

      // Counting rows costs as much as there are pending ones, so it waits until the folder comes to rest.
      const isResting = !engine.isBusy && scanCount !== Number.POSITIVE_INFINITY;
      const hasLeaving = isResting && view.rows.has('problem');
      if (!isFirst && (answer instanceof MtError || hasLeaving)) answer = await this.#devices();
      // The target is the first revision that the trackers report, so that later changes do not prolong the wait.
      if (target instanceof MtError) target = answer instanceof MtError ? answer : answer.revision;

      if (isResting) {
        // A private file that waits for its user concerns nobody else, unless it blocks one of the group's files.
        const status = engine.status(target, 'blocking');
        const isScanned = view.fullScanCount > scanCount;
        requireUnblocked(status, isScanned, performance.now() - beganMs);
        const isOnlyOpen = leavesOpenFiles && awaitsOnlyWriters(engine, status, target);
        const isDone = isScanned && (isOnlyOpen || this.#isDone(status, answer));
        if (isDone && view.isReported) return view.progress.revision;
        if (isDone || (typeof target === 'number' && view.progress.revision < target)) engine.hurry();
      }
      await this.#next(engine, () => describeOwn(engine.status(target, 'blocking')));
    }
  }

  /** Waits until the requested computers have this revision. @returns the group's revision at that moment. */
  async forOthers(revision: number): Promise<number> {
    const { userId, everyone } = this.#request;
    for (;;) {
      const answer = await this.#devices();
      const devices =
        answer instanceof MtError
          ? null
          : answer.devices.filter(({ user_id }) => userId === null || user_id === userId);
      const behind = devices?.filter((device) => !hasRevision(device, revision)) ?? [];
      // One computer of a named member is enough. Otherwise every computer must have it.
      const isReached = devices && (userId === null ? behind.length === 0 : behind.length < devices.length);
      const takers = isReached && everyone && !(answer instanceof MtError) ? takersOfOnlyCopies(answer) : [];
      const awaitsGateway = isReached && everyone && !(answer instanceof MtError) && answer.is_gateway_purging;
      if (isReached && takers.length === 0 && !awaitsGateway && !(answer instanceof MtError)) {
        const reached = devices.filter((device) => hasRevision(device, revision));
        requireCounted(reached, this.#request);
        return answer.revision;
      }

      if (behind.length > 0 && behind.every(({ applied }) => applied === null)) {
        const advice = withCommand('Upgrade that daemon, or wait for another member with ', '--for', '.');
        throw new MtError(
          'NEEDS_ATTENTION',
          `${namesOf(behind)} has not connected since an early release, and has reported no progress`,
          advice,
        );
      }

      // A pause is meant to end, and the state of an offline computer may be out of date.
      const blocked = behind.filter(({ online, state }) => online && state && state !== 'paused' && STOPPED[state]);
      if (blocked.length > 0 && (userId === null || blocked.length === behind.length)) {
        const advice = withCommand('See its status there with: ', `mt sync ${this.#engine.record.groupId}`);
        throw new MtError('NEEDS_ATTENTION', `Another computer cannot go on (${namesOf(blocked)})`, advice);
      }

      if (answer instanceof MtError && !isTemporary(answer)) throw answer;
      // The timeout cancels a running request, and is then explained by the previous response.
      if (takers.length > 0) {
        this.#awaitsOffline = false;
        this.#behind = `some files are only on this computer, and ${namesOf(takers)} is still syncing`;
      } else if (awaitsGateway) {
        this.#awaitsOffline = false;
        this.#behind = 'the gateway is still deleting its copies of purged files';
      } else if (devices) {
        this.#awaitsOffline = behind.some(({ online }) => !online);
        this.#behind =
          behind.length > 0 ? `behind: ${namesOf(behind)}` : `no computer of ${userId} syncs or keeps the group`;
      }
      await this.#next(this.#engine, () => this.#behind);
    }
  }

  /**
   * Reports whether this computer counts as in sync. A file that only waits to leave this disk is in sync. It is waited
   * for while another computer is still fetching.
   */
  #isDone({ status, isProgressing, pending, problems, troubles }: FolderStatus, answer: Devices | MtError): boolean {
    if (status !== 'syncing' || answer instanceof MtError) return status === 'up_to_date';
    const isOnlyLeaving =
      problems.length > 0 &&
      troubles.length === problems.length &&
      problems.every(({ problem }) => isDelayedEviction(problem!));
    const isFetching = (device: Device): boolean =>
      device.online &&
      !device.is_caller &&
      device.state !== undefined &&
      !STOPPED[device.state] &&
      !hasRevision(device, answer.revision);
    return isOnlyLeaving && !isProgressing && pending === 0 && !answer.devices.some(isFetching);
  }

  #devices(): Promise<Devices | MtError> {
    return this.#request.listDevices(this.#signal).catch(toMtError);
  }

  async #next(engine: Engine, describe: () => string): Promise<void> {
    await engine.nextChange(RECHECK_MS, this.#signal);
    if (this.#request.signal.aborted || engine.signal.aborted) throw new MtError('CANCELLED', 'The wait was cancelled');
    if (!this.#signal.aborted) return;
    const { groupId } = engine.record;
    const advice = this.#awaitsOffline
      ? withCommand(
          'If a computer is gone for good, find it with ',
          `mt computers ${groupId}`,
          ', and retire it with --forget.',
        )
      : withCommand('See the details with: ', `mt sync ${groupId}`);
    throw new MtError('TIMEOUT', `The time is up, and ${groupId} is not in sync (${describe()})`, advice);
  }
}

/**
 * Returns the computers that may yet take a file of which this one has the only copy. A computer can have a revision
 * before its copies count. One that is at rest has taken all that its selection and its quota allow.
 */
function takersOfOnlyCopies({ devices, senders = [] }: Devices): Device[] {
  if (!senders.some(({ is_caller, files }) => is_caller && files > 0)) return [];
  return devices.filter(({ is_caller, online, state }) => !is_caller && online && state === 'syncing');
}

/**
 * Refuses to end a wait on the word of a computer whose files are no copies. It comes last, so that the files have
 * arrived wherever they can.
 * @param reached the awaited computers that have the revision.
 */
function requireCounted(reached: readonly Device[], { everyone }: WaitRequest): void {
  const uncounted = reached.filter(({ write_back, is_caller }) => write_back && !is_caller);
  if (uncounted.length === 0 || (!everyone && uncounted.length < reached.length)) return;
  throw new MtError(
    'NEEDS_ATTENTION',
    `The files have arrived, but ${namesOf(uncounted)} does not count as a copy: its write-back mount may have them only in its cache`,
    withCommand('Move that directory to another disk, or wait for a member with ', '--for', '.'),
  );
}

/**
 * Reports whether only files that are still being written are pending. Rows that depend on an open file are known to
 * wait for it only once nothing is in progress.
 */
function awaitsOnlyWriters({ view }: Engine, status: FolderStatus, target: number | MtError): boolean {
  const open = view.openFiles;
  if (open.length === 0 || status.status !== 'syncing' || status.problems.length > 0) return false;
  if (target instanceof MtError || view.progress.revision < target) return false;
  return (
    !status.isProgressing || status.pending === open.filter((path) => view.rows.get(path).state === 'unsettled').length
  );
}

function requireUnblocked(status: FolderStatus, isScanned: boolean, waitedMs: number): void {
  const { group_id, failure } = status;
  const seeAll = withCommand('See all of them with: ', `mt sync ${group_id}`);
  if (failure) throw new MtError('NEEDS_ATTENTION', failure.message, failure.suggestion);
  if (status.status === 'paused') {
    throw new MtError(
      'NEEDS_ATTENTION',
      `The folder of ${group_id} is paused`,
      withCommand('Continue with: ', `mt sync ${group_id} --resume`),
    );
  }

  // The remaining states may be out of date until the scan has ended.
  if (!isScanned) return;
  if (status.held && !status.isProgressing)
    throw new MtError('NEEDS_ATTENTION', describeHold(status.held), holdAdvice(group_id));

  const hasOtherCause = status.status === 'attention' && status.problems.length === 0;
  if (hasOtherCause && status.state === 'full')
    throw new MtError('NEEDS_ATTENTION', status.shortfall!, withCommand('See the details with: ', 'mt show_kept'));
  const loss = hasOtherCause && status.troubles.find(({ file }) => file !== null);
  if (loss) throw new MtError('NEEDS_ATTENTION', `${loss.file}: ${loss.message}`, seeAll);

  // A file that is still being written gets some time to settle.
  const blocked = status.problems.filter(
    ({ problem, local }) => needsPerson(problem!) && (local?.kind !== 'unsettled' || waitedMs > RESTLESS_MS),
  );
  if (status.isProgressing || blocked.length === 0) return;
  const more = blocked.length > 1 ? ` (and ${blocked.length - 1} more)` : '';
  throw new MtError('NEEDS_ATTENTION', `${blocked[0]!.path}${more}: ${blocked[0]!.problem!.message}`, seeAll);
}

function describeOwn({ status, pending, troubles: [trouble], failure }: FolderStatus): string {
  if (failure) return sentenceOf(failure);
  if (status === 'offline') return 'this computer reaches no quorum of trackers';
  if (trouble?.file === null) return trouble.message;
  return trouble
    ? `this computer waits for ${trouble.file}: ${trouble.message}`
    : `this computer has ${pending} changes pending`;
}

function namesOf(devices: Devices['devices']): string {
  const names = devices.map(({ user_id, name, online, state, full }) =>
    [`${user_id}${name && ` on ${name}`}`, !online && 'offline', state && STOPPED[state], full && 'it has no room']
      .filter(Boolean)
      .join(', '),
  );
  return (
    names.slice(0, LISTED_MAX).join('; ') + (names.length > LISTED_MAX ? `; and ${names.length - LISTED_MAX} more` : '')
  );
}
