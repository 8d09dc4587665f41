// The interface of everything on this computer that stores a group's content: the share registry, the folders with
// their archives, a gateway's spool, and a store's bucket.
import type { FileAttributes } from '../../base/system/attributes.ts';
import type { FileIdentity } from '../../base/system/file-identity.ts';
import type { ServedFile } from '../disk/piece-file.ts';

/** Who gets the bytes: this daemon's user, or another daemon. */
export type CopyPurpose = 'own' | 'peer';

/** The group and hash of a content to look up on this computer, with hints for the search. */
export interface ContentKey {
  readonly groupId: string;
  readonly manifestHash: Uint8Array;
  /** A single share of this name comes first, because peers take its mode and modification time. */
  readonly fileName?: string;
  /** The root of a folder that is known to lack the content. */
  readonly absentFrom?: string | undefined;
}

/** A file or directory on this disk, as it was when it was hashed. */
export interface HashedFile extends FileIdentity {
  /** Absolute. */
  readonly path: string;
  /** A directory's index (disk/tree/tree-index.ts). */
  readonly tree?: Uint8Array | null;
  /** The name of a single share. */
  readonly fileName?: string;
}

/** A file or directory on this computer that had a given content when it was last seen. */
export interface LocalCopy extends HashedFile {
  /**
   * `path` as a root without symlinks, and the names below it with `/` between them. null if `path` may have symlinks.
   */
  readonly within: { readonly root: string; readonly relative: string } | null;
  /** A bitfield of the pieces that a scrub found corrupt. */
  readonly corrupt?: Uint8Array | null;
  /** Loads the encoded manifest. This is done on demand, since a batch needs none. */
  manifest(): Uint8Array | null;
  /** Notifies the holder that the disk no longer has what this record describes. */
  report(state: 'missing' | 'changed'): void;
}

/** A copy without a path, which only peers read. It is no `LocalCopy`, so no code can take it for a file. */
export interface RemoteCopy {
  readonly sizeBytes: number;
  /**
   * Opens it for a swarm.
   * @param fetchManifest is called if the copy has lost its own manifest.
   * @throws MtError OVERLOADED
   */
  open(fetchManifest: () => Promise<Uint8Array>): Promise<RemoteFile>;
  /** Reads a file of a batch, synchronously if it has been read ahead. Never rejects. */
  readSmall(): SmallRead | Promise<SmallRead>;
  /** Begins to read a file of a batch. Returns false if there is no memory for that now. */
  readAhead(): boolean;
}

/** `absent`: this file cannot be sent. `unavailable`: no remote copy can at the moment. */
export type SmallRead = { readonly bytes: Buffer; readonly attributes: FileAttributes } | 'absent' | 'unavailable';

export interface RemoteFile extends ServedFile {
  expect(position: number, size: number): void;
  /** While a read waits, a count that rises as bytes arrive from the remote storage. Otherwise null. */
  readonly comingBytes: number | null;
  /**
   * Reports whether its swarm should close, and is called periodically. A swarm never offers a piece again that it has
   * failed to read, so only a new one recovers.
   */
  needsReopening(): boolean;
}

/**
 * A copy that a daemon is requested to confirm. A file of another name does not count, because its user may edit it.
 */
export interface CopyClaim {
  /** Manifest hash, in hex. */
  readonly hash: string;
  /** The daemon must have the content at this path, or in its archive. null: anywhere. See sibling-probe.ts too. */
  readonly path: string | null;
  /** The requester deletes a download, so a watch, a single share or another download counts too. */
  readonly isForDownload?: boolean | undefined;
  /** The requester deletes nothing, so a copy on a mount that may write back counts too. */
  readonly isForReading?: boolean | undefined;
  /** The files that the requester deletes, by `shortInodeOf`. Two daemons may share a directory. */
  readonly inodes?: readonly number[] | undefined;
}

/** Returns the low 32 bits of a file's inode number. The device is left out: each client of a volume has its own. */
export function shortInodeOf({ inode }: Pick<FileIdentity, 'inode'>): number {
  return Number(BigInt.asUintN(32, inode));
}

/** A local source of content by hash: the single shares, the folders, or a gateway's spool. */
export interface Holder {
  /**
   * Returns the places that had the content when last seen, best first. Synchronous and lazy, since a batch calls it
   * for each file.
   */
  find(content: ContentKey, purpose: CopyPurpose): Iterable<LocalCopy>;
  /** Returns its copy without a path, if it has one. Synchronous, and sends no request. */
  findRemote?(content: ContentKey): RemoteCopy | null;
  /** Returns the group's directories that were shared as one item, for this user. */
  bundles?(groupId: string): Iterable<HashedFile>;
  /** Probes the network mounts that `confirm` would read. */
  probe?(groupId: string): Promise<void>;
  /**
   * Reports whether the disk has each copy now (fresh proof). Another computer deletes its own copy on this result, so
   * only a holder that has undertaken to keep the group's files has this method.
   */
  confirm?(groupId: string, claims: readonly CopyClaim[]): boolean[];
  /** As `confirm`, for the copies without a path. */
  confirmRemote?(groupId: string, claims: readonly CopyClaim[]): Promise<boolean[]>;
  /** As `confirm`, for a holder without that undertaking. Only another daemon's download relies on it. */
  verify?(groupId: string, claims: readonly CopyClaim[]): Promise<boolean[]>;
}
