// `mt download_file <group_id> <path>/`: fetches a subdirectory of a group's tree once. Each file is an ordinary download, so a second run
// fetches only what is missing or newer, and never replaces an edited file without --force.

import { chmodSync, lstatSync, mkdirSync, readlinkSync, realpathSync, statSync, symlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import * as fastq from 'fastq';
import type { ControlApi } from '../codec/control-api.ts';
import { isMtError, MtError } from '../codec/errors.ts';
import { fileNameOfPath, isInsideLink } from '../codec/group-path.ts';
import type { Result } from '../codec/rpc.ts';
import { portableTarget } from '../codec/system/links.ts';
import type { Ask } from './folders.ts';
import type { TransferProgress } from './render/progress.ts';
import { formatSize, plural } from './render/units.ts';

type Entry = Result<ControlApi, 'list_tree'>['entries'][number];

/** Each download waits for the trackers, which commit concurrent commands together. */
const DOWNLOADS_AT_ONCE = 8;
/** The fixed ignore rules: a member must not be able to place git hooks or our own files on another's disk. */
const NEVER_FETCHED = /(^|\/)(\.git|\.mt-kept)(\/|$)/i;

export interface SubdirectoryRequest {
  readonly group_id: string;
  readonly path: string;
  /** Absolute. An existing directory, or one with a closing slash, receives the subdirectory under its own name, unless it is an earlier copy of it. */
  readonly destination: string;
  readonly force: boolean;
  readonly detach: boolean;
  readonly peer: string | null;
}

export interface FetchedSubdirectory {
  readonly group_id: string;
  readonly file_name: string;
  readonly path: string;
  readonly destination: string;
  readonly files: number;
  readonly size: number;
  readonly bytes_fetched: number;
  readonly state: 'complete' | 'downloading';
  readonly warning: string | null;
}

/**
 * @returns null if the group has no such directory, or has it as one content from upload_file.
 * @throws MtError with the code of the first file that failed, after the other files were fetched.
 */
export async function downloadSubdirectory(
  ask: Ask,
  request: SubdirectoryRequest,
  onProgress: (progress: TransferProgress) => void,
): Promise<FetchedSubdirectory | null> {
  const { group_id, path } = request;
  const listing = ask('list_tree', { group_id, paths: [path], descendants: true }, { unbounded: true });
  const tree = await listing.catch((error: unknown) => {
    // Daemons and trackers of earlier releases know no tree.
    if (isMtError(error, 'PROTOCOL', 'PROTOCOL_VERSION', 'DAEMON_VERSION')) return { entries: [] };
    throw error;
  });
  const [top, ...below] = tree.entries;
  if (top?.path !== path || top.kind !== 'directory') return null;
  const inner = (entry: Entry) => entry.path.slice(path.length + 1);
  const isSafe = (entry: Entry) =>
    !NEVER_FETCHED.test(inner(entry)) && (entry.kind !== 'link' || isInsideLink(inner(entry), entry.target));
  const entries = below.filter(isSafe);
  const listed = (await ask('list_files', { group_id })).files;
  const held = new Map(listed.filter(({ outdated }) => !outdated).map(({ file_name, path }) => [file_name, path]));
  const places = new Map(listed.map(({ file_name, path }) => [file_name, path]));
  const isEarlierCopy = (directory: string) =>
    entries.some((entry) => places.get(fileNameOfPath(entry.path)) === join(directory, inner(entry)));
  const root = makeRoot(request, isEarlierCopy);
  const placeOf = (entry: Entry) => join(root, inner(entry));
  // Sorted by path, so a parent comes first. Links come last: nothing is written through one.
  for (const entry of entries) if (entry.kind === 'directory') makeDirectory(placeOf(entry));
  const files = entries.filter(({ kind }) => kind === 'file' || kind === 'bundle');
  const totals = await downloadFiles(ask, request, { files, held, placeOf, onProgress });
  for (const entry of entries) if (entry.kind === 'link') makeLink(placeOf(entry), entry.target);
  const skipped = below.filter((entry) => !isSafe(entry));
  const warning = skipped[0]
    ? `Left out ${plural(skipped.length, 'path')}, such as ${skipped[0].path}: .git and links that leave the directory are not fetched`
    : totals.warning;
  return {
    group_id,
    file_name: fileNameOfPath(path),
    path,
    destination: root,
    files: files.length,
    ...totals,
    warning,
  };
}

export function subdirectoryText({ state, destination, files, size }: FetchedSubdirectory): string {
  if (state === 'complete') return `Fetched ${destination} (${plural(files, 'file')}, ${formatSize(size)}).`;
  return 'The downloads run in the background. Watch them with: mt show_downloads --watch';
}

interface FilePlan {
  readonly files: readonly Entry[];
  /** Where the daemon has the current version, by file name. */
  readonly held: ReadonlyMap<string, string | undefined>;
  readonly placeOf: (entry: Entry) => string;
  readonly onProgress: (progress: TransferProgress) => void;
}

async function downloadFiles(
  ask: Ask,
  { group_id, force, detach, peer }: SubdirectoryRequest,
  { files, held, placeOf, onProgress }: FilePlan,
): Promise<Pick<FetchedSubdirectory, 'size' | 'bytes_fetched' | 'state' | 'warning'>> {
  const size = files.reduce((sum, file) => sum + file.size, 0);
  const totals = {
    size,
    bytes_fetched: 0,
    state: 'complete' as FetchedSubdirectory['state'],
    warning: null as string | null,
  };
  let bytesDone = 0;
  const download = async (file: Entry) => {
    const [file_name, destination] = [fileNameOfPath(file.path), placeOf(file)];
    let counted = 0;
    const onEvent = ({ bytes_done }: TransferProgress) => {
      bytesDone += bytes_done - counted;
      counted = bytes_done;
      onProgress({ bytes_done: bytesDone, size });
    };
    const found = lstatSync(destination, { throwIfNoEntry: false });
    if (force || !found || held.get(file_name) !== destination) {
      // The daemon would put the file inside a directory, or inside the target of a link.
      if (found && file.kind === 'file' && !found.isFile()) throw inTheWay(destination);
      // Without `force` the daemon refuses a file that it has in another place.
      const isElsewhere = !found && held.get(file_name) !== undefined;
      const params = { group_id, file_name, destination, force: force || isElsewhere, detach, peer };
      const result = await ask('download_file', params, { unbounded: true, onEvent });
      totals.bytes_fetched += result.bytes_fetched ?? 0;
      totals.warning ??= result.warning;
      if (result.state !== 'complete') totals.state = 'downloading';
      else if (file.executable) makeExecutable(destination);
    }
    onEvent({ bytes_done: file.size, size });
  };
  const failures: MtError[] = [];
  const queue: fastq.queueAsPromised<Entry, void> = fastq.promise(async (file: Entry): Promise<void> => {
    try {
      await download(file);
    } catch (error) {
      if (!isMtError(error, 'DESTINATION_EXISTS', 'ALREADY_DOWNLOADED', 'NO_SUCH_FILE', 'INTEGRITY')) {
        // Any other error would repeat for every file.
        queue.kill();
        throw error;
      }
      failures.push(error);
    }
  }, DOWNLOADS_AT_ONCE);
  await Promise.all(files.map((file) => queue.push(file)));
  const [first] = failures;
  if (!first) return totals;
  const message = `${failures.length} of ${plural(files.length, 'file')} could not be fetched: ${first.message}`;
  throw new MtError(first.code, message, first.suggestion);
}

function makeRoot({ destination, path }: SubdirectoryRequest, isEarlierCopy: (directory: string) => boolean): string {
  return onDisk(destination, () => {
    if (destination.endsWith('/') && !statSync(destination, { throwIfNoEntry: false })) mkdirSync(destination);
    const isDirectory = statSync(destination, { throwIfNoEntry: false })?.isDirectory();
    const isParent = isDirectory && !isEarlierCopy(realpathSync(destination));
    const named = isParent ? join(destination, basename(path)) : destination;
    const root = join(realpathSync(dirname(named)), basename(named));
    makeDirectory(root);
    return root;
  });
}

function makeDirectory(path: string): void {
  onDisk(path, () => {
    if (!lstatSync(path, { throwIfNoEntry: false })?.isDirectory()) mkdirSync(path);
  });
}

function makeLink(path: string, target: string): void {
  onDisk(path, () => {
    const isThere =
      lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() && portableTarget(readlinkSync(path)) === target;
    if (!isThere) symlinkSync(target, path);
  });
}

/** Adds an execute bit for each read bit. */
function makeExecutable(path: string): void {
  onDisk(path, () => {
    const { mode } = statSync(path);
    if ((mode & 0o100) === 0) chmodSync(path, mode | ((mode & 0o444) >> 2));
  });
}

function onDisk<T>(path: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (isMtError(error) || code === undefined) throw error;
    if (code === 'EEXIST') throw inTheWay(path);
    if (code === 'ENOSPC' || code === 'EDQUOT') throw new MtError('DISK_FULL', `The disk of "${path}" is full`);
    if (code === 'ENOENT' || code === 'ENOTDIR')
      throw new MtError('PATH_NOT_FOUND', `"${dirname(path)}" is not a directory`);
    throw new MtError('PERMISSION', `"${path}" cannot be written (${code})`, 'Choose another destination.');
  }
}

function inTheWay(path: string): MtError {
  return new MtError('DESTINATION_EXISTS', `"${path}" already exists`, 'Move it away, or choose another destination.');
}
