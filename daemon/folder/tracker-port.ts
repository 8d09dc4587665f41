// The interface through which the engine calls the trackers, for one group. All calls throw MtError.
import type { Result } from '../../codec/rpc.ts';
import type { Commit, CommitResult, treeReads } from '../../codec/tree-rpc.ts';

export interface FolderTrackers {
  changes(since: number, after: string | null): Promise<Result<typeof treeReads, 'changes'>>;
  commit(commit: Omit<Commit, 'group_id'>): Promise<CommitResult>;
  checkPast(items: { path: string; hash: Uint8Array<ArrayBuffer> | null }[]): Promise<readonly boolean[]>;
  /** Whether no computer has each content. */
  checkLost(hashes: Uint8Array<ArrayBuffer>[]): Promise<readonly boolean[]>;
  checkContents(hashes: Uint8Array<ArrayBuffer>[]): Promise<Result<typeof treeReads, 'check_contents'>>;
}

export function hashBytesOf(hex: string): Uint8Array<ArrayBuffer> {
  return Buffer.from(hex, 'hex');
}
