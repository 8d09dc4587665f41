// A link shows the group's tree, while its maker means the files on this disk. So their changes are published before a link is made: it
// would otherwise show the version before the last save, or end with a replacement that came before it.
import { isBelow } from '../../../codec/group-path.ts';
import { isSame, needsPerson, type Row } from '../../folder/core/entries.ts';
import type { Engine } from '../../folder/engine/engine.ts';
import { unlessAborted } from '../../transfers/reader/read-ahead.ts';

/** A file is published 2 s after its last change. One that takes longer is named in the answer. */
const PUBLISH_MS_MAX = 10_000;
const RECHECK_MS = 1_000;
const LISTED_MAX = 10;
/** Most rows that may have a change do have one. */
const ROWS_READ_MAX = 1_000;

/** @returns the first paths at or below `path` whose changes are still not published. */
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
