// The result of `mt desktop status`.
import type { Answer } from '../answers/answer-types.ts';
import type { DaemonRpc } from '../client/folders.ts';
import { iconOfPage } from './address/permanent-page.ts';
import { observeDaemon, observeTopFolder, undecidedGroups } from './observe.ts';
import { foldersOf, summarize } from './status.ts';
import { findUpdate } from './update.ts';

/** Queries the daemon and the page, and returns the result of `mt desktop status`. */
export async function reportStatus(rpc: DaemonRpc, socket: string): Promise<Answer<'desktop status'>> {
  const observation = await observeDaemon(rpc);
  const { state, text } = summarize(observation, undecidedGroups(await observeTopFolder(rpc, observation)));
  const folders = foldersOf(observation).map(({ group_id, path, status }) => ({ group_id, path, status }));
  // A daemon that hangs is not waited for twice.
  const update = observation === 'no_answer' ? null : await findUpdate(rpc, socket);
  return { state, text, icon: await iconOfPage(socket), folders, update };
}
