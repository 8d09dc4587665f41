// Puts the programs into Node's own executable (https://nodejs.org/api/single-executable-applications.html).
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { inject } from 'postject';
import { sealOf } from '../../codec/system/packages/seal.ts';

/** Node's sentinel fuse: it looks for embedded programs only if this text was changed. */
export const FUSE = 'NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2';
/** The name of the resource from which Node loads a single executable's scripts. */
export const BLOB_NAME = 'NODE_SEA_BLOB';

/**
 * Builds the blob to inject into a Node of the running version.
 * @param assets by name; `main.cjs` is the entry point.
 * @param folder a private working directory.
 */
export function makeBlob(assets: ReadonlyMap<string, Buffer>, folder: string): Buffer {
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
  return readFileSync(blob);
}

/**
 * Injects the blob into Node for Linux, and appends the checksum.
 * @param node the path of that Node, which is modified.
 */
export async function linuxExecutable(node: string, blob: Buffer): Promise<Buffer> {
  await inject(node, BLOB_NAME, blob, { sentinelFuse: FUSE });
  const executable = readFileSync(node);
  return Buffer.concat([executable, sealOf(executable)]);
}
