// The hint about folders that follows creating or joining groups.
import { nullOn } from '../../codec/errors.ts';
import type { DaemonRpc } from '../client/folders.ts';
import { whyWaiting } from '../render/arrivals.ts';
import { escapeForTerminal } from '../render/escape.ts';

/**
 * Returns lines that state where the groups' folders are, or how to create them.
 * @param rpc null for --json, which needs no such lines.
 * @param there the flags that a further command needs.
 */
export async function nextFolderLines(
  rpc: DaemonRpc | null,
  groupIds: readonly string[],
  there = '',
): Promise<string[]> {
  const top = await rpc?.('show_top_folder', { is_current: true }).catch(nullOn());
  const sync = (id: string): string => `mt sync ${id} <directory>${there}`;
  if (top?.state !== 'ok') {
    return [
      `Sync ${groupIds.length > 1 ? groupIds[0] : 'it'} with a folder: ${sync(groupIds[0]!)}`,
      ...(top?.state === 'off' ? [`Or let all your team groups appear in one: mt top_folder <directory>${there}`] : []),
    ];
  }
  return groupIds.map((id) => {
    const folder = top.folders.find(({ group_id }) => group_id === id);
    if (folder) return escapeForTerminal(`The folder of ${id} is ${folder.path}`);
    const waiting = top.waiting.find(({ group_id }) => group_id === id);
    return waiting
      ? escapeForTerminal(`${id} waits. ${whyWaiting(waiting)}. To get it: ${sync(id)}`)
      : `Sync ${id} with a folder: ${sync(id)}`;
  });
}
