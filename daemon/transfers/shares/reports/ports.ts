// What the reporter needs to know about this daemon's single copies. The share registry implements it.
import type { FileRef } from '../../../../codec/ids.ts';
import type { NamedContent } from '../../../storage/database/copy-report-table.ts';
import type { StoredSession } from '../../../storage/database/settings-table.ts';
import type { CopyFacts } from './decide.ts';

/** The contents of an accepted report. `unlisted` were announced as shares, but are no versions of a listed file. */
export type ReportedContents = Record<'recorded' | 'unlisted' | 'released', readonly NamedContent[]>;

export interface SingleCopies {
  session(): StoredSession | null;
  /** Reports whether the content is a share or an earlier copy, in any state. */
  exists(content: NamedContent): boolean;
  isShare(content: NamedContent): boolean;
  /** Reports whether the content is a share that the trackers do not know under the current session. */
  isUnannounced(content: NamedContent): boolean;
  /** Reports whether a new version of the file waits for the trackers' response. */
  isReplacing(file: FileRef): boolean;
  /** @param needsAllPieces a share with corrupt pieces counts as unreadable. */
  factsOf(content: NamedContent, options: { needsAllPieces: boolean }): CopyFacts;
  /** Reports whether heartbeats can tell the trackers all that they need to know about this unreadable copy. */
  fitsHeartbeats(content: NamedContent): boolean;
  /** Returns the copies of this content under other names, if a folder makes the trackers record it by content. */
  twinsOf(content: NamedContent): NamedContent[];
  /** Returns the shares with corrupt pieces. */
  damaged(): readonly NamedContent[];
  /** Checks a share or earlier copy on disk, if there is one. */
  recheck(content: NamedContent): Promise<void>;
  /** Checks the copies on disk until `signal` aborts: earlier versions first, since a restore relies on them. */
  checkAll(signal: AbortSignal): Promise<void>;
  onReported(session: StoredSession, contents: ReportedContents): void;
  /** Called when the trackers have responded that the user is no member of the group. */
  onGroupLeft(groupId: string): void;
}
