// Saving in the drive, through the kernel and with real programs. Ann has a folder, and her colleague the drive.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { findTool } from '../../../codec/system/base/tools.ts';
import { type Content, Folder, manyFiles, runSideBySide, type Scene, settle, undated } from '../../harness/folders.ts';
import { LibreOffice } from '../../harness/libreoffice.ts';
import { mountRefusal, withMount } from '../../harness/mount.ts';
import { type RunningMount, run, startMount, whyNoMount, withDrive } from '../../harness/mounts.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import type { Daemon } from '../../harness/world.ts';

const MIB = 2 ** 20;
const skip = whyNoMount();
const without = (...tools: string[]): string | null =>
  skip ?? (tools.every((tool) => findTool(tool)) ? null : `needs ${tools.join(', ')}`);

interface Saver {
  /** Ann's folder. */
  readonly a: Folder;
  /** The colleague's group in the drive. */
  readonly b: Folder;
  readonly mount: RunningMount;
  /** Runs a script in `b`. */
  sh(script: string): Promise<string>;
}

/** Publishes Ann's files, and runs `body` with a colleague who saves in the drive. */
async function saving(
  scene: Scene,
  fill: Content | ((a: Folder) => unknown),
  body: (saver: Saver) => Promise<void>,
  member?: Daemon,
) {
  const { world, group, ann } = scene;
  const carl = member ?? (await scene.member('carl'));
  const [a] = await scene.join({ members: [ann, carl] });
  a.write(typeof fill === 'function' ? {} : fill);
  if (typeof fill === 'function') await fill(a);
  await (await a.sync('--yes')).ok('wait');
  const b = new Folder(carl, group, join(carl.path('drive'), group));
  const sh = (script: string) => shell(scene, b.root, script);
  await withDrive(startMount(world, carl, ['--all', carl.path('drive')]), async (mount) => {
    await b.ok('sync', '--in-drive');
    await until('the group takes saves', () =>
      sh('test -w .').then(
        () => true,
        () => false,
      ),
    );
    await body({ a, b, mount, sh });
  });
}

/** The shell enters the directory, since this process would wait for a `cwd` that hangs. */
async function shell({ world }: Scene, directory: string, script: string): Promise<string> {
  const options = { env: world.env, timeout: 120_000, killSignal: 'SIGKILL' } as const;
  return (await run('bash', ['-c', `set -eo pipefail; cd "$0"; ${script}`, directory], options)).stdout;
}

runSideBySide('saving in the drive', [
  {
    name: 'vim, sed and Python each make exactly one version of an absent file',
    skip: without('vim', 'python3'),
    run: (scene) =>
      saving(scene, { 'd/vim': 'old\n', 'd/sed': 'old\n', 'd/python': 'old\n' }, async ({ a, b, sh }) => {
        await sh(`cd d; vim -u NONE -N -es -c 'set writebackup' -c s/old/new/ -c wq vim; sed -i s/old/new/ sed
          python3 -c 'import os; open("t", "w").write("new\\n"); os.replace("t", "python")'`);
        await settle(b, a);
        safety.equal(a.content(), { 'd/vim': 'new\n', 'd/sed': 'new\n', 'd/python': 'new\n' });
        for (const name of ['vim', 'sed', 'python']) assert.is((await a.versionsOf(`d/${name}`)).length, 2, name);
      }),
  },
  {
    name: 'git, tar and rsync work in the drive, and a second drive is read-only',
    skip: without('git', 'rsync'),
    run: (scene) =>
      saving(scene, { 'src/a': 'a', 'src/deep/b': 'b', 'old/c': 'c' }, async ({ a, b, sh }) => {
        await sh(`mkdir tar; tar cf - src | tar xf - -C tar; rsync -a src/ rsync; diff -r src rsync; diff -r src tar/src
          mv old new; ln -s new/c link; chmod +x src/a; cd src; git init -q; git add .
          git -c user.name=C -c user.email=c@example.org commit -qm first; rm -r deep; git checkout -q .; git fsck`);
        const second = b.member.path('second');
        await withDrive(startMount(scene.world, b.member, ['--all', second]), async () => {
          safety.match(await sh(`cp rsync/a ${second}/${b.group}/rsync/a 2>&1 || true`), /Read-only/);
        });
        await settle(b, a);
        const list = 'find . -name .git -prune -o -name .mt-kept -prune -o ! -type d -print | sort | xargs sha1sum';
        safety.is(await shell(scene, a.root, list), await sh(list));
        assert.equal([a.read('rsync/a'), a.read('link'), a.read('old/c')], ['a', 'c', null]);
      }),
  },
  {
    name: 'a render is saved beside footage that the disk cannot hold, and an export that cannot fit is refused',
    skip: without('ffmpeg') ?? mountRefusal(),
    run: async (scene) => {
      const hidden = join(scene.world.env.HOME!, '.mt-drive', scene.group);
      mkdirSync(hidden, { recursive: true });
      const footage = 'ffmpeg -v error -f lavfi -i testsrc=d=4:s=640x360 -c:v rawvideo -pix_fmt yuv420p raw.avi';
      const body = async ({ a, b, sh }: Saver) => {
        await sh('ffmpeg -v error -i raw.avi -c:v mpeg4 render.mp4');
        safety.match(await sh('(head -c 40M /dev/zero > raw.avi) 2>&1 || true'), /No space left/);
        await settle(b, a);
        const sums = 'sha1sum render.mp4 raw.avi';
        assert.is((await a.versionsOf('raw.avi')).length, 1);
        await b.ok('free', 'render.mp4');
        assert.is(await shell(scene, hidden, 'ls'), '');
        safety.is(await sh(sums), await shell(scene, a.root, sums));
      };
      await withMount(hidden, 'size=24m', async () => {
        const carl = await scene.member('carl');
        await saving(scene, (a) => shell(scene, a.root, footage), body, carl).finally(() => carl.program.stop());
      });
    },
  },
  {
    name: 'rm -rf is held by the guard, and --undo fetches nothing',
    skip,
    run: (scene) =>
      saving(scene, manyFiles('raw', 300), async ({ a, b, sh }) => {
        await sh('rm -rf raw');
        await b.untilStatus('held');
        await b.ok('sync', '--undo', '--yes');
        await settle(b, a);
        safety.is((await a.listed()).length, 300);
        assert.is(await sh('ls raw | wc -l'), '300\n');
        assert.is((await b.member.ok<{ bytes_downloaded: number }>('status')).bytes_downloaded, 0);
      }),
  },
  {
    name: 'no write that has returned is lost when the daemon and the drive are killed',
    skip,
    run: (scene) =>
      saving(scene, { plan: 'old', large: 'x'.repeat(MIB) }, async ({ a, b, mount, sh }) => {
        const pids = `${b.member.program.pid} ${mount.mt.child.pid}`;
        await sh(`echo -n new > large; exec 3> open 4>> plan; echo -n one >&3; echo -n ' two' >&4; kill -9 ${pids}`);
        await b.member.program.kill();
        await b.member.start();
        await settle(b, a);
        const texts = Object.values(a.content());
        for (const text of ['new', 'one', 'old two']) safety.ok(texts.includes(text), text);
      }),
  },
  {
    name: "offline saves are published later, and a colleague's edit is kept too",
    skip,
    hasOwnCluster: true,
    run: (scene) =>
      saving(scene, { 'd/plan': 'old', 'd/other': 'old' }, async ({ a, b, sh }) => {
        await scene.world.trackers.get(1)!.stop();
        await sh('echo -n mine > d/plan; echo -n mine > d/other; mkdir e; echo -n new > e/new');
        assert.is(await sh('ls d; cat d/plan'), 'other\nplan\nmine');
        await b.ok('sync', '--pause');
        await scene.world.startTracker(1);
        a.write({ 'd/plan': "Ann's" });
        await a.ok('wait');
        await b.ok('sync', '--resume');
        await settle(b, a);
        const plans = { 'd/plan': "Ann's", [`d/plan (${b.member.name} DATE)`]: 'mine' };
        safety.equal(undated(a.content()), { ...plans, 'd/other': 'mine', 'e/new': 'new' });
      }),
  },
  {
    name: 'LibreOffice locks an absent document, and saves one version of it',
    skip: without('soffice', 'unzip'),
    run: (scene) => {
      const profile = `-env:UserInstallation=file://${scene.world.dir}/converter`;
      const convert = `echo old > ~/plan.txt; soffice ${profile} --headless --convert-to odt ~/plan.txt`;
      const body = async ({ a, b }: Saver) => {
        using office = new LibreOffice(b.path('plan.odt'), join(scene.world.dir, 'office'));
        await until('it is locked', async () => (await a.ok<{ locks: unknown[] }>('list_locks')).locks.length > 0);
        await office.save();
        await settle(b, a);
        assert.equal([await a.listed(), (await a.versionsOf('plan.odt')).length], [['plan.odt'], 2]);
        safety.match(await shell(scene, a.root, 'unzip -p plan.odt content.xml'), 'saved<');
        await office.kill();
      };
      return saving(scene, (a) => shell(scene, a.root, convert), body);
    },
  },
  {
    name: 'a folder moves out of the drive and back with its files',
    skip,
    run: (scene) =>
      saving(scene, { plan: 'old' }, async ({ a, b, sh }) => {
        await sh('echo -n saved > note');
        const visible = await new Folder(b.member, b.group).sync();
        await visible.untilHas('note', 'saved');
        visible.write({ second: 'two' });
        await b.ok('sync', '--in-drive');
        await until('it takes saves again', () =>
          sh('echo -n 3 > third').then(
            () => true,
            () => false,
          ),
        );
        await settle(b, a);
        safety.equal(a.content(), { plan: 'old', note: 'saved', second: 'two', third: '3' });
      }),
  },
]);
