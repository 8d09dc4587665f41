// The background drive and the way between it and the folder, through the real programs and a real browser. No service
// manager runs here: the tests run what the entries say. With SHOTS=directory it saves screenshots.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { DriveStatus } from '../../../cli/answers/computer-answers.ts';
import { readDrives } from '../../../codec/system/files/drives.ts';
import { findBrowser } from '../../cli/page/browser.ts';
import { inspectWidths } from '../../cli/page/inspect.ts';
import { visit } from '../../cli/page/visit.ts';
import { RunningMt } from '../../cli/run-mt.ts';
import { Folder, Scene, settle } from '../../harness/folders.ts';
import { mountRefusal, withMount } from '../../harness/mount.ts';
import { isMounted, run, whyNoMount } from '../../harness/mounts.ts';
import { describe } from '../../harness/mt.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { inWorld, type World } from '../../harness/world.ts';

const test = suite('drive journey');
const MIB = 2 ** 20;
const noBrowser = findBrowser() === null ? 'there is no browser here (install chromium)' : null;

/** Ann has the whole group `lab`. Bob, who has no folder yet, uses the drive. */
class Laptop {
  readonly world: World;
  readonly ann: Folder;
  readonly bob: Folder;
  readonly drive: string;

  constructor(world: World, [ann, bob]: [Folder, Folder]) {
    this.world = world;
    this.ann = ann;
    this.bob = bob;
    this.drive = join(world.env.HOME!, 'Drive');
  }

  /** Runs Bob's `mt` as a process of its own, since it may start others. */
  async mt(words: readonly string[], cwd = this.world.dir): Promise<{ stdout: string; stderr: string }> {
    const result = await this.world.mt(this.bob.member.socket, [...words, '--timeout', '60'], cwd);
    assert.is(result.code, 0, `${words.join(' ')}: ${describe(result)}`);
    return result;
  }

  async refusal(...words: string[]): Promise<string> {
    const { stdout } = await this.world.mt(this.bob.member.socket, [...words, '--json'], this.world.dir);
    const { code, message } = JSON.parse(stdout).error ?? {};
    return `${code}: ${message}`;
  }

  async status(): Promise<DriveStatus | null> {
    return JSON.parse((await this.mt(['status', '--json'])).stdout).drive;
  }

  /** Reads a file of the drive in a process that can be killed. */
  async read(path: string): Promise<string> {
    return (await run('cat', [join(this.drive, path)], { timeout: 30_000, killSignal: 'SIGKILL' })).stdout;
  }

  servingPid(path = this.drive): number | undefined {
    return readDrives().find((drive) => drive.path === path)?.pid;
  }

  async withSmallDisk(body: (folder: Folder) => Promise<void>): Promise<void> {
    const disk = this.bob.member.path('disk');
    await withMount(disk, 'size=12m', async () => {
      const folder = new Folder(this.bob.member, 'lab', join(disk, 'Firm', 'lab'));
      mkdirSync(join(disk, 'Firm'));
      await body(folder);
      await folder.ok('unsync', '--yes');
    });
  }
}

function onLaptop(name: string, skip: string | null, body: (laptop: Laptop) => Promise<void>): void {
  const inOwnWorld = inWorld(async (world) => {
    await world.startTracker(1);
    const laptop = new Laptop(world, await new Scene(world, 'lab', await world.people('ann', 'bob')).join());
    laptop.ann.write({ 'docs/plan.txt': 'plan', 'video/notes.txt': 'notes' });
    await settle(await laptop.ann.sync());
    try {
      await body(laptop);
    } finally {
      await laptop.mt(['mount', '--off']);
    }
  }, 1);
  if (name.includes(process.env.CASE ?? '')) testOrSkip(test, name, whyNoMount() ?? skip, inOwnWorld);
}

const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).last().click();

onLaptop('the drive is mounted at login, returns when it is killed, and ends with --off', null, async (laptop) => {
  const { world, drive } = laptop;
  assert.is(await laptop.status(), null);
  const { stdout } = await laptop.mt(['mount', '--all', '--at-login', '--json']);
  assert.equal(JSON.parse(stdout), { drive: { path: drive, state: 'mounted' } });
  assert.is(await laptop.read('lab/docs/plan.txt'), 'plan');
  const first = laptop.servingPid()!;
  await laptop.mt(['mount', '--all', '--at-login']);
  assert.is(laptop.servingPid(), first, 'repeating the command leaves open files alone');

  const killedAtMs = performance.now();
  process.kill(first, 'SIGKILL');
  await until('it is mounted again', async () => (laptop.servingPid() ?? first) !== first);
  console.log(`mounted again after ${Math.round(performance.now() - killedAtMs)} ms`);
  assert.is(await laptop.read('lab/video/notes.txt'), 'notes');

  // A logout ends the supervisor, and the next login runs the unit with nothing but its own variables.
  const supervisor = /^PPid:\s+(\d+)/m.exec(readFileSync(`/proc/${laptop.servingPid()}/status`, 'utf8'))![1];
  process.kill(Number(supervisor), 'SIGKILL');
  await until('it is unmounted', async () => !isMounted(drive));
  assert.is((await laptop.status())?.state, 'stopped');

  const wants = join(world.env.HOME!, '.config/systemd/user/default.target.wants');
  const unit = join(wants, readdirSync(wants)[0]!);
  const verified = spawnSync('systemd-analyze', ['verify', unit], { encoding: 'utf8' });
  if (!verified.error) assert.equal([verified.status, verified.stderr], [0, '']);
  const text = readFileSync(unit, 'utf8');
  assert.not.match(text, /NoNewPrivileges|Private|Protect|Restrict/, 'fusermount3 is setuid, and mounts for all');
  const variables = [...text.matchAll(/^Environment=(.*)$/gm)].map(([, variable]) => variable!);
  const command = /^ExecStart=(.*)$/m.exec(text)![1]!.split(' ');
  const service = run('env', ['-i', `HOME=${world.env.HOME}`, 'PATH=/usr/bin:/bin', ...variables, ...command]);
  await until('the unit has mounted it', async () => (await laptop.status())?.state === 'mounted');
  assert.is(await laptop.read('lab/docs/plan.txt'), 'plan');

  await laptop.mt(['mount', '--off']);
  await service;
  assert.equal([isMounted(drive), existsSync(unit), await laptop.status()], [false, false, null]);
});

onLaptop('an installation keeps the drive, and an uninstall unmounts it', null, async (laptop) => {
  await laptop.mt(['mount', '--all', '--at-login']);
  assert.not.match((await laptop.mt(['desktop', 'install'])).stderr, 'The drive');
  assert.is(await laptop.read('lab/docs/plan.txt'), 'plan');
  const { removed } = JSON.parse((await laptop.mt(['desktop', 'uninstall', '--json'])).stdout);
  assert.ok(removed.some((path: string) => path.endsWith('-drive.service')));
  assert.not.ok(isMounted(laptop.drive));
});

onLaptop('a drive that cannot be mounted is refused, and leaves no entry', null, async (laptop) => {
  const { bob } = laptop;
  await settle(await bob.sync());
  const turnOn = (path: string) => laptop.refusal('mount', '--all', path, '--at-login');
  safety.match(await turnOn(bob.path('Drive')), /^INVALID_ARGUMENT: .* inside the synced folder/);
  const watched = new Folder(bob.member, 'lab', bob.member.path('scans'));
  watched.write({});
  await bob.member.ok('watch', watched.root, 'lab');
  safety.match(await turnOn(watched.path('Drive')), /^INVALID_ARGUMENT/);

  mkdirSync(laptop.drive);
  writeFileSync(join(laptop.drive, 'mine'), '');
  assert.match(await turnOn(laptop.drive), /^DESTINATION_EXISTS: .* is not empty/);
  assert.is(await laptop.status(), null);
  assert.match(await laptop.refusal('mount', 'lab', laptop.drive, '--at-login'), /^USAGE/);
});

onLaptop('the daemon never enters the drive, and a later folder above it skips it', null, async (laptop) => {
  const { ann, bob } = laptop;
  const drive = bob.path('inner/Drive');
  bob.write({ 'inner/own': 'own' });
  await laptop.mt(['mount', '--all', drive, '--at-login']);
  const alias = bob.member.path('alias');
  symlinkSync(join(drive, 'lab'), alias);
  for (const words of [
    ['sync', 'lab', join(drive, 'lab')],
    ['keep', 'lab', join(alias, 'new')],
    ['watch', join(alias, 'docs'), 'lab'],
    ['top_folder', join(drive, 'Firm')],
    ['upload_file', join(alias, 'docs/plan.txt'), 'lab'],
    ['download_file', 'lab', 'docs/plan.txt', join(alias, 'copy')],
    ['download_file', 'lab', 'docs/', join(alias, 'video')],
  ]) {
    safety.match(await laptop.refusal(...words), /^INVALID_ARGUMENT: .* is in the drive/, words.join(' '));
  }
  safety.match(await laptop.refusal('upload_file', bob.root, 'lab'), /contains the drive/);

  // A daemon that entered the frozen drive would stop answering.
  const pid = laptop.servingPid(drive)!;
  process.kill(pid, 'SIGSTOP');
  try {
    await settle(await bob.sync(), ann);
    assert.ok((await bob.status()).ignored_paths.some(({ path }) => path === 'inner/Drive'));
  } finally {
    process.kill(pid, 'SIGCONT');
  }
  safety.equal(ann.content(), { 'docs/plan.txt': 'plan', 'inner/own': 'own', 'video/notes.txt': 'notes' });

  // The group gets a directory where Bob has the drive. He cannot have it, and must not publish its deletion.
  ann.write({ 'inner/Drive/hers': 'hers' });
  await settle(ann);
  await bob.untilTrouble('inner/Drive', /drive/);
  await laptop.mt(['mount', '--off']);
  await settle(bob, ann);
  safety.is(ann.read('inner/Drive/hers'), 'hers');
  assert.is(bob.read('inner/Drive/hers'), 'hers');
});

onLaptop('at a terminal, a group that does not fit is left in the drive', mountRefusal(), (laptop) =>
  laptop.withSmallDisk(async (folder) => {
    const { world, ann, drive } = laptop;
    ann.file('video/take1', 9 * MIB);
    await settle(ann);
    const options = { socket: folder.member.socket, terminal: true, env: world.env };
    const mt = new RunningMt(['sync', 'lab', folder.root, '--quiet', '--timeout', '60'], options);
    await mt.shows('Sync that selection?');
    assert.match(mt.stdout, /Without video \(9\.0 MB\), it fits[\s\S]*a drive at/);
    mt.type('y\r');
    assert.is((await mt.done).exit, 0);
    await settle(folder);
    assert.equal(folder.content(), { 'docs/plan.txt': 'plan' });
    assert.is(await laptop.read('lab/video/notes.txt'), 'notes');

    // From the drive to the folder, and back.
    await laptop.mt(['pin', join(drive, 'lab/video/notes.txt')]);
    folder.write({ 'video/notes.txt': 'edited' });
    await laptop.mt(['wait', 'lab', '--everyone']);
    await laptop.mt(['free', 'notes.txt'], join(drive, 'lab/video'));
    safety.equal([folder.read('video/notes.txt'), ann.read('video/notes.txt')], [null, 'edited']);
    await until('the drive shows the edit', async () => (await laptop.read('lab/video/notes.txt')) === 'edited');

    // A relative path into the drive names its group too, also among several.
    await laptop.mt(['create_group', 'other']);
    await laptop.mt(['pin', 'Drive/lab/video/notes.txt'], world.env.HOME);
    assert.is(folder.read('video/notes.txt'), 'edited');
    await laptop.mt(['free', 'lab/video/notes.txt'], drive);
    assert.is(folder.read('video/notes.txt'), null);

    // The folder outgrows the disk, and nothing leaves it until the offered command is run.
    ann.write({ 'raw data/readme': 'readme' });
    ann.file('raw data/run1', 10 * MIB);
    await settle(ann);
    await folder.untilTrouble('raw data/run1', /disk is full/);
    await folder.untilHas('raw data/readme', 'readme');
    const { stderr } = await laptop.mt(['sync', 'lab']);
    assert.match(stderr, /Without raw data \(10\.0 MB\), it fits.*\n.*in the drive: mt free lab '\/raw data'\n/);
    await laptop.mt(['free', 'lab', '/raw data']);
    await settle(folder);
    assert.equal([folder.read('raw data/readme'), await laptop.read('lab/raw data/readme')], [null, 'readme']);
  }),
);

onLaptop('on the page, a group that does not fit is left in the drive', noBrowser ?? mountRefusal(), (laptop) =>
  laptop.withSmallDisk(async (folder) => {
    const { world, ann } = laptop;
    ann.file('video/take1', 9 * MIB);
    await settle(ann);
    await ann.member.ok('remove_member', 'lab', 'bob', '--yes');
    await folder.member.ok('join', (await ann.member.ok('invite', 'lab')).code);
    await folder.member.ok('top_folder', join(folder.root, '..'));

    await visit(world, folder.member, async ({ page }) => {
      await click(page, 'Sync part of it');
      await page.getByText('Without video (9.0 MB), it fits').waitFor();
      await page.getByText('That fits.').waitFor();
      await inspectWidths(page, 'drive-arrival');
      await click(page, 'Sync this part');
      await until('the drive is mounted', async () => (await laptop.status())?.state === 'mounted');
      await settle(folder);
      assert.equal(folder.content(), { 'docs/plan.txt': 'plan' });
      assert.is(await laptop.read('lab/video/notes.txt'), 'notes');

      await page.getByRole('link', { name: 'video', exact: true }).click();
      await page.getByLabel('Select video/notes.txt').check();
      await inspectWidths(page, 'drive-edit');
      await click(page, 'Edit on this computer');
      await folder.untilHas('video/notes.txt', 'notes');
      await page.getByLabel('Select video/notes.txt').check();
      await click(page, 'Free up space');
      await folder.untilHas('video/notes.txt', null);

      await page.getByRole('link', { name: 'This computer', exact: true }).click();
      const box = page.getByLabel('Show all my groups in a drive');
      await page.getByText('~/Drive shows every file').waitFor();
      await inspectWidths(page, 'drive-switch');
      await box.uncheck();
      await page.getByText('~/Drive would show every file').waitFor();
      assert.not.ok(isMounted(laptop.drive));

      ann.file('raw/run1', 10 * MIB);
      await page.goto(new URL('/#/group/lab', page.url()).href);
      await page.getByText('Without raw (10.0 MB), it fits').waitFor();
      await inspectWidths(page, 'drive-outgrown');
      await click(page, 'Leave that in the drive');
      await page.getByText(': up to date').waitFor();
      await until('the drive is mounted', async () => (await laptop.status())?.state === 'mounted');
      assert.ok((await folder.status()).skip.includes('raw'));
    });
  }),
);

onLaptop('on the page, one click makes a group that does not fit writable', noBrowser ?? mountRefusal(), (laptop) =>
  laptop.withSmallDisk(async (folder) => {
    const { world, ann } = laptop;
    ann.file('video/take1', 9 * MIB);
    await settle(ann);
    await ann.member.ok('remove_member', 'lab', 'bob', '--yes');
    await folder.member.ok('join', (await ann.member.ok('invite', 'lab')).code);
    await folder.member.ok('top_folder', join(folder.root, '..'));

    await visit(world, folder.member, async ({ page }) => {
      await page.getByRole('button', { name: 'Save in the drive' }).waitFor();
      await inspectWidths(page, 'drive-save-offer');
      await click(page, 'Save in the drive');
      await page.getByText('Open and save the files of lab in ~/Drive/lab.').waitFor();
      await inspectWidths(page, 'drive-saving');
      await run('sh', ['-c', 'printf cut > "$0"', join(laptop.drive, 'lab/video/notes.txt')]);
      await ann.untilHas('video/notes.txt', 'cut');
    });
  }),
);

/** Stand-ins for the programs of macOS, which keep the mount table in a file. */
const MAC_TOOLS = {
  mount_webdav: 'echo "$6 on $7 (webdav, nodev, read-only, mounted by bob)" > "$HOME/table"',
  mount: 'cat "$HOME/table"',
  umount: ': > "$HOME/table"',
};

test(
  'on macOS, the launchd agent mounts a WebDAV address, which the daemon recognises as the drive',
  inWorld(
    async (world) => {
      const inHome = (path: string): string => join(world.env.HOME!, path);
      mkdirSync(inHome('bin'));
      writeFileSync(inHome('table'), '');
      for (const [name, script] of Object.entries(MAC_TOOLS))
        writeFileSync(inHome(`bin/${name}`), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
      world.env.PATH = `${inHome('bin')}:${world.env.PATH}`;
      await world.startTracker(1);
      const scene = new Scene(world, 'lab', await world.people('ann', 'bob'));
      const laptop = new Laptop(world, await scene.pair({ 'plan.txt': 'plan' }));
      const mountedUrl = (): string => readFileSync(inHome('table'), 'utf8').split(' ')[0]!;

      try {
        await laptop.mt(['mount', '--all', '--at-login']);
        const url = mountedUrl();
        assert.is(await (await fetch(`${url}lab/plan.txt`)).text(), 'plan');
        const download = () => laptop.refusal('download_file', 'lab', 'plan.txt', join(laptop.drive, 'lab/copy'));
        await until('the daemon has listed the drive', async () => /is in the drive/.test(await download()));
        const [agent] = readdirSync(inHome('Library/LaunchAgents'));
        assert.match(readFileSync(inHome(`Library/LaunchAgents/${agent}`), 'utf8'), '<string>supervise</string>');

        process.kill(Number(/mini-torrent-(\d+)/.exec(url)![1]), 'SIGKILL');
        await until('it is mounted again', async () => ![url, ''].includes(mountedUrl()));
      } finally {
        await laptop.mt(['mount', '--off']);
      }
      assert.equal([mountedUrl(), readdirSync(inHome('Library/LaunchAgents'))], ['', []]);
    },
    { trackerCount: 1, asMacos: true },
  ),
);

test.run();
