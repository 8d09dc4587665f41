// The interfaces between the data plane and the rest of the daemon. `Downloads` is for the control server,
// `DataPlaneEvents` for the session. `DataPlanePorts` lists everything that the data plane needs; daemon.ts provides
// it.

import type { KeyObject } from 'node:crypto';
import type { Duplex } from 'node:stream';
import type { InferOutput } from 'valibot';
import type { TlsIdentity } from '../../../codec/auth/identity.ts';
import type { Manifest } from '../../../codec/content/manifest.ts';
import type { ControlApi, ControlResult, DownloadProgress, DownloadRow } from '../../../codec/control/control-api.ts';
import type { Address, FileRef } from '../../../codec/ids.ts';
import type { LimitScope } from '../../../codec/limits.ts';
import type { PeerCall } from '../../../codec/tracker/reach.ts';
import type { TrackerApi } from '../../../codec/tracker/tracker-rpc.ts';
import type { EventOf, Params, Result } from '../../../codec/wire/rpc.ts';
import type { BanReason } from '../../pieces/types.ts';
import type { DownloadRecord, Placement } from '../../storage/database/download-table.ts';
import type { LocalVersion, ServableShare } from '../../storage/database/share-table.ts';
import type { HashedManifest } from '../../storage/disk/hash-bytes.ts';
import type { PieceFile, PieceFileContent } from '../../storage/disk/piece-file.ts';
import type { Sha1StateCache } from '../../storage/disk/sha1-state-cache.ts';
import type { LocalCopies } from '../../storage/local-content/copies.ts';
import type { HashedFile } from '../../storage/local-content/holder.ts';
import type { FolderTransfers, NamedFolderFiles, ProofTransfers, TransferMeters, Transports } from './folder-ports.ts';
import type { MonitoredTracker } from './line-monitor.ts';
import type { SourceTally } from './source-tally.ts';

export type DownloadRequest = InferOutput<ControlApi['download_file']['params']>;
export type DownloadResult = ControlResult<'download_file'>;
/** A file's metadata, its sources and a ticket, as the trackers return them. */
export type LocatedFile = Result<TrackerApi, 'locate_file'>;
/** The sources of many small files and one ticket for them, as the trackers return them. */
export type LocatedBatch = Result<TrackerApi, 'locate_batch'>;

/** What a download may replace; or the function that answers in its place; or null for its own rules. */
export type DestinationVerdict = Placement | (() => Promise<DownloadResult>) | null;

/** What a download knows of its version before its destination is examined. */
export interface WantedVersion {
  /** It is shared from here already, and the request does not ask for another copy. */
  readonly isDuplicate: boolean;
  readonly standing: VersionStatus;
}

export interface DownloadCallOptions {
  /** Aborted when the caller cancels (Ctrl-C). The call ends with CANCELLED, but the download continues. */
  readonly signal: AbortSignal;
  /** Called at once, and then a few times a second. */
  readonly onProgress: (row: DownloadProgress) => void;
  /** Given by a caller that has examined the destination itself. */
  readonly placement?: Placement;
  /** Called before a download begins, unless its destination is this daemon's own copy to replace. */
  readonly examine?: (wanted: WantedVersion) => Promise<DestinationVerdict>;
  /** The download is one of many that a command starts. */
  readonly isBulk?: boolean;
  /** Counts what arrives while the call waits. */
  readonly tally?: SourceTally;
}

/** Transfer limits in bytes a second; 0 = none. */
export interface TransferLimits {
  readonly up: number;
  readonly down: number;
  /** Default: all. */
  readonly scope?: LimitScope;
  /** Without an upload limit, uploads over the internet yield to other traffic. Default: true. */
  readonly yield?: boolean;
}

/** A value that is null or absent stays unchanged. */
export interface LimitChange extends Omit<TransferLimits, 'up' | 'down'> {
  readonly up: number | null;
  readonly down: number | null;
}

/** The interface for the control server. Everything except the limits concerns the logged-in user. */
export interface Downloads {
  /**
   * Implements download_file. Resolves when the file has its final name, or at once with `detach`.
   * @throws MtError of many kinds (codec/errors.ts). After NO_SEEDERS and DISK_FULL the download continues in the
   * daemon.
   */
  download(request: DownloadRequest, options: DownloadCallOptions): Promise<DownloadResult>;
  /** Lists these durable files as finished downloads. */
  listAsComplete(files: readonly LocalVersion[]): Promise<void>;
  /** Lists every download that this daemon remembers, oldest first. */
  list(): DownloadRow[];
  /** Returns which pieces of a running download are present, and who sent them. @throws MtError NO_SUCH_DOWNLOAD */
  pieces(file: FileRef): ControlResult<'show_pieces'>;
  /** Pauses a download. Idempotent. @throws MtError NO_SUCH_DOWNLOAD */
  pause(file: FileRef): Promise<void>;
  resume(file: FileRef): Promise<void>;
  /** Deletes the `.part` file and notifies the trackers. A finished download is only removed from the list. */
  cancel(file: FileRef): Promise<void>;
  /** Applies the values that are not null, also to running transfers. Returns the resulting limits. */
  limits(change: LimitChange): TransferLimits;
  /**
   * Returns the current content rates over all transfers in bytes per second, and the totals since the daemon started.
   * Compressed content counts with its size on the wire.
   */
  rates(): {
    readonly upload: number;
    readonly download: number;
    readonly bytesUploaded: number;
    readonly bytesDownloaded: number;
    /** The rate to which uploads over the internet are slowed for other traffic; null while they are not. */
    readonly yieldRate: number | null;
  };
  /** Returns the verified pieces of each running download, in the heartbeat's wire form. */
  partials(): Params<TrackerApi, 'heartbeat'>['downloads'];
}

/** Session events from the control plane. They take effect at once. */
export interface DataPlaneEvents {
  /**
   * Resumes this user's interrupted downloads after a login or resume. null (logout) stops everything and deletes
   * nothing.
   */
  onSession(userId: string | null): void;
  /** Disconnects this user: only one daemon if a fingerprint is given, and in all groups if `groupId` is null. */
  onRevoked(revoked: { userId: string; fingerprint: string | null; groupId: string | null }): void;
  /**
   * Called when a group's epoch changes. Our older tickets are renewed, and those of peers are soon refused.
   * @param isGap the epoch comes from a snapshot, so it is unknown who left meanwhile.
   */
  onEpoch(groupId: string, epoch: number, isGap: boolean): void;
  /** Called when the event stream restarts, so that earlier events may have been missed. */
  onGap(): void;
  /**
   * Ends the uploads of this share or file, except those of the content whose manifest hash is `but`. A download of a
   * removed file pauses, and continues if the file is restored.
   */
  onShareStopped(file: FileRef, but?: Uint8Array): void;
  onFileRemoved(file: FileRef): void;
  onGroupLeft(groupId: string): void;
  /** Called when contents of a group were purged. */
  onPurged(groupId: string): void;
  /** Called when a peer that cannot reach this daemon requests connection reversal. */
  onReversalRequest(call: PeerCall): void;
}

/** A request to fetch the corrupt pieces of a share from other peers. */
export interface FetchRequest extends PieceFileContent {
  readonly file: VersionRef;
  readonly pieces: readonly number[];
  /** The sparse file that receives them. Its map is stored beside it. */
  readonly partPath: string;
  readonly mapPath: string;
  readonly signal: AbortSignal;
  /** Restricts the sources to this user's daemons; null or absent allows all. */
  readonly peer?: string | null;
  /** Reports why the fetch is stalled; null when it is not. */
  readonly onStall: (why: string | null) => void;
  readonly tally?: SourceTally;
}

/** The part of a daemon that transfers content to and from peers. */
export interface DataPlane
  extends Downloads,
    DataPlaneEvents,
    FolderTransfers,
    Transports,
    ProofTransfers,
    Pick<TransferMeters, 'runningFetches'> {
  /** Fetches pieces to repair a share (piece-fetch.ts). */
  fetchPieces(request: FetchRequest): Promise<PieceFile>;
  /** Stops listening, ends all transfers and persists their state. */
  close(): Promise<void>;
}

/** Names a version of a file. */
export interface VersionRef extends FileRef {
  readonly version?: number;
  /** Identifies a content, even that of a removed file. It overrides `version`. */
  readonly manifestHash?: Uint8Array;
}

/** How a downloaded version relates to the file's other versions. */
export interface VersionStatus {
  /** The version was requested by number while a newer one existed. */
  readonly isEarlier: boolean;
  /** The file had been removed, and its owner or publisher fetched a remaining version. */
  readonly isRemoved: boolean;
  /** When it was seen to be the newest, by performance.now(). Anything published from here since is newer. */
  readonly seenAtMs?: number;
}

type CallOptions = { signal?: AbortSignal; timeoutMs?: number | undefined };

/**
 * What the data plane needs of the trackers. Calls use the session of the logged-in user; without one: NOT_LOGGED_IN.
 */
export interface TrackerPort {
  /** Returns a file's seeders and a ticket, for `file.version` or else the newest version. */
  locateFile(file: VersionRef, options?: CallOptions): Promise<LocatedFile>;
  locateBatch(
    groupId: string,
    items: readonly { readonly fileName: string; readonly manifestHash: Uint8Array }[],
    options: { signal: AbortSignal; timeoutMs?: number },
  ): Promise<LocatedBatch>;
  /** Reports a fetch, and returns the sources to prefer; null without a tracker. A link's visitor lacks it. */
  noteFetch?(
    params: Omit<Params<TrackerApi, 'note_fetch'>, 'session'>,
    options: { signal: AbortSignal; timeoutMs: number },
  ): Promise<Result<TrackerApi, 'note_fetch'> | null>;
  /** Returns the encoded manifest, not yet checked against its hash. Selects the version as `locateFile` does. */
  getManifest(file: VersionRef, options?: CallOptions): Promise<Uint8Array>;
  /** Reports whether this content is the listed file's, or was one of its earlier versions. */
  hasVersion(file: FileRef, content: Pick<Manifest, 'size' | 'sha1'>, options?: CallOptions): Promise<boolean>;
  beginDownload(file: FileRef, manifestHash: Uint8Array, options?: CallOptions): Promise<void>;
  /**
   * Undoes `beginDownload`. It bypasses the outbox, because a late delivery could remove the record of a complete copy.
   */
  dropCopy(file: FileRef, manifestHash: Uint8Array, options: { timeoutMs: number }): Promise<void>;
  /**
   * Reports for each ticket bearer, in order, whether it is still logged in on that daemon and a member of the group.
   */
  checkBearers(
    bearers: readonly { readonly userId: string; readonly fingerprint: string; readonly groupId: string }[],
    options: { signal: AbortSignal; timeoutMs: number },
  ): Promise<readonly ('valid' | 'logged_out' | 'left')[]>;
  /**
   * Requests that an unreachable peer dial this daemon. The peer will identify itself with `call`.
   * @returns the peer's address as its tracker sees it, and `from`, the local end to punch from until `signal` aborts
   * (absent: `localEnd`).
   */
  callPeer(
    file: VersionRef,
    peer: { readonly fingerprint: string; readonly ticket: Uint8Array; readonly call: string },
    options: { signal: AbortSignal; timeoutMs: number },
  ): Promise<Result<TrackerApi, 'call_peer'> & { readonly from?: Address }>;
  /** Returns the local address of the tracker connection, or null without a direct connection. */
  localEnd(): Address | null;
  /** Returns the current tracker, if it may be pinged. A link's visitor lacks it. */
  pingable?(): (MonitoredTracker & { readonly localAddress: string; readonly remoteAddress: string }) | null;
  /** Opens a stream to the port of the tracker with this number, before TLS. @throws if it cannot be reached. */
  connectTo(tracker: number, signal: AbortSignal): Promise<Duplex>;
  /** Reports a banned source to the trackers, once and in the background. */
  reportPeer(file: FileRef, peer: { userId: string; fingerprint: string }, reason: BanReason): void;
  /**
   * Watches a file's seeders until `signal` aborts, across failovers. The first event after each reconnect has `reset`.
   * If the trackers do not know the file, an event has `removed`.
   */
  watchFile(file: VersionRef, onEvent: (event: WatchFileEvent) => void, signal: AbortSignal): void;
  /** Returns null while a tracker is reachable, otherwise the error. */
  connectionError(): { readonly code: string; readonly message: string } | null;
}
export type WatchFileEvent = EventOf<TrackerApi, 'watch_file'>;

/** What downloads need of the share registry: its shares by name. */
export interface SharePort {
  /**
   * Returns a servable share.
   * @param manifestHash selects a version. The default is the version shared under that name.
   */
  find(file: FileRef, manifestHash?: Uint8Array): ServableShare | null;
  /** Returns the last share under this name, even if its file has changed. It may still serve as a basis. */
  copyOf(file: FileRef): ServableShare | null;
  /** Returns the versions that were recorded at this path. The file there may be one of them, or none. */
  copiesAt(file: FileRef, path: string): readonly ServableShare[];
  /** Returns the group's newest version if this daemon shares an earlier version, otherwise null. */
  newerVersion(file: FileRef): number | null;
  /** Marks a share as missing or changed, and stops serving it. */
  reportChanged(file: FileRef, state: 'missing' | 'changed', manifestHash?: Uint8Array): void;
  /**
   * Turns a finished download into a share: stored first, then reported to the trackers (later, if they
   * have no quorum). An earlier version does not displace the share of that name. A removed file becomes no share, but
   * can be restored from this copy.
   * @param isAwaited false: it does not wait for the report, which shares a log entry with the others of that second.
   * @returns null, or a warning if the trackers do not know of it yet.
   */
  addDownloaded(share: ServableShare, standing?: VersionStatus, isAwaited?: boolean): Promise<string | null>;
  /** Reports whether a share, an earlier copy or a folder has this content, even if its disk is unmounted. */
  isSharedAgain(content: { file: FileRef; manifestHash: Uint8Array }): boolean;
  /** Notifies the trackers, through the outbox, that a download of this content was cancelled. */
  reportCancelled(file: FileRef, manifestHash: Uint8Array): void;
}

/** This daemon's current identity and trusted keys. */
export interface IdentityPort extends TlsIdentity {
  /** Returns the logged-in user. With null, every ticket is refused. */
  userId(): string | null;
  /** Returns the cluster's public keys, which verify tickets. Empty before the first contact with a tracker. */
  clusterKeys(): readonly KeyObject[];
  /** Returns Unix ms by the trackers' clock, against which tickets are checked. */
  nowMs(): number;
  /** Returns a group's latest known epoch. With null (offline), tickets stay valid until they expire. */
  groupEpoch(groupId: string): number | null;
}

/** What serving and fetching need. */
export interface PeerPorts {
  readonly trackers: TrackerPort;
  readonly copies: LocalCopies;
  /** Absent in a gateway. */
  readonly sha1States?: Sha1StateCache;
  readonly identity: IdentityPort;
}

/** The file or bundle at a download's destination. This daemon confirms no copy of it until this is disposed of. */
export interface ReplacedFile extends Disposable {
  /** Reports whether the group does not need its content, or another daemon has just confirmed a copy. */
  mayDestroy(): Promise<boolean>;
  /** Moves it to where no folder publishes it. @returns its new path. */
  setAside(): Promise<string>;
}

/** Everything that the data plane needs from the rest of the daemon. */
export interface DataPlanePorts extends PeerPorts {
  readonly shares: SharePort;
  readonly folders: NamedFolderFiles;
  /** Hashes a file or bundle; null for anything else. Only downloads with a `placement` need it. */
  hashCopy?(path: string, expectedHashes: readonly string[]): Promise<(HashedFile & HashedManifest) | null>;
  /** Takes a content that a download is about to replace through the gate for deletions. */
  guardReplaced?(record: DownloadRecord, old: HashedFile & { readonly hash: string }): ReplacedFile;
}
