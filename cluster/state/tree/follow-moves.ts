// Follows a path through the moves of its directories, for a change that was prepared at an earlier revision.
import { MtError } from '../../../codec/errors.ts';
import { parentOf, pathProblem } from '../../../codec/group-path.ts';
import type { Group } from '../model/records.ts';
import type { State } from '../model/state.ts';
import { stateOfPath } from './path-history.ts';

/**
 * Returns the present form of a path, by following its innermost ancestor that was a directory at the revision.
 * @throws MtError NO_SUCH_FILE if that directory is gone and no other has its path, so that the change does not
 * recreate it; INVALID_NAME
 */
export function followMoves(state: State, group: Group, path: string, revision: number): string {
  for (let above = parentOf(path); group.tree && above !== ''; above = parentOf(above)) {
    const before = stateOfPath(state, group, above, revision);
    if (before?.kind !== 'directory') continue;
    const now = state.entries.withId(group, before.id) ?? state.entries.at(group, above);
    if (now?.kind !== 'directory') {
      throw new MtError('NO_SUCH_FILE', `"${above}" is no longer in ${group.id}`, 'Choose another directory.');
    }
    const moved = now.path + path.slice(above.length);
    const problem = pathProblem(moved);
    if (problem === null) return moved;
    throw new MtError('INVALID_NAME', `"${above}" has moved, and the file cannot follow it. ${problem}`);
  }
  return path;
}
