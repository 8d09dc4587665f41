// Measures whether the store can serve a group now. `stored: on` says only that it is meant to.

import type { StoreProblem } from '../../../codec/tracker/store-api.ts';
import type { Group } from '../model/records.ts';
import type { State } from '../model/state.ts';
import { isReceivingMode } from '../tree/folders.ts';
import { storeStatusOf } from './store-queries.ts';

/** Returns the field `store_problem` of a listing, if the group is stored and has one. */
export function storeProblemField(state: State, group: Group): { store_problem?: StoreProblem } {
  const problem = storeStatusOf(state, group) === 'on' && storeProblemOf(state, group);
  return problem ? { store_problem: problem } : {};
}

function storeProblemOf(state: State, group: Group): StoreProblem | null {
  const store = group.storeMember!.user.daemons.items().find(({ session }) => session?.online);
  if (store === undefined) return 'offline';
  const folders = store.folders.filter(({ mode }) => isReceivingMode(mode));
  const [folder] = folders.filter((candidate) => candidate.group === group).sort((a, b) => b.seenAt - a.seenAt);
  // A group that is created while the disk is missing gets no folder, so the other groups' folders are the evidence.
  const evidence = folder ? [folder] : folders;
  if (evidence.length > 0 && evidence.every((report) => report.state === 'missing')) return 'missing';
  if (folder?.state && folder.state !== 'up_to_date' && folder.state !== 'syncing') return 'attention';
  const tallies = state.tallies.of({ id: group.number }).filter(({ kind }) => kind === 'file');
  const hasAllFiles = tallies.every(({ sharers }) =>
    state.sharerSets
      .get(sharers)
      .values()
      .some(({ daemon, complete }) => complete && daemon === store),
  );
  // It applies its first revision once it has scanned its disk and fetched the earlier versions.
  const isStarting = tallies.length > 0 && !folder?.applied;
  return hasAllFiles && !isStarting ? null : 'behind';
}
