// Deletes a group. It leaves the state and its members' quotas at once, and a job erases its now unreachable rows.

import { prefixOf } from '../../model/content-index.ts';
import type { EntryRow } from '../../model/entry.ts';
import { startJob } from '../../model/jobs.ts';
import type { Group } from '../../model/records.ts';
import type { State } from '../../model/state.ts';
import { LIMIT } from '../../storage/database.ts';
import type { Receipt } from '../../storage/table.ts';
import { removeLock } from '../../tree/lock-records.ts';

/** Deletes a group whose members and shares are already gone, and starts the job that erases its rows. */
export function dissolveGroup(state: State, group: Group): void {
  const { tree } = group;
  state.tidy();
  for (const { owner, kind, metadata } of state.tallies.of({ id: group.number })) {
    if (owner !== '') state.charge(state.users.get(owner)!, -metadata, kind === 'version');
  }
  for (const lock of [...(tree?.locks.values() ?? [])]) removeLock(state, lock);
  for (const record of tree ? [tree, ...tree.rules, ...tree.snapshots] : []) state.records.delete(record);
  state.removeGroup(group);
  state.directories.clearCache();
  if (tree !== null || !group.counts.isBlank) startJob(state, { kind: 'erase', tree: group.number, subject: '' });
}

/** Erases a deleted group's rows, table by table, within the budget. @returns whether none is left. */
export function eraseGroupRows(state: State, tree: number): boolean {
  const { entries, spans, events, directories, sharerSets, tallies, revisions, purges } = state;
  /** Removes all selected rows. Returns false if the budget runs out first. */
  const drain = <T>(select: (limit: number) => T[], remove: (row: T) => void): boolean => {
    for (let rows = select(1_000); rows.length > 0; rows = select(1_000)) {
      for (const row of rows) {
        if (state.budget <= 0) return false;
        remove(row);
        state.budget--;
      }
    }
    return true;
  };

  const first = (order: string): string => `tree = ? ORDER BY ${order} ${LIMIT}`;
  const within = (limit: number): number => Math.max(1, Math.min(limit, state.budget));
  const from = (table: { delete(row: Receipt): void }) => (row: Receipt) => table.delete(row);
  const eraseTallies = (id: number): void => tallies.of({ id }).forEach(from(tallies.table));
  const eraseEntry = (row: EntryRow): void => {
    entries.table.delete(row);
    if (row.hash === '') return;
    entries.contents.delete(row);
    // A manifest is stored once for each content, and goes with that content's last version.
    if (entries.contents.ranks(prefixOf(tree, row.hash), -1, 1).length === 0) state.manifests.delete(row.manifest);
  };

  const isErased =
    drain(
      (n) => entries.table.select('feed', `retired = 0 AND ${first('revision, dir, name')}`, tree, within(n)),
      eraseEntry,
    ) &&
    drain(
      (n) => entries.table.select('versions', `stage = 2 AND ${first('retired, dir, name')}`, tree, within(n)),
      eraseEntry,
    ) &&
    drain((n) => spans.table.select('age', first('pinned, ended, dir, name'), tree, within(n)), from(spans.table)) &&
    drain((n) => events.table.select('age', first('log_index, position'), tree, within(n)), from(events.table)) &&
    drain((n) => events.visitors.select('age', first('log_index'), tree, within(n)), from(events.visitors)) &&
    drain((n) => events.actions.select('age', first('log_index'), tree, within(n)), from(events.actions)) &&
    drain((n) => purges.table.select('key', first('hash, path'), tree, within(n)), from(purges.table)) &&
    drain((n) => directories.moves.select('age', first('revision, dir'), tree, within(n)), from(directories.moves)) &&
    drain(
      (n) => sharerSets.table.select('tree', first('left_by, id'), tree, within(n)),
      (row) => sharerSets.delete(row),
    ) &&
    drain(
      (n) => directories.table.select('tree', first('id'), tree, within(n)),
      (row) => {
        eraseTallies(row.id);
        directories.table.delete(row);
      },
    );
  if (!isErased || !revisions.forget(tree, Number.MAX_SAFE_INTEGER)) return false;

  eraseTallies(tree);
  return true;
}
