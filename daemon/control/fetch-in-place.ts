// Adds a path to a folder's selection, and waits until the folder has it. The engine does the fetching.
import type { ControlApi } from '../../codec/control-api.ts';
import { MtError } from '../../codec/errors.ts';
import { SELECTED_PATHS_MAX } from '../../codec/folder-api.ts';
import type { Handlers } from '../../codec/rpc.ts';
import { needsPerson, type Row } from '../folder/core/entries.ts';
import { isSelected, withSelected } from '../folder/core/selection.ts';
import type { Engine } from '../folder/engine/engine.ts';
import type { ControlContext } from './context.ts';

/** The rows are checked after every round, and this often without one. */
const RECHECK_MS = 1_000;
/** As for a single download. */
const NO_SOURCE_MS_MAX = 30_000;

export function fetchInPlaceHandlers({ folders, modes }: ControlContext): Pick<Handlers<ControlApi>, 'fetch_in_place'> {
  return {
    fetch_in_place: async ({ group_id, path, detach }, { signal }) => {
      const { engine } = await folders.inTurn(async () => {
        const folder = modes.requireReceiver(group_id);
        const selection = withSelected(folder.record.selection, path);
        if (Math.max(selection.only.length, selection.pinned?.length ?? 0) > SELECTED_PATHS_MAX) {
          throw new MtError(
            'TOO_LARGE',
            `A selection has at most ${SELECTED_PATHS_MAX} paths`,
            'Name their directories.',
          );
        }
        await folders.update(folder, { selection });
        return folder;
      });
      if (!detach) await untilFetched(engine, path, signal);
      return totalsOf(engine, path);
    },
  };
}

/** @throws MtError NEEDS_ATTENTION, NO_SEEDERS, CANCELLED. The path stays selected. */
async function untilFetched(engine: Engine, path: string, signal: AbortSignal): Promise<void> {
  const { view } = engine;
  const advice = `It arrives by itself when it can. See the folder's status: mt sync ${engine.record.groupId}`;
  let stalledAtMs: number | null = null;
  await engine.refresh(path);
  for (;;) {
    await engine.nextChange(RECHECK_MS, signal);
    const isEnded = signal.aborted || engine.signal.aborted || !isSelected(path, engine.record.selection);
    if (isEnded) throw new MtError('CANCELLED', `${path} is no longer being fetched`);
    if (view.failure) throw new MtError('NEEDS_ATTENTION', view.failure.message, view.failure.suggestion);
    if (engine.record.isPaused) throw new MtError('NEEDS_ATTENTION', `The folder is paused, so ${path} waits`, advice);
    if (engine.isBusy || engine.isMoving) continue;
    const lacking = view.isFeedCurrent ? lackingRow(engine, path) : undefined;
    if (lacking === null) return;
    if (lacking?.state === 'deferred' || (lacking?.problem && needsPerson(lacking.problem))) {
      const why = lacking.problem?.message ?? "There is no room for it within the folder's quota";
      throw new MtError('NEEDS_ATTENTION', `${lacking.path}: ${why}`, advice);
    }
    const obstacle = lacking?.problem?.message ?? view.trackerError?.message;
    stalledAtMs = obstacle === undefined ? null : (stalledAtMs ?? performance.now());
    if (stalledAtMs !== null && performance.now() - stalledAtMs > NO_SOURCE_MS_MAX) {
      throw new MtError('NO_SEEDERS', `${lacking?.path ?? path}: ${obstacle}`, advice);
    }
  }
}

/** A row that the folder lacks: one that is under way if there is any, otherwise a blocked one. */
function lackingRow(engine: Engine, path: string): Row | null {
  let blocked: Row | null = null;
  for (const row of rowsAt(engine, path)) {
    if (row.remote === null || row.state === 'synced' || row.state === 'ignored') continue;
    if (row.state !== 'deferred' && !row.problem) return row;
    blocked ??= row;
  }
  return blocked;
}

function totalsOf(engine: Engine, path: string): { files: number; size: number } {
  const totals = { files: 0, size: 0 };
  for (const { remote, state } of rowsAt(engine, path)) {
    if (state === 'ignored' || (remote?.kind !== 'file' && remote?.kind !== 'bundle')) continue;
    totals.files++;
    totals.size += remote.size;
  }
  return totals;
}

function* rowsAt({ view }: Engine, path: string): Generator<Row> {
  yield view.rows.get(path);
  yield* view.rows.below(path);
}
