// The interfaces between the data plane and the rest of the daemon. `Downloads` is for the control server, `DataPlaneEvents` for the session.
// `DataPlanePorts` lists everything that the data plane needs; daemon.ts provides it.

import type { KeyObject } from 'node:crypto';
import type { ControlApi, DownloadRow } from '../../codec/control-api.ts';
import type { Address, FileRef } from '../../codec/ids.ts';
import type { Manifest } from '../../codec/manifest.ts';
import type { PeerCall } from '../../codec/reach.ts';
import type { EventOf, Params, Result } from '../../codec/rpc.ts';
import type { TrackerApi } from '../../codec/tracker-rpc.ts';
import type { PieceFile } from '../disk/piece-file.ts';
import type { BanReason } from '../pieces/types.ts';
import type { ServableShare } from '../store/share-store.ts';
import type { FolderContents, FolderTransfers } from './folder-ports.ts';

export type DownloadRequest = Params<ControlApi, 'download_file'>;
export type DownloadAnswer = Result<ControlApi, 'download_file'>;
export type LocatedFile = Result<TrackerApi, 'locate_file'>;
export type LocatedBatch = Result<TrackerApi, 'locate_batch'>;

export interface DownloadCallOptions {
  /** Aborted when the caller gave up (Ctrl-C): the call ends with CANCELLED, the download goes on. */
  readonly signal: AbortSignal;
  /** Called at once, and then a few times a second. */
  readonly onProgress: (row: DownloadRow) => void;
}

/** Transfer limits in bytes a second; 0 = none. */
export interface TransferLimits {
  readonly up: number;
  readonly down: number;
}

/** The interface for the control server. Everything except the limits concerns the logged-in user. */
export interface Downloads {
  /**
   * download_file: checks, starts, and answers when the file has its final name (at once with `detach`).
   * @throws MtError of many kinds (codec/errors.ts); NO_SEEDERS and DISK_FULL leave the download running in the daemon.
   */
  download(request: DownloadRequest, options: DownloadCallOptions): Promise<DownloadAnswer>;
  /** Every download this daemon remembers, oldest first. */
  list(): DownloadRow[];
  /** Where the parts of a running download came from. @throws MtError NO_SUCH_DOWNLOAD */
  pieces(file: FileRef): Result<ControlApi, 'show_pieces'>;
  /** @throws MtError NO_SUCH_DOWNLOAD; pausing a paused download is no error. */
  pause(file: FileRef): Promise<void>;
  resume(file: FileRef): Promise<void>;
  /** Gives the download up: the `.part` file goes, the trackers are told. A finished one is only taken off the list. */
  cancel(file: FileRef): Promise<void>;
  /** Sets what is not null, for running transfers too; answers what holds now. */
  limits(change: { readonly up: number | null; readonly down: number | null }): TransferLimits;
  /** Content bytes a second now, both ways, over all transfers; and in all since the daemon started. */
  rates(): {
    readonly upload: number;
    readonly download: number;
    readonly bytesUploaded: number;
    readonly bytesDownloaded: number;
  };
  /** For the heartbeat: verified pieces of each running download, in its wire form. */
  partials(): Params<TrackerApi, 'heartbeat'>['downloads'];
}

/** Session events from the control plane. They take effect at once. */
export interface DataPlaneEvents {
  /** Logged in (or resumed): interrupted downloads of this user go on. null: logged out, everything stops and is kept. */
  onSession(userId: string | null): void;
  /** Cut this user (only that daemon, when a fingerprint is given) in this group (everywhere, when null). */
  onRevoked(revoked: { userId: string; fingerprint: string | null; groupId: string | null }): void;
  /**
   * Our tickets of an older epoch are renewed, and those of peers are soon refused.
   * @param isGap the epoch comes from a snapshot, so it is unknown who left meanwhile.
   */
  onEpoch(groupId: string, epoch: number, isGap: boolean): void;
  /** The event stream restarted, so earlier events may have been missed. */
  onGap(): void;
  /** This share (`but` for the content with that manifest hash) or file is no longer to be served: its uploads end now. A download of a removed file pauses, and goes on if the file comes back. */
  onShareStopped(file: FileRef, but?: Uint8Array): void;
  onFileRemoved(file: FileRef): void;
  onGroupLeft(groupId: string): void;
  /** A peer that cannot reach this daemon requests connection reversal. */
  onCalled(call: PeerCall): void;
}

/** Pieces of a shared file that were damaged on this disk, wanted from others. */
export interface FetchRequest {
  readonly file: VersionRef;
  readonly manifest: Manifest;
  readonly manifestHash: Uint8Array;
  readonly pieces: readonly number[];
  /** The sparse file that receives them. Its map is stored beside it. */
  readonly partPath: string;
  readonly mapPath: string;
  readonly signal: AbortSignal;
  /** Only from this user's daemons; null or absent: from all. */
  readonly peer?: string | null;
  /** Reports why the fetch is stalled; null when it is not. */
  readonly onNews: (why: string | null) => void;
}

export interface DataPlane extends Downloads, DataPlaneEvents, FolderTransfers {
  /** Fetches pieces to repair a share (piece-fetch.ts). */
  fetchPieces(request: FetchRequest): Promise<PieceFile>;
  /** Stops listening, ends all transfers and writes what is to be remembered. */
  close(): Promise<void>;
}

/** Names a version of a file. */
export interface VersionRef extends FileRef {
  readonly version?: number;
  /** Names a content, that of a removed file too; `version` says nothing then. */
  readonly manifestHash?: Uint8Array;
}

/** How a downloaded version relates to the file's other versions. */
export interface VersionStanding {
  /** It was asked for by its number, and there was a newer one. */
  readonly isEarlier: boolean;
  /** The file had left the group: its owner or publisher fetched what is left of it. */
  readonly isRemoved: boolean;
  /** When it was found to be the newest, on the clock of performance.now(). What was published from here since is newer. */
  readonly seenAtMs?: number;
}

/** What the data plane needs of the trackers. Calls use the session of the logged-in user; without one: NOT_LOGGED_IN. */
export interface TrackerPort {
  /** Of this and the next two: `version` of the file; absent: the newest. */
  locateFile(file: VersionRef, options?: { signal?: AbortSignal; timeoutMs?: number }): Promise<LocatedFile>;
  locateBatch(
    groupId: string,
    items: readonly { readonly fileName: string; readonly manifestHash: Uint8Array }[],
    options: { signal: AbortSignal },
  ): Promise<LocatedBatch>;
  /** The encoded manifest, not yet checked against its hash. */
  getManifest(file: VersionRef, options?: { signal?: AbortSignal; timeoutMs?: number }): Promise<Uint8Array>;
  /** Whether this content is the listed file's, or was one of its earlier versions. */
  hasVersion(
    file: FileRef,
    content: Pick<Manifest, 'size' | 'sha1'>,
    options?: { signal?: AbortSignal; timeoutMs?: number },
  ): Promise<boolean>;
  beginDownload(
    file: FileRef,
    manifestHash: Uint8Array,
    options?: { signal?: AbortSignal; timeoutMs?: number },
  ): Promise<void>;
  /** Takes back `beginDownload`, at once and not through the outbox: delivered late, it could end a complete copy. */
  dropCopy(file: FileRef, manifestHash: Uint8Array, options: { timeoutMs: number }): Promise<void>;
  /** Whether these holders of tickets are still logged in on their daemons and members of their groups; in their order. */
  checkHolders(
    holders: readonly { readonly userId: string; readonly fingerprint: string; readonly groupId: string }[],
    options: { signal: AbortSignal; timeoutMs: number },
  ): Promise<readonly ('valid' | 'logged_out' | 'left')[]>;
  /**
   * Asks an unreachable peer to dial this daemon. It will identify itself with `call`.
   * @returns where the sharer's tracker sees it, and `from`, the local end to punch from until `signal` aborts (absent: `localEnd`).
   */
  callPeer(
    file: VersionRef,
    peer: { readonly fingerprint: string; readonly ticket: Uint8Array; readonly call: string },
    options: { signal: AbortSignal; timeoutMs: number },
  ): Promise<Result<TrackerApi, 'call_peer'> & { readonly from?: Address }>;
  /** This side's end of the link to a tracker; null: there is none. */
  localEnd(): Address | null;
  /** Tells the trackers that a source was banned; in the background, and once. */
  reportPeer(file: FileRef, peer: { userId: string; fingerprint: string }, reason: BanReason): void;
  /**
   * Watches until `signal` aborts, over failovers: after each reconnect an event with `reset` comes first. When the trackers say
   * that there is no such file (any more), an event with `removed`.
   */
  watchFile(file: VersionRef, onEvent: (event: WatchFileEvent) => void, signal: AbortSignal): void;
  /** Whether a tracker answers now; what is wrong when not. */
  linkError(): { readonly code: string; readonly message: string } | null;
}
export type WatchFileEvent = EventOf<TrackerApi, 'watch_file'>;

/** What the data plane needs of the share registry. */
export interface SharePort {
  /** @param manifestHash of the version that is meant; absent: the one that is shared under that name. */
  find(file: FileRef, manifestHash?: Uint8Array): ServableShare | null;
  /** The last share under this name, even if its file has changed. It may still serve as a basis. */
  copyOf(file: FileRef): ServableShare | null;
  /** Names in this group under which that content is here already, or was. */
  namesOf(groupId: string, manifestHash: Uint8Array): readonly string[];
  /** Versions that were recorded at this path. The file there may be one of them, or none. */
  copiesAt(file: FileRef, path: string): readonly ServableShare[];
  /** The group's newest version, when what is shared from here is an earlier one; else null. */
  newerVersion(file: FileRef): number | null;
  /** The file behind a share is gone or another one now: it is no longer served, and shown so. */
  reportChanged(file: FileRef, state: 'missing' | 'changed', manifestHash?: Uint8Array): void;
  /** Prepares the tracker state that finishing a download will need. */
  prepare(): void;
  /**
   * A finished download becomes a share: remembered first, then recorded with the trackers (by the outbox when they have no quorum).
   * What else is shared under that name stays beside an earlier version; a removed file is no share, but its copy can be brought back.
   * @returns null, or a warning when the trackers do not know of it yet.
   */
  addDownloaded(share: ServableShare, standing?: VersionStanding): Promise<string | null>;
  /** Tells the trackers that a download of this content was given up (by the outbox). */
  giveUp(file: FileRef, manifestHash: Uint8Array): void;
}

/** Who this daemon is and whom it trusts, at this moment. */
export interface IdentityPort {
  readonly keyPem: string;
  readonly certPem: string;
  readonly fingerprint: string;
  /** null: nobody is logged in, and every ticket is refused. */
  userId(): string | null;
  /** Public keys of the cluster that tickets may be signed with; empty: no tracker was met yet. */
  clusterKeys(): readonly KeyObject[];
  /** Unix ms by the trackers' clock: what tickets are checked by. */
  nowMs(): number;
  /** The newest epoch known of a group, or null when it is not known (offline): tickets live on until they expire. */
  groupEpoch(groupId: string): number | null;
}

export interface DataPlanePorts {
  readonly trackers: TrackerPort;
  readonly shares: SharePort;
  readonly folders: FolderContents;
  readonly identity: IdentityPort;
}
