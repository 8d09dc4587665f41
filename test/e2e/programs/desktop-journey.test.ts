// A colleague on Linux who types no command: from an invitation's address, through the real download and file manager,
// to a synced file, and through a restart. The laptop and the server each have a network namespace. With
// SHOTS=directory it saves screenshots.
import { spawn } from 'node:child_process';
import { globSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { LINUX_INSTALLER_NAME } from '../../../codec/http/packages.ts';
import { orNull } from '../../../codec/or-null.ts';
import { findBrowser, openBrowser } from '../../cli/page/browser.ts';
import { Desktop, desktopRefusal } from '../../harness/desktop.ts';
import { whyNo } from '../../harness/gateway.ts';
import { homesRefusal } from '../../harness/homes.ts';
import { Internet } from '../../harness/internet.ts';
import {
  copyCode,
  downloadProgram,
  enterWithCode,
  finishSetUp,
  openTab,
  saveScreenshot,
} from '../../harness/journey.ts';
import { makePackages, PACKAGES } from '../../harness/packages.ts';
import { inNetns } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';
import { type Computer, withComputers } from '../../harness/server.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';

const test = suite('from an invitation to a synced folder');
const reason =
  (findBrowser() === null ? 'there is no browser here (install chromium)' : null) ??
  desktopRefusal() ??
  whyNo('nautilus') ??
  homesRefusal();
const PASSWORD = 'a long password';
const SLOW = { everyMs: 300, timeoutMs: 120_000 } as const;

/** Both servers have a self-signed certificate. */
const CASES = [
  {
    name: 'a newcomer on the local network installs the program and gets a synced folder',
    server: 'office',
    laptop: 'office',
    options: [],
    isMember: false,
  },
  {
    name: 'a member whose laptop reaches only port 443 installs the program and gets a synced folder',
    server: 'rented',
    laptop: 'guest',
    options: ['--listen', '0.0.0.0:443'],
    isMember: true,
  },
] as const;

const read = (path: string): string | null => orNull(() => readFileSync(path, 'utf8'));

/**
 * The laptop's desktop session. Its xdg-open notes the address, which the test then opens in the browser that it
 * controls.
 */
class Session {
  readonly #laptop: Computer;
  readonly #desktop: Desktop;

  constructor(laptop: Computer, desktop: Desktop) {
    this.#laptop = laptop;
    this.#desktop = desktop;
    const scripts = {
      'xdg-open': 'echo "$1" > "$HOME/opened"',
      browser: `exec ${inNetns(laptop.netns!).join(' ')} ${findBrowser()} "$@"`,
    };
    mkdirSync(laptop.path('tools'));
    for (const [name, line] of Object.entries(scripts))
      writeFileSync(laptop.path('tools', name), `#!/bin/sh\n${line}\n`, { mode: 0o755 });
  }

  async nextAddress(): Promise<string> {
    const address = await until(
      'the browser is opened',
      () => read(this.#laptop.path('opened'))?.trim() || undefined,
      SLOW,
    );
    rmSync(this.#laptop.path('opened'));
    return address;
  }

  /** In GNOME's file manager, a double click extracts an archive, opens the new directory, and runs the program. */
  async install(archive: string): Promise<void> {
    const desktop = this.#desktop;
    this.#start(['nautilus', '--select', archive], {
      GSK_RENDERER: 'cairo',
      GDK_DEBUG: 'gl-disable',
      GTK_A11Y: 'none',
    });
    await until(
      'the file manager opens',
      () => desktop.xdotool('search', '--onlyvisible', '--name', 'Downloads').catch(() => undefined),
      SLOW,
    );
    const { size } = statSync(join(PACKAGES, 'linux-x64', 'mt'));
    const extracted = () => globSync(this.#laptop.path('Downloads', '**', LINUX_INSTALLER_NAME))[0];
    await this.#openFirstUntil('the archive is being extracted', () => extracted() !== undefined);
    await until('it is extracted', () => statSync(extracted()!).size === size, SLOW);
    await desktop.screenshot('journey-2-extracted');
    const hasStarted = () =>
      read(this.#laptop.path('opened')) !== null ||
      this.#laptop.pids().some((pid) => read(`/proc/${pid}/cmdline`)?.includes(LINUX_INSTALLER_NAME));
    await this.#openFirstUntil('the installer runs', hasStarted);
  }

  /** Runs the enabled units as systemd does: with the session's bus, and without a display. */
  logIn(): void {
    const units = globSync(this.#laptop.path('.config/systemd/user/default.target.wants/*'));
    assert.is(units.length, 1);
    this.#start(/^ExecStart=(.*)$/m.exec(read(units[0]!)!)![1]!.split(' '), { DISPLAY: undefined });
  }

  /** Double-clicks the first icon, repeatedly, since the file manager does not tell when it has drawn one. */
  async #openFirstUntil(what: string, isDone: () => boolean): Promise<void> {
    const click = async (): Promise<boolean> => {
      await this.#desktop.xdotool(...'mousemove 337 145 click --repeat 2 --delay 80 1'.split(' '));
      return await until(what, isDone, { everyMs: 200, timeoutMs: 8_000 }).catch(() => false);
    };
    await until(what, click, { timeoutMs: 60_000 });
  }

  #start(words: readonly string[], more: NodeJS.ProcessEnv = {}): void {
    const { home, netns } = this.#laptop;
    const [command, ...args] = [...inNetns(netns!), ...words];
    const { MT_GATE_MARK } = process.env;
    const env = {
      HOME: home,
      PATH: `${home}/tools:/usr/bin:/usr/sbin`,
      LANG: 'C.UTF-8',
      MT_GATE_MARK,
      ...this.#desktop.env,
      ...more,
    };
    spawn(command!, args, { cwd: home, env, stdio: 'ignore' });
  }
}

test.before(() => {
  if (reason === null) makePackages('linux-x64');
});

for (const one of CASES.filter(({ name }) => name.includes(process.env.CASE ?? ''))) {
  testOrSkip(
    test,
    one.name,
    reason,
    withComputers(async (add, world) => {
      await using cleanup = new AsyncDisposableStack();
      const internet = cleanup.use(new Internet(one.server));
      internet.open(one.laptop);
      const server = add('server', internet.netns('server'));
      const laptop = add('laptop', internet.netns('laptop'));
      await server.ok('server', 'start', '--packages', PACKAGES, ...one.options);
      await server.ok('create_user', 'ann', PASSWORD);
      await server.ok('login', 'ann', PASSWORD);
      await server.ok('create_group', 'lab', '--team');
      await server.ok('sync', 'lab', 'Team');
      writeFileSync(server.path('Team', 'plan.txt'), 'plan');
      const { url } = await server.ok<{ url: string }>('invite', 'lab');

      const desktop = cleanup.adopt(await Desktop.start(world.dir), (started) => started.close());
      const session = new Session(laptop, desktop);
      const page = await openTab(cleanup.use(await openBrowser(laptop.path('tools', 'browser'))), 'linux');
      const arrives = async (path: string, text: string) =>
        safety.is(await until(`${path} arrives`, () => read(path) ?? undefined, SLOW), text);
      const isUpToDate = () => until('the icon says so', async () => (await desktop.menu())[0] === 'Up to date', SLOW);

      const archive = await downloadProgram(page, url, laptop.path('Downloads'));
      if (one.isMember) {
        await page.keyboard.press('Escape');
        await page.getByLabel('User name').fill('bob');
        await page.getByLabel('Password', { exact: true }).fill(PASSWORD);
        await page.keyboard.press('Enter');
        await page.getByRole('link', { name: 'Account' }).waitFor();
        await copyCode(page);
      }
      await session.install(archive);
      await page.goto(await session.nextAddress());
      await enterWithCode(page, 'bob', PASSWORD);
      const folder = await finishSetUp(page);
      await arrives(join(folder, 'plan.txt'), 'plan');
      await isUpToDate();
      await saveScreenshot(page, '8-synced');

      // The download is deleted, the power fails, and both sides change the folder meanwhile.
      await page.goto('about:blank');
      await laptop.die();
      rmSync(laptop.path('Downloads'), { recursive: true });
      await until('the icon is gone', async () => (await desktop.icons()).length === 0);
      writeFileSync(server.path('Team', 'by-ann.txt'), 'ann');
      writeFileSync(join(folder, 'by-bob.txt'), 'bob');
      session.logIn();
      await arrives(join(folder, 'by-ann.txt'), 'ann');
      await arrives(server.path('Team', 'by-bob.txt'), 'bob');
      await isUpToDate();
      await desktop.choose('Open mini-torrent');
      await page.goto(await session.nextAddress());
      await page.getByText('by-ann.txt').first().waitFor();
      await saveScreenshot(page, '9-restarted');
    }),
  );
}

test.run();
