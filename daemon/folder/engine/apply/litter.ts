// Deletes what file managers have left in a directory that is being removed, such as `.DS_Store`. It describes only that directory.
import { isLitter } from '../../core/entries.ts';
import type { Workspace } from '../workspace.ts';

/** Deletes nothing if the directory has any other entry, and so stays. */
export function deleteLitter(space: Workspace, directory: string): void {
  const { disk, trees } = space;
  const litter = trees.children(directory).filter(isLitter);
  if (litter.length === 0) return;
  const present = litter.filter(({ path }) => disk.stat(space.diskPath(path))?.kind === 'file');
  if (disk.list(space.diskPath(directory)).length !== present.length) return;
  for (const { path } of present) disk.unlink(space.diskPath(path));
  for (const { path } of litter) trees.update(path, { local: null, state: 'dirty' });
}
