// Runs a rewind: reads the differences, plans, and sends the reverts in batches. It touches no disk, since folders follow the group's tree.
// It keeps no state either: a second run finds the differences that are left.
import { MtError } from '../../codec/errors.ts';
import type { Rewound } from '../../codec/rewind-api.ts';
import type { Difference, Moment, Revert } from '../../codec/rewind-rpc.ts';
import { REVERTS_MAX } from '../../codec/rewind-rpc.ts';
import { COMMIT_BYTES_MAX } from '../../codec/tree-rpc.ts';
import { type PlannedRevert, planRewind, revertOf } from '../folder/core/rewind-plan.ts';

const EXAMPLES_MAX = 1_000;
/** A revert without its paths. */
const REVERT_BYTES_MAX = 96;

export interface RewindRequest {
  readonly path: string | null;
  readonly to: Moment;
  readonly by: string | null;
  readonly until: number | null;
  readonly dry_run: boolean;
}

type Scope = Pick<RewindRequest, 'path' | 'by'> & { revision: number; until: number; after: string | null };

/** For one group. All calls throw MtError. */
export interface RewindTrackers {
  resolve(moment: Moment): Promise<{ revision: number; current: number }>;
  differences(scope: Scope): Promise<{ differences: readonly Difference[]; next: string | null }>;
  revert(reverts: Revert[]): Promise<{ refused: readonly { index: number; reason: string }[] }>;
}

export async function rewind(trackers: RewindTrackers, request: RewindRequest): Promise<Rewound> {
  const { revision, current } = await trackers.resolve(request.to);
  const scope = { path: request.path, by: request.by, revision, until: request.until ?? current };
  const differences: Difference[] = [];
  let after: string | null = null;
  do {
    const page = await trackers.differences({ ...scope, after });
    differences.push(...page.differences);
    after = page.next;
  } while (after !== null);

  const plan = planRewind(differences);
  const [unavailable, skipped] = [[...plan.unavailable], [...plan.skipped]];
  const done = new Set(plan.reverts);
  for (const batch of request.dry_run ? [] : batchesOf(plan.reverts)) {
    const { refused } = await trackers.revert(batch.map(revertOf));
    for (const { index, reason } of refused) {
      const { path, now, before } = batch[index]!.difference;
      if (reason !== 'stale' && reason !== 'unavailable') throw refusedBy(reason, path, current);
      done.delete(batch[index]!);
      const isUsedDirectory = before === null && now!.kind === 'directory';
      if (!isUsedDirectory) (reason === 'stale' ? skipped : unavailable).push(path);
    }
  }
  return { revision, undo: current, ...summaryOf([...done]), unavailable, skipped };
}

function summaryOf(reverts: readonly PlannedRevert[]) {
  const files = reverts.filter(({ difference: { now, before } }) => (before ?? now)!.kind !== 'directory');
  const restored = files.filter(({ difference }) => difference.before !== null).length;
  const examples = files.slice(0, EXAMPLES_MAX).map(({ difference: { path, before }, from }) => {
    return { action: before ? ('restore' as const) : ('remove' as const), path, from: from?.path ?? null };
  });
  const thinned = reverts.flatMap(({ difference }) => (difference.verdict === 'thinned' ? difference.path : []));
  return { restored, removed: files.length - restored, directories: reverts.length - files.length, examples, thinned };
}

function* batchesOf(reverts: readonly PlannedRevert[]): Generator<PlannedRevert[]> {
  let batch: PlannedRevert[] = [];
  let bytes = 0;
  for (const revert of reverts) {
    const size = REVERT_BYTES_MAX + 3 * (revert.difference.path.length + (revert.from?.path.length ?? 0));
    if (batch.length === REVERTS_MAX || bytes + size > COMMIT_BYTES_MAX) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
    batch.push(revert);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}

function refusedBy(reason: string, path: string, undo: number): MtError {
  const why =
    reason === 'limit'
      ? 'exceeds a limit of the trackers'
      : reason === 'locked'
        ? 'is locked'
        : 'is not yours to change';
  return new MtError(
    reason === 'locked' ? 'LOCKED' : 'FORBIDDEN',
    `The rewind stopped part of the way: "${path}" ${why}`,
    `Run it again once that is resolved, or undo it with --to r${undo}`,
  );
}
