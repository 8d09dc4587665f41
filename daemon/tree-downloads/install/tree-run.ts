// The state of one download of a tree, as its steps receive it.

import type { PlannedStep } from '../../../codec/control/download-fields.ts';
import type { TreeProgressEvent } from '../../../codec/control/tree-progress.ts';
import type { FileRef } from '../../../codec/ids.ts';
import type { DirectoryHandle } from '../../base/system/directory-handle.ts';
import type { NewModes } from '../../storage/disk/permissions.ts';
import type { DirectoryLock } from '../base/directory-lock.ts';
import type { HashedCopy } from '../base/inspect.ts';
import type { DownloadPorts } from '../base/ports.ts';
import type { Found } from '../base/scan-tree.ts';
import type { Offers } from '../base/tree-downloads.ts';
import type { TreeProgress } from '../base/tree-progress.ts';
import type { SubtreeEntry } from '../base/write-subtree.ts';
import type { Plan, Signature } from '../core/download-plan.ts';
import type { Destination } from '../plan/destination.ts';
import type { EvictionGate } from './eviction-gate.ts';
import type { Installer } from './installer.ts';
import type { LeftoverReport } from './leftovers.ts';
import type { SetAside } from './set-aside.ts';

/** What a command asks for. Each kind of tree extends it. */
export interface TreeCall extends DownloadPorts {
  readonly request: {
    readonly force: boolean;
    readonly umask?: number | undefined;
    readonly delete?: boolean | undefined;
    readonly detach?: boolean | undefined;
    readonly dry_run?: boolean | undefined;
  };
  readonly directory: DirectoryHandle;
  /** The tree's path in the group; '' for a snapshot. */
  readonly source: string;
  /** The name of the staging directory in `directory`. */
  readonly staging: string;
  readonly size: number;
  /** Restricts the sources to this user's daemons. */
  readonly peer: string | null;
  onProgress(event: TreeProgressEvent): void;
  /** Reports whether the user wants what was fetched to be deleted. */
  isCancelled?(): boolean;
}

/** A call that has its turn in the directory. */
export type TreeRun<C extends TreeCall = TreeCall> = C & {
  readonly destination: Destination;
  readonly aside: SetAside;
  readonly progress: TreeProgress;
  readonly offers: Offers;
  /** The contents of which the trackers may list this daemon as a partial source. The run's end retracts them. */
  readonly announced: { file: FileRef; manifestHash: Uint8Array }[];
  /** null until the run may write, and so throughout a dry run. */
  readonly lock: DirectoryLock | null;
};

/** The result of the step `plan`. */
export interface Planned<T extends SubtreeEntry = SubtreeEntry> {
  /** The entries that may be written, parents first. */
  readonly entries: readonly T[];
  readonly wanted: ReadonlyMap<string, Signature>;
  readonly plan: Plan<Found>;
  /** The bundle that the directory equals now, and will not equal afterwards. */
  readonly oldBundle?: HashedCopy | null;
  warning: string | null;
}

/** A run that carries out its plan. */
export type PlannedRun<C extends TreeCall = TreeCall, P extends Planned = Planned> = TreeRun<C> &
  P & {
    readonly missing: readonly P['entries'][number][];
    readonly isRespelled: boolean;
    readonly lock: DirectoryLock;
    readonly gate: EvictionGate;
    readonly installer: Installer;
    readonly modes: NewModes;
  };

/** The result of the step `report`, as fields of the response. */
export type Outcome = LeftoverReport['fields'] & {
  up_to_date: boolean;
  warning: string | null;
  last_copies_replaced?: number;
  steps?: PlannedStep[];
};
