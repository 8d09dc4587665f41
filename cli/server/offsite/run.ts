// `mt offsite run`, which the supervisor starts too: makes a copy, maintains the repository, and records the outcome.
import { isMtError, MtError, toMtError } from '../../../codec/errors.ts';
import { orNull } from '../../../codec/or-null.ts';
import { ownTrackerDir } from '../../../codec/system/base/default-paths.ts';
import { readClosedMark } from '../../../codec/system/files/closed-mark.ts';
import { keepAcceptances } from '../dropped-groups.ts';
import { readDocument, storedOptions, writeDocument } from '../files.ts';
import type { OffsiteSettings } from '../offsite-state.ts';
import { errorSentenceOf } from '../status.ts';
import { bucketAddressOf } from '../store.ts';
import { readCatalog } from './copies.ts';
import { explainDiskError, withLock } from './lock.ts';
import { maintainRepository } from './maintenance.ts';
import { makeCopy, type RunRequest } from './make-copy.ts';
import {
  copyTimesOf,
  HOW_TO_START,
  offsiteDir,
  ownSeries,
  readRecord,
  requireSettings,
  resticOf,
  updateRecord,
} from './record.ts';
import { type OffsiteStatus, statusOf } from './status.ts';
import { requireBucketOwner } from './store-bucket.ts';
import { ReusableSnapshots } from './unchanged.ts';

/** How often a run checks whether `mt offsite stop` or another `start` has cancelled it. */
const SETTINGS_CHECK_MS = 1_000;
const PING_MS_MAX = 10_000;

/**
 * Makes a copy. If another run is in progress, it waits and shares that run's outcome, or takes over if that run is
 * killed or interrupted.
 * @throws MtError
 */
export function runOffsite(request: RunRequest): Promise<OffsiteStatus> {
  const before = readRecord(requireSettings());
  return withLock(offsiteDir(), request, async (scratch) => {
    refuseOutdatedData();
    const settings = requireSettings();
    if (settings.started_at === null)
      throw new MtError('PATH_NOT_FOUND', 'Off-site copies are stopped', `Start them again: ${HOW_TO_START}`);
    const { tried_at, started_at, is_running, error } = readRecord(settings);
    const hasJoined = tried_at !== before.tried_at && started_at === settings.started_at && !is_running;
    if (!hasJoined || error?.code === 'INTERRUPTED') await recordedRun(request, settings, scratch);
    else if (error) throw MtError.fromWire(error);
    return statusOf(settings, readRecord(settings), false);
  });
}

/** A copy of older data would pass for the newest one, and its maintenance would delete others. @throws MtError */
function refuseOutdatedData(): void {
  if (readClosedMark(ownTrackerDir(process.env))?.cause !== 'ahead') return;
  throw new MtError(
    'NEEDS_ATTENTION',
    "No copy was made, because the server's data is older than its log archive",
    'See: mt help backup/a-server-that-is-closed',
  );
}

async function recordedRun(request: RunRequest, settings: OffsiteSettings, scratch: string): Promise<void> {
  const { started_at } = settings;
  // `mt offsite stop` and `mt offsite start` change `started_at`, which interrupts this run.
  const changed = new AbortController();
  using _watch = setInterval(() => {
    if (readDocument('offsite')?.started_at !== started_at) changed.abort();
  }, SETTINGS_CHECK_MS);
  const signal = AbortSignal.any([request.signal, changed.signal]);
  const untilChanged = new Promise<never>((_, reject) => {
    changed.signal.onabort = () => reject(new MtError('INTERRUPTED', 'Interrupted'));
  });
  untilChanged.catch(() => {});
  const rpc: RunRequest['rpc'] = (method, params, options) =>
    Promise.race([request.rpc(method, params, options), untilChanged]);

  updateRecord(settings, {
    started_at,
    tried_at: Date.now(),
    is_running: true,
    attempts: readRecord(settings).attempts + 1,
  });
  try {
    await requireBucketOwner(settings, signal);
    const beganMs = performance.now();
    const problems = await copyAndMaintain({ ...request, rpc, signal }, settings, scratch);
    const took_ms = bucketAddressOf(storedOptions() ?? {}) === null ? undefined : performance.now() - beganMs;
    updateRecord(settings, { tried_at: Date.now(), is_running: false, problems, took_ms });
  } catch (thrown) {
    const error = signal.aborted
      ? new MtError('INTERRUPTED', 'The copy was interrupted')
      : explainDiskError(thrown, scratch);
    orNull(() => updateRecord(settings, { tried_at: Date.now(), is_running: false, error: toMtError(error).toWire() }));
    throw error;
  }
}

/** Makes a copy, maintains the repository, and sends the ping. @returns what went wrong although the copy exists. */
async function copyAndMaintain(request: RunRequest, settings: OffsiteSettings, scratch: string): Promise<string[]> {
  const restic = resticOf(settings, request.signal);
  const catalog = await readCatalog(restic);
  updateRecord(settings, copyTimesOf(catalog.copies));
  const series = ownSeries();
  const existing = catalog.folders.flatMap((snapshot) => (snapshot.series === series ? snapshot.id : []));
  const reusable = new ReusableSnapshots(readRecord(settings), existing);
  const made = await makeCopy({ ...request, restic, settings, series, catalog, reusable, scratch });
  const { at, complete, key } = made.catalog.copies[0]!;
  const groups = made.groups.map(
    ({ number: _number, folder: _folder, store_folder: _ofStore, ...coverage }) => coverage,
  );
  const problems = [...made.problems];
  const uncopied = made.groups.filter(({ reason }) => reason === 'no_folder');
  const earlier = new Set(
    catalog.copies.flatMap((copy) => (copy.key === key ? copy.folders : [])).map(({ number }) => number),
  );
  const dropped = uncopied.flatMap(({ group_id, number }) => (earlier.has(number) ? group_id : []));
  updateRecord(settings, {
    ...copyTimesOf(made.catalog.copies),
    attempts: 0,
    error: null,
    groups,
    dropped,
    problems,
    reusable: reusable.all,
  });
  keepAcceptances(uncopied.map(({ group_id }) => group_id));
  // With --backup, that time describes the backup directory.
  if (readDocument('options')?.backup === undefined) writeDocument('last-backup', { at });
  await maintainRepository(restic, settings, made.catalog, request).catch((error: unknown) => {
    if (!isMtError(error)) throw error;
    if (!readRecord(settings).damage)
      problems.push(`Older copies were not checked or deleted. ${errorSentenceOf(error)}`);
  });
  const failure =
    complete && settings.ping && !readRecord(settings).damage && (await ping(settings.ping, request.signal));
  return failure ? [...problems, `The address of --ping ${failure}.`] : problems;
}

/** Requests the URL of --ping. @returns what went wrong, without the URL, which is a secret. */
async function ping(url: string, signal: AbortSignal): Promise<string | null> {
  try {
    const response = await fetch(url, { signal: AbortSignal.any([signal, AbortSignal.timeout(PING_MS_MAX)]) });
    await response.body?.cancel();
    return response.ok ? null : `answered with status ${response.status}`;
  } catch {
    return 'did not answer';
  }
}
