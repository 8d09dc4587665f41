// `mt mount` with real programs: the kernel's FUSE, and cadaver as a WebDAV client.
import { existsSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { open, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import * as assert from 'uvu/assert';
import { findTool } from '../../../codec/system/base/tools.ts';
import { runSideBySide, settle } from '../../harness/folders.ts';
import { childrenOf, isMounted, run, startMount, whyNoMount, withDrive } from '../../harness/mounts.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';

const MIB = 2 ** 20;
const NOBODY = 65_534;
const PATIENT = ['--timeout', '60'];
const skip = whyNoMount();
const NAMES = [
  'with space',
  '100%',
  '%20',
  'a#b',
  'a&b',
  '<b>',
  'Größe é',
  'a+b?c;d',
  '"it\'s"',
  ' edge. ',
  '日本語',
  'a／b‛␀',
];

async function filesIn(directory: string): Promise<Record<string, string | null>> {
  const files = {};
  for (const entry of await readdir(directory, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    files[relative(directory, path)] = !entry.isDirectory() ? await readFile(path, 'utf8') : null;
  }
  return files;
}

runSideBySide('mt mount', [
  {
    name: 'the drive has every name, is read-only, and fetches only what is read',
    skip,
    run: async (scene) => {
      const { ann, world, group } = scene;
      const carl = await scene.member('carl');
      const [a] = await scene.join({ members: [ann, carl] });
      const content = Object.fromEntries(
        NAMES.flatMap((name) => [
          [name, null],
          [`${name}/${name}`, name],
        ]),
      );
      a.write({ ...content, empty: '', 'no files': null });
      symlinkSync('a#b/a#b', a.path('link'));
      await (await a.sync('--skip', 'bundle', '--skip', 'large')).ok('wait');
      const large = readFileSync(ann.file('large', 16 * MIB).path);
      await ann.ok('upload_file', ann.path('large'), group);
      const fetched = async () => (await carl.ok('status')).bytes_downloaded;
      const drive = carl.path('my drive');
      await withDrive(startMount(world, carl, [group, drive, ...PATIENT]), async (mount) => {
        assert.match((await run('ls', ['-lR', drive])).stdout, /16777216 .* large/);
        assert.is(await fetched(), 0);
        const file = await open(join(drive, 'large'));
        const { buffer } = await file.read({ buffer: Buffer.alloc(4_096), position: 8 * MIB });
        await file.close();
        safety.ok(buffer.equals(large.subarray(8 * MIB, 8 * MIB + 4_096)));
        assert.ok((await fetched()) <= MIB);
        safety.ok((await readFile(join(drive, 'large'))).equals(large));
        assert.is(await writeFile(join(drive, 'new'), '').catch(({ code }) => code), 'EROFS');
        const [here, there] = await Promise.all([drive, a.root].map((root) => stat(join(root, 'empty'))));
        assert.is(here.mtimeMs, Math.floor(there.mtimeMs));
        mkdirSync(ann.path('bundle/sub'), { recursive: true });
        writeFileSync(ann.path('bundle/sub/<in> 5%'), 'inside');
        await ann.ok('upload_file', ann.path('bundle'), group);
        await ann.ok('remove_file', group, 'large');
        await until('the drive shows the changes', async () => !(await readdir(drive)).includes('large'), {
          everyMs: 500,
        });
        const more = {
          empty: '',
          'no files': null,
          link: 'a#b',
          bundle: null,
          'bundle/sub': null,
          'bundle/sub/<in> 5%': 'inside',
        };
        safety.equal(await filesIn(drive), { ...content, ...more });
        const listing = async () => (await fetch(mount.url, { method: 'PROPFIND', headers: { depth: '1' } })).status;
        await carl.program.stop();
        await carl.start();
        assert.is(await listing(), 207, 'the first request after a restart of the daemon');
        const busy = await open(join(drive, 'link'));
        safety.equal(
          { exit: await mount.stop(), stderr: mount.mt.stderr, isMounted: isMounted(drive), exists: existsSync(drive) },
          { exit: 0, stderr: '', isMounted: false, exists: false },
        );
        await busy.close().catch(() => {});
      });
    },
  },
  {
    name: 'an open file keeps its version, a new open gets the next one, and --at stays',
    skip,
    run: async (scene) => {
      const { bob, world, group } = scene;
      const [a, keeper] = await scene.join({ members: [scene.ann, await scene.member('carl')] });
      await scene.admit(scene.ann, bob);
      const before = 'a'.repeat(4 * MIB);
      const after = 'b'.repeat(5 * MIB);
      a.write({ 'd/f': before, 'd/g': 'old' });
      await (await a.sync()).ok('wait');
      // Its archive will have the earlier versions.
      await (await keeper.sync()).ok('wait');
      await a.ok('snapshot', 'before');
      const live = bob.path('live');
      const fixed = bob.path('fixed');
      await withDrive(startMount(world, bob, [group, live, ...PATIENT]), async () => {
        const file = await open(join(live, 'd/f'));
        const start = (await file.read({ buffer: Buffer.alloc(1_000) })).buffer;
        a.write({ 'd/f': after, 'd/g': 'newer' });
        await settle(a, keeper);
        const isNewer = async () => {
          const text = await readFile(join(live, 'd/g'), 'utf8');
          assert.ok(['old', 'newer'].includes(text), text);
          return text === 'newer';
        };
        await until('the drive shows the change', isNewer, { everyMs: 500 });
        assert.ok(start.toString() + (await file.readFile('utf8')) === before, 'one version');
        await file.close();
        await until('the next version', async () => (await stat(join(live, 'd/f'))).size === after.length, {
          everyMs: 500,
        });
        assert.ok((await readFile(join(live, 'd/f'), 'utf8')) === after);
      });
      await withDrive(startMount(world, bob, [group, fixed, '--at', 'before', ...PATIENT]), async () => {
        assert.ok((await readFile(join(fixed, 'd/f'), 'utf8')) === before);
      });
    },
  },
  {
    name: 'a kill -9 of mt, with or without its watchdog, leaves nothing in the way',
    skip,
    run: async (scene) => {
      const { ann, bob, world, group } = scene;
      await scene.join();
      await ann.ok('upload_file', ann.file('kept', 9).path, group);
      const drive = bob.path('killed');
      const mount = () => startMount(world, bob, [group, drive, ...PATIENT]);
      const first = await mount();
      assert.match(
        (await bob.fails('DESTINATION_EXISTS', 'mount', group, drive, ...PATIENT)).message,
        'Another mt mount',
      );
      first.mt.child.kill('SIGKILL');
      await until('the watchdog has unmounted', () => !isMounted(drive));
      assert.is(statSync(drive).mode & 0o222, 0, 'the bare mount point takes no save');
      const second = await mount();
      second.mt.child.kill('SIGSTOP');
      for (const pid of [...childrenOf(second.mt.child.pid!), second.mt.child.pid!]) process.kill(pid, 'SIGKILL');
      await second.mt.exit;
      assert.ok(isMounted(drive));
      const third = mount();
      // A dead mount would keep the world from being removed.
      await third.catch(() => run('fusermount3', ['-uz', drive]));
      await withDrive(third, async ({ mt }) => {
        assert.equal(await readdir(drive), ['kept']);
        await run('fusermount3', ['-u', drive]);
        assert.equal({ exit: await mt.exit, isMounted: isMounted(drive) }, { exit: 0, isMounted: false });
      });
    },
  },
  {
    name: 'a read without a holder fails, and mt mount says who has the file',
    skip,
    run: async (scene) => {
      const { bob, world, group } = scene;
      const carl = await scene.member('carl');
      await scene.join({ members: [carl, bob] });
      await carl.ok('upload_file', carl.file('f', MIB).path, group);
      await carl.program.stop();
      await withDrive(startMount(world, bob, [group, bob.path('offline'), ...PATIENT]), async ({ mt, directory }) => {
        assert.is(await readFile(join(directory!, 'f')).catch(({ code }) => code), 'EIO');
        await until('the warning', () => mt.stderr.includes(`${carl.name} (offline)`));
        await carl.start();
        await until('it can be read', () => readFile(join(directory!, 'f')).catch(() => null), { everyMs: 200 });
      });
    },
  },
  {
    name: 'a bad mount point is refused, and a missing client leaves the address',
    run: async (scene) => {
      const { bob, world, group } = scene;
      const [, b] = await scene.pair({ file: 'x', hole: null });
      symlinkSync(b.path('hole'), bob.path('into-folder'));
      for (const [code, message, place] of [
        ['DESTINATION_EXISTS', 'not empty', bob.dir],
        ['INVALID_ARGUMENT', 'inside the synced folder', b.path('new')],
        ['INVALID_ARGUMENT', 'inside the synced folder', bob.path('into-folder')],
        ['INVALID_ARGUMENT', 'not a directory', world.trackerInfo],
        ['PATH_NOT_FOUND', 'does not exist', bob.path('no/parent')],
      ]) {
        assert.match((await bob.fails(code, 'mount', group, place, ...PATIENT)).message, message);
      }
      await bob.fails('NO_SUCH_GROUP', 'mount', 'nowhere', ...PATIENT);
      await withDrive(
        startMount(world, bob, [group, bob.path('unused'), ...PATIENT], { PATH: '' }),
        async ({ mt, url, directory }) => {
          assert.equal([directory, await (await fetch(`${url}file`)).text()], [null, 'x']);
          assert.match(mt.stderr, 'apt install fuse3');
        },
      );
    },
  },
  {
    name: 'cadaver lists and reads, and cannot write',
    skip: findTool('cadaver') ? null : 'cadaver is not installed',
    run: async (scene) => {
      const { bob, world, group } = scene;
      const [a] = await scene.join();
      a.write({ 'a 5%/#&<é.txt': 'text' });
      await (await a.sync()).ok('wait');
      await withDrive(startMount(world, bob, [group, ...PATIENT]), async ({ url }) => {
        const cadaver = run('cadaver', [url], { cwd: bob.dir, env: { ...world.env, LC_ALL: 'C.UTF-8' } });
        cadaver.child.stdin!.end('cd "a 5%"\nls\nget "#&<é.txt" got\nput got new\nquit\n');
        const { stdout } = await cadaver;
        assert.match(stdout, /#&<é\.txt +4 /);
        assert.match(stdout, '405 Method Not Allowed');
        safety.is(readFileSync(bob.path('got'), 'utf8'), 'text');
      });
    },
  },
  {
    name: 'the port serves nobody without the secret, and no other user with it, also as on macOS',
    skip: process.getuid!() === 0 && findTool('lsof') ? null : 'needs lsof, and root to be somebody else too',
    run: async (scene) => {
      const { ann, bob, world, group } = scene;
      await scene.join();
      await ann.ok('upload_file', ann.file('private', 9).path, group);
      const statusAs = async (uid: number, url: string) => {
        const program =
          'http.get(process.argv[1], ({ statusCode }) => process.stdout.write(String(statusCode), () => process.exit()))';
        return (await run(process.execPath, ['-e', program, url], { uid, cwd: '/' })).stdout;
      };
      for (const env of [{}, { NODE_OPTIONS: `--require=${join(import.meta.dirname, '../../harness/macos.cjs')}` }]) {
        await withDrive(startMount(world, bob, [group, ...PATIENT], env), async ({ url }) => {
          const statuses = [
            statusAs(0, `${url}private`),
            statusAs(NOBODY, `${url}private`),
            statusAs(0, `${url.slice(0, -2)}/private`),
          ];
          safety.equal(await Promise.all(statuses), ['200', '403', '403']);
        });
      }
    },
  },
]);
