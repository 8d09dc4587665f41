// Joins archived files with what the trackers know about their contents, for the retention rules.

import type { Lifetime } from '../../../../codec/thinning.ts';
import { mtimeMsOf } from '../../core/entries.ts';
import { type Listing, listingOf, type RetentionStatus } from '../../core/retention.ts';
import { hashBytesOf } from '../../ports/trackers.ts';
import { inPinnedBundles } from '../bundles/origins.ts';
import { type ArchivedFile, spaceOf } from '../database/archive-table.ts';
import type { Workspace } from '../workspace/workspace.ts';

export interface Candidate extends Lifetime, RetentionStatus {
  readonly file: ArchivedFile;
  readonly hash: string;
  /** The space that the file's deletion frees. */
  readonly sizeBytes: number;
}

/** Queries the trackers about a page of archived files. @throws MtError */
export async function queryStandings(
  workspace: Workspace,
  files: readonly ArchivedFile[],
): Promise<{ listing: Listing; isPinned: boolean }[]> {
  const answer = await workspace.trackers.checkContents(files.map(({ local }) => hashBytesOf(local.content)));
  // The files of a changed bundle may be all that is left of it.
  const unknown = files.flatMap(({ local }, index) => (answer.retired_at[index] === 0 ? local.content : []));
  const inSnapshot = await inPinnedBundles(workspace, unknown);
  return files.map(({ local }, index) => ({
    listing: listingOf(answer.retired_at[index]),
    isPinned: answer.pinned[index]! || inSnapshot.has(local.content),
  }));
}

export function candidateOf(file: ArchivedFile, standing: RetentionStatus): Candidate {
  const { local, archivedAtMs } = file;
  return {
    ...standing,
    file,
    hash: local.content,
    sizeBytes: spaceOf(file),
    // A bundle's mtime is a digest.
    fromMs: local.kind === 'file' ? mtimeMsOf(local) : 0,
    untilMs: archivedAtMs,
  };
}
