// The migration at the entry that enables rules 3: every group with files gets its tree.

import {
  ENTRIES_TOTAL_NEW,
  FILES_PER_USER_DEFAULT,
  FILES_PER_USER_NEW,
  hasOldRules,
  METADATA_PER_USER_NEW,
} from '../base/limits.ts';
import { withPast } from '../base/past-contents.ts';
import { Policy } from '../model/policy.ts';
import type { State } from '../model/state.ts';
import { ensureTree, makeParents, newIdentity } from '../tree/tree.ts';
import { allFilesOf } from './leaving.ts';

/** What release 0.3.0 gives a new cluster: files and metadata of one user, and entries in all. */
const NEW_LIMITS_OF_RULES_3 = [1_000_000, 1024 ** 3, 2_000_000] as const;

/** Migrates the state to rules 3. `state.version` is already 3 or more. @param before the previous rules. */
export function beginRules3(state: State, before: number): void {
  if (before === 1 && isUnused(state)) {
    const [filesPerUser, metadataPerUser, entriesTotal] = hasOldRules(state)
      ? NEW_LIMITS_OF_RULES_3
      : [FILES_PER_USER_NEW, METADATA_PER_USER_NEW, ENTRIES_TOTAL_NEW];
    state.limits = { ...state.limits, filesPerUser };
    state.setPolicy(new Policy(metadataPerUser, false, entriesTotal));
  }
  for (const group of state.groupsInOrder.items()) {
    if (group.counts.files + group.counts.versions === 0) continue;
    ensureTree(state, group);
    // `a` sorts before `a∕b`, so a file keeps a path that is also a parent.
    for (const file of allFilesOf(state, group)) {
      makeParents(state, file, { maker: null, origin: 0 });
      const past = state.entries.versions(file).reduce((all, { content }) => withPast(all, content.manifestHash), '');
      state.entries.update(file, { began: state.index, origin: 1, past, ...newIdentity(state, group) });
    }
  }
}

/** Reports whether the cluster is new. It starts under rules 1 and upgrades within seconds, so it may have accounts. */
function isUnused({ totals, limits, ownPolicy }: State): boolean {
  return totals.files === 0 && limits.filesPerUser === FILES_PER_USER_DEFAULT && ownPolicy === null;
}
