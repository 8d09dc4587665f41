// `mt download_file <group_id> <path>/`: fetches a subdirectory of a group's tree once. Each file is installed as it
// arrives, and becomes a share. The user's changes are refused last. leftovers.ts handles what the group lacks.

import { type BigIntStats, symlinkSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';
import { prefixReason } from '../../codec/causes/causes.ts';
import type { ControlResult } from '../../codec/control/control-api.ts';
import type { TreeProgressEvent } from '../../codec/control/tree-progress.ts';
import { MtError, withCommand } from '../../codec/errors.ts';
import { fileNameOfPath, join as joinNames, parentOf } from '../../codec/group-path.ts';
import { timeSliced } from '../../codec/time-slices.ts';
import { allSettled } from '../base/system/concurrently.ts';
import { DirectoryHandle } from '../base/system/directory-handle.ts';
import { identityOf, sameFile } from '../base/system/file-identity.ts';
import { hexOf } from '../base/system/hex.ts';
import { hidesMappedWrites } from '../base/system/local-disks.ts';
import { TEMPORARY_PREFIX } from '../folder/rules/ignore.ts';
import { FEW_FILES_MAX } from '../queue/queue.ts';
import type { ServableShare } from '../storage/database/share-table.ts';
import { setPermissions } from '../storage/disk/permissions.ts';
import { isUntouched } from '../transfers/download/newer-version.ts';
import { isWrittenBefore } from '../transfers/download/old-content.ts';
import { findHiddenEdit } from '../transfers/shares/hidden-edits.ts';
import { type HashedCopy, kindOf, signatureOf, signaturesOf, statOrNull } from './base/inspect.ts';
import type { DownloadPorts } from './base/ports.ts';
import {
  joinWarnings,
  leftOutWarning,
  listed,
  makeDirectory,
  type NamedEntry,
  requireNoFileLeftOut,
  type SubtreeEntry,
  screenEntries,
  storableEntries,
  totalSize,
} from './base/write-subtree.ts';
import { isSameSignature, type Signature } from './core/download-plan.ts';
import { downloadTree, reportWithLeftovers, type TreeResult, type TreeSteps } from './download-tree.ts';
import { isSmall } from './fetch/fetch-contents.ts';
import { downloadEach, isObstructed } from './fetch/ordinary-downloads.ts';
import { StagedFiles } from './fetch/staged-files.ts';
import { complete, type SubdirectoryCall, type SubdirectoryRun, share } from './fetch/subdirectory-run.ts';
import { previewNewTree } from './install/preview.ts';
import type { Outcome, Planned, TreeRun } from './install/tree-run.ts';
import { chooseRoot, runningDownloads, type SubdirectoryRequest, stagingName } from './plan/choose-root.ts';
import { shareFor } from './single-destination.ts';

/** How long a detached run fetches small files itself: at least, and for each file. */
const AT_ONCE_MS = { first: 1_000, each: 1 };

type Fetched = NonNullable<ControlResult<'download_subdirectory'>['fetched']>;

const STEPS: TreeSteps<SubdirectoryCall, Planned<NamedEntry>> = { kind: 'subdirectory', plan, fetch, install, report };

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
  const { group_id, path, peer } = request;
  const { allowed: all, refusals } = screenEntries(
    below.map((entry) => ({ ...entry, fileName: fileNameOfPath(entry.path), path: entry.path.slice(path.length + 1) })),
  );
  const { root, warning } = await chooseRoot({ ...ports, request, entries: all });
  ports.onDestination(root);

  const size = totalSize(all);
  const detached: NamedEntry[] = [];
  const download = async (): Promise<TreeResult> => {
    if (request.dry_run && !statOrNull(root)) return { ...previewNewTree(signaturesOf(all)), bytes_fetched: 0 };
    await using directory = await DirectoryHandle.reopen({ path: root, inode: null });
    const tree = { request, directory, source: path, staging: stagingName(request), size, peer };
    return await downloadTree(STEPS, { ...ports, ...tree, all, detached, failures: [], shareWarning: null });
  };
  const result = await download();
  const warnings = joinWarnings(warning, leftOutWarning(path, refusals), result.warning);
  if (!request.dry_run) requireNoFileLeftOut(refusals, warnings);
  return {
    group_id,
    file_name: fileNameOfPath(path),
    path,
    destination: root,
    files: all.filter(({ hash }) => hash).length,
    size,
    state: detached.length > 0 ? 'downloading' : 'complete',
    ...result,
    warning: warnings,
  };
}

async function plan(run: TreeRun<SubdirectoryCall>): Promise<Planned<NamedEntry>> {
  const { request, destination, all, lock, shares, groupId } = run;
  const oldBundle = await destination.adoptBundle();
  // Finding out what the disk can store writes to it.
  const { entries, warning } = storableEntries(all, lock ? destination.features() : destination.knownFeatures());
  const wanted = signaturesOf(entries);
  const update = request.update ?? false;
  const fetchesAgain = request.force && !update;
  const trustsTimes = !fetchesAgain && !hidesMappedWrites(destination.root);

  // A share of the wanted version is not read again, if a stat shows that nothing has touched it.
  const trusted = async (path: string, stats: BigIntStats): Promise<Signature | null> => {
    const record = shares.record({ groupId, fileName: fileNameOfPath(`${request.path}/${path}`) });
    if (!trustsTimes || record?.path !== join(destination.root, path) || record.corrupt) return null;
    const signature = `${kindOf(stats)} ${hexOf(record.manifestHash)}`;
    if (!isSameSignature(signature, wanted.get(path))) return null;
    if (record.tree) return (await isUntouched(record)) && !(await findHiddenEdit(record)) ? signature : null;

    const isOlder = isWrittenBefore(stats.ctimeNs, record.scrubbedAtMs);
    return isOlder && stats.isFile() && sameFile(identityOf(stats), record) ? signature : null;
  };
  const options = { wanted, update, trusted, fetchesAgain, skipsExtras: true, comparesModes: false };
  return { entries, wanted, warning, oldBundle, plan: await destination.plan(options) };
}

/** Writes the directories, then fetches the files. Each is installed as it arrives. */
async function fetch(run: SubdirectoryRun): Promise<void> {
  const { directory, destination, missing } = run;
  await keepCurrent(run);
  if (missing.length === 0) return;
  run.lock.check();
  makeDirectory(join(directory.path, run.staging), { mode: 0o700 });
  destination.allow(run.wanted);
  destination.save({}, { isDurable: true });

  const writable = await run.installer.prepare(missing, run.plan, run.modes);
  for (const entry of writable) if (entry.kind === 'directory') complete(entry, run);
  await using staging = await directory.enter(run.staging);
  const files = writable.filter(({ hash }) => hash);
  await fetchFiles(run.request.detach ? await fetchAtOnce(files, staging, run) : files, staging, run);
}

/** Writes the symlinks. They come last, so that nothing is written through one. */
async function install(run: SubdirectoryRun): Promise<void> {
  const { installer, missing } = run;
  for (const entry of missing.filter(({ kind, path }) => kind === 'link' && !installer.blocked.has(path))) {
    // It is made beside its place: that may be on another disk, and Windows needs to see what kind its target is.
    const temporary = joinNames(parentOf(entry.path), `${TEMPORARY_PREFIX}link`);
    const discard = (): void => {
      if (statOrNull(installer.at(temporary))) unlinkSync(installer.at(temporary));
    };
    discard();
    symlinkSync(entry.target.normalize(), installer.at(temporary));
    if (await installer.install(entry, temporary).finally(discard)) complete(entry, run);
  }
  // A replaced file may have been the copy of a removed one, on which others must no longer count.
  if (run.plan.removals.size > 0) run.shares.versions.check(0).catch(() => {});
  if (missing.length > 0) run.lock.check();
}

async function report(run: SubdirectoryRun): Promise<Outcome> {
  const failure = failureOf(run);
  const warning = joinWarnings(run.warning, run.shareWarning);
  return await reportWithLeftovers({ ...run, warning }, { failure, record: {} });
}

/** Gives the files that have the wanted content their executable bit and their share, where those are missing. */
async function keepCurrent(run: SubdirectoryRun): Promise<void> {
  const { entries, destination } = run;
  const unshared: ServableShare[] = [];
  for (const entry of entries) {
    const found = run.plan.current.get(entry.path);
    if (!found) continue;
    await timeSliced(() => {
      // A bit that the user has set stays.
      const followsGroup = entry.executable || destination.recorded.get(entry.path)?.includes(found.signature!);
      if (found.signature !== signatureOf(entry) && followsGroup && destination.features()?.hasModes && run.lock.isHeld)
        setPermissions(run.installer.at(entry.path), { bits: null, executable: entry.executable });
      const added = found.content && shareFor(entry.fileName, entry.hash!, found.content, run);
      if (added) unshared.push(added);
      else if (found.content) recordComparison(entry, found.content, run);
      complete(entry, run);
    });
  }
  await share(unshared, run);
}

/** Records that a share's file was read and has the wanted content, so that the next update need not read it. */
function recordComparison({ fileName }: NamedEntry, content: HashedCopy, { groupId, shares }: SubdirectoryRun): void {
  const { path, hash, comparedAtMs } = content;
  const record = shares.record({ groupId, fileName });
  if (record?.path === path && hexOf(record.manifestHash) === hash && comparedAtMs !== undefined)
    shares.change(record, { scrubbedAtMs: comparedAtMs });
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
function failureOf(run: SubdirectoryRun): MtError | null {
  const { entries, aside, installer, failures, shares, groupId, directory } = run;
  const refused = [...installer.refused].sort();
  const isCorrupt = (path: string): boolean => {
    const record = shares.record({ groupId, fileName: fileNameOfPath(`${run.request.path}/${path}`) });
    return record?.path === join(directory.path, path) && Boolean(record.corrupt);
  };
  if (!refused.every(isCorrupt)) return aside.refusal(refused);
  if (refused.length > 0) {
    const advice = withCommand('The daemon repairs them once a source is online. Or add ', '--force', '.');
    return new MtError('ALREADY_DOWNLOADED', `Files in ${directory.path} are corrupt: ${listed(refused)}`, advice);
  }

  const [first] = failures;
  if (!first) return null;
  const lead = `${failures.length} of ${entries.filter(({ hash }) => hash).length} files could not be fetched: `;
  return new MtError(first.code, prefixReason(lead, first.reason), first.advice);
}
