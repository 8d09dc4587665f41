// A directory like that of `npm run package`, whose files contain only their system and version.
import { hash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PACKAGE_INDEX_NAME, PACKAGE_NAMES, type PackageIndex } from '../../codec/http/packages.ts';

export function writePackages(directory: string, version: string): PackageIndex {
  mkdirSync(directory, { recursive: true });
  const files = Object.entries(PACKAGE_NAMES).map(([system, nameOf]) => {
    const name = nameOf(version);
    const content = `${system} ${version}`;
    writeFileSync(join(directory, name), content);
    return { name, system, size: content.length, sha256: hash('sha256', content) };
  });
  writeFileSync(join(directory, PACKAGE_INDEX_NAME), JSON.stringify({ version, files }));
  return { version, files };
}
