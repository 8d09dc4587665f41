// Finds the commit that is being built, for `--version`.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

/** Returns the abbreviated hash, with `-dirty` if tracked files differ. Without a repository, MT_COMMIT supplies it. */
export function commitOf(root: string, env: NodeJS.ProcessEnv = process.env): string {
  const fallback = env.MT_COMMIT || 'unknown';
  // Otherwise git would describe a repository that only contains this directory.
  if (!existsSync(join(root, '.git'))) return fallback;
  const args = ['describe', '--always', '--dirty', '--abbrev=12', '--exclude=*'];
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  return status === 0 ? stdout.trim() : fallback;
}
