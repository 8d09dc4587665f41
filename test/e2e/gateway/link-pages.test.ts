// What a firm's clients see of links, and what the firm learns of them, in a real browser against the real programs.
// With SHOTS=directory it saves screenshots.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { LOGO_BYTES_MAX } from '../../../codec/content/logo.ts';
import type { LinkRow } from '../../../codec/tracker/link-api.ts';
import { findBrowser, openBrowser } from '../../cli/page/browser.ts';
import { inspectWidths } from '../../cli/page/inspect.ts';
import { Folder } from '../../harness/folders.ts';
import { downloadPath, formOf, Gateway, linkTo, MIB, type Visitor, whyNo } from '../../harness/gateway.ts';
import { Phone } from '../../harness/phone.ts';
import { blackPng } from '../../harness/pictures.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { tus } from '../../harness/tus.ts';
import { until } from '../../harness/until.ts';
import { type Daemon, World } from '../../harness/world.ts';

const test = suite('the pages of links');
const reason = findBrowser() === null ? 'there is no browser here (install chromium)' : whyNo('oathtool');
const FIRM = 'Dubois & Partners';
const TITLE = 'Drawings for <b>Mill Lane</b>';
const NOTE = 'Please send DWG & PDF by Friday.\n<script>alert(1)</script>';

const world = new World({ trackerCount: 1 });
let gateway: Gateway;
let browser: Browser;
let ann: Daemon;
let member: Visitor;

test.before(async () => {
  if (reason) return;
  await world.startTrackers();
  ({ ann } = await world.people('ann'));
  [gateway, browser] = await Promise.all([Gateway.of(world), openBrowser(findBrowser()!)]);
  const { login_code } = JSON.parse((await trackerd('users', 'operator', 'ann', '--json')).stdout);
  member = gateway.visitor();
  const login = await member.post('/api/login', { user_id: 'ann', password: 'pw-ann', code: login_code });
  member.cookie = login.headers['set-cookie']![0]!.split(';')[0];
  const phone = new Phone((await ann.ok<{ secret: string }>('second_factor', 'new')).secret);
  await member.ask('second_factor_on', { password: 'pw-ann', secret: phone.secret, code: await phone.code() });
  await ann.ok('display_name', FIRM, '--server');
  await ann.ok('create_group', 'lab', '--team');
});
test.after(async () => {
  await browser?.close();
  await world.close();
});

const trackerd = (...words: string[]) => ann.mt('trackerd', ...words, '--tracker-info', world.trackerInfo);
const link = (path: string, ...flags: string[]) => linkTo({ member: ann, group: 'lab' }, path, ...flags);
const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const heading = (page: Page, name: string) =>
  page
    .getByRole('heading', { name, exact: true })
    .waitFor({ timeout: 15_000 })
    .catch(async () => {
      throw new Error(`No heading "${name}" in: ${await page.locator('main').textContent()}`);
    });
const listed = async (directory: string) =>
  (await member.list('lab', directory)).result!.entries.map(({ path }) => path);

function testCase(name: string, body: () => Promise<void>): void {
  if (name.includes(process.env.CASE ?? '')) testOrSkip(test, name, reason, body);
}

async function newPage({ isMember = false } = {}): Promise<Page> {
  const context = await browser.newContext({ ignoreHTTPSErrors: true, baseURL: gateway.url });
  const [name, value] = member.cookie!.split('=') as [string, string];
  if (isMember) await context.addCookies([{ name, value, url: gateway.url, secure: true }]);
  return await context.newPage();
}

async function pickDirectory(page: Page, path: string): Promise<void> {
  const [chooser] = await Promise.all([page.waitForEvent('filechooser'), click(page, 'Choose a folder')]);
  await chooser.setFiles(path);
}

testCase("the operator's logo is on a link's page, and an ended link names the firm", async () => {
  writeFileSync(ann.path('fake.png'), '<svg xmlns="http://www.w3.org/2000/svg"/>');
  writeFileSync(ann.path('large.png'), Buffer.concat([blackPng(160, 48)], LOGO_BYTES_MAX + 1));
  writeFileSync(ann.path('logo.png'), Buffer.concat([blackPng(160, 48)], LOGO_BYTES_MAX));
  writeFileSync(ann.path('cut.png'), blackPng(160, 48).subarray(0, 70));
  for (const name of ['fake.png', 'large.png', 'cut.png', 'missing.png'])
    await ann.fails('INVALID_ARGUMENT', 'operator', 'logo', ann.path(name));
  await ann.ok('operator', 'logo', ann.path('logo.png'));

  await member.upload('lab', 'ended.txt', 'text');
  const ended = await link('ended.txt', '--title', 'Secret title', 'password=sesame');
  const visitor = gateway.visitor();
  const locked = (await visitor.send(ended.page)).text;
  safety.not.match(locked, 'Secret title');
  const image = await visitor.send(/\/logo\/\d+/.exec(locked)![0]);
  assert.equal([image.headers['content-type'], image.headers['x-content-type-options']], ['image/png', 'nosniff']);
  assert.ok(image.body.equals(readFileSync(ann.path('logo.png'))));

  await ann.ok('link', 'lab', '--revoke', ended.id);
  await ann.ok('operator', 'logo', '--remove');
  const { status, text } = await visitor.send(ended.page);
  assert.equal([status, text.includes('Dubois &#38; Partners'), text.includes('/logo/')], [404, true, false]);
  safety.is(text, (await visitor.send(`/s/${'a'.repeat(ended.secret.length)}`)).text);

  const page = await newPage({ isMember: true });
  await page.goto('/#/server/links');
  await click(page, 'Set the logo');
  await page.getByLabel('A PNG or JPEG image').setInputFiles(ann.path('logo.png'));
  await page.getByAltText('The chosen logo').waitFor();
  await inspectWidths(page, 'logo');
  await click(page, 'Save');
  await page.getByText('now show this logo').waitFor();
  await page.goto(ended.page);
  assert.is(await page.evaluate('document.querySelector(".firm img").naturalWidth'), 160);
  await inspectWidths(page, 'ended');
});

testCase('a visitor returns to the link after an edit, and a plain link works again after a restore', async () => {
  await member.upload('lab', 'lives/a.bin', 'first');
  await member.upload('lab', 'lives/stays.bin', 'stays');
  const page = await newPage();
  await page.goto((await link('lives', '--newest')).page);
  const address = await page.locator('a[data-view="a.bin"]').getAttribute('href');
  const plain = await link('lives/a.bin');
  await member.ask('move_entry', { group_id: 'lab', path: 'lives/a.bin', to: 'lives/b.bin' });
  await member.upload('lab', 'lives/a.bin', 'second');

  await page.goto(address!);
  await heading(page, 'Not available');
  await inspectWidths(page, 'changed');
  await page.getByRole('link', { name: 'Open the link again' }).click();
  await page.getByText('b.bin').waitFor();

  for (const path of ['lives/a.bin', 'lives/b.bin']) await member.ask('delete_entry', { group_id: 'lab', path });
  safety.is((await page.goto(plain.page))!.status(), 404);
  const trash = await newPage({ isMember: true });
  await trash.goto('/#/group/lab/trash');
  await click(trash, 'Restore lives/b.bin');
  await trash.getByText('Restored lives/b.bin.').waitFor();
  assert.is((await page.goto(plain.page))!.status(), 200);
});

testCase('a title and a note are shown as text, and every list has the downloads', async () => {
  await member.upload('lab', 'out/plan.dwg', 'plan');
  await ann.fails('INVALID_ARGUMENT', 'link', 'lab', 'out', '--title', 'x'.repeat(101));
  const page = await newPage({ isMember: true });
  await page.goto('/#/group/lab');
  await page.getByLabel('Select out').check();
  await click(page, 'Make a link');
  await page.getByLabel('Title').fill(TITLE);
  await page.getByLabel('Note for visitors').fill(NOTE);
  await inspectWidths(page, 'make');
  await click(page, 'Create link');
  const ofDirectory = await page.getByLabel('Address of the link').inputValue();
  const ofFile = await link('out/plan.dwg', '--title', TITLE, '--note', NOTE.replace('\n', '\r\n'));
  for (const [view, address] of Object.entries({ directory: ofDirectory, file: ofFile.page })) {
    await page.goto(address);
    await heading(page, TITLE);
    safety.is(await page.locator('.note').textContent(), NOTE);
    await inspectWidths(page, view);
  }

  await gateway.visitor().send(ofFile.bytes, { method: 'HEAD' });
  await gateway.visitor().send(ofFile.bytes);
  await until('the download is reported', async () =>
    /never.*once, \d|once, \d.*never/s.test((await ann.mt('link', 'lab')).stdout),
  );
  assert.match((await ann.mt('operator', 'links')).stdout, /once, \d/);
  for (const [view, address] of Object.entries({ list: '/#/group/lab/links', console: '/#/server/links' })) {
    await page.goto(address);
    await page.getByText(/once, .*\d/).waitFor();
    await inspectWidths(page, view);
  }
});

testCase('the viewer of a link to one file opens only on request if there is a note', async () => {
  await member.upload('lab', 'memo.txt', 'the memo');
  const page = await newPage();
  await page.goto((await link('memo.txt', '--note', NOTE)).page);
  const view = page.getByRole('link', { name: 'View', exact: true });
  await view.waitFor();
  assert.is(new URL(page.url()).hash, '');
  await view.click();
  await page.getByLabel('Text of memo.txt').waitFor();
});

testCase("a directory continues after a reload, apart from another visitor's, and names its sender", async () => {
  await member.ask('make_directory', { group_id: 'lab', path: 'in' });
  const upload = await link('in', '--upload', '--title', TITLE, '--note', NOTE);
  const source = new Folder(ann, 'lab', join(world.dir, 'Shoot'));
  source.write({ 'a.txt': 'a', 'b.dwl': 'lock', 'd.txt': 'd' });
  const large = source.file('c.bin', 9 * MIB).path;

  const page = await newPage();
  page.on('dialog', (dialog) => dialog.accept());
  const offsets: number[] = [];
  await page.route('**/d/*/*', (route) => {
    if (route.request().method() !== 'PATCH') return route.continue();
    // The second chunk stays pending until the reload.
    if (offsets.push(Number(route.request().headers()['upload-offset'])) !== 2) return route.continue();
  });
  await page.goto(upload.page);
  await page.getByLabel('Your name').fill(' <i>Eva</i> ');
  await inspectWidths(page, 'upload');
  await pickDirectory(page, source.path(''));
  await until('the first chunk has arrived', () => offsets.length === 2);
  await page.reload();

  const other = await newPage();
  await other.goto(upload.page);
  await pickDirectory(other, source.path(''));
  await heading(other, '3 of 4 uploaded, 1 skipped');

  assert.is(await page.getByLabel('Your name').inputValue(), ' <i>Eva</i> ');
  await page.getByText('Your upload of “Shoot” was interrupted after 1 of 3 files').waitFor();
  await inspectWidths(page, 'interrupted');
  await page.getByLabel('Your name').fill('<i>Eva</i> Lind');
  source.remove('d.txt');
  source.write({ '0.txt': '0' });
  await pickDirectory(page, source.path(''));
  await heading(page, '3 of 4 uploaded, 1 skipped');
  assert.is(await page.getByText('was interrupted').count(), 0);
  await inspectWidths(page, 'continued');
  assert.equal(offsets, [0, 8 * MIB, 8 * MIB]);
  safety.equal(await listed('in'), ['in/Shoot', 'in/Shoot (2)']);
  safety.equal(await listed('in/Shoot'), ['in/Shoot/0.txt', 'in/Shoot/a.txt', 'in/Shoot/c.bin']);
  safety.equal(await listed('in/Shoot (2)'), ['in/Shoot (2)/a.txt', 'in/Shoot (2)/c.bin', 'in/Shoot (2)/d.txt']);
  safety.ok((await member.send(downloadPath('lab', 'in/Shoot/c.bin'))).body.equals(readFileSync(large)));

  // A complete delivery is not continued.
  await pickDirectory(page, source.path(''));
  await heading(page, '3 of 4 uploaded, 1 skipped');
  assert.is((await listed('in')).length, 3);

  const home = await newPage({ isMember: true });
  await home.goto('/#/group/lab/history');
  await home.getByText('The link was used by a visitor who gave the name “<i>Eva</i>”').first().waitFor();
  await home.getByText('from a visitor who gave the name “<i>Eva</i> Lind”').first().waitFor();
  await inspectWidths(home, 'history');
  safety.not.match(gateway.program.stderr, /Eva|Mill Lane/);
});

testCase('the form without scripts takes a name, and one with controls or too long is refused', async () => {
  const upload = await link('/', '--upload');
  const visitor = gateway.visitor();
  const post = (name: string) => {
    const form = formOf([['form.txt', 'text']]);
    const field = `--edge\r\nContent-Disposition: form-data; name="visitor_name"\r\n\r\n${name}\r\n`;
    return visitor.status(upload.page, { ...form, body: field + form.body });
  };
  assert.equal([await post('語'.repeat(999)), await post('Léa')], [400, 200]);
  safety.is((await tus(visitor).create(upload.bytes, 1, { filename: 'x', visitor_name: 'a\x1b[2J' })).status, 400);
  assert.match(
    (await ann.mt('history', 'lab')).stdout,
    'ann received through a link form.txt, from a visitor who gave the name “Léa”',
  );
});

testCase("a row's menu makes a link and renames, and a directory has a date", async () => {
  await member.upload('lab', 'menu/Site photos/a.txt', 'a');
  await member.upload('lab', 'menu/Minutes of the meeting.txt', 'b');
  const page = await newPage({ isMember: true });
  await page.goto('/#/group/lab/files/menu');
  const row = page.getByRole('row').filter({ hasText: 'Site photos' });
  assert.match((await row.locator('.by-changed').textContent())!, /\d/);
  await inspectWidths(page, 'rows');
  await row.getByRole('button', { name: 'Actions' }).click();
  await click(page, 'Make a link');
  await heading(page, 'Link to Site photos');
  await page.keyboard.press('Escape');
  await inspectWidths(page, 'menu');
  await click(page, 'Rename');
  await page.getByLabel('Name', { exact: true }).fill('Photos');
  await page.keyboard.press('Enter');
  await page.getByRole('link', { name: 'Photos', exact: true }).waitFor();
  assert.is(await page.getByRole('dialog').count(), 0);
});

testCase('a link leaves out hidden files, unless they are ticked in the dialog or in the list', async () => {
  for (const name of ['index.html', '.env']) await member.upload('lab', `site/${name}`, name);
  const page = await newPage({ isMember: true });
  const makeLink = async (isTicked: boolean): Promise<string> => {
    await page.goto('/#/group/lab');
    await page.getByLabel('Select site', { exact: true }).check();
    await click(page, 'Make a link');
    await page.getByLabel('Title').fill(isTicked ? 'All' : 'Visible');
    await page.getByLabel('Show hidden files').setChecked(isTicked);
    await inspectWidths(page, 'hidden-tick');
    await click(page, 'Create link');
    return await page.getByLabel('Address of the link').inputValue();
  };
  const plain = await makeLink(false);
  await page.getByText('It leaves out hidden files: site/.env').waitFor();
  await page.goto(plain);
  await page.getByText('1 hidden entry is left out.').waitFor();
  safety.not.match(await page.content(), '.env');
  await inspectWidths(page, 'hidden-left-out');
  await page.goto(await makeLink(true));
  await page.getByText('.env').waitFor();

  await page.goto('/#/group/lab/links');
  await page.getByRole('listitem').filter({ hasText: 'Visible' }).getByLabel('Show hidden files').click();
  await click(page, 'Show them');
  await page.getByText('The link now shows hidden files.').waitFor();
  await inspectWidths(page, 'hidden-list');
  await page.goto(plain);
  await page.getByText('.env').waitFor();
});

testCase('an arrow key on who may make links ends none without a question', async () => {
  await ann.ok('create_group', 'shop', '--team');
  for (const title of ['One', 'Two']) await ann.ok('link', 'shop', '/', '--title', title);
  const count = async () => (await ann.ok<{ links: unknown[] }>('link', 'shop')).links.length;
  const page = await newPage({ isMember: true });
  await page.goto('/#/group/shop/links');
  const setting = page.getByLabel('Who may make links');
  await setting.selectOption('admins');
  await page.getByText('Only the owner and admins may make links now.').waitFor();
  await until('the question appears', async () => {
    await setting.press('ArrowDown');
    return await page.getByText('2 links stop working for good').isVisible();
  });
  await inspectWidths(page, 'allow');
  await click(page, 'Go back');
  await until('the setting is back', async () => (await setting.inputValue()) === 'admins');
  safety.is(await count(), 2);
  await setting.selectOption('nobody');
  await click(page, 'End the links');
  await heading(page, 'No links');
  assert.is(await count(), 0);
});

testCase("a link to a file's newest version follows it and its parent", async () => {
  await member.upload('lab', 'draft/offer.txt', 'the offer');
  const page = await newPage({ isMember: true });
  await page.goto('/#/group/lab/files/draft');
  await page.getByLabel('Select draft/offer.txt').check();
  await click(page, 'Make a link');
  await page.getByLabel('Visitors can').selectOption('newest');
  await click(page, 'Create link');
  const bytes = new URL(await page.getByLabel('Address of the link').inputValue()).pathname.replace('/s/', '/d/');
  const typed = await link('draft/offer.txt', '--newest');
  for (const [path, to] of [
    ['draft/offer.txt', 'draft/final.txt'],
    ['draft', 'sent'],
  ]) {
    await member.ask('move_entry', { group_id: 'lab', path, to });
    for (const address of [bytes, typed.bytes]) assert.is((await gateway.visitor().send(address)).text, 'the offer');
  }
  assert.equal(await listed('sent'), ['sent/final.txt']);
});

testCase('an open directory makes a link, and asks about an upload link inside a download link', async () => {
  await member.upload('lab', 'client/inbox/a.txt', 'a');
  await link('client', '--live');
  const page = await newPage({ isMember: true });
  await page.goto('/#/group/lab/files/client/inbox');
  await page.getByRole('button', { name: 'Make a link to this folder' }).waitFor();
  await inspectWidths(page, 'open-directory');
  await click(page, 'Make a link to this folder');
  await page.getByLabel('Visitors can').selectOption('upload');
  await click(page, 'Create link');
  await page.getByText('client has a download link, so its visitors will see the uploaded files.').waitFor();
  await inspectWidths(page, 'exposed');
  await click(page, 'Create it anyway');
  await page.goto(await page.getByLabel('Address of the link').inputValue());
  await page.getByText('Visitors who have a download link to this folder can see them.').waitFor();
  assert.match((await ann.mt('link', 'lab', 'client')).stderr, 'It shows');
  assert.match((await ann.mt('link', 'lab', 'client', '--newest', '--yes')).stderr, 'client/inbox has an upload link');
});

testCase(
  'a name that is typed after the files is sent, and a refused name of a directory is blamed on it',
  async () => {
    await member.ask('make_directory', { group_id: 'lab', path: 'late' });
    const upload = await link('late', '--upload');
    const source = new Folder(ann, 'lab', join(world.dir, 'Late'));
    source.write({ 'a.txt': 'a', 'Smith & Co./b.txt': 'b' });
    await gateway.visitor().send(`${upload.bytes}/stranger.txt`, { method: 'PUT', body: 'x' });
    const page = await newPage();
    await page.goto(upload.page);
    await pickDirectory(page, source.path(''));
    await heading(page, '1 of 2 uploaded, 1 failed');
    await page.getByText('The folder “Smith & Co.” cannot have this name here, since it ends with a dot').waitFor();
    await page.getByLabel('Your name').fill('Ida Berg');
    await page.getByText('Your name was sent too.').waitFor();
    await inspectWidths(page, 'late-name');
    const history = (await ann.mt('history', 'lab')).stdout;
    assert.match(history, /late\/Late\/a.txt, from a visitor who gave the name “Ida Berg”/);
    safety.not.match(history, /stranger.txt.*Ida/);
    await page.reload();
    await page.getByText('Drop files or a folder here').waitFor();
    assert.is(await page.getByText('was interrupted').count(), 0);
  },
);

testCase('after a restart of the gateway, the page does not claim that a late name has arrived', async () => {
  await member.ask('make_directory', { group_id: 'lab', path: 'restart' });
  const page = await newPage();
  await page.goto((await link('restart', '--upload')).page);
  const source = new Folder(ann, 'lab', join(world.dir, 'Before'));
  source.write({ 'a.txt': 'a', 'b.txt': 'b' });
  await pickDirectory(page, source.path(''));
  await heading(page, '2 of 2 uploaded');
  await gateway.program.stop();
  await gateway.start();
  await page.getByLabel('Your name').fill('Ida Berg');
  await page.getByText('Your name may be missing from 2 files that arrived earlier').waitFor();
  await inspectWidths(page, 'lost-name');
});

testCase('an expired link is extended in the list, and a view of its photos is no download', async () => {
  for (const name of ['1', '2', '10', '3']) await member.upload('lab', `shots/${name}.png`, blackPng(64, 48));
  const brief = await link('shots', '--live', '--days', '0.00001');
  await until('the link has expired', async () => (await gateway.visitor().status(brief.page)) === 404);
  assert.match((await ann.mt('link', 'lab')).stdout, new RegExp(`${brief.id}.* expired`));
  const page = await newPage({ isMember: true });
  await page.goto('/#/group/lab/links');
  await page.getByText('expired: it can be extended').scrollIntoViewIfNeeded();
  await inspectWidths(page, 'expired');
  await click(page, 'Extend the link to shots');
  await inspectWidths(page, 'extend-expired');
  await click(page, 'Extend link');
  await page.getByText('The link now lasts until').waitFor();

  await page.goto(brief.page);
  assert.equal(await page.locator('.tile .name').allTextContents(), ['1.png', '2.png', '3.png', '10.png']);
  await page.getByText('2.png').click();
  await until('the view is audited', async () =>
    /viewed "shots\/2.png"/.test((await ann.mt('operator', 'audit')).stdout),
  );
  const downloads = async () =>
    (await ann.ok<{ links: LinkRow[] }>('link', 'lab')).links.find(({ link_id }) => link_id === brief.id)!.downloads;
  assert.is(await downloads(), 0);
  await page.getByRole('link', { name: 'Download', exact: true }).click();
  await until('the download is counted', async () => (await downloads()) === 1);
});

testCase("a purge names an item's version that stays, and takes it once that is ticked", async () => {
  await ann.ok('create_group', 'album', '--team');
  const shared = new Folder(ann, 'source');
  shared.write({ 'photos/a.txt': 'a', 'photos/b.txt': 'b' });
  await ann.ok('upload_file', shared.path('photos'), 'album');
  const folder = new Folder(ann, 'album');
  await folder.sync();
  await folder.ok('wait');
  folder.remove('photos/a.txt');
  folder.write({ 'photos/b.txt': 'edited', 'photos/c.txt': 'c' });
  await folder.ok('wait');
  const refused = await ann.mt('purge', 'album', 'photos/a.txt', '--yes');
  safety.is(refused.code, 9);
  assert.match(refused.stdout, /Only partly.*version 1 of photos, which has the only copy of photos\/b.txt/s);

  await member.upload('album', 'photos/a.txt', 'again');
  await ann.ok('remove_file', 'album', 'photos/a.txt');
  const page = await newPage({ isMember: true });
  await page.goto('/#/group/album/trash');
  await click(page, 'Delete for good: photos/a.txt');
  await page.getByText('Members can still read it in: version 1 of photos').waitFor();
  await inspectWidths(page, 'purge-item');
  await page.getByLabel('Delete those earlier versions too').check();
  await page.getByText('This also deletes: version 1 of photos').waitFor();
  await page.getByLabel('Your password').fill('pw-ann');
  await click(page, 'Delete for good');
  await page.getByText('Deleted photos/a.txt for good.').waitFor();
  assert.equal((await ann.ok<{ bundles: string[] }>('purge', 'album', 'photos/a.txt', '--yes')).bundles, []);
});

testCase("the operator's list of people shows a newcomer without a reload", async () => {
  const page = await newPage({ isMember: true });
  await page.goto('/#/server/people');
  await page.getByRole('row').filter({ hasText: 'ann' }).waitFor();
  await world.people('newcomer');
  await page.getByRole('link', { name: 'newcomer' }).waitFor();
});

test.run();
