// The npm package `mini-torrent-client`: the files of `mini-torrent/client`, without the programs and their
// dependencies.
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import manifest from '../../package.json' with { type: 'json' };
import { licencesOf } from './licences.ts';

const ROOT = join(import.meta.dirname, '..', '..');
/** The client's directory in the whole package. The path stays, so that both packages have the same `exports`. */
const CLIENT = 'dist/client';
/** The packages whose code is in the client's bundles. */
export const CLIENT_BUNDLED = ['cbor-x', 'valibot'];
/** The releases of Node that have `crypto.hash`. */
export const CLIENT_NODE_RANGE = '^20.12 || >=21.7';
export const CLIENT_PACKAGE_NAME = `mini-torrent-client-${manifest.version}.tgz`;

const CLIENT_MANIFEST = {
  name: 'mini-torrent-client',
  version: manifest.version,
  description: "A typed client for this computer's mini-torrent daemon",
  license: manifest.license,
  type: 'module',
  engines: { node: CLIENT_NODE_RANGE },
  exports: { '.': manifest.exports['./client'], './package.json': './package.json' },
  // For tools that do not read `exports`, such as TypeScript 5 with `"module": "commonjs"`.
  main: `./${CLIENT}/index.cjs`,
  types: `./${CLIENT}/index.d.cts`,
};

/** Packs the built client. @param folder an empty working directory. */
export function clientPackage(folder: string): Buffer {
  cpSync(join(ROOT, CLIENT), join(folder, CLIENT), { recursive: true });
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(CLIENT_MANIFEST, null, 2)}\n`);
  writeFileSync(join(folder, 'LICENSE'), licencesOf(CLIENT_BUNDLED));
  execFileSync('npm', ['pack', '--silent'], { cwd: folder, shell: process.platform === 'win32' });
  return readFileSync(join(folder, CLIENT_PACKAGE_NAME));
}
