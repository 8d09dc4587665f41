// What a directory's download does to the shares: it registers many files at once, and reports those that it deletes.

import { REPORTED_COPIES_MAX } from '../../../codec/tracker/copy-reports.ts';
import type { ServableShare } from '../../storage/database/share-table.ts';
import { unrecordedDownloadWarning } from './errors.ts';
import { RECORD_MS_MAX, type Shares } from './registry.ts';

/** Shares current versions of a group's files. @returns a warning if the trackers have not recorded all of them. */
export async function shareDownloaded(shares: Shares, downloaded: readonly ServableShare[]): Promise<string | null> {
  let warning: string | null = null;
  for (let from = 0; from < downloaded.length; from += REPORTED_COPIES_MAX) {
    const marks = shares.addAll(downloaded.slice(from, from + REPORTED_COPIES_MAX));
    // After a warning, the trackers are not waited for again.
    const error = warning === null && (await shares.reports.wait(marks, AbortSignal.timeout(RECORD_MS_MAX)));
    if (error) warning = unrecordedDownloadWarning(error);
  }
  return warning;
}

/** Reports the earlier copies that a download has just deleted, so that no later restore relies on them. */
export async function reportDeletedCopies({ versions, reports }: Shares): Promise<void> {
  // A check that is under way may have passed them already. If one fails, the periodic check repeats it.
  for (let round = 0; round < 2; round++) await versions.check(0).catch(() => {});
  await reports.flush(AbortSignal.timeout(RECORD_MS_MAX));
}
