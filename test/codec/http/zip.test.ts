// ZIP archives beyond the limits of the first format, read by the real unzip. test/e2e/gateway/gateway-links.test.ts has the ordinary ones.
import { closeSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { FileNode, FileTree } from '../../../codec/content/file-tree.ts';
import { zipOf } from '../../../codec/http/zip.ts';
import { MIB, runTool, whyNo } from '../../harness/gateway.ts';
import { testOrSkip } from '../../harness/skip.ts';

const test = suite('codec/http zip');
const ZEROS = Buffer.alloc(MIB);

/** Writes the archive of files that hold zeros, as a sparse file. */
async function writeArchive(path: string, sizes: readonly number[]): Promise<void> {
  const directory = { kind: 'directory', path: '', changed_at: 0 } as const;
  const nodes = sizes.map((size, at) => ({ ...directory, kind: 'file', path: `f${at}`, size }) as FileNode);
  const tree: FileTree = {
    find: async () => directory,
    list: async () => ({ nodes, next: null }),
    read: async (_file, { length }, sink) => {
      for (let left = length; left > 0; left -= MIB) await sink(ZEROS.subarray(0, Math.min(left, MIB)));
    },
  };
  const { signal } = new AbortController();
  const archive = await zipOf({ tree, directory, name: 'top' }, signal);
  const fd = openSync(path, 'w');
  let position = 0;
  const write = async (bytes: Uint8Array) => {
    if (bytes.buffer !== ZEROS.buffer) writeSync(fd, bytes, 0, bytes.length, position);
    position += bytes.length;
  };
  await archive.read({ first: 0, length: archive.size }, write, signal).finally(() => closeSync(fd));
  assert.is(position, archive.size);
}

testOrSkip(test, 'a file of more than 4 GiB, and more than 65,535 entries behind it', whyNo('unzip'), async () => {
  const path = join(mkdtempSync(join(tmpdir(), 'mt-zip-')), 'large.zip');
  try {
    await writeArchive(path, [2 ** 32 + 5, ...Array(65_535).fill(0), 7]);
    assert.match((await runTool('unzip', ['-Zt', path])).stdout, `65538 files, ${2 ** 32 + 12} bytes uncompressed`);
    const last = await runTool('unzip', ['-p', path, 'top/f65536']);
    assert.equal([last.code, last.stdout], [0, '\0'.repeat(7)], last.stderr);
  } finally {
    rmSync(join(path, '..'), { recursive: true });
  }
});

test.run();
