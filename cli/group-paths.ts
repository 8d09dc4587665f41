// Paths in a group, as people type them and as JSON listings show them.
import { realpathSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, relative, sep } from 'node:path';
import { unescapeBidi } from '../codec/bidi.ts';
import type { ControlApi } from '../codec/control-api.ts';
import { MtError } from '../codec/errors.ts';
import { pathOfFileName, pathProblem } from '../codec/group-path.ts';
import { printable } from '../codec/ids.ts';
import type { Params, Result } from '../codec/rpc.ts';
import { isDiskPath } from './arguments.ts';

type Listing = 'show_kept' | 'list_watches' | 'show_shares';
type AskDaemon = <M extends Listing>(method: M, params: Params<ControlApi, M>) => Promise<Result<ControlApi, M>>;

/**
 * Maps a path on this disk to its path in the group, so that users can name a file as their file manager or shell
 * completes it.
 * @param path absolute; it need not exist any more.
 * @returns '' for the group's folder itself, null when it is neither in a folder of the group nor shared with it.
 */
export async function pathInGroup(groupId: string, path: string, ask: AskDaemon): Promise<string | null> {
  const [{ kept }, { watches }] = await Promise.all([ask('show_kept', {}), ask('list_watches', {})]);
  const roots = [
    ...kept.filter((row) => row.group_id === groupId).map((row) => row.directory),
    ...watches.filter((row) => row.group_id === groupId).map((row) => row.path),
  ];
  const inside = belowAny(roots, path);
  if (inside !== null) return inside;
  const { shares } = await ask('show_shares', {});
  const spellings = spellingsOf(path);
  const share = shares.find((row) => row.group_id === groupId && spellings.includes(row.path));
  return share ? pathOfFileName(share.file_name) : null;
}

/**
 * The path in the group that a user means. `docs/2026` counts from the top of the folder. An absolute path, or one that begins with `./`,
 * `../` or `~/`, is a place on this disk.
 * @param roots the group's folders on this computer.
 * @param resolve makes a typed path absolute.
 * @throws MtError INVALID_ARGUMENT, INVALID_NAME
 */
export function groupPathOf(typed: string, roots: readonly string[], resolve: (typed: string) => string): string {
  const slashed = unescapeBidi(typed).replaceAll(sep, '/');
  const isLocal = isDiskPath(typed) || isAbsolute(typed) || /^(\.\.?|~)(\/|$)/.test(slashed);
  const below = isLocal ? belowAny(roots, resolve(typed)) : null;
  // Outside the folder, `./docs` can only mean the folder's own `docs`.
  if (isLocal && below === null && !slashed.startsWith('./')) {
    const suggestion = 'Name a path from the top of the folder, such as docs/2026.';
    throw new MtError('INVALID_ARGUMENT', `${printable(typed)} is not inside the group's folder`, suggestion);
  }
  const names = (below ?? slashed).split('/').filter((name) => name !== '' && name !== '.');
  if (names.length === 0) {
    throw new MtError('INVALID_ARGUMENT', `"${printable(typed)}" is the whole folder`, 'Name a path inside it.');
  }
  const path = names.map((name) => pathOfFileName(name.normalize('NFC'))).join('/');
  const problem = names.includes('..') ? 'It has ".." in it' : pathProblem(path);
  if (problem === null) return path;
  throw new MtError('INVALID_NAME', `"${printable(typed)}" cannot be a path in a group`, `${problem}.`);
}

function belowAny(roots: readonly string[], absolute: string): string | null {
  for (const path of spellingsOf(absolute)) {
    for (const root of roots.flatMap((one) => [one, withoutLinks(one)])) {
      const names = relative(root, path).split(sep);
      if (names[0] !== '..' && !isAbsolute(names.join(sep))) return names.join('/');
    }
  }
  return null;
}

/** The path as typed comes first, because a link inside a folder is an entry of its own. */
function spellingsOf(path: string): string[] {
  return [path, join(withoutLinks(dirname(path)), basename(path)), withoutLinks(path)];
}

/** Resolves the links in the part of a path that exists. */
function withoutLinks(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return dirname(path) === path ? path : join(withoutLinks(dirname(path)), basename(path));
  }
}

/** Adds the path in the group to a listing's row. */
export function withPath<R extends { file_name: string | null }>(row: R): R & { path: string | null } {
  return { ...row, path: row.file_name === null ? null : pathOfFileName(row.file_name) };
}

/** The same for list_files and show_shares, whose `path` has meant the local file since release 0.2.0. */
export function withGroupPath<R extends { file_name: string }>(row: R): R & { group_path: string } {
  return { ...row, group_path: pathOfFileName(row.file_name) };
}
