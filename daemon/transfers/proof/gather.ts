// Gathers fresh proof (codec/tracker/proof.ts): has the listed holders check their copies, in batches. It deletes
// nothing. The caller sends the result with a commit, and may delete a content once the log has accepted its eviction.

import { NO_PATH } from '../../../codec/group-path.ts';
import type { TrackerApi } from '../../../codec/tracker/tracker-rpc.ts';
import type { Commit } from '../../../codec/tracker/tree-rpc.ts';
import type { Result } from '../../../codec/wire/rpc.ts';
import type { RemoteHolder } from '../../network/flow/folder-ports.ts';
import type { CopyClaim } from '../../storage/local-content/holder.ts';

/** The dependencies of gathering proof in one group. */
export interface ProofPorts {
  /** Returns Unix ms. Unlike a monotonic clock, it counts the time that a computer sleeps. */
  nowMs(): number;
  /** Lists the holders of these contents. @throws MtError */
  locate(hashes: readonly string[]): Promise<Result<TrackerApi, 'locate_holders'>>;
  /** Requests that a holder confirm these copies. Never fails. */
  confirm(holder: RemoteHolder, copies: readonly CopyClaim[]): Promise<readonly boolean[]>;
}

/** A content to evict, and how many other daemons must first confirm their copies. */
export interface ProofRequirement {
  readonly hash: string;
  /** Each of these must be confirmed by `others` daemons. */
  readonly paths: readonly (string | null)[];
  readonly others: number;
  /** For each of `paths`, the files to be deleted. A daemon that has one of those very files does not confirm. */
  readonly inodes?: readonly CopyClaim['inodes'][];
}

/** Why there is no proof. `last_copy`: the trackers list no other holder, online or not. */
export type NoProofReason = 'last_copy' | 'unconfirmed';

/** Other daemons' recent confirmations of their copies, which justify evicting the local ones. */
export interface Proof {
  /** The field `proof` of the commit. */
  readonly commit: NonNullable<Commit['proof']>;
  /** By hash: the field `by` of its eviction, or why there is no proof. */
  readonly verdicts: ReadonlyMap<string, number[] | NoProofReason>;
  /** By hash, the name of a snapshot that has the content. Only an archive or a keeper was then queried. */
  readonly snapshots: ReadonlyMap<string, string>;
  /** Reports whether the oldest confirmation is still recent enough to act on. Check it again after the commit. */
  isFresh(): boolean;
}

/**
 * The maximum age of a confirmation. The log guards against other daemons; this only bounds how long ago their disks
 * were checked.
 */
const PROOF_MS_MAX = 60_000;

/**
 * Queries holders in turn until each content has enough confirmations.
 * @param needs at most BATCH_ITEMS_MAX, each content once.
 * @throws MtError if the trackers cannot be queried.
 */
export async function gatherProof(ports: ProofPorts, needs: readonly ProofRequirement[]): Promise<Proof> {
  const located = await ports.locate(needs.map(({ hash }) => hash));

  const tallies = needs.map((need) => ({
    ...need,
    counts: need.paths.map(() => 0),
    by: new Set<number>(),
  }));
  const confirmers: string[] = [];
  let oldestMs: number | undefined;

  for (const holder of located.holders) {
    const archivedItems = holder.archived_items ?? [];
    const archived = new Set(archivedItems.map((item) => tallies[item]));
    // Request only the paths that still lack confirmations.
    const claims = [...holder.items, ...archivedItems]
      .flatMap((item) => tallies[item] ?? [])
      .flatMap((tally) =>
        tally.paths.flatMap((path, at) => (tally.counts[at]! < tally.others ? { tally, path, at } : [])),
      );
    if (claims.length === 0) continue;

    const requestedAtMs = ports.nowMs();
    // No folder has a file at NO_PATH, so a daemon of any release checks only its archive.
    const answer = await ports.confirm(
      holder,
      claims.map(({ tally, path, at }) => ({
        hash: tally.hash,
        path: archived.has(tally) ? NO_PATH : path,
        ...(tally.inodes && { inodes: tally.inodes[at] }),
      })),
    );
    if (!answer.includes(true)) continue;

    for (const { tally, at } of claims.filter((_, index) => answer[index])) {
      tally.counts[at]!++;
      tally.by.add(confirmers.length);
    }
    // The proof is as old as the first request that was confirmed.
    oldestMs ??= requestedAtMs;
    confirmers.push(holder.peer.fingerprint);
  }

  const verdictOf = ({ counts, others, by }: (typeof tallies)[number], index: number): number[] | NoProofReason => {
    if (located.copies[index] === 0) return 'last_copy';
    if (counts.every((count) => count >= others)) return [...by];
    return 'unconfirmed';
  };
  return {
    commit: { asked_at: located.index, confirmers },
    verdicts: new Map(tallies.map((tally, index) => [tally.hash, verdictOf(tally, index)])),
    snapshots: new Map(
      needs.flatMap(({ hash }, index) => (located.snapshots?.[index] ? [[hash, located.snapshots[index]]] : [])),
    ),
    // The absolute value makes a clock that was set back expire the proof too.
    isFresh: () => oldestMs === undefined || Math.abs(ports.nowMs() - oldestMs) <= PROOF_MS_MAX,
  };
}
