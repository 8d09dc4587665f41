// ZIP archives, read by the real unzip and by Java's streaming reader. test/e2e/gateway/ has those of the gateway.
import { closeSync, mkdtempSync, openSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { FileNode, FileTree } from '../../../codec/content/file-tree.ts';
import { type Archive, zipOf } from '../../../codec/http/zip.ts';
import { fc } from '../../harness/fast-check.ts';
import { MIB, runTool, whyNo } from '../../harness/gateway.ts';
import { testOrSkip } from '../../harness/skip.ts';

const test = suite('codec/http zip');
const scratch = mkdtempSync(join(tmpdir(), 'mt-zip-'));
test.after(() => rmSync(scratch, { recursive: true }));

const ZEROS = Buffer.alloc(MIB);
const TOP = { kind: 'directory', path: '', changed_at: 0 } as const;
const { signal } = new AbortController();
const JAVA_LISTER = `class Lister {
  public static void main(String[] args) throws Exception {
    var zip = new java.util.zip.ZipInputStream(new java.io.FileInputStream(args[0]));
    for (java.util.zip.ZipEntry entry; (entry = zip.getNextEntry()) != null; ) {
      System.out.println(entry.getName() + " " + zip.readAllBytes().length);
    }
  }
}`;

function filesOf(sizes: readonly number[]): FileNode[] {
  return sizes.map((size, at) => ({ ...TOP, kind: 'file', path: `f${at}`, file_name: `f${at}`, size }) as FileNode);
}

/** Every file holds zeros. */
function archiveOf(nodes: readonly FileNode[]): Promise<Archive> {
  const tree: FileTree = {
    find: async () => TOP,
    list: async () => ({ nodes: [...nodes], next: null }),
    read: async (_file, { length }, sink) => {
      for (let left = length; left > 0; left -= MIB) await sink(ZEROS.subarray(0, Math.min(left, MIB)));
    },
  };
  return zipOf({ tree, directory: TOP, name: 'top' }, signal);
}

async function bytesOf(archive: Archive, first = 0, length = archive.size): Promise<Buffer> {
  const parts: Buffer[] = [];
  await archive.read({ first, length }, async (bytes) => void parts.push(Buffer.from(bytes)), signal);
  return Buffer.concat(parts);
}

testOrSkip(
  test,
  "Java's ZipInputStream reads every size of file, and no name has a direction mark",
  // macOS has these commands also without Java.
  (await runTool('javac', ['-version'])).code === 0 ? null : 'no JDK is installed',
  async () => {
    const sizes = [0, 1, 65_534, 65_535, 65_536, 2 * 65_535, MIB + 1];
    const disguised = { ...filesOf([3])[0]!, path: 'gpj.\u202eexe' };
    const source = join(scratch, 'Lister.java');
    const path = join(scratch, 'small.zip');
    writeFileSync(source, JAVA_LISTER);
    writeFileSync(path, await bytesOf(await archiveOf([...filesOf(sizes), disguised])));
    const { stdout, stderr } = await runTool('java', ['-XX:TieredStopAtLevel=1', source, path]);
    const expected = ['top/ 0', ...sizes.map((size, at) => `top/f${at} ${size}`), 'top/gpj.%E2%80%AEexe 3'];
    assert.equal(stdout.trim().split(/\r?\n/), expected, stderr);
  },
);

test('any range is that part of the whole archive', async () => {
  const archive = await archiveOf(filesOf([5, 0, 65_535, 200_000, 1]));
  const whole = await bytesOf(archive);
  assert.is(whole.length, archive.size);
  const place = fc.oneof(
    fc.nat(400),
    fc.nat(whole.length - 1),
    fc.nat(600).map((back) => whole.length - 1 - back),
  );
  const property = fc.asyncProperty(place, place, async (a, b) => {
    const first = Math.min(a, b);
    const last = Math.max(a, b);
    assert.ok((await bytesOf(archive, first, last - first + 1)).equals(whole.subarray(first, last + 1)));
  });
  await fc.assert(property, { numRuns: 100 });
});

test('the files that were missing when it was measured are left out, whoever comes online later', async () => {
  const nodes = filesOf([1, 2, 0, 4]);
  for (const [at, availability] of (['online', 'offline', 'offline', 'gone'] as const).entries())
    nodes[at]!.availability = availability;
  const archive = await archiveOf(nodes);
  assert.equal(archive.missing, { count: 2, paths: ['f1', 'f3'], isGone: false, hasUnknown: false });
  for (const node of nodes) node.availability = 'online';
  assert.ok((await bytesOf(archive)).equals(await bytesOf(await archiveOf([nodes[0]!, nodes[2]!]))));
});

testOrSkip(
  test,
  'a file of more than 4 GiB, and more than 65,535 entries behind it',
  process.platform === 'win32' ? 'Windows would write all 4 GiB of the sparse file' : whyNo('unzip'),
  async () => {
    const archive = await archiveOf(filesOf([2 ** 32 + 5, ...Array(65_535).fill(0), 7]));
    const path = join(scratch, 'large.zip');
    const fd = openSync(path, 'w');
    let position = 0;
    // Most of the large file's blocks stay a hole, since nothing below reads them.
    const write = async (bytes: Uint8Array) => {
      if (position < MIB || position > 2 ** 32 - MIB) writeSync(fd, bytes, 0, bytes.length, position);
      position += bytes.length;
    };
    await archive.read({ first: 0, length: archive.size }, write, signal).finally(() => closeSync(fd));
    assert.is(position, archive.size);
    assert.match((await runTool('unzip', ['-Zt', path])).stdout, `65538 files, ${2 ** 32 + 12} bytes uncompressed`);
    const last = await runTool('unzip', ['-p', path, 'top/f65536']);
    assert.equal([last.code, last.stdout], [0, '\0'.repeat(7)], last.stderr);
  },
);

test.run();
