// `mt download_file <group_id> <path>/`: fetches a subdirectory of a group's tree once. Each file is installed as it
// arrives, and becomes a share. The user's changes are refused last. leftovers.ts handles what the group lacks.

import { type BigIntStats, symlinkSync, unlinkSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { prefixReason } from '../../codec/causes/causes.ts';
import type { ControlApi } from '../../codec/control/control-api.ts';
import type { TreeProgressEvent } from '../../codec/control/tree-progress.ts';
import { MtError, withCommand } from '../../codec/errors.ts';
import { fileNameOfPath, join as joinNames, parentOf } from '../../codec/group-path.ts';
import { timeSliced } from '../../codec/time-slices.ts';
import type { Result } from '../../codec/wire/rpc.ts';
import { allSettled } from '../base/system/concurrently.ts';
import { DirectoryHandle } from '../base/system/directory-handle.ts';
import { identityOf, sameFile } from '../base/system/file-identity.ts';
import { hexOf } from '../base/system/hex.ts';
import { hidesMappedWrites } from '../base/system/local-disks.ts';
import { TEMPORARY_PREFIX } from '../folder/rules/ignore.ts';
import { FEW_FILES_MAX } from '../queue/queue.ts';
import type { ServableShare } from '../storage/database/share-table.ts';
import { newModesIn, setPermissions } from '../storage/disk/permissions.ts';
import { isUntouched } from '../transfers/download/newer-version.ts';
import { isWrittenBefore } from '../transfers/download/old-content.ts';
import { kindOf, signatureOf, signaturesOf, statOrNull } from './base/inspect.ts';
import type { DownloadPorts } from './base/ports.ts';
import type { Found } from './base/scan-tree.ts';
import type { Turn } from './base/tree-downloads.ts';
import { TreeProgress } from './base/tree-progress.ts';
import {
  joinWarnings,
  leftOutWarning,
  listed,
  makeDirectory,
  type NamedEntry,
  type SubtreeEntry,
  screenEntries,
  storableEntries,
  totalSize,
} from './base/write-subtree.ts';
import { hashesAmong, isSameSignature, type Plan, type Signature } from './core/download-plan.ts';
import { isSmall } from './fetch/fetch-contents.ts';
import { downloadEach, isObstructed } from './fetch/ordinary-downloads.ts';
import { StagedFiles } from './fetch/staged-files.ts';
import { complete, type SubdirectoryRun, share } from './fetch/subdirectory-run.ts';
import { Installer } from './install/installer.ts';
import { findLastCopiesIn, reportReplaced, withReplaced } from './install/last-copies.ts';
import { settleLeftovers } from './install/leftovers.ts';
import { LocalChanges } from './install/local-changes.ts';
import { type Preview, previewNewTree, previewTree } from './install/preview.ts';
import { respell } from './install/respell.ts';
import { chooseRoot, runningDownloads, type SubdirectoryRequest, stagingName } from './plan/choose-root.ts';
import { Destination } from './plan/destination.ts';
import { shareFor } from './single-destination.ts';

/** How long a detached run fetches small files itself: at least, and for each file. */
const AT_ONCE_MS = { first: 1_000, each: 1 };

type Fetched = NonNullable<Result<ControlApi, 'download_subdirectory'>['fetched']>;
type Outcome = Pick<Fetched, 'state' | 'warning' | 'up_to_date' | 'steps'>;

interface Start extends DownloadPorts, Turn {
  readonly request: SubdirectoryRequest;
  readonly directory: DirectoryHandle;
  readonly changes: LocalChanges;
  readonly progress: TreeProgress;
}

/**
 * Downloads a subdirectory's files.
 * @param below the directory's descendants, sorted, with their paths in the group.
 * @throws MtError for the user's changes or the first file that failed, after the other files were fetched;
 * NodeJS.ErrnoException
 */
export async function downloadSubdirectory(
  below: readonly SubtreeEntry[],
  request: SubdirectoryRequest,
  ports: DownloadPorts & { onProgress(event: TreeProgressEvent): void; onDestination(root: string): void },
): Promise<Fetched> {
  const { group_id, path, force } = request;
  const { allowed: entries, refusals } = screenEntries(
    below.map((entry) => ({ ...entry, fileName: fileNameOfPath(entry.path), path: entry.path.slice(path.length + 1) })),
  );
  const { root, warning } = await chooseRoot({ ...ports, request, entries });
  ports.onDestination(root);

  const size = totalSize(entries);
  using progress = new TreeProgress(size, ports.onProgress);
  const changes = new LocalChanges(root, { ...ports, force, refusesInFolder: false });
  const work = async (): Promise<Outcome> => {
    if (request.dry_run && !statOrNull(root)) return outcomeOf(previewNewTree(signaturesOf(entries)));
    await using directory = await DirectoryHandle.reopen({ path: root, inode: null });
    return await ports.trees.run({ ...ports, directory, progress }, (turn) => {
      const start = { ...ports, ...turn, request, directory, changes, progress };
      return request.dry_run ? preview(entries, start) : synchronize(entries, start);
    });
  };
  const outcome = await work().catch((error: unknown) => {
    throw changes.explain(error);
  });

  return {
    group_id,
    file_name: fileNameOfPath(path),
    path,
    destination: root,
    files: entries.filter(({ hash }) => hash).length,
    size,
    bytes_fetched: progress.bytesFetched,
    ...outcome,
    ...changes.report(),
    warning: joinWarnings(warning, leftOutWarning(path, refusals), outcome.warning),
  };
}

async function synchronize(all: readonly NamedEntry[], start: Start): Promise<Outcome> {
  const { request, directory, changes } = start;
  using lock = await start.lock();
  const destination = await openDestination(start);
  const { entries, warning } = storableEntries(all, destination.features());
  const wanted = signaturesOf(entries);
  const first = await planSubdirectory(destination, wanted, start);
  const isRespelled = respell(first, { directory, destination, lock });
  const plan = isRespelled ? await planSubdirectory(destination, wanted, start) : first;
  const { removals } = plan;
  const lastCopies = await findLastCopiesIn(plan, wanted, start);
  for (const [removal] of removals.values()) {
    const { content } = removal!.entry;
    if (content) start.offers.own.set(content.hash, content);
  }

  const staging = stagingName(request);
  using installer = new Installer({ ...start, lock, staging, wanted, removals });
  const run: SubdirectoryRun = {
    ...start,
    staging,
    destination,
    removals,
    installer,
    lock,
    modes: newModesIn(directory.path, request.umask),
    peer: request.peer,
    failures: [],
    state: 'complete',
    warning: null,
  };
  await keepCurrent(entries, plan, run);

  const missing = entries.filter(({ path }) => !plan.current.has(path));
  if (missing.length > 0) {
    lock.check();
    makeDirectory(join(directory.path, staging), { mode: 0o700 });
    destination.allow(wanted);
    destination.save({}, { isDurable: true });
    await writeEntries(missing, plan, run).catch((error: unknown) => {
      throw withReplaced(error, lastCopies);
    });
    // A replaced file may have been the copy of a removed one, on which others must no longer count.
    if (removals.size > 0) start.shares.versions.check(0).catch(() => {});
    lock.check();
  }

  const failure = failureOf(entries, changes, run);
  const awaited = new Set(request.detach ? missing.flatMap(({ hash }) => (hash ? hexOf(hash) : [])) : []);
  // A failed run deletes nothing: a leftover may be the last copy of a moved file that has not arrived.
  const deletes = !failure && request.delete === true;
  const leftovers = await settleLeftovers({ ...run, wanted, source: request.path, deletes, awaited });
  destination.save(failure || run.state !== 'complete' ? {} : { verifiedAtMs: Date.now() });
  if (lock.isHeld) await rm(directory.at(staging), { recursive: true, force: true });
  if (failure) throw withReplaced(failure, lastCopies);
  const replaced = reportReplaced(lastCopies);
  return {
    ...leftovers.fields,
    ...replaced.fields,
    state: run.state,
    warning: joinWarnings(warning, run.warning, replaced.warning, leftovers.warning),
    up_to_date: !isRespelled && missing.length === 0 && leftovers.isClean,
  };
}

/** Plans as `synchronize` does, without the lock, which would write to the directory. */
async function preview(all: readonly NamedEntry[], start: Start): Promise<Outcome> {
  const { request, changes } = start;
  const destination = await openDestination(start);
  const { entries, warning } = storableEntries(all, destination.knownFeatures());
  const wanted = signaturesOf(entries);
  const plan = await planSubdirectory(destination, wanted, start);
  const replaced = reportReplaced(await findLastCopiesIn(plan, wanted, start));

  const awaited = hashesAmong(new Map(request.detach ? plan.missing.map((path) => [path, wanted.get(path)!]) : []));
  const deletes = request.delete === true;
  const planned = await previewTree(plan, changes, {
    ...start,
    destination,
    wanted,
    source: request.path,
    deletes,
    awaited,
  });
  return {
    ...outcomeOf(planned),
    ...replaced.fields,
    warning: joinWarnings(warning, replaced.warning, planned.warning),
  };
}

function outcomeOf({ steps, fields, warning }: Preview): Outcome {
  return { ...fields, state: 'complete', warning, up_to_date: steps.length === 0, steps };
}

async function openDestination(start: Start): Promise<Destination> {
  const key = { path: start.directory.path, kind: 'subdirectory', source: start.request.path } as const;
  const destination = await Destination.open(key, start);
  await destination.adoptBundle();
  return destination;
}

async function planSubdirectory(
  destination: Destination,
  wanted: ReadonlyMap<string, Signature>,
  { request, shares, groupId }: Start,
): Promise<Plan<Found>> {
  const update = request.update ?? false;
  const fetchesAgain = request.force && !update;
  const trustsTimes = !fetchesAgain && !hidesMappedWrites(destination.root);

  // A share of the wanted version is not read again, if a stat shows that nothing has touched it.
  const trusted = async (path: string, stats: BigIntStats): Promise<Signature | null> => {
    const record = shares.record({ groupId, fileName: fileNameOfPath(`${request.path}/${path}`) });
    if (!trustsTimes || record?.path !== join(destination.root, path) || record.corrupt) return null;
    const signature = `${kindOf(stats)} ${hexOf(record.manifestHash)}`;
    if (!isSameSignature(signature, wanted.get(path))) return null;
    if (record.tree) return (await isUntouched(record)) ? signature : null;

    const isOlder = isWrittenBefore(stats.ctimeNs, destination.written?.verifiedAtMs ?? 0);
    return isOlder && stats.isFile() && sameFile(identityOf(stats), record) ? signature : null;
  };
  return await destination.plan({ wanted, update, trusted, fetchesAgain, skipsExtras: true, comparesModes: false });
}

/** Gives the files that have the wanted content their executable bit and their share, where those are missing. */
async function keepCurrent(
  entries: readonly NamedEntry[],
  { current }: Plan<Found>,
  run: SubdirectoryRun,
): Promise<void> {
  const { destination } = run;
  const unshared: ServableShare[] = [];
  for (const entry of entries) {
    const found = current.get(entry.path);
    if (!found) continue;
    await timeSliced(() => {
      // A bit that the user has set stays.
      const followsGroup = entry.executable || destination.recorded.get(entry.path)?.includes(found.signature!);
      if (found.signature !== signatureOf(entry) && followsGroup && destination.features()?.hasModes && run.lock.isHeld)
        setPermissions(run.installer.at(entry.path), { bits: null, executable: entry.executable });
      const added = found.content && shareFor(entry.fileName, entry.hash!, found.content, run);
      if (added) unshared.push(added);
      complete(entry, run);
    });
  }
  await share(unshared, run);
}

/** Writes directories, then files, then symlinks, so that nothing is written through a symlink. */
async function writeEntries(missing: readonly NamedEntry[], plan: Plan<Found>, run: SubdirectoryRun): Promise<void> {
  const { installer } = run;
  const writable = await installer.prepare(missing, plan, run.modes);
  for (const entry of writable) if (entry.kind === 'directory') complete(entry, run);

  await using staging = await run.directory.enter(run.staging);
  const files = writable.filter(({ hash }) => hash);
  await fetchFiles(run.request.detach ? await fetchAtOnce(files, staging, run) : files, staging, run);

  for (const entry of writable.filter(({ kind }) => kind === 'link')) {
    // It is made beside its place: that may be on another disk, and Windows needs to see what kind its target is.
    const temporary = joinNames(parentOf(entry.path), `${TEMPORARY_PREFIX}link`);
    const discard = (): void => {
      if (statOrNull(installer.at(temporary))) unlinkSync(installer.at(temporary));
    };
    discard();
    symlinkSync(entry.target.normalize(), installer.at(temporary));
    if (await installer.install(entry, temporary).finally(discard)) complete(entry, run);
  }
}

/**
 * Fetches the many small files of a detached run directly, for about as long as it would take to store them as
 * downloads. @returns the files that need a download, which also meets any error again and reports it.
 */
async function fetchAtOnce(
  files: readonly NamedEntry[],
  staging: DirectoryHandle,
  run: SubdirectoryRun,
): Promise<readonly NamedEntry[]> {
  const running = runningDownloads(run);
  const small = files.filter((file) => isSmall(file) && !running.has(file.fileName) && !isObstructed(file, run));
  if (small.length <= FEW_FILES_MAX) return files;

  const late = new AbortController();
  const timer = setTimeout(() => late.abort(), AT_ONCE_MS.first + AT_ONCE_MS.each * small.length);
  const staged = new StagedFiles(run, staging);
  await staged.fetch(small, { signal: AbortSignal.any([run.signal, late.signal]), sourcelessMsMax: 0 }).catch(() => {});
  clearTimeout(timer);
  await run.transfers.listAsComplete(staged.shared);
  const arrived = new Set(staged.shared.map(({ fileName }) => fileName));
  return files.filter(({ fileName }) => !arrived.has(fileName));
}

async function fetchFiles(files: readonly NamedEntry[], staging: DirectoryHandle, run: SubdirectoryRun): Promise<void> {
  const running = runningDownloads(run);
  const { staged = [], ordinary = [] } = Object.groupBy(files, (file) => {
    // A file has one ordinary download at a time, and only that goes on without its command.
    const busyAt = running.get(file.fileName);
    if (busyAt) return busyAt === join(run.directory.path, file.path) ? 'ordinary' : 'staged';
    if (run.request.detach) return 'ordinary';
    // What is in the way stays until its successor has arrived.
    return isSmall(file) || isObstructed(file, run) ? 'staged' : 'ordinary';
  });
  const stage = async (some: readonly NamedEntry[]): Promise<void> => {
    const declined = some.length === 0 ? [] : await new StagedFiles(run, staging).fetch(some);
    await downloadEach(declined, run, (_, error) => run.failures.push(error));
  };

  // Concurrently, so that a small file without a source does not hold up the large ones.
  const busy: NamedEntry[] = [];
  await allSettled([stage(staged), downloadEach(ordinary, run, (file) => busy.push(file))]);
  await stage(busy);
}

/** Returns the error for the files that are not as wanted at the end of a run. */
function failureOf(entries: readonly NamedEntry[], changes: LocalChanges, run: SubdirectoryRun): MtError | null {
  const { installer, failures, shares, groupId, directory } = run;
  const refused = [...installer.refused].sort();
  const isCorrupt = (path: string): boolean => {
    const record = shares.record({ groupId, fileName: fileNameOfPath(`${run.request.path}/${path}`) });
    return record?.path === join(directory.path, path) && Boolean(record.corrupt);
  };
  if (!refused.every(isCorrupt)) return changes.refusal(refused);
  if (refused.length > 0) {
    const advice = withCommand('The daemon repairs them once a source is online. Or add ', '--force', '.');
    return new MtError('ALREADY_DOWNLOADED', `Files in ${directory.path} are corrupt: ${listed(refused)}`, advice);
  }

  const [first] = failures;
  if (!first) return null;
  const lead = `${failures.length} of ${entries.filter(({ hash }) => hash).length} files could not be fetched: `;
  return new MtError(first.code, prefixReason(lead, first.reason), first.advice);
}
