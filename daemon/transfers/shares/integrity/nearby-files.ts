// A bounded directory walk around a missing file's old path: its directory, then those below, then those above. It
// reads only metadata, and skips symlinks, hidden directories and silent mounts.
import { lstat, readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { HAS_MODES, ownUid } from '../../../../codec/system/base/users.ts';
import { identityOf } from '../../../base/system/file-identity.ts';
import { diskAnswers } from '../../../base/system/network-disks.ts';
import type { Candidate } from './search-plan.ts';

/** Entries per search: a second or two of disk time. */
const ENTRIES_MAX = 20_000;
/** The most levels that the walk descends. */
const DEPTH_MAX = 3;
const OTHERS_WRITE = 0o002;

/**
 * Yields every regular file and directory near `path`, nearest first.
 * @param uid the search ascends only into directories of this owner, so it stops above a home or a mount, and at shared
 * directories such as /tmp.
 */
export async function* nearbyFiles(path: string, uid = ownUid()): AsyncGenerator<Candidate> {
  const home = await nearestDirectory(dirname(path));
  const above = dirname(home);
  const seen = new Set<string>();
  const budget = { entries: ENTRIES_MAX };
  const isOwn = async (directory: string) => {
    const stats = directory === dirname(directory) ? null : await lstat(directory).catch(() => null);
    return stats?.uid === uid && (!HAS_MODES || (stats.mode & OTHERS_WRITE) === 0);
  };
  if (home === dirname(path) || (await isOwn(home))) yield* below(home, seen, budget);
  if (above !== home && (await isOwn(above))) yield* below(above, seen, budget);
}

/** Yields the regular files and directories below `root`, within the same bounds. */
export function filesBelow(root: string): AsyncGenerator<Candidate> {
  return below(root, new Set(), { entries: ENTRIES_MAX });
}

async function* below(root: string, seen: Set<string>, budget: { entries: number }): AsyncGenerator<Candidate> {
  let level = [root];
  for (let depth = 0; depth < DEPTH_MAX && level.length > 0; depth++) {
    const next: string[] = [];
    for (const directory of level) {
      if (seen.has(directory)) continue;
      seen.add(directory);
      const entries = await readdir(directory, { withFileTypes: true }).catch(() => []);
      for (const entry of entries) {
        if (budget.entries-- <= 0) return;
        const path = join(directory, entry.name);
        if (entry.isDirectory() && !(await diskAnswers(path))) continue;
        if (entry.isDirectory() && !entry.name.startsWith('.')) next.push(path);
        if (!entry.isFile() && !entry.isDirectory()) continue;
        const stats = await lstat(path, { bigint: true }).catch(() => null);
        if (!stats?.isFile() && !stats?.isDirectory()) continue;
        yield { path, name: entry.name, isDirectory: stats.isDirectory(), identity: identityOf(stats) };
      }
    }
    level = next;
  }
}

/** Returns the directory itself or, if it is gone too, its nearest existing ancestor. */
export async function nearestDirectory(path: string): Promise<string> {
  for (let at = path; ; at = dirname(at)) {
    const stats = await lstat(at).catch(() => null);
    if (stats?.isDirectory() || at === dirname(at)) return at;
  }
}
