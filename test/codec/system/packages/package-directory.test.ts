// The directory of --packages, damaged in the ways in which copying goes wrong.
import { mkdtempDisposableSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { PackageDirectory } from '../../../../codec/system/packages/package-directory.ts';
import { writePackages } from '../../../harness/stand-in-packages.ts';

const test = suite('package directory');

test('a fault is named, and leaves only the intact files', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'mt -é%& '));
  const packages = new PackageDirectory(directory.path);
  const { version, files } = writePackages(directory.path, '1.0.0');
  const [first, ...rest] = files;
  const cases = [
    { name: 'index.json', content: '{"version":', says: 'is damaged' },
    { name: 'index.json', content: JSON.stringify({ version, files: [] }), says: 'lists no file' },
    {
      name: 'index.json',
      content: JSON.stringify({ version, files: [{ ...first, name: '../a' }] }),
      says: 'is damaged',
    },
    { name: first!.name, content: null, says: 'is missing', left: rest },
    { name: first!.name, content: 'x'.repeat(first!.size), says: 'does not have the size and SHA-256', left: rest },
  ];
  for (const { name, content, says, left } of cases) {
    writePackages(directory.path, version);
    if (content === null) rmSync(join(directory.path, name));
    else writeFileSync(join(directory.path, name), content);
    const { index, problem } = await new PackageDirectory(directory.path).check();
    assert.match(problem!.message, `${name} ${says}`);
    assert.equal(index?.files, left);
  }

  writePackages(directory.path, version);
  let sentBytes = 0;
  const download = packages.use(first!, ({ read, size }) => {
    writeFileSync(join(directory.path, first!.name), 'the next version, copied over it');
    const sink = async (bytes: Uint8Array) => {
      sentBytes += bytes.length;
    };
    return read({ first: 0, length: size }, sink, new AbortController().signal);
  });
  assert.instance(await download.catch((error: unknown) => error), Error);
  assert.is(sentBytes, 0);
});

test.run();
