// The interfaces between synced folders and the data plane. A folder requests and serves content; the data plane never
// changes a folder's files or rows, and registers no share for them.

import type { DownloadRow } from '../../../codec/control/control-api.ts';
import type { MtError } from '../../../codec/errors.ts';
import type { FileRef } from '../../../codec/ids.ts';
import type { TrackerApi } from '../../../codec/tracker/tracker-rpc.ts';
import type { Result } from '../../../codec/wire/rpc.ts';
import type { FileAttributes } from '../../base/system/attributes.ts';
import type { Activity } from '../../queue/activity.ts';
import type { FetchQueue, Want } from '../../queue/queue.ts';
import type { ServableShare } from '../../storage/database/share-table.ts';
import type { CopyClaim } from '../../storage/local-content/holder.ts';
import type { SourceTally } from './source-tally.ts';

/** One version of a group's file. */
export interface WantedContent {
  readonly fileName: string;
  /** Manifest hash, in hex. */
  readonly hash: string;
  readonly sizeBytes: number;
  /** The manifest hash of a similar content on this computer, for a delta transfer. */
  readonly basis: string | null;
  /** Counts who sends it. */
  readonly tally?: SourceTally | undefined;
}

/** The manifest and attributes that come with a folder's download. */
export interface FetchedContent {
  /** Encoded, and checked against the wanted hash. From a batch, it is a view of Node's buffer pool. */
  readonly manifest: Uint8Array;
  /** As the source reported them. Used only for versions whose entry has none. */
  readonly attributes: FileAttributes | null;
}

/** What every transfer is given. */
interface TransferRequest {
  readonly groupId: string;
  /** Restricts the sources to this user's daemons. */
  readonly peer?: string | null;
  /** Called with the bytes that came from peers since the last call. */
  readonly onFetched?: (bytes: number) => void;
  /** Reports to the queue whether the fetch needs its slot. */
  readonly onActivity?: (activity: Activity) => void;
  /** Aborting stops the transfer. A staged one keeps its verified pieces. */
  readonly signal: AbortSignal;
}

/** A folder's request to fetch many small files into memory. */
export interface BatchRequest extends TransferRequest {
  /** At most BATCH_ITEMS_MAX files of 1 to SMALL_FILE_BYTES_MAX bytes, each content once. */
  readonly items: readonly WantedContent[];
  /** The root of the requesting folder, and the hashes that it has just failed to find among its own files. */
  readonly searched?: { readonly root: string; readonly absent: ReadonlySet<string> } | undefined;
  /**
   * Receives each verified file. `bytes` is valid only during the call. If it throws, the batch ends with that error.
   */
  readonly onContent: (index: number, bytes: Uint8Array, content: FetchedContent) => void;
}

/** A folder's request for a resumable download of one content into its staging area. */
export type StagingRequest = TransferRequest & WantedContent & Staging;

/** The place of a large content or a bundle. */
export interface Staging {
  /** Absolute, in the folder's staging area. The same request after an abort or a restart resumes the transfer. */
  readonly destination: string;
  /**
   * The destinations of unfinished transfers of the file's earlier versions, which are not running. The first that
   * exists is continued.
   */
  readonly predecessors?: readonly string[];
  /**
   * Called with the additional disk space that the transfer needs, before it writes anything. Throwing stops the
   * transfer.
   */
  readonly claimSpace?: (bytes: number) => void;
  /** Even a short download is announced as a partial source, because the caller goes on serving the content. */
  readonly announcesAtOnce?: boolean;
  /** Called with the total of verified bytes. */
  readonly onProgress?: (bytesVerified: number) => void;
}

/** The metadata of a verified download in a folder's staging area. */
export interface StagedContent extends FetchedContent {
  /** The tree index, if the content is a directory. */
  readonly tree: Uint8Array | null;
}

/** A content in the fetch service. The object identifies it there. */
export interface Wanted extends WantedContent {
  readonly isBundle: boolean;
}

/** Stages a caller's contents. Small files need `write`, and all others `stage`. */
export interface Receiver<T> {
  /** Offers what the caller may have of a batch's contents. The service verifies it. */
  reuse?(hashes: string[], offer: (hash: string, bytes: Uint8Array) => void): Promise<BatchRequest['searched']>;
  /** Stores a verified file. `bytes` is valid only during the call. */
  write?(content: T, bytes: Uint8Array, fetched: FetchedContent): void;
  stage?(content: T, fetch: (staging: Staging) => Promise<StagedContent>): Promise<void>;
  /** Called after each job, within its turn. `failure` is what ended the whole job early, if anything did. */
  finish(contents: readonly T[], outcome: { errors: ReadonlyMap<T, MtError>; failure: unknown }): Promise<void>;
}

/** How to fetch some contents. Orders with the same lane and receiver share batches. */
export interface Order<T>
  extends Pick<Want, 'priority' | 'lane' | 'pace'>,
    Pick<Wanted, 'tally'>,
    Pick<TransferRequest, 'groupId' | 'peer' | 'onFetched'> {
  readonly receiver: Receiver<T>;
  readonly signal?: AbortSignal;
  /** Called when a job stops waiting. */
  readonly onStart?: () => void;
}

/** The fetch service, through which folders, keepers, trees and downloads wait for content. */
export interface Fetches {
  readonly queue: FetchQueue;
  /** For work that only queries the trackers, so that it waits for no transfer. */
  readonly queries: FetchQueue;
  /**
   * Resolves when each content was finished or cancelled.
   * @throws what `finish` threw, or MtError CANCELLED when aborted. Either cancels the other contents.
   */
  request<T extends Wanted>(contents: readonly T[], order: Order<T>): Promise<void>;
  isWaiting(content: Wanted): boolean;
  /** Withdraws a content. If its job has started, it still gets `finish`, and that job stops unless others need it. */
  cancel(content: Wanted): void;
}

/** The two ways in which the service transfers content. */
export interface Transports {
  /**
   * Fetches many small files, from copies on this computer if possible.
   * @returns the error of each item that did not arrive, by index.
   * @throws MtError if the trackers cannot be queried.
   */
  fetchBatch(request: BatchRequest): Promise<ReadonlyMap<number, MtError>>;
  /**
   * Fetches one content, and resolves when it is verified and durable at `destination`.
   * @throws MtError NO_SEEDERS, DISK_FULL, CANCELLED, INTEGRITY …
   */
  fetchToStaging(request: StagingRequest): Promise<StagedContent>;
}

/** The interface through which a folder has the data plane download content. */
export interface FolderTransfers {
  readonly fetches: Fetches;
  /** Deletes the unfinished transfers into a staging area, except those to `wanted` destinations. */
  discardStaging(directory: string, wanted: ReadonlySet<string>): Promise<void>;
}

/** A download into a staging area, or a batch under the name of its first file. A batch counts at most one peer. */
export type RunningFetch = Pick<DownloadRow, 'group_id' | 'file_name' | 'bytes_done' | 'peers'>;

/** The interface through which a folder's status reads the progress of transfers. */
export interface TransferMeters {
  runningFetches(groupId: string): RunningFetch[];
  /** Returns the whole daemon's current rates, in bytes per second. */
  rates(): { readonly upload: number; readonly download: number };
}

/** Another daemon that the trackers list for a content. */
export type RemoteHolder = Result<TrackerApi, 'locate_holders'>['holders'][number];

/** The interface through which a folder has peers confirm their copies before an eviction. */
export interface ProofTransfers {
  /**
   * Requests that another daemon confirm its copies. Never fails: an unreachable daemon confirms nothing.
   */
  requestProof(
    groupId: string,
    holder: RemoteHolder,
    copies: readonly CopyClaim[],
    signal: AbortSignal,
  ): Promise<readonly boolean[]>;
}

/** The files of the logged-in user's folders by name, for downloads. */
export interface NamedFolderFiles {
  /**
   * Returns the versions that folders have under this name, the best first. `all` includes files that have changed
   * since.
   */
  copiesOf(file: FileRef, which: 'intact' | 'all'): ServableShare[];
  /** Reports whether a folder that receives files has bytes at this absolute path that its group does not have. */
  isUnpublished(path: string): boolean;
}
