// Large files in synced folders: what travels, and what a folder trusts.
import { randomBytes } from 'node:crypto';
import { appendFileSync, existsSync, readFileSync, statSync, truncateSync, utimesSync, writeFileSync } from 'node:fs';
import * as assert from 'uvu/assert';
import { makeFile, manifestOf, sha1Of } from '../../harness/files.ts';
import { Folder, runSideBySide, type Scene, settle } from '../../harness/folders.ts';
import { HostilePeer } from '../../harness/hostile-peer.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';

const MIB = 1024 * 1024;

/** The receiver has a daemon of its own, whose traffic is therefore this case's. */
async function pairOf(scene: Scene) {
  const cat = await scene.member('cat');
  const [a, b] = await scene.pair({}, { members: [scene.ann, cat] });
  return { a, b, received: async () => (await cat.ok<{ bytes_downloaded: number }>('status')).bytes_downloaded };
}

runSideBySide('large files in folders', [
  {
    name: 'a file that is renamed and appended to keeps its versions, and only its end travels',
    async run(scene) {
      const { a, b, received } = await pairOf(scene);
      makeFile(a.path('v1.bin'), 16 * MIB, 'v1');
      await settle(a, b);
      const before = await received();
      a.rename('v1.bin', 'v2.bin');
      appendFileSync(a.path('v2.bin'), 'more');
      await settle(a, b);
      safety.is(sha1Of(b.path('v2.bin')), sha1Of(a.path('v2.bin')));
      safety.not(existsSync(b.path('v1.bin')));
      safety.equal(
        { versions: (await b.versionsOf('v2.bin')).length, removed: await b.listed('--removed') },
        { versions: 2, removed: [] },
      );
      assert.is((await received()) - before, 4);
    },
  },
  {
    name: 'a sparse image costs only its data, in traffic and on the disk',
    async run(scene) {
      const { a, b, received } = await pairOf(scene);
      makeFile(a.path('disk.img'), MIB, 'boot');
      truncateSync(a.path('disk.img'), 128 * MIB);
      await settle(a, b);
      safety.is(sha1Of(b.path('disk.img')), sha1Of(a.path('disk.img')));
      assert.is(await received(), MIB);
      assert.ok(statSync(b.path('disk.img')).blocks * 512 < 2 * MIB);
    },
  },
  {
    name: "a publisher's false SHA-1 causes no new version and no problem, however often the file is hashed again",
    async run(scene) {
      const { world, group, ann } = scene;
      const [a, b] = await scene.pair({});
      const kim = await scene.member('kim');
      await scene.admit(ann, kim);
      const kept = new Folder(kim, group);
      await kept.ok('keep', kept.root);
      const listen = world.daemon('mallory').address;
      const mallory = await HostilePeer.join({
        tracker: world.trackerAddress(1),
        listen,
        user: 'mallory',
        isNew: true,
      });
      const content = randomBytes(2 * MIB);
      try {
        await mallory.joinGroup(group);
        await ann.ok('accept_request', group, 'mallory');
        const manifest = { ...manifestOf(content), sha1: new Uint8Array(20) };
        await mallory.share(group, 'forged', { manifest, content, alter: (block) => block });
        await until('all have it', () => [a, b, kept].every((folder) => existsSync(folder.path('forged'))));
      } finally {
        await mallory.close();
      }
      await settle(a, b, kept);
      for (const [index, folder] of [a, b, kept].entries()) utimesSync(folder.path('forged'), index + 1, index + 1);
      await settle(a, b, kept);
      a.rename('forged', 'renamed');
      await settle(a, b, kept);
      safety.is((await a.versionsOf('renamed')).length, 1);
      writeFileSync(a.path('renamed'), 'replaced');
      await settle(a, b, kept);
      safety.equal(b.content(), { renamed: 'replaced' });
      await a.ok('restore_file', 'renamed', '--version', '1');
      await settle(a, b, kept);
      safety.ok(readFileSync(a.path('renamed')).equals(content), 'the archived copy counts as that version');
    },
  },
]);
