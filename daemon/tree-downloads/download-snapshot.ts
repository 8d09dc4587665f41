// Makes a directory equal to a named snapshot, or compares the two. A first download is an update of an empty
// directory: plan, stage what is missing, then install. The files are not shared afterwards.

import { existsSync, mkdirSync } from 'node:fs';
import { readdir, realpath, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { prefixReason } from '../../codec/causes/causes.ts';
import type { TreeProgressEvent } from '../../codec/control/tree-progress.ts';
import { isMtError, MtError, withCommand } from '../../codec/errors.ts';
import { parentOf } from '../../codec/group-path.ts';
import type { FileRef } from '../../codec/ids.ts';
import type { SnapshotEntry } from '../../codec/tracker/rewind-rpc.ts';
import { allSettled } from '../base/system/concurrently.ts';
import { DirectoryHandle } from '../base/system/directory-handle.ts';
import { diskPathWithin } from '../folder/disk/root.ts';
import { newModesIn } from '../storage/disk/permissions.ts';
import { LOCK_NAME, STAGING } from './base/directory-lock.ts';
import { signaturesOf, statOrNull } from './base/inspect.ts';
import type { DownloadPorts } from './base/ports.ts';
import type { Found } from './base/scan-tree.ts';
import type { Turn } from './base/tree-downloads.ts';
import { TreeProgress } from './base/tree-progress.ts';
import { applyNewModes, listed, screenEntries, storableEntries, totalSize, treeError } from './base/write-subtree.ts';
import type { Plan } from './core/download-plan.ts';
import { flush } from './fetch/fetch-contents.ts';
import { flushStaged, STAGED_TREE, stageSnapshot } from './fetch/stage-snapshot.ts';
import { Installer } from './install/installer.ts';
import { findLastCopiesIn, type Replaced, withReplaced } from './install/last-copies.ts';
import { LocalChanges } from './install/local-changes.ts';
import { compare, compareIfEqual, type Exclusion, excluding, holdsNothing } from './plan/compare-snapshot.ts';
import { Destination } from './plan/destination.ts';
import { Stamps } from './plan/stamps.ts';

/** The dependencies for downloading a named snapshot, or comparing a directory with it. */
export interface SnapshotPorts extends DownloadPorts {
  /** Yields the entries of each snapshot of the group. */
  snapshots(): AsyncIterable<readonly SnapshotEntry[]>;
  /** Called before anything is fetched, with the directory's path without symlinks. */
  onDestination(root: string): void;
  onProgress(event: TreeProgressEvent): void;
}

interface Request {
  readonly name: string;
  readonly directory: string;
  readonly update: boolean;
  readonly force: boolean;
  readonly exclusion: Exclusion;
  readonly umask: number | undefined;
}

export interface SnapshotOutcome {
  readonly bytesFetched: number;
  readonly wasUpToDate: boolean;
  readonly changes: LocalChanges | null;
  readonly lastCopies: readonly Replaced[];
  readonly warning: string | null;
}

interface Run extends SnapshotPorts, Turn {
  readonly request: Request;
  readonly directory: DirectoryHandle;
  readonly changes: LocalChanges;
  readonly progress: TreeProgress;
  onAnnounced(fileName: string, manifestHash: Uint8Array): void;
}

const UP_TO_DATE: SnapshotOutcome = {
  bytesFetched: 0,
  wasUpToDate: true,
  changes: null,
  lastCopies: [],
  warning: null,
};

/**
 * Writes a snapshot into a directory. After a failure, the same request continues with what was fetched.
 * @param entries sorted by path, without the excluded ones.
 */
export async function writeSnapshot(
  entries: readonly SnapshotEntry[],
  request: Request,
  ports: SnapshotPorts,
): Promise<SnapshotOutcome> {
  const [refusal] = screenEntries(entries).refusals;
  if (refusal) {
    const advice = withCommand('Nothing was written. Leave that path out with ', '--exclude', '.');
    throw new MtError(refusal.code, `The snapshot contains "${refusal.path}", and ${refusal.reason}`, advice);
  }
  const stats = await stat(request.directory).catch(() => null);
  if (stats && !stats.isDirectory()) throw notEmpty(request.directory);
  if (!stats) {
    requireSources(entries, ports);
    makeWithParents(request.directory, request.umask);
  }

  await using directory = await DirectoryHandle.openUserPath(request.directory);
  using progress = new TreeProgress(totalSize(entries), ports.onProgress);
  const root = directory.path;
  if (ports.folderRoots.some((folder) => folder === root || diskPathWithin(root, folder) !== null))
    throw new MtError('DESTINATION_EXISTS', `${root} is or contains a synced folder`, 'Name a new directory.');
  ports.onDestination(root);
  const changes = new LocalChanges(root, { ...ports, force: request.force, refusesInFolder: true });
  const announced: { file: FileRef; manifestHash: Uint8Array }[] = [];
  const onAnnounced = (fileName: string, manifestHash: Uint8Array): void => {
    announced.push({ file: { groupId: ports.groupId, fileName }, manifestHash });
  };
  return await ports.trees.run({ ...ports, directory, progress }, async (turn) => {
    const destination = await Destination.open({ path: root, kind: 'snapshot', source: '' }, ports);
    try {
      return await synchronize(destination, entries, {
        ...ports,
        ...turn,
        request,
        directory,
        changes,
        progress,
        onAnnounced,
      });
    } catch (error) {
      throw explainUnfinished(changes.explain(error), destination);
    } finally {
      await ports.shares.retractPartials(announced);
    }
  });
}

/** Compares a directory with a snapshot. @throws MtError INTEGRITY, naming the differences. */
export async function checkSnapshot(
  entries: readonly SnapshotEntry[],
  { directory, exclusion }: Request,
  ports: SnapshotPorts,
): Promise<SnapshotOutcome> {
  const destination = await Destination.open({ path: await realpath(directory), kind: 'snapshot', source: '' }, ports);
  const { differences, warning } = await compare(destination, entries, exclusion);
  if (differences.length === 0) return { ...UP_TO_DATE, warning };
  // A corrupt file keeps its stamp, and the update that is advised here must find it too.
  destination.forgetStamps();
  throw new MtError(
    'INTEGRITY',
    `${directory} differs from the snapshot: ${listed(differences)}`,
    withCommand(
      'For an exact copy, download into a new directory, or replace --check with ',
      '--update',
      '. Changed or added files also need --force.',
    ),
  );
}

async function synchronize(
  destination: Destination,
  all: readonly SnapshotEntry[],
  run: Run,
): Promise<SnapshotOutcome> {
  const { request, changes, progress } = run;
  const { update, exclusion } = request;
  const root = run.directory.path;
  const stamps = new Stamps(root, all, destination.written?.stamps);

  // Taking the lock would change the directory's mtime, on which `make` may rely.
  const mayBeEqual = update && !statOrNull(join(root, STAGING));
  const copy = mayBeEqual && (await compareIfEqual(destination, all, exclusion, { trusted: stamps.trust }));
  if (copy && !statOrNull(join(root, STAGING))) {
    for (const entry of all) if (entry.hash) progress.complete(entry);
    recordFinished(destination, all, exclusion, stamps);
    return { ...UP_TO_DATE, warning: copy.warning };
  }

  using lock = await run.lock();
  await requireUsable(destination, all, run);
  const features = destination.features();
  const { entries, warning } = storableEntries(all, features);
  const wanted = signaturesOf(entries);
  const comparesModes = features?.hasModes ?? true;
  const plan = await destination.plan({
    wanted,
    update,
    comparesModes,
    isExcluded: exclusion.isExcluded,
    snapshots: run.snapshots(),
    // Unchanged files are read too, because they may supply the content of missing ones.
    trusted: stamps.take,
  });
  if (plan.changed.length > 0 && !changes.mayMove) throw changes.refusal(plan.changed);

  const missing = entries.filter(({ path }) => !plan.current.has(path));
  const obsolete = [...plan.removals.values()].flat().map(({ entry }) => entry);
  const bases = new Map(obsolete.flatMap(({ path, content }) => (content ? [[path, content.hash]] : [])));
  for (const { content } of [...obsolete, ...plan.current.values()])
    if (content) run.offers.own.set(content.hash, content);
  for (const entry of entries) if (entry.hash && plan.current.has(entry.path)) progress.complete(entry);
  requireSources(missing, run);
  requireNoTwins(plan, root);
  const lastCopies = await findLastCopiesIn(plan, wanted, run);

  const wasUpToDate = missing.length + obsolete.length === 0;
  if (!wasUpToDate) {
    lock.check();
    const modes = newModesIn(root, request.umask);
    const staged = withAncestors(missing, entries);
    await stageSnapshot(staged, { ...run, root, bases, modes, lock, peer: null });
    for (const entry of missing.filter(({ kind }) => kind === 'bundle'))
      await destination.noteBundle(entry, join(root, STAGED_TREE, entry.path));
    await allSettled([flushStaged(staged, root), stamps.takeStaged(missing, join(root, STAGED_TREE))]);

    destination.allow(wanted);
    destination.save({ unfinished: request.name }, { isDurable: true });
    using installer = new Installer({ ...run, lock, wanted, removals: plan.removals, staging: STAGING });
    await install(missing, plan, installer, { ...run, stamps }).catch((error: unknown) => {
      throw withReplaced(error, lastCopies);
    });
    lock.check();
  }
  if (lock.isHeld) await clearStaging(run);
  recordFinished(destination, entries, exclusion, stamps);
  return { bytesFetched: progress.bytesFetched, wasUpToDate, changes, lastCopies, warning };
}

/** Adds to an error that the directory holds no whole snapshot, if an installation has stopped half-way. */
function explainUnfinished(error: unknown, { root, unfinished }: Destination): unknown {
  if (unfinished === null || !isMtError(error)) return error;
  const lead = `Writing ${unfinished} has stopped half-way, so ${root} may lack files or mix two snapshots. `;
  return new MtError(
    error.code,
    prefixReason(lead, error.reason),
    error.advice ?? 'Correct that, then repeat the command.',
  );
}

/** @throws MtError DESTINATION_EXISTS if this request may not write to the directory. */
async function requireUsable(destination: Destination, entries: readonly SnapshotEntry[], run: Run): Promise<void> {
  const { name, directory, update, force, exclusion } = run.request;
  if (destination.written && (update || destination.written.unfinished === name)) return;
  if (await holdsNothing(destination, exclusion)) return;
  if (!update) throw notEmpty(directory);

  // An exact copy needs no record. It may have been moved here, or written by another daemon.
  if (await compareIfEqual(destination, entries, exclusion)) return;
  for await (const snapshot of force ? run.snapshots() : []) {
    const isComplete = snapshot.every(({ hash, size, source }) => !hash || size === 0 || source !== null);
    if (!isComplete) continue;
    const other = excluding(snapshot, exclusion.patterns);
    if (await compareIfEqual(destination, other.entries, other.exclusion))
      return destination.allow(signaturesOf(other.entries));
  }
  throw new MtError(
    'DESTINATION_EXISTS',
    `${directory} is not known to hold a snapshot of ${run.groupId}`,
    force
      ? 'It equals no snapshot of which the group has every file. Name a new directory.'
      : withCommand('Name a new directory. If this one is an exact copy of another snapshot, add ', '--force', '.'),
  );
}

/** Removes and replaces first, because on a disk that ignores case an old name may block a new one. */
async function install(
  missing: readonly SnapshotEntry[],
  { removals }: Plan<Found>,
  installer: Installer,
  { directory, changes, stamps }: Run & { readonly stamps: Stamps },
): Promise<void> {
  const staged = new Map(missing.map((entry) => [entry.path, entry]));
  // A new directory moves with its descendants.
  const outermost = [...staged.keys()].filter((path) => !staged.has(parentOf(path)));
  const paths = [...new Set([...removals.keys()].reverse().concat(outermost))];
  for (const path of paths) {
    const entry = staged.get(path);
    const before = entry ? statOrNull(join(directory.path, STAGED_TREE, path)) : null;
    const step = entry ? installer.install(entry, `${STAGED_TREE}/${path}`) : installer.vacate(path);
    const isDone = await step.catch((error: unknown) => {
      throw treeError(error, join(directory.path, path));
    });
    if (!isDone) throw changes.refusal([...installer.refused]);
    await stamps.takeRenamed(path, before);
  }
  const parents = [...new Set(paths.map(parentOf))].map((path) => join(directory.path, path));
  await flush(directory.path, [], parents.filter(existsSync));
}

async function clearStaging({ directory, transfers }: Run): Promise<void> {
  await transfers.discardStaging(join(directory.path, STAGING), new Set());
  await using staging = await directory.enter(STAGING);
  for (const name of await readdir(staging.root))
    if (name !== LOCK_NAME) await rm(staging.at(name), { recursive: true, force: true });
}

/** Records the snapshot. Excluded paths were not touched, so what was written there earlier stays known. */
function recordFinished(
  destination: Destination,
  entries: readonly SnapshotEntry[],
  exclusion: Exclusion,
  stamps: Stamps,
): void {
  for (const [path, signatures] of destination.recorded)
    if (!exclusion.matches(path, !/^(file|executable|link) /.test(signatures[0]!))) destination.recorded.delete(path);
  destination.allow(signaturesOf(entries));
  destination.save({ unfinished: null, stamps: stamps.all });
}

function makeWithParents(path: string, umask: number | undefined): void {
  if (existsSync(path) || path === dirname(path)) return;
  makeWithParents(dirname(path), umask);
  // `recursive` accepts a directory that another run has just made.
  if (mkdirSync(path, { recursive: true })) applyNewModes(path, newModesIn(path, umask));
}

function requireSources(entries: readonly SnapshotEntry[], { copies, groupId }: SnapshotPorts): void {
  const lost = entries.filter(
    ({ hash, size, source }) =>
      hash && size > 0 && source === null && !copies.has({ groupId, manifestHash: hash }, 'own'),
  );
  if (lost.length === 0) return;
  const paths = listed(lost.map(({ path }) => path));
  throw new MtError('NO_SEEDERS', `No computer has these files of the snapshot: ${paths}`, 'Nothing was written.');
}

/** Refuses a new name that this disk takes for one that stays, such as `README` beside `readme`. */
function requireNoTwins({ missing, current }: Plan<Found>, root: string): void {
  const byFolded = new Map([...current.keys()].map((path) => [path.toLowerCase(), path]));
  for (const path of missing) {
    const twin = byFolded.get(path.toLowerCase());
    if (twin && statOrNull(join(root, path))?.ino === statOrNull(join(root, twin))?.ino)
      throw new MtError('FILE_EXISTS', `This disk confuses "${path}" with "${twin}"`);
  }
}

function withAncestors(some: readonly SnapshotEntry[], all: readonly SnapshotEntry[]): SnapshotEntry[] {
  const paths = new Set(['']);
  for (const entry of some) for (let { path } = entry; !paths.has(path); path = parentOf(path)) paths.add(path);
  return all.filter(({ path }) => paths.has(path));
}

function notEmpty(directory: string): MtError {
  return new MtError(
    'DESTINATION_EXISTS',
    `${directory} is not an empty directory`,
    withCommand('Name a new one. If it holds a snapshot, add ', '--update', ', or --check to compare.'),
  );
}
