// Downloads a bundle into a directory that cannot be replaced as a whole, such as a volume. The bundle is staged inside
// it, and its files are then planned and installed like those of a subdirectory.

import { lstatSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { TreeProgressEvent } from '../../codec/control/tree-progress.ts';
import { parentOf, pathOfFileName } from '../../codec/group-path.ts';
import type { FileInfo } from '../../codec/tracker/tracker-rpc.ts';
import { DirectoryHandle } from '../base/system/directory-handle.ts';
import { type FileIdentity, identityOf } from '../base/system/file-identity.ts';
import { hexOf } from '../base/system/hex.ts';
import { sameBytes } from '../base/system/same-bytes.ts';
import type { Receiver, Wanted } from '../network/flow/folder-ports.ts';
import type { DownloadCallOptions, DownloadRequest, DownloadResult } from '../network/flow/ports.ts';
import { newModesIn, setPermissions } from '../storage/disk/permissions.ts';
import { encodeTreeIndex, readTreeIndex } from '../storage/disk/tree/tree-index.ts';
import { upToDateResult } from '../transfers/download/up-to-date.ts';
import type { DirectoryLock } from './base/directory-lock.ts';
import { type HashedCopy, hashCopy, ignoredAs, signatureOf, signaturesOf, statOrNull } from './base/inspect.ts';
import type { DownloadPorts } from './base/ports.ts';
import { type Found, TreeScanner } from './base/scan-tree.ts';
import type { Turn } from './base/tree-downloads.ts';
import { TreeProgress } from './base/tree-progress.ts';
import {
  joinWarnings,
  leftOutWarning,
  makeDirectory,
  type Refusal,
  resetModes,
  type SubtreeEntry,
  screenEntries,
} from './base/write-subtree.ts';
import type { Plan, Signature } from './core/download-plan.ts';
import { fetchContents, flush } from './fetch/fetch-contents.ts';
import { Installer } from './install/installer.ts';
import { readHistory, settleLeftovers } from './install/leftovers.ts';
import { LocalChanges } from './install/local-changes.ts';
import { previewTree } from './install/preview.ts';
import { respell } from './install/respell.ts';
import { readMembers } from './plan/bundle-members.ts';
import { stagingName } from './plan/choose-root.ts';
import { Destination } from './plan/destination.ts';
import { findKnownVersions } from './plan/known-versions.ts';

/** The bundle's name in the staging directory. */
const STAGED = 'bundle';

interface Run extends DownloadPorts, Pick<Turn, 'offers'> {
  readonly request: DownloadRequest;
  readonly file: FileInfo;
  /** The bundle's path in the group. */
  readonly source: string;
  readonly directory: DirectoryHandle;
  readonly staging: string;
  readonly destination: Destination;
  readonly changes: LocalChanges;
  readonly progress: TreeProgress;
}

interface LockedRun extends Run {
  readonly lock: DirectoryLock;
}

interface Bundle {
  readonly manifest: Uint8Array;
  readonly tree: Uint8Array;
  readonly members: readonly SubtreeEntry[];
}

interface Planned {
  readonly bundle: Bundle;
  /** The directory itself, if it is that bundle, so that nothing was fetched. */
  readonly unstaged: HashedCopy | null;
  readonly entries: readonly SubtreeEntry[];
  readonly refusals: readonly Refusal[];
  readonly wanted: ReadonlyMap<string, Signature>;
  readonly plan: Plan<Found>;
}

/** The files that are as wanted, by path in the bundle, each with its spelling on the disk. */
type Installed = Map<string, FileIdentity & { path: string }>;

/**
 * Fills the existing directory `root`. It ends with its call, which keeps what was fetched, or by `cancel_download`.
 * @throws MtError as `downloadSubdirectory`
 */
export function downloadBundleInto(
  root: string,
  wanted: Pick<Run, 'request' | 'file'>,
  call: DownloadPorts & DownloadCallOptions,
): Promise<DownloadResult> {
  const named = { groupId: call.groupId, fileName: wanted.request.file_name };
  return call.trees.cancellable(named, call.signal, (signal) => {
    const isCancelled = (): boolean => signal.aborted && !call.signal.aborted;
    return fill(root, wanted, { ...call, signal, isCancelled });
  });
}

async function fill(
  root: string,
  { request, file }: Pick<Run, 'request' | 'file'>,
  call: DownloadPorts & DownloadCallOptions & { isCancelled(): boolean },
): Promise<DownloadResult> {
  const { group_id, file_name, force } = request;
  const source = pathOfFileName(file_name);
  const staging = stagingName({ group_id, path: source });
  const changes = new LocalChanges(root, { ...call, force, refusesInFolder: false });
  await using directory = await DirectoryHandle.reopen({ path: root, inode: null });
  const row = { group_id, file_name, destination: root, state: 'downloading', peers: 0, reason_code: null } as const;
  const report = ({ bytes_done, size, rate = 0, reason = null }: TreeProgressEvent): void =>
    call.onProgress({ ...row, bytes_done, size, rate, reason, ends_with_call: true });
  report({ bytes_done: 0, size: file.size });
  using progress = new TreeProgress(file.size, report);

  const work = async (turn: Turn): Promise<DownloadResult> => {
    const begin = async (): Promise<Run> => {
      const destination = await Destination.open({ path: root, kind: 'subdirectory', source }, call);
      return { ...call, ...turn, request, file, source, directory, staging, destination, changes, progress };
    };
    if (request.dry_run) return await preview(await begin());

    using lock = await turn.lock();
    return await synchronize({ ...(await begin()), lock }).catch(async (error: unknown) => {
      if (call.isCancelled() && lock.isHeld) {
        await call.transfers.discardStaging(join(directory.path, staging), new Set());
        await rm(directory.at(staging), { recursive: true, force: true });
      }
      throw error;
    });
  };
  return await call.trees.run({ ...call, directory, progress }, work).catch((error: unknown) => {
    throw changes.explain(error);
  });
}

/**
 * Finds the bundle's members, and plans their installation.
 * @param fetch stages the bundle. The trackers know no member's content.
 */
async function planBundle(run: Run, fetch: (local: HashedCopy | null) => Promise<Bundle>): Promise<Planned> {
  const { file, destination, progress } = run;
  const local = await readLocal(run);
  const isExplained = destination.written !== null || (await adoptVersion(local, run));
  const isLocal = local?.hash === hexOf(file.manifest_hash);
  const bundle = isLocal
    ? { ...local, tree: local.tree!, members: await readMembers(local.tree!, destination.scanner) }
    : await fetch(local);
  progress.complete({ path: STAGED, size: file.size });

  const { allowed: entries, refusals } = screenEntries(bundle.members);
  const wanted = signaturesOf(entries);
  const plan = await planMembers(wanted, run);
  if (!isExplained && !isLocal) destination.unverified = await findUnverified(wanted, run);
  return { bundle, unstaged: isLocal ? local : null, entries, refusals, wanted, plan };
}

function planMembers(wanted: ReadonlyMap<string, Signature>, { destination, request }: Run): Promise<Plan<Found>> {
  return destination.plan({ wanted, update: request.update ?? false, skipsExtras: true, comparesModes: false });
}

/** Plans as `synchronize` does. A bundle that the directory lacks is staged in the data directory meanwhile. */
async function preview(run: Run): Promise<DownloadResult> {
  const { request, file, directory, groupId } = run;
  const scratch = join(run.dataDir, stagingName({ group_id: groupId, path: directory.path }));
  const fetch = async (local: HashedCopy | null): Promise<Bundle> => {
    try {
      return await fetchBundle(local, scratch, run);
    } finally {
      await run.transfers.discardStaging(scratch, new Set());
      await rm(scratch, { recursive: true, force: true });
      const named = { groupId, fileName: request.file_name };
      await run.shares.retractPartials([{ file: named, manifestHash: file.manifest_hash }]);
    }
  };
  const { bundle, refusals, wanted, plan } = await planBundle(run, fetch);

  const search = { ...run, wanted, deletes: request.delete === true, awaited: new Set<string>() };
  const { steps, fields, warning } = await previewTree(plan, run.changes, search);
  return {
    ...resultOf(bundle, run),
    ...fields,
    up_to_date: steps.length === 0,
    warning: joinWarnings(leftOutWarning(run.source, refusals), warning),
    steps,
  };
}

function resultOf({ manifest }: Bundle, { groupId, request, file, directory, progress }: Run): DownloadResult {
  const copy = { manifest, groupId, fileName: request.file_name, path: directory.path };
  return { ...upToDateResult(copy, request.version ?? file.version ?? 1), bytes_fetched: progress.bytesFetched };
}

async function synchronize(run: LockedRun): Promise<DownloadResult> {
  const { request, file, destination, directory, changes } = run;
  const planned = await planBundle(run, (local) => stage(local, run));
  const { bundle, unstaged, entries, refusals, wanted } = planned;
  const plan = respell(planned.plan, run) ? await planMembers(wanted, run) : planned.plan;
  // Nothing is staged to replace a file that has changed since it was read, or a database with a log.
  if (unstaged && plan.missing.length > 0) await stage(unstaged, run);
  const bundlePaths = [...wanted.keys()];
  destination.allow(wanted);
  destination.save({ bundlePaths }, { isDurable: true });
  using installer = new Installer({ ...run, wanted, removals: plan.removals });
  const installed = await install(entries, plan, installer, run);

  const refused = [...installer.refused].sort();
  const deletes = refused.length === 0 && request.delete === true;
  const leftovers = await settleLeftovers({ ...run, wanted, deletes, awaited: new Set() });
  destination.save({ bundlePaths });
  if (run.lock.isHeld) await rm(directory.at(run.staging), { recursive: true, force: true });
  if (refused.length + refusals.length > 0) {
    const named = { groupId: run.groupId, fileName: request.file_name };
    await run.shares.retractPartials([{ file: named, manifestHash: file.manifest_hash }]);
  }
  if (refused.length > 0) throw changes.refusal(refused);

  const warning = joinWarnings(
    leftOutWarning(run.source, refusals) ?? (await share(bundle, installed, run)),
    leftovers.warning,
  );
  return {
    ...resultOf(bundle, run),
    ...changes.report(),
    ...leftovers.fields,
    up_to_date: plan === planned.plan && plan.missing.length === 0 && leftovers.isClean,
    warning,
  };
}

/** Hashes the directory as a bundle: the paths of the last run or, without a record, all that a bundle can have. */
function readLocal(run: Run): Promise<HashedCopy | null> {
  const { written, root } = run.destination;
  const paths = written && new Set(written.bundlePaths ?? written.entries.map(([path]) => path));
  return hashCopy(root, run, (directory, name, path) => {
    if (paths) return !paths.has(path);
    const stats = statOrNull(join(directory, name));
    if (!stats?.isFile() && !stats?.isDirectory()) return true;
    return ignoredAs(path, join(directory, name), stats.isDirectory()) !== null;
  });
}

function pathsOf({ tree }: HashedCopy): string[] {
  return readTreeIndex(tree!).files.map(({ path }) => path.normalize());
}

/** Records the files of a version that a download could replace as a whole. @returns whether it is one. */
async function adoptVersion(local: HashedCopy | null, run: Run): Promise<boolean> {
  if (!local || pathsOf(local).length === 0) return false;
  const candidate = { path: run.source, signature: `bundle ${local.hash}`, content: local };
  const known = await findKnownVersions([candidate], { source: '', update: run.request.update ?? false }, run);
  if (known.size > 0) run.destination.allow(signaturesOf(await readMembers(local.tree!, run.destination.scanner)));
  return known.size > 0;
}

/** Lists the files that another version of the bundle may have left. The trackers know no paths inside a bundle. */
async function findUnverified(wanted: ReadonlyMap<string, Signature>, run: Run): Promise<string[]> {
  const found = await run.destination.scanner.scan({ wanted: new Map() });
  const others = found.filter(
    ({ path, ignored, signature }) => !ignored && signature !== 'directory' && !wanted.has(path),
  );
  if (others.length === 0) return [];

  const history = run.file.version === 1 ? await readHistory(run) : null;
  const isOnlyVersion = history?.hashPrefixesAt(run.source).length === 0;
  return isOnlyVersion ? [] : others.map(({ diskPath }) => diskPath);
}

function stage(local: HashedCopy | null, run: LockedRun): Promise<Bundle> {
  run.lock.check();
  return fetchBundle(local, join(run.directory.path, run.staging), run);
}

/** Fetches the bundle into a staging directory, reusing what the destination has. */
async function fetchBundle(local: HashedCopy | null, staging: string, run: Run): Promise<Bundle> {
  const { request, file, progress } = run;
  makeDirectory(staging, { mode: 0o700 });
  const destination = join(staging, STAGED);
  if (local) run.offers.own.set(local.hash, local);

  let bundle: Bundle | undefined;
  const basis = local && pathsOf(local).length > 0 ? local.hash : null;
  const content = { fileName: request.file_name, hash: hexOf(file.manifest_hash), sizeBytes: file.size, basis };
  const stage: Receiver<Wanted>['stage'] = async (_, fetch) => {
    const { manifest, tree } = await fetch({ destination, onProgress: (bytes) => progress.advance(STAGED, bytes) });
    bundle = { manifest, tree: tree!, members: await readMembers(tree!, new TreeScanner(destination, run)) };
  };
  await fetchContents<Wanted>([{ ...content, isBundle: true }], { ...run, peer: request.peer }, { stage });
  return bundle!;
}

/** Moves the missing entries into place, parents first. */
async function install(
  entries: readonly SubtreeEntry[],
  plan: Plan<Found>,
  installer: Installer,
  run: LockedRun,
): Promise<Installed> {
  const { directory, destination } = run;
  const modes = newModesIn(directory.path, run.request.umask);
  const missing = entries.filter(({ path }) => !plan.current.has(path));
  const writable = new Set(await installer.prepare(missing, plan, modes));

  const installed: Installed = new Map();
  for (const entry of entries) {
    const { path, kind, executable } = entry;
    const current = plan.current.get(path);
    if (!current && !writable.has(entry)) continue;
    if (kind === 'file' && current) {
      if (current.signature !== signatureOf(entry) && destination.features()?.hasModes && run.lock.isHeld)
        setPermissions(installer.at(path), { bits: null, executable });
      installed.set(path, { ...current.content!, path: current.diskPath });
    } else if (kind === 'file') {
      const staged = `${run.staging}/${STAGED}/${path}`;
      await resetModes(directory.at(staged), entry, modes);
      if (!(await installer.install(entry, staged))) continue;
      installed.set(path, { ...identityOf(lstatSync(installer.at(path), { bigint: true })), path });
    }
    destination.recorded.set(path, [signatureOf(entry)]);
  }

  const parents = new Set([...writable].map(({ path }) => join(directory.path, parentOf(path))));
  await flush(directory.path, [], [...parents]);
  return installed;
}

/** Serves the bundle from the directory. Its other files are not in the index. @returns a warning, or null. */
async function share({ manifest, tree: verified }: Bundle, installed: Installed, run: Run): Promise<string | null> {
  const { groupId, request, file, shares } = run;
  const { path, inode } = run.directory;
  const named = { groupId, fileName: request.file_name };
  const tree = encodeTreeIndex(readTreeIndex(verified).document, [...installed.values()]);
  const known = shares.record(named);
  if (known?.path === path && known.tree && sameBytes(known.tree, tree)) return null;
  const content = { manifest, manifestHash: file.manifest_hash, sizeBytes: file.size };
  const standing = { isEarlier: (request.version ?? null) !== null, isRemoved: false };
  return await shares.addDownloaded({ ...named, ...content, path, inode, mtimeNs: 0n, tree }, standing);
}
