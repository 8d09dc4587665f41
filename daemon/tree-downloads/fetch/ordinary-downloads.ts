// Fetches a subdirectory's files as ordinary downloads, which go on without their command. Each download gets the
// plan's verdict on what it may replace, and checks that again when it finishes.

import { join } from 'node:path';
import type { DownloadRow } from '../../../codec/control/control-api.ts';
import { isMtError, type MtError } from '../../../codec/errors.ts';
import { forEachConcurrently } from '../../base/system/concurrently.ts';
import { hexOf } from '../../base/system/hex.ts';
import { FEW_FILES_MAX } from '../../queue/queue.ts';
import { statOrNull } from '../base/inspect.ts';
import type { NamedEntry } from '../base/write-subtree.ts';
import { complete, type SubdirectoryRun } from './subdirectory-run.ts';

/** The downloads that a waiting command has in the daemon's queue. They go on if the command is interrupted. */
const DOWNLOADS_AT_ONCE = 8;

interface Call {
  readonly signal: AbortSignal;
  readonly isBulk: boolean;
}

/** Downloads the files. @param onBusy called for one that is being downloaded to another place. */
export async function downloadEach(
  files: readonly NamedEntry[],
  run: SubdirectoryRun,
  onBusy: (file: NamedEntry, error: MtError) => void,
): Promise<void> {
  // The first fatal error ends the other waits, so that no step is taken after the run has released its lock.
  const failed = new AbortController();
  const signal = AbortSignal.any([run.signal, failed.signal]);
  await forEachConcurrently(files, DOWNLOADS_AT_ONCE, async (file) => {
    try {
      await place(file, run, { signal, isBulk: files.length > FEW_FILES_MAX });
    } catch (error) {
      if (!isMtError(error, 'DESTINATION_EXISTS', 'ALREADY_DOWNLOADED', 'NO_SUCH_FILE', 'INTEGRITY')) {
        // Any other error would repeat for every file.
        failed.abort(error);
        throw failed.signal.reason;
      }
      if (error.code === 'ALREADY_DOWNLOADED') onBusy(file, error);
      else run.failures.push(error);
    } finally {
      run.progress.downloads.delete(file.path);
    }
  });
}

/** Reports whether the file's path has something that only the installer can remove. */
export function isObstructed({ path }: NamedEntry, { plan: { removals } }: SubdirectoryRun): boolean {
  return removals.get(path)?.some(({ entry, isChanged }) => isChanged || !entry.content) ?? false;
}

async function place(file: NamedEntry, run: SubdirectoryRun, call: Call): Promise<void> {
  const { installer } = run;
  let { umask } = run.request;
  if (isObstructed(file, run)) {
    // The download cannot take over the permissions of a file that was set aside, so its umask carries them.
    const old = statOrNull(installer.at(file.path));
    if (old?.isFile() && file.kind === 'file') umask = 0o777 & ~(run.modes.bits & Number(old.mode));
    if (!(await installer.vacate(file.path))) return;
  }
  try {
    await download(file, run, { ...call, umask });
  } catch (error) {
    // The user may have written there during the transfer.
    if (!isMtError(error, 'DESTINATION_EXISTS') || !statOrNull(installer.at(file.path))) throw error;
    if (await installer.vacate(file.path)) await download(file, run, { ...call, umask });
  }
}

async function download(
  file: NamedEntry,
  run: SubdirectoryRun,
  { umask, ...call }: Call & { umask: number | undefined },
): Promise<void> {
  const { progress } = run;
  const { group_id, detach, peer } = run.request;
  call.signal.throwIfAborted();
  run.lock.checkBeforeCreating();

  const destination = join(run.directory.path, file.path);
  const params = { group_id, file_name: file.fileName, destination, force: false, detach, peer, umask };
  const old = isObstructed(file, run) ? null : run.plan.removals.get(file.path)?.[0]?.entry.content;
  // A download of an earlier run, or another daemon, may deliver the same version meanwhile.
  const replaces = old ? [old.hash, hexOf(file.hash!)] : [hexOf(file.hash!)];
  const onProgress = (row: DownloadRow): void => {
    progress.advance(file.path, Math.min(row.bytes_done, file.size));
    progress.downloads.set(file.path, row);
  };
  const placement = { replaces, executable: file.executable, root: run.directory.path };
  const options = { ...call, onProgress, tally: run.tally, placement };
  const bytesBefore = progress.bytesDone;
  const result = await run.transfers
    .download({ ...params, no_target_directory: true }, options)
    .catch((error: unknown) => {
      // While the tree advances, this file's source may only be busy with the other files.
      if (isMtError(error, 'NO_SEEDERS') && progress.bytesDone > bytesBefore) return null;
      throw error;
    });
  if (!result) return download(file, run, { ...call, umask });

  progress.bytesFetched += result.bytes_fetched ?? 0;
  run.shareWarning ??= result.warning;
  if (result.state === 'complete') {
    await run.destination.noteBundle(file, destination);
    complete(file, run);
  } else run.detached.push(file);
}
