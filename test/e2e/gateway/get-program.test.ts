// From an invitation's address to a synced folder, in a real browser. The packages are stand-ins;
// desktop-journey.test.ts installs real ones.
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { decodeInvitation, isServerCode } from '../../../codec/auth/invitation.ts';
import { formatAddress } from '../../../codec/ids.ts';
import { orNull } from '../../../codec/or-null.ts';
import { findBrowser, openBrowser } from '../../cli/page/browser.ts';
import { isAccessible } from '../../cli/page/visit.ts';
import { Folder } from '../../harness/folders.ts';
import { Gateway } from '../../harness/gateway.ts';
import {
  copyCode,
  downloadProgram,
  enterWithCode,
  finishSetUp,
  openTab,
  saveScreenshot,
  USER_AGENTS,
} from '../../harness/journey.ts';
import { safety } from '../../harness/safety.ts';
import { type Computer, withComputers } from '../../harness/server.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { writePackages } from '../../harness/stand-in-packages.ts';
import { until } from '../../harness/until.ts';

const test = suite('getting the program');
const PASSWORD = 'a long password';

testOrSkip(
  test,
  'an invitation, a spent one and a member’s code each lead to a synced folder',
  findBrowser() === null ? 'there is no browser here (install chromium)' : null,
  withComputers(async (add, world) => {
    await world.startTrackers();
    const packages = join(world.dir, 'packages');
    const [{ ann }, gateway] = await Promise.all([
      world.people('ann'),
      new Gateway(world, ['--packages', packages, '--unattended']).start(),
    ]);
    await ann.ok('create_group', 'lab', '--team');
    const anns = new Folder(ann, 'lab');
    anns.write({ plan: 'one' });
    await anns.sync();
    const { url } = await ann.ok<{ url: string }>('invite', 'lab');
    await checkRoutes(gateway, packages);

    await using browser = await openBrowser(findBrowser()!);
    const page = await openTab(browser, 'windows');
    const click = (name: string) => page.getByRole('button', { name, exact: true }).last().click();
    const see = (text: string) => page.getByText(text).waitFor();
    const openProgram = async (name: string): Promise<Computer> => {
      const computer = add(name);
      computer.env.MT_PEERD_ADDRESS = formatAddress(world.daemon(`of-${name}`).address);
      computer.env.NODE_EXTRA_CA_CERTS = gateway.pemFile;
      await page.goto((await computer.ok<{ url: string }>('web', '--desktop', '--no-open')).url);
      return computer;
    };
    const startsAtLogin = async (computer: Computer) => (await computer.ok('daemon', 'status')).at_login;
    const arrives = (folder: string) =>
      until('the file arrives', () => orNull(() => readFileSync(join(folder, 'plan'), 'utf8')) === 'one');

    // The code has one use, which the download must leave.
    assert.is(readFileSync(await downloadProgram(page, url, world.dir), 'utf8'), 'windows 99.0.0');
    await isAccessible(page);
    const laptop = await openProgram('laptop');
    await enterWithCode(page, 'bob', PASSWORD);
    await arrives(await finishSetUp(page));
    assert.is(await startsAtLogin(laptop), true);

    await see('Version 99.0.0 is available');
    assert.equal((await laptop.ok('desktop', 'status')).update, { version: '99.0.0', url: `${gateway.url}/get/` });
    await page.getByRole('link', { name: 'This computer' }).click();
    await page.getByLabel('whenever I log in').uncheck();
    await until('the entry is removed', async () => !(await startsAtLogin(laptop)));
    await saveScreenshot(page, 'this-computer');
    await page.getByLabel('whenever I log in').check();
    await until('the entry is back', () => startsAtLogin(laptop));

    // A later login, with a folder, runs no set-up.
    await laptop.ok('logout');
    await logIn(page);
    await see('Logged in as bob');
    await laptop.die();

    // The invitation is spent, so its page offers a login.
    await page.goto(url);
    await see('was used up');
    await saveScreenshot(page, 'spent');
    await logIn(page);
    await page.getByRole('link', { name: 'Account' }).click();
    await saveScreenshot(page, 'account');
    await copyCode(page);
    const code = await page.getByLabel('The code to paste').inputValue();
    safety.ok(isServerCode(decodeInvitation(code)));
    const stranger = gateway.visitor();
    safety.is(await stranger.status('/api/server-code'), 401);
    safety.match(
      (await stranger.post('/api/login', { user_id: 'eve', password: PASSWORD, code })).text,
      'INVALID_INVITATION',
    );
    await page.goto(`${gateway.url}/get/`);
    await isAccessible(page);
    await saveScreenshot(page, 'get');

    const desk = await openProgram('desk');
    for (const [text, answer] of [
      [url.slice(0, -3), 'is not a whole invitation code'],
      [url, 'If you have an account, log in'],
    ] as const) {
      await page.getByLabel('Invitation code').fill(text);
      await click('Continue');
      await see(answer);
    }
    await saveScreenshot(page, 'spent-login');
    await desk.fails('INVALID_INVITATION', 'join', code, 'eve', PASSWORD);
    await click('I have an invitation or login code');
    await enterWithCode(page, 'bob', PASSWORD);
    await see('Choose the folder');
    await page.reload();
    const own = join(world.dir, 'own lab');
    await click('I already have a folder for a group');
    await page.getByLabel('Folder for lab').fill(own);
    await click('Continue');
    await see(`lab stays in ${own}`);
    const proposed = await finishSetUp(page);
    await arrives(own);
    assert.equal(
      { parentExists: existsSync(dirname(proposed)), folderExists: existsSync(proposed) },
      { parentExists: true, folderExists: false },
    );
    assert.is(await startsAtLogin(desk), true);
    await desk.ok('logout');
    assert.equal(await desk.ok('join', code, 'bob', PASSWORD), { user_id: 'bob', group_id: null, group_ids: [] });
  }),
);

async function logIn(page: Page): Promise<void> {
  await page.getByLabel('Name').fill('bob');
  await page.getByLabel('Password', { exact: true }).fill(PASSWORD);
  await page.keyboard.press('Enter');
}

/** @param directory does not exist yet, as after a restore, and is whole afterwards. */
async function checkRoutes(gateway: Gateway, directory: string): Promise<void> {
  const visitor = gateway.visitor();
  const pageFor = async (system: keyof typeof USER_AGENTS) =>
    (await visitor.send('/get/', { headers: { 'user-agent': USER_AGENTS[system] } })).text;
  const served = async () => JSON.parse((await visitor.send('/get/index.json')).text);
  assert.match(await pageFor('linux'), 'npm run package');
  safety.not.match(await pageFor('linux'), directory);
  assert.is(await visitor.status('/get/index.json'), 404);
  assert.match(gateway.program.stderr, 'index.json is missing');

  const index = writePackages(directory, '99.0.0');
  const { name } = index.files[0]!;
  assert.equal(await served(), index);
  for (const [system, title] of [
    ['windows', 'Windows'],
    ['linux', 'Linux'],
    ['macos', 'macOS'],
  ] as const)
    assert.is(/Windows|Linux|macOS/.exec(await pageFor(system))?.[0], title);
  assert.is((await visitor.send(`/get/${name}`, { headers: { range: 'bytes=8-' } })).text, '99.0.0');
  writeFileSync(join(directory, 'notes.txt'), 'private');
  for (const other of ['notes.txt', '../packages/notes.txt']) safety.is(await visitor.status(`/get/${other}`), 404);

  writeFileSync(join(directory, name), 'Windows 99.0.0');
  safety.is(await visitor.status(`/get/${name}`), 404);
  assert.equal((await served()).files, index.files.slice(1));
  rmSync(directory, { recursive: true });
  writePackages(directory, '99.0.0');
}

test.run();
