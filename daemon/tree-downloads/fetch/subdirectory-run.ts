// The state of one `mt download_file DIR/`, which its ways of fetching share.

import type { MtError } from '../../../codec/errors.ts';
import type { DirectoryHandle } from '../../base/system/directory-handle.ts';
import type { ServableShare } from '../../storage/database/share-table.ts';
import type { NewModes } from '../../storage/disk/permissions.ts';
import { shareDownloaded } from '../../transfers/shares/bulk-shares.ts';
import type { DirectoryLock } from '../base/directory-lock.ts';
import { signatureOf } from '../base/inspect.ts';
import type { DownloadPorts } from '../base/ports.ts';
import type { Found } from '../base/scan-tree.ts';
import type { NamedEntry } from '../base/write-subtree.ts';
import type { Plan } from '../core/download-plan.ts';
import type { Installer } from '../install/installer.ts';
import type { SubdirectoryRequest } from '../plan/choose-root.ts';
import type { Destination } from '../plan/destination.ts';
import type { Transfer } from './fetch-contents.ts';

export interface SubdirectoryRun extends DownloadPorts, Pick<Transfer, 'progress' | 'peer'> {
  readonly request: SubdirectoryRequest;
  readonly directory: DirectoryHandle;
  /** The name of the staging directory in it. */
  readonly staging: string;
  readonly destination: Destination;
  readonly removals: Plan<Found>['removals'];
  readonly installer: Installer;
  readonly lock: DirectoryLock;
  readonly modes: NewModes;
  /** Errors that concern one file only. */
  readonly failures: MtError[];
  state: 'complete' | 'downloading';
  warning: string | null;
}

/** Notes that the destination has an entry as wanted. */
export function complete(entry: NamedEntry, { destination, progress }: SubdirectoryRun): void {
  destination.recorded.set(entry.path, [signatureOf(entry)]);
  if (entry.hash) progress.complete(entry);
}

export async function share(files: readonly ServableShare[], run: SubdirectoryRun): Promise<void> {
  const warning = await shareDownloaded(run.shares, files);
  run.warning ??= warning;
}
