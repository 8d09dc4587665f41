// What a folder may read of the daemon's other folders, to handle entries that the user moves between them.
// A folder never writes to another, and no transaction spans two folders.
import type { Local } from '../../core/entries.ts';
import type { Stat } from '../../ports/disk.ts';

/** Where a directory was in another folder. */
export interface Origin {
  readonly path: string;
  /** The patterns of the .gitignore files at and above it, by directory. */
  readonly gitignores: readonly (readonly [directory: string, patterns: readonly string[]])[];
  /** The lists of rules that had ended since that folder's last full scan. */
  readonly formerRules?: readonly (readonly string[])[];
}

/** An entry of a directory that another folder has kept private. */
export interface PrivateEntry {
  readonly name: string;
  readonly isDirectory: boolean;
  readonly rule: string;
  /** Only for the unread entries of the directory: a rule, and the path below which it may match them. */
  readonly inside?: { readonly pattern: string; readonly parent: string };
}

/** What has become of an entry in the folder that it was moved into. */
export type Reception = 'published' | 'pending' | 'refused';

export interface Sibling {
  readonly folderId: string;
  readonly groupId: string;
  /** The inode of its directory, when that was last verified. */
  readonly rootInode: string | undefined;
  /** Changes whenever `receptionOf` may have another result. */
  readonly version: string;
  /** False if `receptionOf` could only find published entries. */
  readonly hasUnpublished: boolean;
  /** The identity and place keys of the entries whose move out of this folder was undone, with the Unix ms of that. */
  readonly undoneMoves: ReadonlyMap<string, number>;
  /** Whether the entry is in this folder, or has just left it. */
  hasHad(entry: Local): boolean;
  /** Whether it has yet to scan a change from before this time of the monotonic clock. */
  isBehind(atMs: number): boolean;
  /** @returns null if the folder has no row for this file, directory or symlink. */
  receptionOf(entry: Local): Reception | null;
  /** Whether the folder has the entry under a name that it ignores or cannot read. */
  excludes(entry: Local): boolean;
  /** Reads paths by identity key from the disk: in its ignored directories, or everywhere if it has ended or failed. */
  searchUnscanned(): ReadonlyMap<string, string>;
  /** The paths at which its scans have last seen this inode. */
  pathsOf(inode: string): string[];
  /** Reads the identity key of the entry at a path from the disk. */
  identityAt(path: string): string | null;
  /** @returns null if the folder has never had this directory, or has forgotten it. */
  originOf(directory: Local): (Origin & { readonly entries: readonly PrivateEntry[] }) | null;
  /** The rule that would have kept an entry of that directory private. */
  ruleIn(origin: Origin, name: string, isDirectory: boolean): string | null;
  /** Whether it has a private entry with this name in any directory. */
  hasPrivateName(name: string, isDirectory: boolean): boolean;
  /** The rule that has kept this very entry private, if it is a marked directory or waits for confirmation. */
  ruleOf(entry: Stat): string | null;
}
