// Finds what a group calls a path on this disk, so that people can name a file as their file manager or shell completes it.
import { realpathSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, relative, sep } from 'node:path';
import type { ControlApi } from '../codec/control-api.ts';
import { pathOfName } from '../codec/folder-names.ts';
import type { Params, Result } from '../codec/rpc.ts';

type Listing = 'show_kept' | 'list_watches' | 'show_shares';
export type AskDaemon = <M extends Listing>(method: M, params: Params<ControlApi, M>) => Promise<Result<ControlApi, M>>;

/**
 * @param path absolute; it need not exist any more.
 * @returns its path in the group with `/` between the names, '' for the group's folder itself, null when it is neither in a folder of
 * the group nor shared with it.
 */
export async function pathInGroup(groupId: string, path: string, ask: AskDaemon): Promise<string | null> {
  const [{ kept }, { watches }] = await Promise.all([ask('show_kept', {}), ask('list_watches', {})]);
  const folders = [
    ...kept.filter((row) => row.group_id === groupId).map((row) => row.directory),
    ...watches.filter((row) => row.group_id === groupId).map((row) => row.path),
  ];
  // As typed first: a link inside the folder is an entry of its own.
  const spellings = [path, join(withoutLinks(dirname(path)), basename(path)), withoutLinks(path)];
  for (const spelling of spellings) {
    for (const folder of folders.flatMap((one) => [one, withoutLinks(one)])) {
      const inside = relative(folder, spelling);
      if (inside.split(sep)[0] !== '..' && !isAbsolute(inside)) return inside.replaceAll(sep, '/');
    }
  }
  const { shares } = await ask('show_shares', {});
  const share = shares.find((row) => row.group_id === groupId && spellings.includes(row.path));
  return share ? pathOfName(share.file_name) : null;
}

/** Resolves the links in the part of the path that exists. */
function withoutLinks(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return dirname(path) === path ? path : join(withoutLinks(dirname(path)), basename(path));
  }
}
