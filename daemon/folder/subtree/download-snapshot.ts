// Makes a directory equal to a named snapshot, or compares the two. A first download is an update of an empty
// directory: scan, stage what is missing, then install. The files are not shared afterwards.

import { mkdir, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { prefixReason } from '../../../codec/causes/causes.ts';
import type { TreeProgressEvent } from '../../../codec/control/tree-progress.ts';
import { isMtError, MtError, withCommand } from '../../../codec/errors.ts';
import { parentOf } from '../../../codec/group-path.ts';
import type { FileRef } from '../../../codec/ids.ts';
import type { SnapshotEntry } from '../../../codec/tracker/rewind-rpc.ts';
import { DirectoryHandle } from '../../base/system/directory-handle.ts';
import type { FolderTransfers } from '../../network/flow/folder-ports.ts';
import type { LocalCopies } from '../../storage/local-content/copies.ts';
import type { Shares } from '../../transfers/shares/registry.ts';
import { diskPathWithin } from '../disk/root.ts';
import { treeError } from './fetch-contents.ts';
import { installSnapshot, LocalChanges } from './install-snapshot.ts';
import { type Found, type Hashing, type Signature, scanTree, signatureOf, statOrNull } from './scan-tree.ts';
import { SnapshotRecord } from './snapshot-record.ts';
import { STAGING, stageSnapshot } from './stage-snapshot.ts';
import type { Offers, TreeDownloads } from './tree-downloads.ts';
import { TreeProgress } from './tree-progress.ts';
import { listed, screenEntries, totalSize } from './write-subtree.ts';

/** The dependencies for downloading a named snapshot, or comparing a directory with it. */
export interface SnapshotPorts extends Hashing {
  readonly groupId: string;
  readonly transfers: FolderTransfers;
  readonly copies: LocalCopies;
  readonly shares: Pick<Shares, 'retractPartials'>;
  readonly trees: TreeDownloads;
  readonly dataDir: string;
  /** The roots of this computer's folders, of all groups. */
  readonly folderRoots: readonly string[];
  onProgress(event: TreeProgressEvent): void;
}

interface Request {
  readonly name: string;
  readonly directory: string;
  readonly update: boolean;
  readonly force: boolean;
}

interface Written {
  readonly bytesFetched: number;
  /** Where the user's changes were moved to, if there were any. */
  readonly keptIn: string | null;
}

/**
 * Writes a snapshot into a directory. After a failure, the same request continues with what was fetched.
 * @param entries sorted by path.
 */
export async function writeSnapshot(
  entries: readonly SnapshotEntry[],
  request: Request,
  ports: SnapshotPorts,
): Promise<Written> {
  const [refusal] = screenEntries(entries).refusals;
  if (refusal) {
    const advice = withCommand('Nothing was written. Fetch the files that you need with ', 'mt download_file', '.');
    throw new MtError(refusal.code, `The snapshot contains "${refusal.path}", and ${refusal.reason}`, advice);
  }
  const stats = await stat(request.directory).catch(() => null);
  if (stats && !stats.isDirectory()) throw notEmpty(request.directory);
  if (!stats) {
    requireSources(entries, ports);
    await mkdir(request.directory, { recursive: true });
  }
  await using directory = await DirectoryHandle.openUserPath(request.directory);
  const announced: { file: FileRef; manifestHash: Uint8Array }[] = [];
  const onAnnounced = (fileName: string, manifestHash: Uint8Array): void => {
    announced.push({ file: { groupId: ports.groupId, fileName }, manifestHash });
  };
  return await ports.trees.run(ports.groupId, directory.path, (offers) =>
    synchronize(entries, request, { ...ports, directory, offers, onAnnounced }).finally(() =>
      ports.shares.retractPartials(announced),
    ),
  );
}

interface Run extends SnapshotPorts {
  readonly directory: DirectoryHandle;
  readonly offers: Offers;
  onAnnounced(fileName: string, manifestHash: Uint8Array): void;
}

async function synchronize(entries: readonly SnapshotEntry[], request: Request, run: Run): Promise<Written> {
  const root = run.directory.path;
  const record = new SnapshotRecord({ ...run, root });
  const wanted = signaturesOf(entries);
  const found = await scanDestination(wanted, request, record, run);
  const isInFolder = run.folderRoots.some((folder) => diskPathWithin(folder, root) !== null);
  const changes = new LocalChanges(root, { force: request.force, isInFolder });
  changes.requireMovable(found.flatMap(({ path, signature }) => (signature === null ? path : [])));

  const isRight = ({ path, signature }: Found): boolean => signature === wanted.get(path);
  const right = new Set(found.filter(isRight).map(({ path }) => path));
  const obsolete = found.filter((one) => !isRight(one));
  const missing = entries.filter(({ path }) => !right.has(path));
  const bases = new Map(obsolete.flatMap(({ path, content }) => (content ? [[path, content.hash]] : [])));
  for (const { content } of found) if (content) run.offers.own.set(content.hash, content);
  requireSources(missing, run);
  requireNoTwins(missing, right, root);

  using progress = new TreeProgress(totalSize(entries), run.onProgress);
  for (const entry of entries) if (entry.hash && right.has(entry.path)) progress.complete(entry);
  // A directory that is up to date may be read-only.
  if (missing.length + obsolete.length === 0 && !statOrNull(join(root, STAGING))) {
    record.write({ unfinished: null, entries: [...wanted] });
    return { bytesFetched: 0, keptIn: null };
  }
  await stageSnapshot(withAncestors(missing, entries), { ...run, root, progress, bases, peer: null });

  const old = obsolete.flatMap(({ path, signature }): [string, Signature][] => (signature ? [[path, signature]] : []));
  record.write({ unfinished: request.name, entries: [...old, ...wanted] });
  await installSnapshot({ ...run, obsolete, missing, changes }).catch((cause: unknown) => {
    const error = treeError(cause, root);
    if (changes.keptIn === null || !isMtError(error)) throw error;
    throw new MtError(
      error.code,
      prefixReason(`Your changes were moved to ${changes.keptIn}. `, error.reason),
      error.advice,
    );
  });
  await run.transfers.discardStaging(join(root, STAGING), new Set());
  await rm(run.directory.at(STAGING), { recursive: true, force: true });
  record.write({ unfinished: null, entries: [...wanted] });
  return { bytesFetched: progress.bytesFetched, keptIn: changes.keptIn };
}

/** Lists what the directory has. @throws MtError DESTINATION_EXISTS if this request may not write there. */
async function scanDestination(
  wanted: ReadonlyMap<string, Signature>,
  { name, directory, update }: Request,
  record: SnapshotRecord,
  run: Run,
): Promise<Found[]> {
  const root = run.directory.path;
  if ((await readdir(root)).every((entry) => entry === STAGING)) return [];
  const written = await record.read();
  if (!update && written?.unfinished !== name) throw notEmpty(directory);
  if (run.folderRoots.some((folder) => folder === root || diskPathWithin(root, folder) !== null))
    throw new MtError('DESTINATION_EXISTS', `${directory} is or contains a synced folder`, 'Name a new directory.');
  const known = Map.groupBy([...(written?.entries ?? []), ...wanted], ([path]) => path);
  const expectedAt = (path: string): Signature[] => known.get(path)?.map(([, signature]) => signature) ?? [];
  const found = (await scanTree(root, expectedAt, run)).filter(({ path }) => path !== STAGING);
  // An exact copy needs no record. It may have been moved here, or written before there were records.
  if (written || (found.length === wanted.size && found.every(({ signature }) => signature !== null))) return found;
  throw new MtError(
    'DESTINATION_EXISTS',
    `${directory} is not known to hold a snapshot of ${run.groupId}`,
    'Name a new directory. If this one is an exact copy of a snapshot, update it to that snapshot first.',
  );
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
function requireNoTwins(missing: readonly SnapshotEntry[], staying: ReadonlySet<string>, root: string): void {
  const byFolded = new Map([...staying].map((path) => [path.toLowerCase(), path]));
  for (const { path } of missing) {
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

function signaturesOf(entries: readonly SnapshotEntry[]): Map<string, Signature> {
  return new Map(entries.map((entry) => [entry.path, signatureOf(entry)]));
}

function notEmpty(directory: string): MtError {
  return new MtError(
    'DESTINATION_EXISTS',
    `${directory} is not an empty directory`,
    withCommand('Name a new one. If it holds a snapshot, add ', '--update', ', or --check to compare.'),
  );
}

/** Compares a directory with a snapshot. @throws MtError INTEGRITY, naming the differences. */
export async function checkSnapshot(
  entries: readonly SnapshotEntry[],
  directory: string,
  hashing: Hashing,
): Promise<void> {
  const unseen = signaturesOf(entries);
  const expectedAt = (path: string): Signature[] => (unseen.has(path) ? [unseen.get(path)!] : []);
  const differences: string[] = [];
  for (const { path, signature } of await scanTree(directory, expectedAt, hashing)) {
    const isExpected = unseen.delete(path);
    if (signature === null && path !== '.mt-kept') differences.push(`${path} (${isExpected ? 'differs' : 'extra'})`);
  }
  for (const path of unseen.keys()) differences.push(`${path} (missing)`);
  if (differences.length === 0) return;
  const message = `${directory} differs from the snapshot: ${listed(differences)}`;
  throw new MtError(
    'INTEGRITY',
    message,
    withCommand(
      'For an exact copy, download into a new directory, or replace --check with ',
      '--update',
      '. Changed or added files also need --force.',
    ),
  );
}
