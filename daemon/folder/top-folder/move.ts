// `mt top_folder --move`: moves the folders of earlier top folders into the present one. Each engine moves its own
// files and publishes nothing meanwhile, whereas a move by hand to another disk looks like a series of deletions.

import { readdirSync, rmdirSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { MtError } from '../../../codec/errors.ts';
import { orNull } from '../../../codec/or-null.ts';
import { hasTopMarker } from '../../../codec/system/files/top-folder.ts';
import { isSilent } from '../../base/system/network-disks.ts';
import type { CallSettings } from '../../network/trackers/client.ts';
import { hasMarker } from '../disk/root.ts';
import { PRIVATE_DIRECTORY } from '../rules/ignore.ts';
import { isInDrive, isReceiver, type MoveSource, moveSourcesOf } from '../rules/settings.ts';
import { bytesAt } from '../selective-sync/fit.ts';
import type { Folder } from '../service/folder.ts';
import { requireMovable, requireNoWriters } from '../service/move-check.ts';
import { ancestorsOf } from '../service/pairing.ts';
import { makeGroupDirectory, SYNCED_MODE } from './directories.ts';
import type { ProvisionerDeps } from './provisioner.ts';
import { requireRoom } from './store-room.ts';

const RECHECK_MS = 200;

/** Returns the receiving folders that are in another top folder than `top`. */
export function leftBehind(folders: readonly Folder[], top: string): Folder[] {
  return folders.filter(({ record }) => {
    if (!isReceiver(record) || isInDrive(record) || isSilent(record.path)) return false;
    return (ancestorsOf(record.path).find(hasTopMarker) ?? top) !== top && hasMarker(record.path, record);
  });
}

/** Checks that every folder can move, before any does. @throws MtError DISK_FULL, INVALID_ARGUMENT, NEEDS_ATTENTION */
export async function requireMovableTo(folders: readonly Folder[], top: string): Promise<void> {
  let neededBytes = 0;
  for (const folder of leftBehind(folders, top)) {
    const { path } = folder.record;
    const others = folders.flatMap((other) => (other === folder ? [] : other.record));
    requireMovable(folder, join(top, basename(path)), others);
    await requireNoWriters(folder, top);
    if (statSync(path).dev === statSync(top).dev) continue;
    const copy = copyIn(top, folder);
    neededBytes += Math.max(0, (await bytesAt(path, {})) - (copy === null ? 0 : await bytesAt(copy, {})));
  }
  await requireRoom(top, neededBytes, 'Your folders need');
}

/**
 * Starts the moves. A folder gets a new directory or its own copy, so that it publishes nothing that was there.
 * @returns the directories that are being left. @throws MtError
 */
export function startMoves(
  { folders, modes }: ProvisionerDeps,
  top: string,
  wait: CallSettings,
): Promise<MoveSource[]> {
  return folders.serialized(async () => {
    // An earlier move is retried at once, so that its last error is not taken for this command's.
    for (const folder of folders.all) if (folder.record.movingFrom) await folders.update(folder, {});
    for (const folder of leftBehind(folders.all, top)) {
      const from = folder.record.path;
      const to = copyIn(top, folder) ?? (await makeGroupDirectory(top, basename(from), folders.roots, SYNCED_MODE));
      try {
        await modes.follow(folder, to, wait);
      } catch (error) {
        orNull(() => rmdirSync(to));
        throw error;
      }
    }
    return folders.all.flatMap(({ record }) => moveSourcesOf(record));
  });
}

/**
 * Waits for the moves, and removes the emptied directories.
 * @throws MtError if a move fails, which its engine then retries, or has left files behind.
 */
export async function finishMoves(folders: readonly Folder[], sources: readonly MoveSource[]): Promise<void> {
  for (const { engine, view, signal } of folders) {
    while (engine.isMoving) {
      await engine.nextChange(RECHECK_MS);
      if (signal.aborted) throw new MtError('CANCELLED', 'The move was interrupted, and continues when syncing does');
      if (engine.isMoving && view.failure) throw view.failure;
    }
  }
  for (const { path } of sources) orNull(() => rmdirSync(path));
  const remaining = sources.filter(({ path, isWhole }) => isWhole && hasEntries(path)).map(({ path }) => path);
  if (remaining.length === 0) return;
  throw new MtError(
    'NEEDS_ATTENTION',
    `The folders have moved, but files that were being written or could not be moved are still in ${remaining.join(', ')}`,
    'They no longer sync there. Move them to the new place yourself.',
  );
}

function hasEntries(directory: string): boolean {
  return orNull(() => readdirSync(directory))?.some((name) => name !== PRIVATE_DIRECTORY) ?? false;
}

function copyIn(top: string, { record }: Folder): string | null {
  const path = join(top, basename(record.path));
  return hasMarker(path, record) ? path : null;
}
