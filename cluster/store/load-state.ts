// Opens a tracker's state at its start. A state file that is missing, or does not belong to the log, is built anew beside it: from the
// newest stored snapshot and the entries after that. So the data of an earlier release is converted, and a backup is unpacked. Nothing in
// the log's database changes meanwhile, so a crash only repeats the work.
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Sha256 } from '../state/log/types.ts';
import { DamageError } from './database.ts';
import { applyRows, fitsLog, restoreSnapshot, verifyRows } from './replay.ts';
import { requireClosedWhole, requireSaved } from './snapshot-forms.ts';
import { holdsState } from './snapshot-table.ts';
import { removeStateFile, replaceStateFile, STATE_FILE, StateFile } from './state-file.ts';
import type { Store } from './store.ts';

/** Where the state for a snapshot is built or received, until it replaces the tracker's. */
export function incomingStatePath({ dataDir }: Store, name: number | 'new'): string {
  return join(dataDir, `${STATE_FILE}.${name}`);
}

/**
 * The state as far as it is known to be committed. Every row that the consensus core can see is verified before anybody votes by it.
 * @param onRebuild called before a state is built that is not empty.
 * @throws DamageError @throws StateDamageError @throws UnknownCommandError @throws MtError DISK_FULL
 */
export function openState(store: Store, sha256: Sha256, onRebuild: () => void = () => {}): StateFile {
  const { snapshots, log, dataDir } = store;
  const snapshot = snapshots.newest();
  const first = log.firstIndex();
  const chain = verifyRows(log, log.chainAt(first - 1), first, snapshot.meta.index);
  if (Buffer.compare(chain, snapshot.chain) !== 0) throw new DamageError('the log does not lead to the snapshot');
  verifyRows(log, chain, snapshot.meta.index + 1, log.lastIndex());

  const path = join(dataDir, STATE_FILE);
  let file = openFitting(store, path);
  if (file === null) {
    // A crash may have come between the log's record of a received snapshot and the renaming of its file.
    const received =
      snapshot.meta.index === 0 ? null : openFitting(store, incomingStatePath(store, snapshot.meta.index));
    if (received === null && log.lastIndex() > 0) onRebuild();
    received?.close();
    replaceStateFile(received?.path ?? rebuild(store, sha256), path);
    file = new StateFile(path);
  }
  try {
    for (const name of readdirSync(dataDir)) if (name.startsWith(`${STATE_FILE}.`)) rmSync(join(dataDir, name));
    for (const _ of applyRows(store, file.state, log.chainAt(file.state.index), store.commitIndex, 'required')) {
      if (file.isSaveDue) requireSaved(file, store.positionAt(file.state.index));
    }
    return file;
  } catch (error) {
    file.close();
    throw error;
  }
}

function openFitting(store: Store, path: string): StateFile | null {
  if (!existsSync(path)) return null;
  const file = new StateFile(path);
  if (fitsLog(store, file.position)) return file;
  file.close();
  return null;
}

/** Builds the state at the newest snapshot. @returns its file. @throws DamageError when the log does not have all that is needed. */
function rebuild(store: Store, sha256: Sha256): string {
  const { snapshots, history, log } = store;
  const path = incomingStatePath(store, 'new');
  const { index } = snapshots.newest().meta;
  const start = snapshots.all().findLast(holdsState) ?? null;
  if (history.first() > (start?.meta.index ?? 0) + 1)
    throw new DamageError('the state is gone, and the log no longer leads to it');
  removeStateFile(path);
  const file = restoreSnapshot(store, start, sha256, (fill) => {
    fill?.(path);
    return new StateFile(path, 'durable', fill === undefined);
  });
  try {
    for (const _ of applyRows(store, file.state, start?.chain ?? log.chainAt(0), index, 'optional')) {
      if (file.isSaveDue) requireSaved(file, null);
    }
    if (file.state.index !== index) throw new DamageError(`log row ${file.state.index + 1} is missing`);
    if (file.state.manifests.areMissing()) throw new DamageError('a manifest is missing');
    requireSaved(file, store.positionAt(index));
    requireClosedWhole(file);
    return path;
  } catch (error) {
    file.close();
    removeStateFile(path);
    throw error;
  }
}
