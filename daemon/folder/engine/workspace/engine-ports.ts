// The dependencies of one folder's engine. service/folder.ts supplies the real parts, and the simulator its own.

import type { Logger } from 'pino';
import type { GroupSettings } from '../../../../codec/tracker/tree-rpc.ts';
import type { FileAttributes } from '../../../base/system/attributes.ts';
import type { DirectoryIdentity } from '../../../base/system/directory-handle.ts';
import type { FolderTransfers } from '../../../network/flow/folder-ports.ts';
import type { Sqlite } from '../../../storage/database/database.ts';
import type { ProofPorts } from '../../../transfers/proof/gather.ts';
import type { Shares } from '../../../transfers/shares/registry.ts';
import type { SharedDisk } from '../../core/shared-disk.ts';
import type { RealDisk } from '../../disk/real-disk.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Disk } from '../../ports/disk.ts';
import type { FolderTrackers } from '../../ports/trackers.ts';
import type { MoveSource, StoppedFile } from '../../rules/settings.ts';
import type { Sibling } from '../base/sibling.ts';

/** The daemon's single shares, which a folder takes over if they are stored inside it. */
export interface SingleShares {
  readonly shares: Shares;
  /** Returns the files that a user stopped sharing in release 0.2.0. */
  stopped(): readonly StoppedFile[];
  forgetStopped(): void;
}

/** What a move of the whole folder needs. */
export interface MovePorts {
  diskAt(directory: DirectoryIdentity): RealDisk;
  /** Stores that the folder has left this directory, unless its record names another one by now. */
  onMoved(from: MoveSource): Promise<void>;
}

/** The external dependencies of a folder's engine, which the simulator replaces. */
export interface EnginePorts {
  /** The path of the folder's SQLite file, or an open database. */
  readonly database: string | Sqlite;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly trackers: FolderTrackers;
  readonly transfers: FolderTransfers;
  readonly proof: ProofPorts;
  /** Returns the contents for which the server's store gives fresh proof. @throws MtError */
  confirmInStore?(hashes: readonly string[]): Promise<ReadonlySet<string>>;
  readonly log: Pick<Logger, 'warn' | 'error'>;
  readonly computerName: string;
  /** Returns a random positive integer below 2^20. */
  newToken(): number;
  /** Reports whether another folder or a single share of this daemon has a content of the group. */
  isHeldElsewhere(hash: string): boolean;
  /** Reports whether the directory has the marker of another daemon's folder of the group. */
  hasForeignMarker?(): boolean;
  /** Reports whether the trackers may have gone back in time, so that their word justifies no deletion. */
  isLogUnconfirmed?(): boolean;
  /** Returns the attributes of a single share with that content. */
  attributesElsewhere?(hash: string): FileAttributes | null;
  /** The daemon's other folders, apart from those that scan some of the same directories. */
  siblings?(): readonly Sibling[];
  /** Other groups' ended folders that had this directory. They are no siblings, but their private marks count. */
  predecessors?(): readonly Sibling[];
  readonly singles?: SingleShares;
  readonly move?: MovePorts;
  /** Coordinates disk space among a daemon's folders. Only the store's folders use it. */
  readonly sharedDisk?: SharedDisk;
  /** The group's settings, for a new folder until it has read them itself. */
  readonly firstGroup?: GroupSettings | undefined;
  /** The simulator's folders are small, so the guard counts each of their files this many times. */
  readonly guardWeight?: number;
  /** Overrides the entries in one step of a full scan, for the simulator's small folders. */
  readonly scanStepEntries?: number | undefined;
}
