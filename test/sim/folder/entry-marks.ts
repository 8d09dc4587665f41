// Users' commands about a single file, whose effect must follow it through renames and end with it: `mt stop_share` and
// `mt free`.
import { fileNameOfPath } from '../../../codec/group-path.ts';
import { withFreedFile } from '../../../daemon/folder/core/selection.ts';
import type { Computer } from './computer.ts';
import { giveUp } from './people.ts';
import { type Sim, Violation } from './sim.ts';
import { User, visibleEntries } from './users.ts';

function pickSynced(sim: Sim, computer: Computer): string | undefined {
  const path = new User(sim, computer).pick('file')?.[0].normalize();
  if (path === undefined || sim.scenario.isAlone || computer.record.mode !== 'two-way') return undefined;
  const row = computer.engine?.view.rows.get(path);
  return row?.state === 'synced' && row.base ? path : undefined;
}

export function stopShare(sim: Sim, computer: Computer): string | false {
  const path = pickSynced(sim, computer);
  if (path === undefined) return false;
  const isGiven = computer.command(async (engine) => {
    await engine.stopSharing(path);
    // A killed daemon does not reach the trackers.
    if (computer.engine !== engine) return;
    sim.trackers.world.run(computer.name, 'stop_share', { group_id: 'g', file_name: fileNameOfPath(path) });
    sim.trackers.onChanged();
    // A reader's or a locked file stays listed without a copy, and another member's file may then be published over it.
    const listed = sim.trackers.entryAt(path)?.hash;
    if (listed && sim.trackers.holdersOf(fileNameOfPath(path), listed).length === 0) giveUp(sim, [listed]);
  });
  // The file stays here whatever the group does with it.
  if (isGiven)
    sim.deletions.onFileChanged(computer, visibleEntries(computer).find(([other]) => other.normalize() === path)![1]);
  return isGiven && path;
}

export function freeFile(sim: Sim, computer: Computer): string | false {
  const path = pickSynced(sim, computer);
  return path !== undefined && computer.configure({ selection: withFreedFile(computer.selection, path) }) && path;
}

/** Of a computer that is up to date. */
export function requireFreedFiles({ trackers }: Sim, { name, selection, engine }: Computer): void {
  const deleted = selection.freed?.find((path) => !trackers.entryAt(path) && !engine!.view.rows.get(path).local);
  if (deleted) throw new Violation(`invariant 12: ${name} still leaves out ${deleted}, whose freed file was deleted`);
}

/** The user shares every stopped file again, by editing it. @returns whether there is any. */
export function editStopped(sim: Sim, computer: Computer): boolean {
  let isEdited = false;
  for (const [path, node] of visibleEntries(computer)) {
    if (node.kind !== 'file' || !computer.engine!.view.rows.get(path.normalize()).marks.stopped) continue;
    sim.onUserChange(computer);
    new User(sim, computer).write(node, path);
    isEdited = true;
  }
  return isEdited;
}
