// What changes at the entry that brings rules 3: every group with files gets its tree.
import { ENTRIES_TOTAL_NEW, FILES_PER_USER_DEFAULT, FILES_PER_USER_NEW, METADATA_PER_USER_NEW } from './limits.ts';
import { withPast } from './past-contents.ts';
import { Policy } from './policy.ts';
import type { File } from './records.ts';
import { changeFile } from './retired.ts';
import type { State } from './state.ts';
import { createFileEntry, entryOf, touchEntry, treeOf } from './tree.ts';
import { versionsOf } from './versions.ts';

/** `state.version` is 3 already. @param before the rules until now. */
export function beginRules3(state: State, before: number): void {
  if (before === 1 && isUnused(state)) {
    state.limits = { ...state.limits, filesPerUser: FILES_PER_USER_NEW };
    state.setPolicy(new Policy(METADATA_PER_USER_NEW, false, ENTRIES_TOTAL_NEW));
  }
  const adopt = (file: File): void => {
    state.hashSharers(file, -1, before);
    state.hashSharers(file, 1);
    treeOf(state, file.group).contents.insert(file, file);
  };
  state.retired.each(adopt);
  state.groupsInOrder.each((group) => {
    // `a` sorts before `a∕b`, so a file keeps a path that is also a parent.
    group.files.each((file) => {
      adopt(file);
      changeFile(state, file, { began: state.index });
      createFileEntry(state, file, null, 1);
      const { removed, earlier } = versionsOf(state, group, file.name);
      const past = [...removed, ...earlier].reduce((all, { content }) => withPast(all, content.manifestHash), '');
      if (past !== '') touchEntry(state, entryOf(file)!, { past });
    });
  });
}

/** A new cluster begins under rules 1 and upgrades within seconds, perhaps after its first accounts were made. */
function isUnused({ fileCount, limits, ownPolicy }: State): boolean {
  return fileCount === 0 && limits.filesPerUser === FILES_PER_USER_DEFAULT && ownPolicy === null;
}
