// What one `mt download_file` or `mt download_snapshot` needs of the daemon.

import type { DataPlane } from '../../network/flow/ports.ts';
import type { SourceTally } from '../../network/flow/source-tally.ts';
import type { CallSettings, TrackerClient } from '../../network/trackers/client.ts';
import type { LocalCopies } from '../../storage/local-content/copies.ts';
import type { Shares } from '../../transfers/shares/registry.ts';
import type { Hashing } from './inspect.ts';
import type { TreeDownloads } from './tree-downloads.ts';

export interface DownloadPorts extends Hashing {
  readonly groupId: string;
  readonly transfers: DataPlane;
  /** Counts who sends content to this command. */
  readonly tally: SourceTally;
  readonly client: TrackerClient;
  readonly wait: CallSettings;
  readonly copies: LocalCopies;
  readonly shares: Shares;
  readonly trees: TreeDownloads;
  readonly dataDir: string;
  /** The roots of this computer's folders, of all groups. */
  readonly folderRoots: readonly string[];
  /** Called before anything is written to the copy's path. @throws MtError USAGE if the user must name that place. */
  requireIntended(path: string): void;
  /** Reports whether the path is where a folder receives the group's file, whether or not that folder runs. */
  isPlaceInFolder(fileName: string, path: string): boolean;
  /** Returns where a folder or a single share has some version of the group's file. */
  pathOfCopy(fileName: string): string | undefined;
}
