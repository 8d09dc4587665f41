// Tracks the jobs for contents that many files share (log rules 5). When a daemon gains or loses such a content, every
// one of those files changes, so a job does it (rules/files/holding-job.ts). A daemon has at most one job per content,
// for its latest declaration.

import { storedFormat } from '../../../codec/stored-format.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import type { File } from '../model/entry.ts';
import { type Job, type JobKey, removeJob, startJob } from '../model/jobs.ts';
import type { Daemon, Group } from '../model/records.ts';
import { filesWith, type State } from '../model/state.ts';

/** This many versions of a content never need a job, and take nothing of the budget. */
const TWINS_FREE = 4;

/** A daemon's report that it has gained or lost a content. */
export type HoldingDeclaration =
  /** `isFetch`: record a fetch in the group's history. */
  | { readonly kind: 'hold'; readonly isFetch: boolean }
  /** `fallsBack`: an earlier version replaces a current one that nobody holds. */
  | { readonly kind: 'release'; readonly fallsBack: boolean };

/** A job's cursor. */
export interface HoldingPosition {
  readonly declaration: HoldingDeclaration;
  /** The rank up to which the versions were visited. */
  readonly after: number;
  /** Whether this pass has changed any. */
  readonly hasChanged: boolean;
}

/** The stored field names of the cursor of a `hold` or `release` job. */
export const HOLDING_POSITION_FORMAT = storedFormat<HoldingPosition>({
  declaration: ['declaration', storedFormat({ kind: 'kind', isFetch: 'isFetch', fallsBack: 'fallsBack' })],
  after: 'after',
  hasChanged: 'hasChanged',
});

/**
 * Returns the versions with this content if the command's budget covers them all. Otherwise starts a job and returns
 * none.
 */
export function versionsOrStartJob(
  state: State,
  group: Group,
  daemon: Daemon,
  hash: string,
  declaration: HoldingDeclaration,
): File[] {
  if (state.version < RULES_SINCE.batchedReports) return [...filesWith(state, group, hash)];
  for (const kind of ['hold', 'release'] as const) {
    const earlier = state.jobs.byKey.get(keyOf(kind, group, hash, daemon));
    if (earlier !== undefined) removeJob(state, earlier);
  }
  const limit = Math.max(TWINS_FREE, state.budget);
  const files: File[] = [];
  for (const file of filesWith(state, group, hash)) if (files.push(file) > limit) break;
  if (files.length > TWINS_FREE) state.budget -= files.length;
  if (files.length <= limit) return files;
  const start: HoldingPosition = { declaration, after: -1, hasChanged: false };
  startJob(state, keyOf(declaration.kind, group, hash, daemon), {
    by: daemon.user.id,
    cursor: HOLDING_POSITION_FORMAT.stringify(start),
  });
  return [];
}

/** Reports whether a job is adding a holder in the group, optionally to this content. */
export function hasHoldJob(state: State, group: Group, hash = ''): boolean {
  return state.jobs.size > 0 && !holdJobsOf(state, group, hash).next().done;
}

/** Yields the jobs that are adding a holder to this content. */
export function* holdJobsOf(state: State, group: Group, hash: string): Generator<Job> {
  for (const job of state.jobs.byKey.values({ kind: 'hold', tree: group.number, subject: hash })) {
    if (job.kind !== 'hold' || job.tree !== group.number || !job.subject.startsWith(hash)) return;
    yield job;
  }
}

/** Reports whether the daemon has released the content, although some versions still list it as a holder. */
export function isReleasing(state: State, group: Group, daemon: Daemon, hash: string): boolean {
  return state.jobs.size > 0 && state.jobs.byKey.has(keyOf('release', group, hash, daemon));
}

/** Returns the hashes that some daemon is still releasing. */
export function contentsBeingReleased(state: State, group: Group): string[] {
  const hashes = new Set<string>();
  for (const job of state.jobs.byKey.values({ kind: 'release', tree: group.number, subject: '' })) {
    if (job.kind !== 'release' || job.tree !== group.number) break;
    hashes.add(subjectOf(state, job).hash);
  }
  return [...hashes];
}

/** Returns a job's content and daemon. The daemon is undefined if its record was removed. */
export function subjectOf(
  state: State,
  { subject }: Job,
): { readonly hash: string; readonly daemon: Daemon | undefined } {
  const [hash, userId, fingerprint] = subject.split('/') as [string, string, string];
  return { hash, daemon: state.users.get(userId)?.daemons.get(fingerprint) };
}

function keyOf(kind: HoldingDeclaration['kind'], group: Group, hash: string, { user, fingerprint }: Daemon): JobKey {
  return { kind, tree: group.number, subject: `${hash}/${user.id}/${fingerprint}` };
}
