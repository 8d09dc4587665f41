// The gateway's pages in a real browser as wide as a phone, with axe. With SHOTS=directory it saves screenshots.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Finding } from '../../../cli/doctor/checks.ts';
import { findBrowser, openBrowser } from '../../cli/page/browser.ts';
import { inspect } from '../../cli/page/inspect.ts';
import { downloadEntry, visit } from '../../cli/page/visit.ts';
import { contentOf, expectEverywhere, type Folder, Scene, settle } from '../../harness/folders.ts';
import { Gateway, LARGE, linkTo, MIB, runTool, whyNo } from '../../harness/gateway.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { World } from '../../harness/world.ts';

const test = suite('the pages of the gateway');
const reason = findBrowser() === null ? 'there is no browser here (install chromium)' : whyNo('unzip');
const PHONE = { viewport: { width: 390, height: 780 }, ignoreHTTPSErrors: true };
const ODD = '<img src=x onerror=alert(1)>.txt';
const photo = (fill: string) =>
  `<svg xmlns="http://www.w3.org/2000/svg" width="600" height="400"><rect width="600" height="400" fill="${fill}"/><script>document.title='ran'</script></svg>`;

const world = new World({ trackerCount: 1 });
let gateway: Gateway;
let browser: Browser;
let a: Folder;

test.before(async () => {
  if (reason) return;
  await world.startTrackers();
  const content = {
    'Photos/1.svg': photo('teal'),
    'Photos/2.svg': photo('orange'),
    'plan.txt': 'first plan',
    [ODD]: 'odd',
    'unread.txt': 'never in the cache',
  };
  const scene = new Scene(world, 'lab', await world.people('ann', 'bob'));
  [gateway, browser, [a]] = await Promise.all([Gateway.of(world), openBrowser(findBrowser()!), scene.pair(content)]);
});
test.after(async () => {
  await browser?.close();
  await world.close();
});

function onPhone(name: string, body: (page: Page) => Promise<void>, options: BrowserContextOptions = {}): void {
  if (!name.includes(process.env.CASE ?? '')) return;
  testOrSkip(test, name, reason, async () => {
    const context = await browser.newContext({ ...PHONE, baseURL: gateway.url, ...options });
    const page = await context.newPage();
    const complaints: string[] = [];
    page.setDefaultTimeout(60_000);
    page.on('console', (message) => message.type() === 'error' && complaints.push(message.text()));
    page.on('pageerror', (error) => complaints.push(String(error)));
    page.on('dialog', (dialog) => complaints.push(dialog.message()));
    await body(page)
      .catch(async (error) => {
        console.error(`${await page.locator('body').textContent()}\n${gateway.program.log()}`);
        throw error;
      })
      .finally(() => context.close());
    assert.equal(
      complaints.filter((text) => !/status of 4|Blocked script execution/.test(text)),
      [],
    );
  });
}

const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).last().click();
const follow = (page: Page, name: string) => page.getByRole('link', { name, exact: true }).click();
const row = (page: Page, name: string) => page.locator('.row', { hasText: name });
const fileOf = (name: string, buffer: string | Buffer) => ({
  name,
  mimeType: 'text/plain',
  buffer: Buffer.from(buffer),
});

async function doctorOf({ member }: Folder): Promise<string[]> {
  const { checks } = JSON.parse((await member.mt('doctor', '--json')).stdout) as { checks: Finding[] };
  return checks.flatMap(({ check, level, detail }) => (check === 'gateway' ? [level, detail] : []));
}

async function logIn(page: Page, name: string, password = `pw-${name}`): Promise<void> {
  await page.getByLabel('User name').fill(name);
  await page.getByLabel('Password', { exact: true }).fill(password);
  await click(page, 'Log in');
}

async function openLab(page: Page): Promise<void> {
  await page.goto('/#/group/lab');
  await logIn(page, 'bob');
  await row(page, 'Photos').waitFor();
}

async function saved(page: Page, act: () => Promise<unknown>): Promise<{ name: string; path: string }> {
  const [download] = await Promise.all([page.waitForEvent('download'), act()]);
  return { name: download.suggestedFilename(), path: await download.path() };
}

onPhone('a member logs in, browses, searches, previews, downloads and logs out', async (page) => {
  await page.goto('/');
  await page.getByRole('button', { name: 'I have an invitation or login code' }).click();
  await page.getByText('without spaces').waitFor();
  await page.getByRole('button', { name: 'I have an account' }).click();
  assert.is(await page.getByLabel('User name').getAttribute('autocapitalize'), 'none');
  await logIn(page, 'bob', 'wrong');
  await page.getByText(/password is wrong\. Capital letters count/).waitFor();
  await inspect(page, 'login');
  await logIn(page, 'bob');
  await row(page, ODD).waitFor();
  await follow(page, 'All groups');
  await page.getByRole('link', { name: /^lab/ }).waitFor();
  await inspect(page, 'groups');
  await page.getByRole('link', { name: /^lab/ }).click();
  await row(page, ODD).waitFor();
  await inspect(page, 'files');
  assert.is(await page.evaluate('document.cookie + JSON.stringify([localStorage, sessionStorage])'), '[{},{}]');
  const plan = await saved(page, () => downloadEntry(page, 'plan.txt'));
  safety.equal([plan.name, readFileSync(plan.path, 'utf8')], ['plan.txt', 'first plan']);
  const archive = await saved(page, () => downloadEntry(page, 'Photos'));
  await runTool('unzip', ['-q', archive.path, '-d', join(world.dir, 'unpacked')]);
  safety.equal(Object.keys(contentOf(join(world.dir, 'unpacked'))), ['Photos/1.svg', 'Photos/2.svg']);

  await click(page, 'plan.txt');
  assert.is(await page.getByLabel('Text of plan.txt').inputValue(), 'first plan');
  await page.keyboard.press('Escape');
  await page.getByLabel('Find a file').fill('svg');
  await page.getByText('2 results').waitFor();
  await click(page, '1.svg');
  await click(page, 'Next');
  await page.getByText('2 of 2').waitFor();
  const image = page.locator('dialog img[src*="2.svg"]');
  await until('the photo is shown', () => image.evaluate((one: { naturalWidth: number }) => one.naturalWidth === 600));
  await inspect(page, 'photo');
  const opened = await page.context().newPage();
  await opened.goto((await image.getAttribute('src'))!);
  assert.is.not(await opened.title(), 'ran');
  await opened.close();
  await page.keyboard.press('Escape');
  await follow(page, 'Account');
  await click(page, 'Log out');
  await page.getByLabel('User name').waitFor();
});

onPhone('a member uploads, makes a directory, renames, deletes, and uses Trash, versions and history', async (page) => {
  await openLab(page);
  const before = a.content();
  const pick = (...files: ReturnType<typeof fileOf>[]) => page.locator('input[type=file]').setInputFiles(files);
  await pick(fileOf('plan.txt', 'second plan'));
  await page.getByText('plan.txt already exists. It was last changed by ann').waitFor();
  await inspect(page, 'replace');
  await click(page, 'Replace it');
  await a.untilHas('plan.txt', 'second plan');
  await click(page, 'plan.txt');
  await click(page, 'Versions');
  safety.is(readFileSync((await saved(page, () => click(page, 'Download version 1'))).path, 'utf8'), 'first plan');
  await page.getByText('Version 2').waitFor();
  await inspect(page, 'versions');
  await click(page, 'Restore version 1');
  await a.untilHas('plan.txt', 'first plan');
  await page.keyboard.press('Escape');

  await click(page, 'New folder');
  await page.getByRole('dialog').getByLabel('Name').fill('drafts');
  await page.keyboard.press('Enter');
  await follow(page, 'drafts');
  await page.getByText('No files yet').waitFor();
  await pick(fileOf('größe.txt', 'size'));
  await row(page, 'größe.txt').waitFor();
  await follow(page, 'All files');
  await page.getByLabel('Select drafts').check();
  await inspect(page, 'selection');
  await click(page, 'Rename');
  await page.getByRole('dialog').getByLabel('Name').fill('final');
  await page.keyboard.press('Enter');
  await a.untilHas('final/größe.txt', 'size');
  await page.getByLabel('Select final').check();
  await page.getByRole('button', { name: /^Delete/ }).click();
  await page
    .getByRole('dialog')
    .getByRole('button', { name: /^Delete/ })
    .click();
  await row(page, 'final').waitFor({ state: 'detached' });
  await expectEverywhere([a], before);
  await follow(page, 'Trash');
  await page.getByRole('button', { name: /^Restore/ }).waitFor();
  await inspect(page, 'trash');
  await page.getByRole('button', { name: /^Restore/ }).click();
  await a.untilHas('final/größe.txt', 'size');
  await follow(page, 'History');
  await page.getByText('größe.txt').first().waitFor();
  await inspect(page, 'history');
});

onPhone('uploads and downloads show their progress', async (page) => {
  await openLab(page);
  const network = await page.context().newCDPSession(page);
  const limit = (uploadThroughput: number) =>
    network.send('Network.emulateNetworkConditions', {
      offline: false,
      latency: 0,
      downloadThroughput: -1,
      uploadThroughput,
    });
  await limit(MIB / 8);
  await page.locator('input[type=file]').setInputFiles(fileOf('slow.bin', Buffer.alloc(8 * MIB)));
  await page.locator('progress[value]:not([value="0"])').waitFor();
  await inspect(page, 'uploading');
  await limit(-1);
  await row(page, 'slow.bin').waitFor();
  a.file('large.bin', LARGE);
  await settle(a);
  const visitor = gateway.visitor();
  visitor.cookie = (await page.context().cookies()).map(({ name, value }) => `${name}=${value}`).join();
  const download = await visitor.stall('/api/download?group_id=lab&path=large.bin');
  await page.getByLabel('Being downloaded').locator('progress').waitFor();
  await inspect(page, 'downloading');
  download.destroy();
});

onPhone('an invitation code creates an account', async (page) => {
  const { code } = await a.ok<{ code: string }>('invite');
  await page.goto('/');
  await click(page, 'I have an invitation or login code');
  await page.getByLabel('Invitation code').fill(` ${code}\n`);
  await page.getByLabel('User name').fill('carol');
  await page.getByLabel('Password', { exact: true }).fill('1234567');
  await page.keyboard.press('Enter');
  await page.getByText('at least 8 characters').waitFor();
  await page.getByLabel('Password', { exact: true }).fill('a long password');
  await inspect(page, 'join');
  await click(page, 'Join');
  await row(page, 'Photos').waitFor();
});

onPhone('a member makes a link, an outsider sends files through it, and the member revokes it', async (page) => {
  await openLab(page);
  await page.getByLabel('Select Photos').check();
  await click(page, 'Make a link');
  await page.getByLabel('Visitors can').selectOption('upload');
  await inspect(page, 'new-link');
  await click(page, 'Create link');
  const url = await page.getByLabel('Address of the link').inputValue();
  await inspect(page, 'made-link');
  const outsider = await page.context().newPage();
  await outsider.goto(url);
  const [chooser] = await Promise.all([outsider.waitForEvent('filechooser'), click(outsider, 'Choose files')]);
  await chooser.setFiles([fileOf('sent.txt', 'sent'), fileOf('.hidden', 'no')]);
  await outsider.getByText('A file cannot have this name here').waitFor();
  await inspect(outsider, 'upload-link');
  await a.untilHas('Photos/sent.txt', 'sent');
  await page.keyboard.press('Escape');
  await follow(page, 'Links');
  await page.getByRole('button', { name: /^Revoke/ }).waitFor();
  await inspect(page, 'links');
  await page.getByRole('button', { name: /^Revoke/ }).click();
  await page
    .getByRole('dialog')
    .getByRole('button', { name: /^Revoke/ })
    .click();
  await page.getByText('No links').waitFor();
  await outsider.reload();
  await outsider.getByText('This link does not exist or has ended').waitFor();
  await inspect(outsider, 'ended-link');
});

onPhone("a directory's link is live, and the member resumes it after another directory took the name", async (page) => {
  a.write({ 'Site/old.txt': 'old' });
  await a.ok('wait');
  await openLab(page);
  await page.getByLabel('Select Site').check();
  await click(page, 'Make a link');
  await click(page, 'Create link');
  const url = await page.getByLabel('Address of the link').inputValue();
  await page.getByText('It shows 1 file').waitFor();
  a.remove('Site');
  a.write({ 'Site/new.txt': 'new', 'Site/.env': 'KEY' });
  await a.ok('wait');
  await page.keyboard.press('Escape');
  await follow(page, 'Links');
  await page.getByText('suspended: something else took its name').waitFor();
  await inspect(page, 'suspended-link');
  await click(page, 'Resume the link to Site');
  await page.getByText('which is 1 file').waitFor();
  await inspect(page, 'resume-link');
  await click(page, 'Resume link');
  await page.getByText('The link works again.').waitFor();
  await page.goto(url);
  await page.getByText('new.txt').waitFor();
  await a.ok('link', '--revoke', url);
  a.remove('Site');
  await a.ok('wait');
});

onPhone('the local page makes a link with a QR code, whose pages are accessible', async (phone) => {
  let url = '';
  const make = async ({ page }: { page: Page }) => {
    await page.getByLabel('Select Photos').check();
    await click(page, 'Make a link');
    await page.getByLabel('Password (optional)').fill('sesame');
    await click(page, 'Create link');
    url = await page.getByLabel('Address of the link').inputValue();
    await page.getByRole('img', { name: 'QR code of the link' }).waitFor();
    await inspect(page, 'local-link');
  };
  await visit(world, a.member, make, PHONE);
  await phone.goto(url);
  await inspect(phone, 'link-password');
  await phone.getByLabel('Password').fill('sesame');
  await click(phone, 'Open');
  await phone.getByText('1.svg').waitFor();
  await inspect(phone, 'link-directory');
  await phone.goto((await linkTo(a, ODD)).page);
  await inspect(phone, 'link-file');
});

onPhone(
  "a link's pages work without scripts",
  async (page) => {
    await page.goto((await linkTo(a, 'plan.txt', 'password=sesame')).page);
    await page.getByLabel('Password').fill('sesame');
    await page.keyboard.press('Enter');
    safety.is(readFileSync((await saved(page, () => follow(page, 'Download'))).path, 'utf8'), 'first plan');
    await page.goto((await linkTo(a, '/', '--upload')).page);
    writeFileSync(join(world.dir, 'ohne "Skript" ü.txt'), 'plain');
    await page.getByLabel('Files').setInputFiles(join(world.dir, 'ohne "Skript" ü.txt'));
    await click(page, 'Upload');
    await page.getByText('has arrived').waitFor();
    await a.untilHas('ohne "Skript" ü.txt', 'plain');
  },
  { javaScriptEnabled: false },
);

onPhone(
  "a link's pages name the firm and the maker, and show the visitor's time",
  async (page) => {
    const words = ['display_name', '--server', '--set', 'Müller & <b>Söhne', '--tracker-info', world.trackerInfo];
    assert.is((await world.spawn('operator', world.bins.trackerd, words).exit()).code, 0);
    await a.member.ok('display_name', 'Ann Lee');
    const local = new Intl.DateTimeFormat('en-GB', { timeStyle: 'short', timeZone: 'Asia/Kolkata' });
    for (const [view, flags] of Object.entries({ inbox: ['--upload'], listing: [] })) {
      await page.goto((await linkTo(a, '/', ...flags)).page);
      for (const name of ['Müller & <b>Söhne', 'Ann Lee']) await page.getByText(name).waitFor();
      const end = page.locator('time').first();
      assert.match((await end.textContent())!, local.format(Date.parse((await end.getAttribute('datetime'))!)));
      await inspect(page, `link-${view}`);
    }
    assert.is(await page.locator('li', { hasText: 'plan.txt' }).locator('.kind-text, time').count(), 2);
    await page.setViewportSize({ width: 1280, height: 800 });
    await inspect(page, 'link-wide');
  },
  { locale: 'en-GB', timezoneId: 'Asia/Kolkata' },
);

onPhone('on loopback, a browser logs in without TLS, and mt doctor checks the gateway', async (page) => {
  assert.match((await doctorOf(a)).join(), /^warning,.*browsers will warn of its certificate/);
  const plain = await new Gateway(world, [], 'http').start();
  await page.goto(`${plain.url}/#/group/lab`);
  await logIn(page, 'bob');
  await row(page, 'Photos').waitFor();
  assert.equal(await doctorOf(a), ['good', `${plain.url} answers`]);
  await page.close();
  await plain.program.stop();
  assert.equal(await doctorOf(a), ['warning', `no gateway answers at ${plain.url} (ECONNREFUSED)`]);
});

onPhone('without a holder or a quorum, the page says so, and no download begins', async (page) => {
  await openLab(page);
  const link = await linkTo(a, 'plan.txt');
  assert.is(await gateway.visitor().status(link.bytes), 200);
  await Promise.all(world.daemons.map(({ program }) => program.stop()));
  await downloadEntry(page, 'unread.txt');
  await page.getByText(/online/).waitFor();
  await inspect(page, 'no-holder');
  await world.trackers.get(1)!.kill();
  const [{ status, text }] = await Promise.all([
    gateway.visitor().send(link.bytes),
    page
      .getByText(/The server is not available/)
      .first()
      .waitFor(),
  ]);
  assert.equal([status, text.trim()], [503, 'The servers behind this link do not answer. Try again later.']);
  await inspect(page, 'no-quorum');
  assert.equal(
    { health: await gateway.visitor().status('/healthz'), quorum: await gateway.metric('quorum') },
    { health: 200, quorum: 0 },
  );
});

test.run();
