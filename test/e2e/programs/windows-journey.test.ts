// A colleague on Windows who types no command, as far as Wine is Windows: from an invitation's address through the
// installer to a synced file, a restart, an upgrade and the uninstaller. With SHOTS=directory it saves screenshots.
import { execFileSync, spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import {
  appendFileSync,
  existsSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { NtExecutable, NtExecutableResource, Resource } from 'resedit';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { hasMakensis, windowsIcon, windowsInstaller } from '../../../cli/packaging/windows.ts';
import { PACKAGE_INDEX_NAME, PACKAGE_NAMES } from '../../../codec/http/packages.ts';
import { orNull } from '../../../codec/or-null.ts';
import manifest from '../../../package.json' with { type: 'json' };
import { findBrowser, openBrowser } from '../../cli/page/browser.ts';
import { Desktop, desktopRefusal } from '../../harness/desktop.ts';
import { downloadProgram, enterWithCode, finishSetUp, openTab, saveScreenshot } from '../../harness/journey.ts';
import { makePackages, PACKAGES } from '../../harness/packages.ts';
import { safety } from '../../harness/safety.ts';
import { onLoopback, withComputers } from '../../harness/server.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { Windows, wineRefusal } from '../../harness/wine.ts';

const test = suite('from an invitation to a synced folder on Windows');
const reason =
  wineRefusal() ?? desktopRefusal() ?? (findBrowser() && hasMakensis() ? null : 'it needs chromium and nsis');
const PROGRAM = join(PACKAGES, 'win-x64', 'mt.exe');
const PASSWORD = 'a long password';
const NAME = '-plän & 50%.txt';
const SLOW = { everyMs: 500, timeoutMs: 120_000 } as const;
const CURRENT_VERSION = 'HKCU\\Software\\Microsoft\\Windows\\CurrentVersion';

const read = (path: string): string | undefined => orNull(() => readFileSync(path, 'utf8')) ?? undefined;
const arrives = async (path: string, text: string): Promise<void> =>
  safety.is(await until(`${path} arrives`, () => read(path), SLOW), text);

/** Builds the installer around the copy of mt.exe that Wine can run. @returns its path. */
function publish(program: string, icon: Buffer, directory: string): string {
  mkdirSync(directory);
  const { version } = manifest;
  const content = windowsInstaller(program, icon, directory, { isCompressed: false });
  const file = {
    name: PACKAGE_NAMES.windows(version),
    system: 'windows',
    size: content.length,
    sha256: hash('sha256', content),
  };
  writeFileSync(join(directory, file.name), content);
  writeFileSync(join(directory, PACKAGE_INDEX_NAME), JSON.stringify({ version, files: [file] }));
  return join(directory, file.name);
}

/** Starts a program, as Explorer does. @returns its exit number. */
async function open({ env }: Windows, ...words: string[]): Promise<number> {
  return (await once(spawn('wine', words, { env, stdio: 'ignore', timeout: SLOW.timeoutMs }), 'exit'))[0];
}

/** The words of a command in the registry; null if it is not there. */
function commandAt({ env }: Windows, key: string, ...value: string[]): string[] | null {
  const query = () =>
    execFileSync('wine', ['reg', 'query', key, ...value], { env, stdio: ['ignore', 'pipe', 'ignore'] });
  const line = /REG_SZ +(.*)/.exec(String(orNull(query)))?.[1];
  return line?.match(/"[^"]*"|\S+/g)?.map((word) => word.replaceAll('"', '')) ?? null;
}

test.before(() => {
  if (reason === null) makePackages('win-x64');
});

testOrSkip(test, 'mt.exe has its own name and no broken signature', reason, () => {
  // This refuses a file with a signature's entry.
  const { entries } = NtExecutableResource.from(NtExecutable.from(readFileSync(PROGRAM)));
  const texts = Resource.VersionInfo.fromEntries(entries)[0]!.getStringValues({ lang: 1033, codepage: 1200 });
  assert.equal([texts.FileDescription, texts.OriginalFilename], ['mini-torrent', 'mt.exe']);
});

testOrSkip(
  test,
  'a newcomer installs, syncs, restarts, upgrades and uninstalls',
  reason,
  withComputers(async (add, world) => {
    await using cleanup = new AsyncDisposableStack();
    const desktop = cleanup.adopt(await Desktop.start(world.dir), (started) => started.close());
    // Wine hands an address to xdg-open.
    writeFileSync(join(world.dir, 'xdg-open'), '#!/bin/sh\necho "$1" > "$0.log"\n', { mode: 0o755 });
    const nextAddress = async (): Promise<string> => {
      const log = join(world.dir, 'xdg-open.log');
      const address = await until('the browser is opened', () => read(log)?.trim() || undefined, SLOW);
      rmSync(log);
      return address;
    };
    const windows = new Windows(join(world.dir, 'pc'), PROGRAM, {
      ...desktop.env,
      PATH: `${world.dir}:${process.env.PATH}`,
    });
    cleanup.defer(() => windows.close());
    cleanup.defer(() => desktop.screenshot('windows-end'));
    const program = join(windows.disk, 'mt.exe');
    const icon = await windowsIcon();
    const find = (pattern: string): string | undefined => globSync(join(windows.disk, 'users/*/AppData', pattern))[0];

    const server = add('server');
    publish(program, icon, server.path('packages'));
    await server.ok('server', 'start', '--packages', 'packages', ...onLoopback(server, world).options);
    await server.ok('create_user', 'ann', PASSWORD);
    await server.ok('login', 'ann', PASSWORD);
    await server.ok('create_group', 'lab', '--team');
    await server.ok('sync', 'lab', 'Team');
    writeFileSync(server.path('Team', NAME), 'plan');
    const { url } = await server.ok<{ url: string }>('invite', 'lab');

    const page = await openTab(cleanup.use(await openBrowser(findBrowser()!)), 'windows');
    const download = await downloadProgram(page, url, join(windows.disk, 'My Downloads'));
    const installing = open(windows, download);
    await until('the program is copied', () => find('Local/Programs/mini-torrent'), SLOW);
    await desktop.screenshot('windows-installer');
    assert.is(await installing, 0);
    await page.goto(await nextAddress());
    await enterWithCode(page, 'bob', PASSWORD);
    const typed = await finishSetUp(page);
    const folder = join(windows.disk, ...typed.split('\\').slice(1));
    await arrives(join(folder, NAME), 'plan');

    // The power fails, and both sides change the folder meanwhile.
    await page.goto('about:blank');
    const atLogin = () => commandAt(windows, `${CURRENT_VERSION}\\Run`, '/v', 'mini-torrent');
    const entry = atLogin()!;
    assert.match(entry.join(' '), /\\Programs\\mini-torrent\\mini-torrent\.exe daemon start$/);
    await windows.close();
    rmSync(download);
    writeFileSync(server.path('Team', 'by-ann.txt'), 'ann');
    writeFileSync(join(folder, 'by-bob.txt'), 'bob');
    assert.is(await open(windows, ...entry), 0);
    await arrives(join(folder, 'by-ann.txt'), 'ann');
    await arrives(server.path('Team', 'by-bob.txt'), 'bob');

    const verb = () => commandAt(windows, 'HKCU\\Software\\Classes\\*\\shell\\mini-torrent\\command', '/ve');
    assert.is(await open(windows, ...verb()!.map((word) => (word === '%1' ? `${typed}\\${NAME}` : word))), 0);
    await page.goto(await nextAddress());
    await page.getByRole('button', { name: /^Lock/ }).waitFor();
    await page.getByRole('button', { name: /link/i }).waitFor();
    await saveScreenshot(page, '9-shown');
    await page.goto('about:blank');

    // Another build arrives, first damaged. The login entry names an unzipped mt.exe, as earlier releases wrote it.
    const directory = find('Local/Programs/mini-torrent')!;
    const installed = (): Buffer => readFileSync(join(directory, 'mt.exe'));
    const before = installed();
    appendFileSync(program, 'another build');
    const { pid } = JSON.parse((await windows.run('mt', ['daemon', 'start', '--at-login', '--json'])).stdout);
    const upgrade = publish(program, icon, join(windows.disk, 'upgrade'));
    writeFileSync(download, readFileSync(upgrade).fill(7, 50_000_000, 50_000_009));
    assert.ok((await open(windows, download, '/S')) !== 0);
    safety.ok(installed().equals(before));
    assert.is(await open(windows, upgrade, '/S'), 0);
    assert.ok(installed().equals(readFileSync(program)));
    assert.equal(atLogin(), entry);
    assert.is.not(JSON.parse((await windows.run('mt', ['daemon', 'status', '--json'])).stdout).pid, pid);
    assert.equal(readdirSync(directory).sort(), ['licences.txt', 'mini-torrent.exe', 'mt.exe', 'uninstall.exe']);
    writeFileSync(server.path('Team', 'later.txt'), 'later');
    await arrives(join(folder, 'later.txt'), 'later');
    const shortcut = find('Roaming/**/mini-torrent.lnk')!;
    await open(windows, 'start', '/unix', shortcut);
    await nextAddress();

    await open(
      windows,
      ...commandAt(windows, `${CURRENT_VERSION}\\Uninstall\\mini-torrent`, '/v', 'QuietUninstallString')!,
    );
    await until('the program is gone', () => !existsSync(directory), SLOW);
    assert.equal(
      { atLogin: atLogin(), verb: verb(), hasShortcut: existsSync(shortcut) },
      { atLogin: null, verb: null, hasShortcut: false },
    );
    safety.is(read(join(folder, NAME)), 'plan');
    safety.ok(find('Local/mini-torrent/peer'));
  }),
);

test.run();
