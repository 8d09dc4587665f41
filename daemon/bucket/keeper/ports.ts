// What the keeper needs from the daemon around it. The simulator replaces all of it.
import type { Logger } from 'pino';
import type { RevivedTest } from '../../../codec/control/revived.ts';
import type { CopyReport } from '../../../codec/tracker/copy-reports.ts';
import type { Clock } from '../../folder/ports/clock.ts';
import type { FolderTrackers, ListedVersion } from '../../folder/ports/trackers.ts';
import type { FetchedContent } from '../../network/flow/folder-ports.ts';
import type { Content } from '../index/contents.ts';
import type { BucketIndex, GroupIndex } from '../index/index.ts';
import type { GroupIdentity } from '../objects/format.ts';
import type { GroupObjects, ReadParts } from '../objects/group-objects.ts';
import type { Upload } from '../objects/upload.ts';
import type { Retention } from '../plan/verdict.ts';
import type { BucketLog } from './bucket-log.ts';
import type { BucketHealth } from './health.ts';
import type { Ownership } from './ownership.ts';
import type { Turns } from './turns.ts';

export type KeeperClock = Pick<Clock, 'wallMs' | 'lowerBoundMs' | 'monotonicMs' | 'at' | 'pause'>;

/** One group at the trackers. All calls throw MtError. */
export interface GroupTrackers extends Pick<FolderTrackers, 'changes' | 'commit' | 'checkContents' | 'checkPurged'> {
  /** @param fileNames at most FILES_LISTED_MAX; absent: all files. */
  listVersions(fileNames?: string[]): AsyncIterable<ListedVersion[]>;
  reportCopies(report: Omit<CopyReport, 'group_id'>): Promise<unknown>;
  /** Notifies of changes, and after each gap in the notifications, until the group's signal aborts. */
  watch(onEvent: (event: { sources: boolean }) => void): void;
}

export interface Fetched extends FetchedContent, Pick<Upload, 'read'> {}

/** The request to get one content from the group's members. */
export interface Fetch {
  readonly content: Content;
  /** An earlier version in the bucket, for a delta transfer. */
  readonly basis: Content | null;
  /** Aborts with an MtError when the content is no longer wanted. */
  readonly signal: AbortSignal;
  /** Uploads the content. Its bytes must stay readable until this ends. */
  store(fetched: Fetched): Promise<void>;
  /** Called once, when only the cache may still have the content. */
  end(error?: unknown): void;
}

export interface KeeperPorts {
  readonly clock: KeeperClock;
  readonly log: Pick<Logger, 'debug' | 'info' | 'warn' | 'error'>;
  readonly fingerprint: string;
  readonly computerName: string;
  readonly undoDays: number | undefined;
  readonly isRevived: RevivedTest;
  /** Returns random bytes in hex. */
  randomHex(size: number): string;
  /** Lists the groups that the store is a member of. @throws MtError */
  listGroups(signal: AbortSignal): Promise<GroupIdentity[]>;
  trackersOf(groupId: string, signal: AbortSignal): GroupTrackers;
  fetch(group: Pick<GroupContext, 'identity' | 'objects'>, fetches: readonly Fetch[]): void;
  /** Deletes what the store's own disk still has of these contents, whose fetches have ended. */
  dropCached(contents: readonly Content[]): void;
}

/** A directory of the bucket, whose group may have ended. */
export interface DirectoryContext {
  readonly ports: KeeperPorts;
  readonly index: BucketIndex;
  readonly owner: Ownership;
  readonly health: BucketHealth;
  readonly archive: BucketLog;
  readonly group: GroupIndex;
  readonly objects: GroupObjects;
  readonly turns: Turns;
  readonly signal: AbortSignal;
  /** Called when a content has been marked away. */
  onAway(): void;
  /** Called when a sweep has left work for the destroyer or for an upload. */
  onChange(): void;
  /** Set during a scrub, so that it reads a part once for all versions. */
  readonly readParts?: ReadParts;
  /** Reports whether a scrub goes on after this failure of one content, which is no loss. */
  readonly tolerates?: (error: unknown) => boolean;
}

export interface GroupContext extends DirectoryContext {
  readonly identity: GroupIdentity;
  readonly trackers: GroupTrackers;
  /** Requests a round. */
  wake(): void;
}

export function retentionOf({ clock, undoDays }: KeeperPorts): Retention {
  return { undoDays, wallMs: clock.wallMs(), lowerBoundMs: clock.lowerBoundMs() };
}
