// `mt download_file <group_id> <path>/`: fetches a subdirectory of a group's tree once. Each file is an ordinary
// download, so a second run fetches only what is missing or newer, and never replaces an edited file without --force.

import { lstat, mkdir, realpath, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import * as fastq from 'fastq';
import { prefixReason } from '../../../codec/causes/causes.ts';
import type { ControlApi } from '../../../codec/control/control-api.ts';
import { isMtError, MtError } from '../../../codec/errors.ts';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import type { Params, Result } from '../../../codec/wire/rpc.ts';
import { fixedRuleOf } from '../rules/ignore.ts';
import {
  destinationExistsError,
  makeDirectory,
  type SubtreeEntry,
  screenEntries,
  writeSubtree,
} from './write-subtree.ts';

type Request = Params<ControlApi, 'download_subdirectory'>;
type Fetched = NonNullable<Result<ControlApi, 'download_subdirectory'>['fetched']>;
type Totals = { -readonly [K in 'size' | 'bytes_fetched' | 'state' | 'warning']: Fetched[K] };
type Progress = { bytes_done: number; size: number };

interface Entry extends SubtreeEntry {
  readonly size: number;
}

/** Each download waits for the trackers, which commit concurrent commands together. */
const DOWNLOADS_AT_ONCE = 8;

export interface SubdirectoryPorts {
  download(
    params: Params<ControlApi, 'download_file'>,
    onProgress: (progress: Progress) => void,
  ): Promise<Result<ControlApi, 'download_file'>>;
  /** Returns where this daemon has some version of the group's file. */
  copyOf(fileName: string): { path: string | undefined; isOutdated: boolean };
  onProgress(progress: Progress): void;
}

/**
 * Downloads a subdirectory's files.
 * @param below the directory's descendants, sorted, with their paths in the group.
 * @throws MtError with the code of the first file that failed, after the other files were fetched;
 * NodeJS.ErrnoException
 */
export async function downloadSubdirectory(
  below: readonly Entry[],
  request: Request,
  ports: SubdirectoryPorts,
): Promise<Fetched> {
  const { group_id, path } = request;
  const { allowed, refusals } = screenEntries(
    below.map((entry) => ({ ...entry, path: entry.path.slice(path.length + 1) })),
  );
  const isEarlierCopy = (directory: string): boolean =>
    allowed.some((entry) => ports.copyOf(nameOf(request, entry)).path === join(directory, entry.path));
  const root = await makeRoot(request, isEarlierCopy);
  const files = allowed.filter(({ kind }) => kind === 'file' || kind === 'bundle');
  const size = files.reduce((sum, file) => sum + file.size, 0);
  const totals: Totals = { size, bytes_fetched: 0, state: 'complete', warning: null };
  const failures: MtError[] = [];
  const fetch = (wanted: readonly Entry[]): Promise<Entry[]> =>
    downloadFiles(wanted, { request, ports, root, totals, failures });
  await writeSubtree(allowed, { root, isNew: false, fetch });
  const [failure] = failures;
  if (failure) {
    const lead = `${failures.length} of ${files.length} files could not be fetched: `;
    throw new MtError(failure.code, prefixReason(lead, failure.reason), failure.advice);
  }
  const [refusal] = refusals;
  const count = refusals.length === 1 ? '1 path' : `${refusals.length} paths`;
  if (refusal) totals.warning = `Left out ${count}, such as ${path}/${refusal.path}: ${refusal.reason}`;
  return { group_id, file_name: fileNameOfPath(path), path, destination: root, files: files.length, ...totals };
}

function nameOf(request: Request, { path }: Entry): string {
  return fileNameOfPath(`${request.path}/${path}`);
}

interface Run {
  readonly request: Request;
  readonly ports: SubdirectoryPorts;
  readonly root: string;
  readonly totals: Totals;
  /** Errors that concern one file only. */
  readonly failures: MtError[];
}

/** Downloads files concurrently. @returns the files that it has completed. */
async function downloadFiles(
  files: readonly Entry[],
  { request, ports, root, totals, failures }: Run,
): Promise<Entry[]> {
  const { group_id, force, detach, peer } = request;
  const written: Entry[] = [];
  let bytesDone = 0;
  const download = async (file: Entry): Promise<void> => {
    const file_name = nameOf(request, file);
    const destination = join(root, file.path);
    let counted = 0;
    const onProgress = ({ bytes_done }: Progress): void => {
      bytesDone += bytes_done - counted;
      counted = bytes_done;
      ports.onProgress({ bytes_done: bytesDone, size: totals.size });
    };
    const found = await lstat(destination).catch(() => null);
    const copy = ports.copyOf(file_name);
    const current = copy.isOutdated ? undefined : copy.path;
    if (force || !found || current !== destination) {
      // A download would put the file inside a directory, or inside the target of a symlink.
      if (found && (file.kind === 'file' ? !found.isFile() : found.isSymbolicLink()))
        throw destinationExistsError(destination);
      // Without `force` a download refuses a file that the daemon has in another place.
      const isElsewhere = !found && current !== undefined;
      const params = { group_id, file_name, destination, force: force || isElsewhere, detach, peer };
      const result = await ports.download(params, onProgress);
      totals.bytes_fetched += result.bytes_fetched ?? 0;
      totals.warning ??= result.warning;
      if (result.state === 'complete') written.push(file);
      else totals.state = 'downloading';
    }
    onProgress({ bytes_done: file.size, size: totals.size });
  };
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
  return written;
}

/**
 * Creates the destination directory, and returns its path. An existing directory, or one with a closing slash, receives
 * the subdirectory under its own name, unless it is an earlier copy of it.
 */
async function makeRoot(
  { destination, path }: Request,
  isEarlierCopy: (directory: string) => boolean,
): Promise<string> {
  if (destination.endsWith('/') && !(await stat(destination).catch(() => null))) await mkdir(destination);
  const isDirectory = (await stat(destination).catch(() => null))?.isDirectory();
  const isParent = isDirectory && !isEarlierCopy(await realpath(destination));
  const rule = isParent ? fixedRuleOf(basename(path)) : null;
  if (rule !== null)
    throw new MtError('INVALID_NAME', `${rule} is never written from a group`, 'Name a new directory for it.');
  const named = isParent ? join(destination, basename(path)) : destination;
  const root = join(await realpath(dirname(named)), basename(named));
  await makeDirectory(root);
  return root;
}
