// Suggests the path that was probably meant, for commands that take directories too. It lists only the directories on
// the way.
import { isMtError, MtError } from '../../codec/errors.ts';
import type { DaemonRpc } from '../client/folders.ts';
import { nullOnFailure } from '../client/null-on-failure.ts';
import { childOf, lastNameOf } from '../render/paths.ts';
import { quoteForShell } from '../render/quoted.ts';
import { didYouMean } from './did-you-mean.ts';

/**
 * Returns a `catch` handler that rethrows the error, with a suggestion for the first of these paths that the group
 * lacks.
 */
export function withPathSuggestion(
  rpc: DaemonRpc,
  groupId: string,
  paths: readonly string[],
): (error: unknown) => Promise<never> {
  return async (error) => {
    if (!isMtError(error, 'NO_SUCH_FILE')) throw error;
    for (const path of paths.filter((candidate) => candidate !== '')) {
      const near = await nearPath(rpc, groupId, path).catch(nullOnFailure);
      if (near === null) break;
      if (near !== path) throw new MtError(error.code, error.reason, `Did you mean ${quoteForShell(near)}?`);
    }
    throw error;
  };
}

async function nearPath(rpc: DaemonRpc, group_id: string, wrong: string): Promise<string | null> {
  let path = '';
  for (const name of wrong.split('/')) {
    const { entries } = await rpc('list_sizes', { group_id, path, cursor: null });
    const names = entries.flatMap((entry) => (entry.path === path ? [] : lastNameOf(entry.path)));
    const near = names.includes(name) ? name : didYouMean(name, names);
    if (near === undefined) return null;
    path = childOf(path, near);
  }
  return path;
}
