// Finds entries in the directories that a folder does not scan, because the user may have moved one there.
import { join } from '../../../../codec/group-path.ts';
import { orNull } from '../../../../codec/or-null.ts';
import { fixedRuleOf } from '../../rules/ignore.ts';
import { identityKey } from '../private/identity.ts';
import type { Workspace } from '../workspace/workspace.ts';

/** Limits one search, so that a deletion does not cost a walk through every `node_modules`. */
const DISK_CALLS_MAX = 2_000;

/** Returns the paths below these directories, by identity key. It searches breadth-first, up to a limit. */
export function identitiesBelow(
  workspace: Pick<Workspace, 'disk' | 'diskPath' | 'settings'>,
  directories: readonly string[],
): Map<string, string> {
  const { disk, settings } = workspace;
  const paths = new Map<string, string>();
  const queue = directories.slice(0, DISK_CALLS_MAX).map((path) => workspace.diskPath(path));
  let callCount = 0;
  try {
    for (const directory of queue) {
      if (fixedRuleOf(directory) || settings.nested.includes(directory.normalize())) continue;
      if (++callCount > DISK_CALLS_MAX) return paths;
      for (const name of orNull(() => disk.list(directory)) ?? []) {
        if (++callCount > DISK_CALLS_MAX) return paths;
        const path = join(directory, name);
        const stat = orNull(() => disk.stat(path));
        if (stat) paths.set(identityKey(stat), path);
        if (stat?.kind === 'directory') queue.push(path);
      }
    }
    return paths;
  } finally {
    disk.release();
  }
}
