// The state of one `mt download_file DIR/`, which its ways of fetching share.

import type { MtError } from '../../../codec/errors.ts';
import type { ServableShare } from '../../storage/database/share-table.ts';
import { shareDownloaded } from '../../transfers/shares/bulk-shares.ts';
import { signatureOf } from '../base/inspect.ts';
import type { NamedEntry } from '../base/write-subtree.ts';
import type { Planned, PlannedRun, TreeCall } from '../install/tree-run.ts';
import type { SubdirectoryRequest } from '../plan/choose-root.ts';

export interface SubdirectoryCall extends TreeCall {
  readonly request: SubdirectoryRequest;
  /** The entries that may be written, on a disk that can store them. */
  readonly all: readonly NamedEntry[];
  /** Errors that concern one file only. */
  readonly failures: MtError[];
  /** The files whose downloads go on after the run. */
  readonly detached: NamedEntry[];
  /** The first problem with recording the files as shares. */
  shareWarning: string | null;
}

export type SubdirectoryRun = PlannedRun<SubdirectoryCall, Planned<NamedEntry>>;

/** Notes that the destination has an entry as wanted. */
export function complete(entry: NamedEntry, { destination, progress }: SubdirectoryRun): void {
  destination.recorded.set(entry.path, [signatureOf(entry)]);
  if (entry.hash) progress.complete(entry);
}

export async function share(files: readonly ServableShare[], run: SubdirectoryRun): Promise<void> {
  const warning = await shareDownloaded(run.shares, files);
  run.shareWarning ??= warning;
}
