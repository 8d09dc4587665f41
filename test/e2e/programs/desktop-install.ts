// The Linux download on a computer that runs the last release. packaged.test.ts runs it, since that has built the
// download.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as assert from 'uvu/assert';
import { LINUX_INSTALLER_NAME, PACKAGE_NAMES } from '../../../codec/http/packages.ts';
import { formatAddress } from '../../../codec/ids.ts';
import manifest from '../../../package.json' with { type: 'json' };
import { findBrowser, openBrowser } from '../../cli/page/browser.ts';
import { Folder } from '../../harness/folders.ts';
import { describe, resultOf } from '../../harness/mt.ts';
import { PACKAGES } from '../../harness/packages.ts';
import { LAST_RELEASE, unpackRelease } from '../../harness/release.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import type { World } from '../../harness/world.ts';

const NAME = `-plän "1" & 50%25 #?'.txt`;
const read = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '');
const script = (path: string, text: string): void => writeFileSync(path, `#!/bin/sh\n${text}\n`, { mode: 0o755 });

export async function installOverLastRelease(world: World): Promise<void> {
  await world.startTrackers();
  const { ann } = await world.people('ann');
  await ann.ok('create_group', 'lab', '--team');
  const anns = new Folder(ann, 'lab');
  anns.write({ [`my docs/${NAME}`]: 'one' });
  await anns.sync();
  const { code } = await ann.ok<{ code: string }>('invite', 'lab');

  const home = join(world.dir, `Zoë's 5% & "$x"`);
  const installed = join(home, '.local/lib/mini-torrent/mt');
  const tools = join(world.dir, 'tools');
  for (const directory of [dirname(installed), tools]) mkdirSync(directory, { recursive: true });
  for (const name of ['xdg-open', 'notify-send']) script(join(tools, name), 'echo "$@" >> "$0.log"');
  const opened = (count: number): Promise<string> =>
    until('the browser is opened', () => read(join(tools, 'xdg-open.log')).split('\n')[count - 1] || undefined);
  const notified = (text: string) => until(text, () => read(join(tools, 'notify-send.log')).includes(text));
  const address = formatAddress(world.daemon('bob').address);
  const env = { ...world.env, HOME: home, PATH: `${tools}:${world.env.PATH}`, MT_PEERD_ADDRESS: address };
  const run = (program: string, ...words: string[]) => resultOf(spawn(program, words, { env, cwd: home }), '');
  const ok = async (program: string, ...words: string[]) => {
    const result = await run(program, ...words, '--json');
    assert.is(result.code, 0, describe(result));
    return JSON.parse(result.stdout);
  };
  const click = async (program: string, words: string[] = [], more: NodeJS.ProcessEnv = {}): Promise<number> =>
    (
      await once(spawn(program, words, { env: { ...env, WAYLAND_DISPLAY: 'none', ...more }, stdio: 'ignore' }), 'exit')
    )[0];

  const old = join(tools, 'old-mt');
  script(old, `exec "${process.execPath}" "${unpackRelease(LAST_RELEASE, world.dir).mt}" "$@"`);
  execFileSync('tar', ['-xzf', join(PACKAGES, PACKAGE_NAMES['linux-x64'](manifest.version)), '-C', home]);
  const download = join(home, LINUX_INSTALLER_NAME);
  const file = join(home, 'lab', 'my docs', NAME);
  try {
    await ok(old, 'join', code, 'bob', 'a password');
    await ok(old, 'sync', 'lab', join(home, 'lab'));
    const { pid, page } = await ok(old, 'daemon', 'start', '--web', '--at-login');
    await until('the file arrives', () => read(file) === 'one');

    // Each refusal leaves the installed file and the running daemon.
    script(installed, 'echo mt 0.100.0');
    assert.is((await run(download, 'desktop', 'install')).code, 10);
    writeFileSync(installed, read(old));
    const damaged = readFileSync(download);
    damaged.write('X', damaged.indexOf('CREATE TABLE'));
    writeFileSync(join(home, 'damaged'), damaged, { mode: 0o755 });
    assert.ok((await click(join(home, 'damaged'))) > 0);
    await notified(`is damaged. Version ${LAST_RELEASE} stays installed. Download it again.`);
    const onSmallDisk = 'mount -t tmpfs -o size=1m none "$1" && exec "$0" desktop install';
    const full = await run('unshare', '-m', 'sh', '-c', onSmallDisk, download, dirname(installed));
    assert.match(full.stderr, /too full.*\nVersion \S+ stays installed\. Free \d+/);
    assert.is((await run('sh', '-c', 'ulimit -f 999; exec "$0" desktop install', download)).code, 9, 'a failed write');
    safety.equal([readdirSync(dirname(installed)), read(installed)], [['mt'], read(old)]);
    assert.is((await ok(old, 'daemon', 'status')).pid, pid);

    assert.equal(await Promise.all([click(download), click(download)]), [0, 0]);
    assert.is(new URL(await opened(2)).port, new URL(page).port);
    const mt = join(home, '.local/bin/mt');
    const daemon = await ok(mt, 'daemon', 'status');
    assert.is(readlinkSync(`/proc/${daemon.pid}/exe`), installed);
    const unit = read(join(home, '.config/systemd/user/mini-torrent.service'));
    assert.match(unit, /^ExecStart="\S+ .*\/lib\/mini-torrent\/mt" daemon start$/m);
    assert.equal(await ok(download, 'desktop', 'install'), {
      path: installed,
      version: manifest.version,
      replaced: null,
    });
    // This refusal is tried on the new daemon, because one of 0.8.0 dies of SIGCONT.
    process.kill(daemon.pid, 'SIGSTOP');
    const frozen = await run(download, 'desktop', 'install', '--timeout', '1').finally(() =>
      process.kill(daemon.pid, 'SIGCONT'),
    );
    assert.match(frozen.stderr, 'does not answer');
    assert.is((await ok(mt, 'daemon', 'status')).pid, daemon.pid);
    anns.write({ [`my docs/${NAME}`]: 'two' });
    await until('the new version syncs', () => read(file) === 'two');

    const share = join(home, '.local/share');
    assert.is(await click('gio', ['launch', join(share, 'applications/mini-torrent.desktop')]), 0);
    await opened(3);
    const show = (path: string): Promise<number> =>
      click(join(share, 'nautilus/scripts/Show in mini-torrent'), [], {
        NAUTILUS_SCRIPT_SELECTED_FILE_PATHS: `${path}\n`,
      });
    assert.equal(
      { outsideFolder: await show(download), missing: await show(`${file}.gone`), synced: await show(file) },
      { outsideFolder: 6, missing: 6, synced: 0 },
    );
    await notified('not in a folder that mini-torrent syncs');
    await showsVersionsAndLock(await opened(4));

    const { removed, kept } = await ok(mt, 'desktop', 'uninstall');
    assert.ok(removed.includes(installed) && kept.length > 0);
    assert.is(execFileSync('find', ['.local', '.config', '!', '-type', 'd'], { cwd: home, encoding: 'utf8' }), '');
    assert.is((await ok(download, 'desktop', 'status')).state, 'stopped');
    safety.is(read(file), 'two');
    assert.is(await click(download), 0);
    assert.ok(existsSync(removed.find((path: string) => path.endsWith('.service'))), 'it starts at login again');
    await ok(download, 'daemon', 'start', '--no-web');
    safety.is((await ok(download, 'whoami')).user_id, 'bob');
    await ok(download, 'logout');
    assert.is((await run(download, 'desktop', 'show', file)).code, 4);
  } finally {
    await run(download, 'daemon', 'stop');
  }
}

async function showsVersionsAndLock(url: string): Promise<void> {
  await using browser = await openBrowser(findBrowser()!);
  const page = await (await browser.newContext()).newPage();
  await page.goto(url);
  await page.getByRole('button', { name: 'Restore version 1' }).waitFor();
  await page.getByRole('button', { name: 'Details' }).click();
  await page.getByText(`my docs/${NAME}`, { exact: true }).waitFor();
  await page.getByRole('button', { name: /^Lock/ }).waitFor();
  safety.is(page.url().includes('key='), false);
  if (process.env.SHOTS) await page.screenshot({ path: `${process.env.SHOTS}/show.png` });
}
