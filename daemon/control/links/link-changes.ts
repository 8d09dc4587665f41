// Publishes local changes before a link is created. A link shows the group's tree, but its creator means the files on
// this disk. The link would otherwise show the version before the last save, or be revoked by a replacement that
// preceded it.
import { isBelow } from '../../../codec/group-path.ts';
import { isSame, needsPerson, type Row } from '../../folder/core/entries.ts';
import type { Engine } from '../../folder/engine/engine.ts';
import { unlessAborted } from '../../transfers/reader/read-ahead.ts';

/**
 * How long to wait for publishing, which normally comes 2 s after a file's last change. Files that take longer are
 * listed in the response.
 */
const PUBLISH_MS_MAX = 10_000;
const RECHECK_MS = 1_000;
const LISTED_MAX = 10;
/** The maximum number of candidate rows to read. Most candidates do have a change. */
const ROWS_READ_MAX = 1_000;

/**
 * Waits for the folders to publish their changes at or below `path`.
 * @returns the first paths that are still unpublished.
 */
export async function publishChangesAt(
  engines: readonly Engine[],
  path: string,
  signal: AbortSignal,
): Promise<string[]> {
  const limit = AbortSignal.any([signal, AbortSignal.timeout(PUBLISH_MS_MAX)]);
  const publishing = engines.filter(({ record }) => record.isActive && record.mode !== 'receive');
  const rows = await Promise.all(publishing.map((engine) => publish(engine, path, limit)));
  return rows
    .flat()
    .slice(0, LISTED_MAX)
    .map((row) => row.path);
}

async function publish(engine: Engine, path: string, limit: AbortSignal): Promise<Row[]> {
  // A folder that has failed still knows its earlier changes.
  await unlessAborted(engine.refresh(path), limit).catch(() => {});
  for (;;) {
    await engine.nextChange(RECHECK_MS, limit);
    if (engine.signal.aborted) return [];
    if (engine.isBusy && !limit.aborted) continue;
    const rows = changedRows(engine, path);
    const isStopped = limit.aborted || engine.record.isPaused || engine.view.failure !== null;
    if (isStopped || rows.every(isStuck)) return rows;
  }
}

function changedRows({ view: { rows } }: Engine, root: string): Row[] {
  const paths = [...rows.inState('problem', ROWS_READ_MAX).map(({ path }) => path), ...rows.unpublished()];
  return paths
    .filter((path) => path === root || isBelow(path, root))
    .slice(0, ROWS_READ_MAX)
    .map((path) => rows.get(path))
    .filter(({ local, base }) => !isSame(local, base?.local));
}

function isStuck({ state, problem }: Row): boolean {
  return state === 'held' || (state === 'problem' && needsPerson(problem!));
}
