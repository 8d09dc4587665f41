// The drive on Linux, through the kernel: real programs, a comparison with a synced folder, and failures.
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, copyFileSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { type FileHandle, lstat, open, readdir, readlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as assert from 'uvu/assert';
import { findTool } from '../../../codec/system/base/tools.ts';
import { budget } from '../../harness/budget.ts';
import { failureOf } from '../../harness/drive.ts';
import { ARCHIVE, type Folder, runSideBySide, type Scene, settle } from '../../harness/folders.ts';
import { mountRefusal, withMount } from '../../harness/mount.ts';
import { run, startMount, whyNoMount, withDrive } from '../../harness/mounts.ts';
import { safety } from '../../harness/safety.ts';
import { SEED } from '../../harness/seed.ts';
import { until } from '../../harness/until.ts';
import type { Daemon } from '../../harness/world.ts';
import { Prng } from '../../sim/cluster/prng.ts';

const MIB = 2 ** 20;
const NOBODY = 65_534;
const PATIENT = ['--timeout', '60'];
const skip = whyNoMount();

const without = (...tools: string[]): string | null =>
  skip ?? (tools.every((tool) => findTool(tool)) ? null : `needs ${tools.join(', ')}`);

/** Runs a script in a directory. The shell enters it, since this process would wait for a `cwd` that hangs. */
async function sh({ world }: Scene, directory: string, script: string): Promise<string> {
  const options = { env: world.env, timeout: 120_000, killSignal: 'SIGKILL', maxBuffer: 16 * MIB } as const;
  return (await run('bash', ['-c', `set -eo pipefail; cd "$0"; ${script}`, directory], options)).stdout;
}

/** Runs `body` with the group's directory in a drive of all of the member's groups. */
function inDrive(scene: Scene, member: Daemon, body: (root: string) => Promise<void>, flags = PATIENT): Promise<void> {
  const drive = member.path(`drive-${scene.group}`);
  return withDrive(startMount(scene.world, member, ['--all', drive, ...flags]), () => body(join(drive, scene.group)));
}

/** Checks that each script prints the same in the drive as in the publisher's folder. */
async function compareScripts(scene: Scene, folder: Folder, scripts: readonly string[]): Promise<void> {
  await (await folder.sync('--yes')).ok('wait');
  await inDrive(scene, scene.bob, async (root) => {
    for (const script of scripts) {
      const expected = await sh(scene, folder.root, script);
      assert.ok(expected.length > 0, script);
      safety.is(await sh(scene, root, script), expected, script);
    }
  });
}

/** Describes every entry below a directory, with a sample of each file's bytes that the seed chooses. */
async function describe(root: string, seed: number, path = ''): Promise<string[]> {
  const lines: string[] = [];
  for (const name of (await readdir(join(root, path))).filter((name) => name !== ARCHIVE).sort()) {
    const inner = join(path, name);
    const stats = await lstat(join(root, inner));
    if (stats.isDirectory()) lines.push(`${inner}/`, ...(await describe(root, seed, inner)));
    else if (stats.isSymbolicLink()) lines.push(`${inner} -> ${await readlink(join(root, inner))}`);
    else {
      await using file = await open(join(root, inner));
      const sample = await readAt(file, new Prng(seed).int(0, stats.size), 40);
      lines.push(`${inner} ${stats.size} ${Math.round(stats.mtimeMs)} ${stats.mode & 0o100} ${sample.toString('hex')}`);
    }
  }
  return lines;
}

async function readAt(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read({ buffer: Buffer.alloc(length), position });
  return buffer.subarray(0, bytesRead);
}

/** Makes one random change in a folder. A change that the folder's state does not allow is left out. */
function changeAtRandom(folder: Folder, random: Prng): void {
  const anyPath = () => random.pick(['', 'd/', 'd/e/', 'g/']) + random.pick(['a', 'b', 'c']);
  const path = anyPath();
  const write = () => {
    if (existsSync(folder.path(path))) folder.remove(path);
    writeFileSync(folder.path(path), randomBytes(random.pick([0, 9, 70_000, 3 * MIB])));
  };
  const changes = [
    write,
    write,
    write,
    () => folder.remove(random.pick([path, path, 'd/e'])),
    () => folder.rename(path, anyPath()),
    () =>
      folder.rename(
        ...random.pick<[string, string]>([
          ['d', 'h'],
          ['h', 'd'],
          ['g', 'd/e'],
        ]),
      ),
    () => chmodSync(folder.path(path), 0o755),
    () => symlinkSync(random.pick(['a', 'none']), folder.path(`${path}-link`)),
  ];
  try {
    mkdirSync(dirname(folder.path(path)), { recursive: true });
    random.pick(changes)();
  } catch (error) {
    if (!error.syscall) throw error;
  }
}

/** Returns the errno of a call that must fail, and records how long that took. */
async function timedFailure(what: string, call: () => Promise<unknown>): Promise<string> {
  const beganMs = performance.now();
  const failure = await call().then(
    () => 'success',
    ({ code }) => code,
  );
  budget(`the drive fails ${what}`, performance.now() - beganMs, 10_000);
  return failure;
}

const codeOf = (call: Promise<unknown>): Promise<string> =>
  failureOf(call.catch(({ code }) => Promise.reject({ code })));

runSideBySide('the drive', [
  {
    name: 'cp and mv do not destroy the only copy of a file by copying it from the drive into its folder',
    skip,
    run: async (scene) => {
      const [a] = await scene.join();
      const files = { top: a.file('top', 3 * MIB), 'docs/plan': a.file('docs/plan', 3 * MIB) };
      await (await a.sync()).ok('wait');
      await inDrive(scene, scene.ann, async (root) => {
        const copies = [
          'cp top "$to"',
          'cp -a . "$to"',
          'cp -r docs "$to"',
          'cp --parent docs/plan "$to"',
          'mv t* "$to"',
          'install top "$to"',
        ];
        for (const copy of copies) {
          const output = await sh(scene, root, `to='${a.root}'; ls -l; ${copy} 2>&1 || true`);
          for (const [path, { sha1 }] of Object.entries(files))
            safety.match(await sh(scene, a.root, `sha1sum ${path}`), sha1, copy);
          assert.match(output, 'Permission denied', copy);
        }
        safety.match(await sh(scene, root, 'to=$(mktemp -p ~); cp top $to; sha1sum $to'), files.top.sha1);
      });
    },
  },
  {
    name: 'grep, tar, rsync, git and a Python data loader read the same as in the folder',
    skip: without('rsync', 'git', 'python3'),
    run: async (scene) => {
      const [a] = await scene.join();
      for (let index = 0; index < 60; index++) a.file(`data/${index % 3}/${index}.bin`, 1 + index * 5_000);
      a.file('data/large.bin', 9 * MIB + 1);
      a.write({ 'src/a.txt': 'one needle\n', 'src/é b.txt': 'two\nneedle\n', 'src/run': '#!/bin/sh\necho ran\n' });
      chmodSync(a.path('src/run'), 0o755);
      symlinkSync('../data/large.bin', a.path('src/link'));
      const git = 'git -c user.name=a -c user.email=a@example.org';
      await sh(scene, a.root, `git init -q --bare repo; ${git} --git-dir=repo --work-tree=src add .`);
      await sh(scene, a.root, `${git} --git-dir=repo --work-tree=src commit -qm first; git -C repo gc -q`);
      const loader = `import glob, hashlib, mmap, multiprocessing, random
def load(path):
    with open(path, "rb") as f: return hashlib.sha1(mmap.mmap(f.fileno(), 0, prot=mmap.PROT_READ)).hexdigest()
paths = sorted(glob.glob("data/**/*.bin", recursive=True))
random.Random(1).shuffle(paths)
print(multiprocessing.get_context("fork").Pool(4).map(load, paths, 1))`;
      const copied = (command: string) =>
        `to=$(mktemp -d -p ~); ${command}; cd $to; find . -name .git -prune -o -type f -print0 | sort -z | xargs -0 sha1sum`;
      await compareScripts(scene, a, [
        `python3 -c '${loader}'`,
        'grep -r needle src data | sort',
        copied('tar --sparse -c data src | tar -x -C $to'),
        `${copied('rsync -a data src $to')}; find . -type l -printf '%p %l\n' -o -type f -printf '%p %m %Ts\n' | sort`,
        `git -C repo fsck --full; ${copied('git clone -q repo $to')}`,
        'src/run; sha1sum src/link; test ! -x src/a.txt',
      ]);
    },
  },
  {
    name: 'ffmpeg plays and seeks in a video',
    skip: without('ffmpeg'),
    run: async (scene) => {
      const [a] = await scene.join();
      a.write({});
      await sh(scene, a.root, 'ffmpeg -v error -f lavfi -i testsrc=d=20:s=320x240 -c:v mjpeg -q:v 1 video.mov');
      const frames = (options: string) => `ffmpeg -nostdin -v error ${options} -i video.mov -f framemd5 -`;
      await compareScripts(scene, a, [frames('-ss 15 -t 1'), frames('-ss 3 -t 1'), frames('')]);
    },
  },
  {
    name: 'LibreOffice opens a document',
    skip: without('soffice'),
    run: async (scene) => {
      const [a] = await scene.join();
      a.write({ 'plan.txt': 'The plan for May\n' });
      await sh(scene, a.root, 'soffice --headless --convert-to odt plan.txt');
      await compareScripts(scene, a, ['soffice --headless --cat plan.odt | grep May']);
    },
  },
  {
    name: 'random changes leave the drive equal to a synced folder, and its handles and a snapshot as they were',
    skip,
    run: async (scene) => {
      const [a, b] = await scene.pair({ 'd/a': 'first', 'g/b': 'second' });
      const carl = await scene.member('carl');
      await scene.admit(scene.ann, carl);
      await a.ok('snapshot', 'v3');
      const snapshot = await describe(b.root, 0);
      const random = new Prng(SEED);
      await inDrive(scene, carl, async (root) => {
        const handles: { file: FileHandle; bytes: Buffer; path: string }[] = [];
        const checkHandles = async () => {
          for (const { file, bytes, path } of handles) {
            const first = random.int(0, bytes.length);
            safety.ok((await readAt(file, first, 5_000)).equals(bytes.subarray(first, first + 5_000)), path);
          }
          safety.equal(await describe(join(root, '.mt-snapshots/v3'), 0), snapshot);
        };
        for (let round = 0; round < Number(process.env.ROUNDS ?? 8); round++) {
          for (let change = 0; change < 6; change++) changeAtRandom(a, random);
          await Promise.all([settle(a, b), checkHandles()]);
          const expected = await describe(b.root, round);
          const beganMs = performance.now();
          const isEqual = async () => String(await describe(root, round).catch(String)) === String(expected);
          await until('the drive has the changes', isEqual).catch(async () =>
            safety.equal(await describe(root, round), expected),
          );
          budget('a change shows in the drive', performance.now() - beganMs, 2_000);

          const paths = expected.filter((line) => / \d+ \d+ \d+ /.test(line)).map((line) => line.split(' ')[0]!);
          const path = paths.length > 0 ? random.pick(paths) : null;
          if (path) handles.push({ file: await open(join(root, path)), bytes: readFileSync(b.path(path)), path });
        }
        for (const { file, bytes, path } of handles) {
          safety.ok((await file.readFile()).equals(bytes), path);
          await file.close();
        }
      });
    },
  },
  {
    name: "a purge and a removal end files whose pages the kernel has, and an indexer's read fetches nothing",
    skip,
    run: async (scene) => {
      const { ann, group } = scene;
      const carl = await scene.member('carl');
      const [a] = await scene.join({ members: [ann, carl] });
      a.write({ secret: 'secret', plan: 'plan' });
      await (await a.sync()).ok('wait');
      copyFileSync(findTool('head')!, carl.path('tumblerd'));
      await inDrive(scene, carl, async (root) => {
        assert.match(await run(carl.path('tumblerd'), [join(root, 'plan')]).catch(String), 'Permission denied');
        assert.is((await carl.ok('status')).bytes_downloaded, 0);
        await using secret = await open(join(root, 'secret'));
        await using plan = await open(join(root, 'plan'));
        assert.is(`${await readAt(secret, 0, 9)} ${await readAt(plan, 0, 9)}`, 'secret plan');

        a.remove('secret');
        await a.ok('wait');
        await ann.ok('purge', group, 'secret', '--yes');
        await until('the purged file fails', async () => (await codeOf(readAt(secret, 0, 9))) === 'EIO');
        assert.is(String(await readAt(plan, 0, 9)), 'plan');
        await ann.ok('remove_member', group, carl.name);
        await until('the other file fails', async () => (await codeOf(readAt(plan, 0, 9))) === 'EACCES');
        await until('the group is gone', async () => (await readdir(dirname(root))).length === 0);
      });
    },
  },
  {
    name: 'a silent holder, daemon or tracker gives an error, a signal ends the wait, and the handle recovers',
    skip: without('python3'),
    hasOwnCluster: true,
    run: async (scene) => {
      const { ann, bob, world } = scene;
      const [a] = await scene.join();
      const content = readFileSync(a.file('d/large', 32 * MIB).path);
      await (await a.sync()).ok('wait');
      const body = async (root: string) => {
        await using file = await open(join(root, 'd/large'));
        let position = 0;
        const readNext = () => {
          position += 2 * MIB;
          return readAt(file, position, 4_096);
        };
        const recovers = async () => {
          const bytes = await until('a read succeeds', () => readAt(file, position, 4_096).catch(() => null));
          safety.ok(bytes.equals(content.subarray(position, position + 4_096)));
        };
        await recovers();

        ann.program.freeze();
        const waiting = `import os, signal
signal.signal(signal.SIGINT, signal.default_int_handler)
f = os.open("d/large", os.O_RDONLY)
os.system("(sleep 1; kill -INT %d) &" % os.getpid())
try: os.pread(f, 1, 31 << 20)
except KeyboardInterrupt: print("interrupted")`;
        const beganMs = performance.now();
        assert.is(await sh(scene, root, `python3 -S -c '${waiting}'`), 'interrupted\n');
        budget('a signal after 1 s ends a read of the drive', performance.now() - beganMs, 2_500);
        // Python repeats a call after EINTR, and C's callers do not.
        const ticking = `import ctypes, os, signal
signal.signal(signal.SIGALRM, lambda *_: None)
f = os.open("d/large", os.O_RDONLY)
signal.setitimer(signal.ITIMER_REAL, 0.1, 0.1)
ctypes.CDLL(None, use_errno=True).pread(f, ctypes.create_string_buffer(1), 1, 29 << 20)
signal.setitimer(signal.ITIMER_REAL, 0)
print(os.strerror(ctypes.get_errno()))`;
        safety.is(await sh(scene, root, `python3 -S -c '${ticking}'`), 'Input/output error\n');
        assert.is(await timedFailure('without a holder', readNext), 'EIO');
        ann.program.thaw();
        await recovers();

        await bob.program.kill();
        await until('the listing has ended', async () => (await codeOf(readdir(root))) === 'EIO');
        await world.trackers.get(1)!.kill();
        await bob.start();
        assert.is(await timedFailure('a read without trackers', readNext), 'EIO');
        assert.is(await timedFailure('a listing without trackers', () => readdir(join(root, 'd'))), 'EIO');
        await world.startTracker(1);
        await recovers();
        assert.equal(await readdir(join(root, 'd')), ['large']);

        bob.program.freeze();
        assert.is(await timedFailure('with a frozen daemon', readNext), 'EIO');
        bob.program.thaw();
        await recovers();
      };
      await inDrive(scene, bob, body, []);
    },
  },
  {
    name: 'a drive that is killed during a read gives its reader an error, and can be mounted again',
    skip,
    run: async (scene) => {
      const { world, group, bob } = scene;
      const carl = await scene.member('carl');
      const [c] = await scene.join({ members: [carl, bob] });
      const { sha1 } = c.file('large', 8 * MIB);
      await (await c.sync()).ok('wait');
      const drive = bob.path('killed');
      await withDrive(startMount(world, bob, [group, drive, ...PATIENT]), async ({ mt }) => {
        await using file = await open(join(drive, 'large'));
        carl.program.freeze();
        const reader = spawn('sh', ['-c', 'echo; exec sha1sum'], { stdio: [file.fd, 'pipe', 'ignore'] });
        const exited = once(reader, 'exit');
        await once(reader.stdout!, 'data');
        mt.child.kill('SIGKILL');
        safety.equal(await exited, [1, null]);
        carl.program.thaw();
        await file.close().catch(() => {});
      });
      await withDrive(startMount(world, bob, [group, drive, ...PATIENT]), async () => {
        safety.match(await sh(scene, drive, 'sha1sum large'), sha1);
      });
    },
  },
  {
    name: 'a file that is larger than the disk is read, also when the disk is full, and no other user enters the drive',
    skip: skip ?? mountRefusal(),
    run: async (scene) => {
      const { world, ann, group } = scene;
      const carl = world.daemon(`carl-${group}`);
      await withMount(carl.path('data'), 'size=24m,mode=700', async () => {
        const [a] = await scene.join({ members: [ann, await (await carl.start()).enter()] });
        const files = { large: a.file('large', 48 * MIB), other: a.file('other', 3 * MIB) };
        await (await a.sync()).ok('wait');
        await inDrive(scene, carl, async (root) => {
          safety.match(await sh(scene, root, 'sha1sum large'), files.large.sha1);
          await sh(
            scene,
            carl.path('data'),
            'rm cache/*; fallocate -l $(($(stat -f -c "%a * %S" .) - 2 ** 21)) filler',
          );
          safety.match(await sh(scene, root, 'sha1sum other'), files.other.sha1);
          // The descriptor lets the other user pass the private directories above the drive.
          await using directory = await open(root);
          const other = spawn('cat', ['/proc/self/fd/0/other'], {
            uid: NOBODY,
            stdio: [directory.fd, 'ignore', 'ignore'],
          });
          safety.equal(await once(other, 'exit'), [1, null]);
        });
        await carl.program.stop();
      });
    },
  },
]);
