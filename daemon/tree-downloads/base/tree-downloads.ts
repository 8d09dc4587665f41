// The running downloads of trees. It gives each directory to one run at a time, and is the holder of the contents that
// those runs offer. It confirms no copy, because an offer ends with its run.

import { MtError } from '../../../codec/errors.ts';
import { isNameWithin } from '../../../codec/group-path.ts';
import type { FileRef } from '../../../codec/ids.ts';
import { orNull } from '../../../codec/or-null.ts';
import type { DirectoryHandle } from '../../base/system/directory-handle.ts';
import { hexOf } from '../../base/system/hex.ts';
import type { DestinationTable } from '../../storage/database/destination-table.ts';
import type { ContentKey, CopyPurpose, Holder, LocalCopy } from '../../storage/local-content/holder.ts';
import { DirectoryLock } from './directory-lock.ts';
import type { Candidate, HashedCopy } from './inspect.ts';
import type { TreeProgress } from './tree-progress.ts';

/** A run's contents by hash. Those in `own` are in the user's directory, and no peer gets them. */
export type Offers = Readonly<Record<CopyPurpose, Map<string, Offer>>>;
/** A function defers the stat to a peer's request, and throws if the file is gone. */
type Offer = HashedCopy | (() => HashedCopy);

/** What a run gets once the daemon's earlier runs in its directory have ended. */
export interface Turn {
  readonly offers: Offers;
  /** Waits for other daemons' runs too. */
  lock(): Promise<DirectoryLock>;
}

interface Request {
  readonly groupId: string;
  readonly directory: DirectoryHandle;
  readonly progress: TreeProgress;
  readonly signal: AbortSignal;
}

interface Deps {
  readonly records: DestinationTable;
  readonly daemonId: string;
  /** Returns who is logged in. */
  userId(): string | null;
}

interface Run {
  readonly groupId: string;
  readonly userId: string | null;
  readonly offers: Offers;
  readonly ended: Promise<void>;
}

export class TreeDownloads implements Holder {
  readonly records: DestinationTable;
  readonly #daemonId: string;
  readonly #userId: () => string | null;
  /** By directory. */
  readonly #runs = new Map<string, Run>();
  /** The running commands for subdirectories and bundles, with the function that cancels each and waits for its end. */
  readonly #commands = new Map<FileRef, () => Promise<unknown>>();
  /** By directory, where its latest run sets contents aside. Its downloads may outlive that run. */
  readonly asides = new Map<string, { keepLastCopy(path: string, source: string, copy: Candidate): string }>();
  #sweep: Promise<void> | null = null;

  constructor({ records, daemonId, userId }: Deps) {
    this.records = records;
    this.#daemonId = daemonId;
    this.#userId = userId;
  }

  /** Drops old records in the background. A disk may hang, and the next sweep repeats a failed one. */
  sweepRecords(): void {
    this.#sweep ??= this.records
      .sweep(Date.now())
      .catch(() => {})
      .finally(() => {
        this.#sweep = null;
      });
  }

  /** Runs `work` after the earlier runs in this directory have ended. */
  async run<T>(request: Request, work: (turn: Turn) => Promise<T>): Promise<T> {
    const { groupId, signal, progress } = request;
    const directory = request.directory.path;
    this.sweepRecords();
    while (this.#runs.has(directory)) await this.#runs.get(directory)!.ended;
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    const offers: Offers = { own: new Map(), peer: new Map() };
    this.#runs.set(directory, { groupId, userId: this.#userId(), offers, ended });
    try {
      signal.throwIfAborted();
      const onWait = (reason: string): void => {
        progress.waitsFor = reason;
      };
      const lock = async (): Promise<DirectoryLock> => {
        const held = await DirectoryLock.acquire(request.directory, { daemonId: this.#daemonId, signal, onWait });
        progress.waitsFor = null;
        return held;
      };
      return await work({ offers, lock });
    } finally {
      this.#runs.delete(directory);
      resolve();
    }
  }

  /** Runs the command for a subdirectory or a bundle, which `cancel` can end. */
  async cancellable<T>(directory: FileRef, signal: AbortSignal, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const cancelled = new AbortController();
    const result = work(AbortSignal.any([signal, cancelled.signal]));
    this.#commands.set(directory, () => {
      cancelled.abort(new MtError('CANCELLED', 'The download was cancelled'));
      return result.catch(() => {});
    });
    try {
      return await result;
    } catch (error) {
      throw cancelled.signal.reason ?? error;
    } finally {
      this.#commands.delete(directory);
    }
  }

  /** Ends the commands for this subdirectory and those below it. @returns whether there was one. */
  async cancel(directory: FileRef): Promise<boolean> {
    const meant = this.commandsIn(directory);
    await Promise.all(meant.map((command) => this.#commands.get(command)!()));
    return meant.length > 0;
  }

  /** Returns the running commands for this subdirectory and those below it. */
  commandsIn({ groupId, fileName }: FileRef): FileRef[] {
    return [...this.#commands.keys()].filter(
      (other) => other.groupId === groupId && isNameWithin(other.fileName, fileName),
    );
  }

  *find(content: ContentKey, purpose: CopyPurpose): Generator<LocalCopy> {
    for (const { groupId, userId, offers } of this.#runs.values()) {
      if (groupId !== content.groupId || userId !== this.#userId()) continue;
      const hash = hexOf(content.manifestHash);
      const offer = offers[purpose].get(hash);
      const place = typeof offer === 'function' ? orNull(offer) : offer;
      if (!place) continue;
      yield { ...place, within: null, manifest: () => place.manifest, report: () => offers[purpose].delete(hash) };
    }
  }
}
