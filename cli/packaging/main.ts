// npm run package [-- SYSTEM…]: the three programs as one file for each system, and a Debian package for each Linux. Afterwards,
// dist/packages/ has what people download, with its checksums, and dist/packages/SYSTEM/ the executable as it runs.
import { hash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import {
  LINUX_INSTALLER_NAME,
  PACKAGE_INDEX_NAME,
  PACKAGE_NAMES,
  type PackageIndex,
} from '../../codec/http/packages.ts';
import manifest from '../../package.json' with { type: 'json' };
import { tar, zip } from './archives.ts';
import { bundlePrograms, keepCompiled } from './bundles.ts';
import { debianPackage } from './debian.ts';
import { makeExecutable } from './executable.ts';
import { allLicences } from './licences.ts';
import { fetchNode, nodeLicence, TARGETS, type Target } from './targets.ts';

const ROOT = join(import.meta.dirname, '..', '..');
const OUTPUT = join(ROOT, 'dist', 'packages');
/** The size budget of a download. */
const DOWNLOAD_BYTES_MAX = 55_000_000;

const chosen = process.argv.slice(2);
const unknown = chosen.find((name) => !TARGETS.some((target) => target.name === name));
if (unknown) throw new Error(`"${unknown}" is none of ${TARGETS.map(({ name }) => name).join(', ')}`);

if (chosen.length === 0) rmSync(OUTPUT, { recursive: true, force: true });
const programs = await bundlePrograms();
for (const target of TARGETS) if (chosen.length === 0 || chosen.includes(target.name)) await packageFor(target);
writeIndex();

async function packageFor(target: Target): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'mt-package-'));
  try {
    const node = fetchNode(target, folder);
    const isHere = target.name === `${process.platform}-${process.arch}`;
    const assets = new Map([
      ...programs,
      ...(isHere ? keepCompiled(programs) : []),
      ['better-sqlite3.node', readFileSync(join(ROOT, 'node_modules/better-sqlite3/prebuilds', target.addon))],
    ]);
    const path = join(OUTPUT, target.name, target.executable);
    mkdirSync(join(OUTPUT, target.name), { recursive: true });
    await makeExecutable(node, assets, folder, path);
    const licences = allLicences(nodeLicence(folder));
    writeFileSync(join(OUTPUT, 'licences.txt'), licences);
    await pack(target, readFileSync(path), licences);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

async function pack(target: Target, executable: Buffer, licences: string): Promise<void> {
  const { name, executable: program, debian } = target;
  if (debian === null) return save(`mt-${name}.zip`, zip(program, executable));
  const { version } = manifest;
  const seconds = Number(process.env.SOURCE_DATE_EPOCH) || Math.floor(Date.now() / 1_000);
  const [alone, installed] = await Promise.all([
    promisify(gzip)(executable),
    debianPackage({ version, architecture: debian, executable, licences, seconds }),
  ]);
  save(`mt-${name}.gz`, alone);
  const installer = { path: LINUX_INSTALLER_NAME, content: executable, mode: 0o755 };
  save(`mini-torrent-${version}-${name}.tar.gz`, await promisify(gzip)(tar([installer], seconds)));
  save(`mini-torrent_${version}_${debian}.deb`, installed);
}

function save(name: string, content: Buffer): void {
  if (content.length > DOWNLOAD_BYTES_MAX) throw new Error(`${name} has ${content.length} bytes: too many to download`);
  writeFileSync(join(OUTPUT, name), content);
  console.log(`${(content.length / 1e6).toFixed(1).padStart(5)} MB  ${join('dist/packages', name)}`);
}

/** Also lists what earlier runs have built for other systems. */
function writeIndex(): void {
  const { version } = manifest;
  const built = readdirSync(OUTPUT, { withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.name !== 'SHA256SUMS' && entry.name !== PACKAGE_INDEX_NAME)
    .map(({ name }) => {
      const content = readFileSync(join(OUTPUT, name));
      return { name, size: content.length, sha256: hash('sha256', content) };
    });
  writeFileSync(join(OUTPUT, 'SHA256SUMS'), built.map(({ name, sha256 }) => `${sha256}  ${name}\n`).join(''));
  const files = Object.entries(PACKAGE_NAMES).flatMap(([system, nameOf]) =>
    built.filter(({ name }) => name === nameOf(version)).map(({ name, ...rest }) => ({ name, system, ...rest })),
  );
  const index: PackageIndex = { version, files };
  writeFileSync(join(OUTPUT, PACKAGE_INDEX_NAME), `${JSON.stringify(index, null, 2)}\n`);
}
