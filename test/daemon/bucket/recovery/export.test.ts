// An export of a bucket in memory to a real directory.
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { decodeManifest, encodeManifest } from '../../../../codec/content/manifest.ts';
import { encodeTree } from '../../../../codec/content/tree.ts';
import type { InventoryEntry } from '../../../../codec/control/inventory.ts';
import { type Revived, revivedTestOf } from '../../../../codec/control/revived.ts';
import { storedTagOf } from '../../../../codec/system/files/top-folder.ts';
import { Bucket } from '../../../../daemon/bucket/objects/bucket.ts';
import type { Trailer } from '../../../../daemon/bucket/objects/format.ts';
import { BucketError } from '../../../../daemon/bucket/objects/storage.ts';
import { exportContents } from '../../../../daemon/bucket/recovery/export.ts';
import { withManifestHash } from '../../../../daemon/storage/disk/hash-bytes.ts';
import { failsWith } from '../../../harness/fails-with.ts';
import { contentOf } from '../../../harness/folders.ts';
import { safety } from '../../../harness/safety.ts';
import { LAB, MemoryStorage, MiB, noise, sampleOf } from '../objects/contents.ts';

const test = suite('the export of a bucket');
const MTIME = 1_700_000_000_123;

class Scene implements Disposable {
  readonly dir = mkdtempSync(join(tmpdir(), 'mt-export-'));
  readonly storage = new MemoryStorage();
  readonly bucket = new Bucket(this.storage, Buffer.alloc(32, 1));

  path(...parts: string[]): string {
    return join(this.dir, 'deep/out', ...parts);
  }

  /** Uploads a content. @returns its entry, without a path. */
  async store(text: string | Buffer, about: Partial<Trailer> = {}, treeSize = 0): Promise<Partial<InventoryEntry>> {
    const sample = sampleOf(Buffer.from(text));
    const fields = { ...decodeManifest(sample.trailer.manifest), ...(treeSize > 0 && { treeSize }) };
    const { hash, manifest } = withManifestHash(encodeManifest(fields));
    const trailer = { ...sample.trailer, manifest, ...about };
    await this.bucket.group(LAB).segmented.put({ hash, size: fields.size }, { ...sample, trailer });
    return { kind: treeSize > 0 ? 'bundle' : 'file', hash, size: fields.size };
  }

  export(
    entries: Record<string, Partial<InventoryEntry>>,
    isUnlistedOnly = false,
    revived: Revived = [],
  ): ReturnType<typeof exportContents> {
    const group = { kind: 'group', group_id: 'lab', number: 1, created_at: LAB.createdAtMs, has_seat: true };
    const usual = { group_id: 'lab', current: true, in_store: true, hash: '', size: 0, mtime: MTIME };
    const lines = [group, ...Object.entries(entries).map(([path, entry]) => ({ ...usual, path, ...entry }))];
    writeFileSync(join(this.dir, 'inventory'), lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
    this.storage.log.length = 0;
    return exportContents(this.bucket, this.path(), join(this.dir, 'inventory'), {
      isUnlistedOnly,
      isRevived: revivedTestOf(revived),
    });
  }

  [Symbol.dispose](): void {
    rmSync(this.dir, { recursive: true, force: true });
  }
}

test('it writes files, attributes, bundles, symlinks and earlier versions as a tagged directory', async () => {
  using scene = new Scene();
  const large = noise(8 * MiB + 5);
  const tree = encodeTree([
    { path: 'in', kind: 'directory', size: 0 },
    { path: 'in/a', kind: 'file', size: 3 },
    { path: 'run', kind: 'executable', size: 2 },
  ]);
  const earlier = await scene.store('first');
  const {
    files,
    missing,
    earlier: earlierCount,
  } = await scene.export({
    'docs/plan': { ...(await scene.store('second')), executable: true },
    gone: { ...earlier, current: false },
    large: await scene.store(large),
    bundle: await scene.store(Buffer.concat([tree, Buffer.from('onego')]), {}, tree.length),
    empty: { kind: 'directory' },
    link: { kind: 'link', target: 'docs/plan' },
  });

  assert.equal({ files, missing, earlierCount }, { files: 3, missing: 0, earlierCount: 1 });
  const read = (path: string): string => readFileSync(scene.path('lab', path), 'utf8');
  const paths = ['docs/plan', 'bundle/in/a', 'bundle/run', `.mt-kept/lab/${earlier.hash}-00000000`];
  safety.equal(paths.map(read), ['second', 'one', 'go', 'first']);
  safety.ok(readFileSync(scene.path('lab/large')).equals(large));
  const { mode, mtimeMs } = statSync(scene.path('lab/docs/plan'));
  assert.equal([mode & 0o100, Math.floor(mtimeMs)], [0o100, MTIME]);
  assert.equal([readlinkSync(scene.path('lab/link')), readdirSync(scene.path('lab/empty'))], ['docs/plan', []]);
  assert.equal(storedTagOf(scene.path('lab')), { group_id: 'lab', created_at: LAB.createdAtMs });
  safety.is(statSync(scene.path('lab')).mode & 0o077, 0);
});

test('a repeated export fetches only new contents, follows renames, and removes what was purged', async () => {
  using scene = new Scene();
  const purged = await scene.store('purged');
  const first = await scene.store('first');
  const moved = await scene.store('moved');
  await scene.export({ plan: first, old: { kind: 'directory' }, 'old/a': moved, secret: purged });
  writeFileSync(scene.path('lab/mine'), 'mine');

  await scene.bucket.group(LAB).segmented.delete(purged as { hash: string; size: number });
  await scene.export({ plan: await scene.store('second'), before: { ...first, current: false }, old: moved });
  safety.equal(contentOf(scene.path('lab')), { plan: 'second', old: 'moved', mine: 'mine' });
  safety.equal(readdirSync(scene.path('lab/.mt-kept/lab')), [`${first.hash}-00000000`]);
  assert.is(scene.storage.log.filter((request) => request === 'GET 0').length, 1);
});

test('an exported file that was edited is neither replaced nor taken for its version', async () => {
  using scene = new Scene();
  const plan = await scene.store('first');
  await scene.export({ plan });
  writeFileSync(scene.path('lab/plan'), 'edited');
  await failsWith('DESTINATION_EXISTS', scene.export({ plan }));
  safety.equal(contentOf(scene.path('lab')), { plan: 'edited' });
});

test('an outage fails the export, which then continues; a lost content is counted', async () => {
  using scene = new Scene();
  const entries = { a: await scene.store('a'), b: await scene.store('b'), c: await scene.store('c') };
  let gets = 0;
  scene.storage.before = (request) => {
    if (request === 'GET 0' && ++gets === 2) throw new BucketError('unavailable', 'down');
  };
  assert.instance(await scene.export(entries).catch((error: unknown) => error), BucketError);

  await scene.bucket.group(LAB).segmented.delete(entries.c as { hash: string; size: number });
  const { missing, groups } = await scene.export(entries);
  safety.equal([missing, groups[0]!.missing, contentOf(scene.path('lab'))], [1, 1, { a: 'a', b: 'b' }]);
});

test('unlisted contents are written apart, and no trailer places a file elsewhere', async () => {
  using scene = new Scene();
  mkdirSync(scene.path(), { recursive: true });
  const { hash } = await scene.store('late', { path: 'new/late.txt' });
  const paths = ['../../../x', '../../lab/x', scene.path('x'), '', 'a\\..\\x', 'a/\0', '.mt-kept/x', 'n'.repeat(255)];
  for (const path of paths) await scene.store(`at ${path}`, { path });
  await scene.store('of another group', { group: { ...LAB, groupId: '../lab' }, versionAtMs: 2 ** 53 - 1 });

  assert.is((await scene.export({})).unlisted, paths.length + 2);
  assert.is(
    readFileSync(scene.path(`+unlisted/lab/new/late (2027-01-15 080002 ${hash!.slice(0, 8)}).txt`), 'utf8'),
    'late',
  );
  safety.equal(
    [scene.dir, scene.path('..'), scene.path(), scene.path('lab')].map((path) => readdirSync(path).sort()),
    [['deep', 'inventory'], ['out'], ['+unlisted', '.mt-kept', 'lab'], ['.mt-kept']],
  );
});

test('a repeated export keeps an unlisted file that the bucket has forgotten, and moves one that is listed again', async () => {
  using scene = new Scene();
  const forgotten = await scene.store('only copy', { path: 'forgotten' });
  const listed = await scene.store('listed', { path: 'listed' });
  await scene.export({});

  await scene.bucket.group(LAB).segmented.delete(forgotten as { hash: string; size: number });
  await scene.export({ listed });
  await scene.export({ listed });
  safety.equal(Object.values(contentOf(scene.path('+unlisted/lab'))), ['only copy']);
  safety.equal(contentOf(scene.path('lab')), { listed: 'listed' });
});

test('an export of the unlisted contents fetches no others, and leaves those of an earlier export', async () => {
  using scene = new Scene();
  const entries = { plan: await scene.store('listed') };
  await scene.store('late', { path: 'late' });
  const { files, unlisted, missing } = await scene.export(entries, true);
  assert.equal({ files, unlisted, missing }, { files: 0, unlisted: 1, missing: 0 });
  assert.equal(readdirSync(scene.path()).sort(), ['+unlisted', '.mt-kept']);

  await scene.export(entries);
  await scene.store('later', { path: 'later' });
  await scene.export(entries, true);
  safety.equal(contentOf(scene.path('lab')), { plan: 'listed' });
  safety.equal(Object.values(contentOf(scene.path('+unlisted/lab'))).sort(), ['late', 'later']);
});

test('a content that a restore has put back into the Trash is exported as unlisted too', async () => {
  using scene = new Scene();
  const entries = {
    revived: { ...(await scene.store('revived')), current: false, retired_at: 5 },
    deleted: { ...(await scene.store('deleted since')), current: false, retired_at: 20 },
    plan: await scene.store('current'),
  };
  for (const isUnlistedOnly of [true, false]) {
    await scene.export(entries, isUnlistedOnly, [{ before: 10, hashes: null }]);
    safety.equal(Object.values(contentOf(scene.path('+unlisted/lab'))), ['revived']);
  }
});

test.run();
