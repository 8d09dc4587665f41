// Puts the programs into Node's own executable (https://nodejs.org/api/single-executable-applications.html).
import { execFileSync } from 'node:child_process';
import { chmodSync, copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { inject } from 'postject';

/** Node's sentinel fuse: it looks for embedded programs only if this text was changed. */
const FUSE = 'NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2';

/**
 * @param node the executable of Node for that system, in the version that runs here.
 * @param assets by name; `main.cjs` is what runs first.
 * @param folder a private working directory.
 * @param output is replaced.
 */
export async function makeExecutable(
  node: string,
  assets: ReadonlyMap<string, Buffer>,
  folder: string,
  output: string,
): Promise<void> {
  const paths = Object.fromEntries([...assets.keys()].map((name) => [name, join(folder, 'assets', name)]));
  for (const [name, path] of Object.entries(paths)) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, assets.get(name)!);
  }
  const { 'main.cjs': main, ...others } = paths;
  const config = join(folder, 'sea.json');
  const blob = join(folder, 'sea.blob');
  writeFileSync(config, JSON.stringify({ main, output: blob, disableExperimentalSEAWarning: true, assets: others }));
  execFileSync(process.execPath, ['--experimental-sea-config', config], { stdio: 'pipe' });
  copyFileSync(node, output);
  chmodSync(output, 0o755);
  await inject(output, 'NODE_SEA_BLOB', readFileSync(blob), { sentinelFuse: FUSE });
}
