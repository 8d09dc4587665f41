// What people download, made from these sources.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { PROJECT } from './program.ts';

export const PACKAGES = join(PROJECT, 'dist', 'packages');
export const DOWNLOAD_BYTES_MAX = 55_000_000;

/** As `npm run package` does, for one system. With KEEP_PACKAGES=1, a test uses those that are there. */
export function makePackages(system: string): void {
  if (process.env.KEEP_PACKAGES === '1') return;
  execFileSync(process.execPath, [join(PROJECT, 'cli', 'packaging', 'main.ts'), system], { stdio: 'pipe' });
}
