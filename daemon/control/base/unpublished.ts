// Finds the files that a departing computer's folders have, and that the group lacks. The trackers know nothing of
// them, so no list of last copies has them, and a user who then deletes the directory would lose them.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Unpublished } from '../../../codec/tracker/losses.ts';
import { TIMER_MS_MAX } from '../../../codec/wire/rpc-wire.ts';
import { unlessAborted } from '../../base/system/unless-aborted.ts';
import { isOsMetadata, isSame, type Local, type Row } from '../../folder/core/entries.ts';
import { MESSAGES } from '../../folder/core/messages.ts';
import type { Engine } from '../../folder/engine/engine.ts';

/** The response fits in a frame even with the longest paths. */
const LISTED_MAX = 100;
const RECHECK_MS = 1_000;
/** How long a departure waits for its scans, so that a huge folder or a hung disk cannot keep a user logged in. */
const SCAN_MS_DEFAULT = 30_000;

/** A directory has no content to lose, and an ignored or special file is not meant to be published. */
const UNLISTED_KINDS: readonly Local['kind'][] = ['directory', 'ignored', 'special'];

/**
 * Scans these folders, also paused ones, and returns their unpublished and waiting files. Call it before they end,
 * because an ended folder notices no new file. A folder whose scan exceeds the timeout is reported as unscanned.
 * @param running all folders of this daemon.
 */
export async function findUnpublished(
  folders: readonly { readonly engine: Engine }[],
  running: readonly { readonly engine: Engine }[],
  { signal, timeoutMs = SCAN_MS_DEFAULT }: { readonly signal: AbortSignal; readonly timeoutMs?: number | undefined },
): Promise<Unpublished> {
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(Math.min(timeoutMs, TIMER_MS_MAX))]);
  const isScanned = await Promise.all(folders.map(({ engine }) => scan(engine, deadline)));

  // A directory may be the folder of several groups.
  const waitsByPath = new Map<string, boolean>();
  const unscanned = new Set<string>();
  for (const [index, { engine }] of folders.entries()) {
    const root = engine.record.path;
    if (!isScanned[index]) unscanned.add(root);
    const keepers = running.flatMap(({ engine: other }) => (isFellowKeeper(engine, other) ? other : []));
    for await (const { path, waits } of unpublishedIn(engine, keepers, isScanned[index]!))
      waitsByPath.set(join(root, path), waits);
  }

  const files = waitsByPath
    .entries()
    .take(LISTED_MAX)
    .map(([path, waits]) => ({ path, waits }));
  return {
    ...(waitsByPath.size > 0 && { unpublished_files: [...files], unpublished_count: waitsByPath.size }),
    ...(unscanned.size > 0 && { unscanned: [...unscanned].slice(0, LISTED_MAX) }),
  };
}

/**
 * Waits for a full scan that begins after this call.
 * @returns false if the folder cannot be scanned, or if the signal aborts first.
 */
async function scan(engine: Engine, signal: AbortSignal): Promise<boolean> {
  const { view } = engine;
  const earlierCount = await unlessAborted(engine.rescan(), signal).catch(() => null);
  while (earlierCount !== null && !signal.aborted && !engine.signal.aborted) {
    if (view.fullScanCount > earlierCount) return true;
    // Without the group's settings, a folder does not know its ignore rules.
    if (view.failure || engine.isMoving || !view.progress.settings) break;
    await engine.nextChange(RECHECK_MS, signal);
  }
  return false;
}

/** Reports whether another group's keeper has the same directory. */
function isFellowKeeper({ record }: Engine, { record: other }: Engine): boolean {
  return other.id !== record.id && other.path === record.path && other.mode === 'receive' && other.isActive;
}

/** @param keepers the other keepers of its directory, whose files it sees too. */
async function* unpublishedIn(
  { view, signal, record: { path: root } }: Engine,
  keepers: readonly Engine[],
  isScanned: boolean,
): AsyncGenerator<{ path: string; waits: boolean }> {
  if (signal.aborted) return;
  // A private path also waits if this disk has nothing there, because it keeps the group's file away. A disk that the
  // scan could not read is not asked, since it may hang.
  const isEmptyPlace = ({ path, local, remote }: Row): boolean =>
    isScanned && local === null && remote !== null && !existsSync(join(root, path));
  const entries = view
    .waiting()
    .filter(({ path, cause }) => cause !== 'uncovered' || !isEmptyPlace(view.rows.get(path)));
  const waiting = new Set(entries.map(({ path }) => path));
  for (const path of waiting) yield { path, waits: true };

  const isOfKeeper = ({ path, local }: Row): boolean =>
    keepers.some((other) => isListed(local, other.view.rows.get(path)));
  for (const row of view.rows.below('')) {
    if (isUnpublished(row) && !waiting.has(row.path) && !isOfKeeper(row)) yield { path: row.path, waits: false };
    if (view.clock.isSliceOver()) await view.clock.pause();
    if (signal.aborted) return;
  }
}

function isUnpublished(row: Row): boolean {
  const { local, state, marks } = row;
  // A file that was saved in a keeper rests as ignored, although nobody has chosen to keep it private.
  const isIgnored = state === 'ignored' && marks.rule !== MESSAGES.keeperRule;
  if (local === null || UNLISTED_KINDS.includes(local.kind) || isIgnored || isOsMetadata(row)) return false;
  return !isListed(local, row);
}

/** Reports whether the row's group has, or has had, this entry at the row's path. */
function isListed(local: Local | null, { base, remote }: Row): boolean {
  return isSame(local, base?.local) || isSame(local, remote);
}
