// The upload queue in a real browser, and tus by hand, against the real programs. With SHOTS=directory it saves
// screenshots.
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page, Route } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { SPOOL_NAME } from '../../../codec/tracker/link-api.ts';
import { findBrowser, openBrowser, pickPaths } from '../../cli/page/browser.ts';
import { inspectSchemes, inspectWidths } from '../../cli/page/inspect.ts';
import { type Visit, visit } from '../../cli/page/visit.ts';
import { contentOf, Folder, Scene } from '../../harness/folders.ts';
import { downloadPath, formOf, Gateway, linkTo, MIB, type Visitor } from '../../harness/gateway.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { tus } from '../../harness/tus.ts';
import { until } from '../../harness/until.ts';
import { World } from '../../harness/world.ts';

const test = suite('the upload queue');
const reason = findBrowser() === null ? 'there is no browser here (install chromium)' : null;
const PHONE = { viewport: { width: 390, height: 780 }, ignoreHTTPSErrors: true };
const DATE = new Date('2019-05-04T03:02:01Z');
/** The queue's bytes per request. */
const CHUNK = 8 * MIB;

const world = new World({ trackerCount: 1 });
let gateway: Gateway;
let browser: Browser;
let a: Folder;
let member: Visitor;
/** No computer syncs this group, so the spool has the only copy of its files. */
let unsynced: Pick<Folder, 'member' | 'group'>;

test.before(async () => {
  await world.startTrackers();
  const scene = new Scene(world, 'lab', await world.people('ann', 'bob'));
  [gateway, [a]] = await Promise.all([Gateway.of(world), scene.join()]);
  a.write({ 'plan.txt': 'plan' });
  await a.sync();
  await a.ok('wait');
  await a.member.ok('create_group', 'spooled', '--team');
  unsynced = { member: a.member, group: 'spooled' };
  member = await gateway.browserOf(a.member);
  if (!reason) browser = await openBrowser(findBrowser()!);
});
test.after(async () => {
  await browser?.close();
  await world.close();
});

function byHand(name: string, body: () => Promise<void>): void {
  if (name.includes(process.env.CASE ?? '')) test(name, body);
}

function onPhone(name: string, body: (page: Page) => Promise<void>): void {
  if (!name.includes(process.env.CASE ?? '')) return;
  testOrSkip(test, name, reason, async () => {
    await using context = await browser.newContext({ ...PHONE, baseURL: gateway.url });
    const page = await context.newPage();
    const errors: string[] = [];
    page.on('pageerror', (error) => errors.push(String(error)));
    await body(page).catch(async (error) => {
      console.error(await page.locator('body').textContent());
      throw error;
    });
    assert.equal(errors, []);
  });
}

const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const summary = (page: Page, name: string) => page.getByRole('heading', { name, exact: true }).waitFor();
const pick = (page: Page, files: Readonly<Record<string, string>>) =>
  page
    .locator('input[type=file]')
    .first()
    .setInputFiles(
      Object.entries(files).map(([name, text]) => ({ name, mimeType: 'text/plain', buffer: Buffer.from(text) })),
    );
const stored = async (path: string) => (await member.send(downloadPath('spooled', path))).body;
const listed = async (directory: string) =>
  (await member.list('spooled', directory)).result!.entries.map(({ path }) => path);
const sourceOf = (name: string) => new Folder(a.member, 'lab', join(world.dir, name));

async function open(page: Page, group: string): Promise<void> {
  await page.goto(`/#/group/${group}`);
  await page.getByLabel('User name').fill('ann');
  await page.getByLabel('Password', { exact: true }).fill('pw-ann');
  await click(page, 'Log in');
  await page.getByRole('button', { name: 'New folder' }).waitFor();
}

async function drop(page: Page, ...files: string[]): Promise<void> {
  const devtools = await page.context().newCDPSession(page);
  const { x, y } = (await page.locator('section.group, main.visit').boundingBox())!;
  const drag = { x: x + 100, y: y + 20, data: { items: [], files, dragOperationsMask: 1 } };
  for (const type of ['dragEnter', 'dragOver', 'drop'] as const)
    await devtools.send('Input.dispatchDragEvent', { type, ...drag });
}

/** Holds the first PATCH at this offset back. `offsets` gets those of all. */
async function holdPatch(page: Page, offset: number) {
  const offsets: number[] = [];
  const { promise: held, resolve } = Promise.withResolvers<Route>();
  await page.route('**/api/uploads/*', (route) => {
    if (route.request().method() !== 'PATCH') return route.continue();
    const at = Number(route.request().headers()['upload-offset']);
    const isHeld = at === offset && !offsets.includes(at);
    offsets.push(at);
    return isHeld ? resolve(route) : route.continue();
  });
  return { held, offsets };
}

const asksBeforeClosing = (page: Page) =>
  page.evaluate('!dispatchEvent(new Event("beforeunload", { cancelable: true }))');

/** Drops a directory three times: new, unchanged, and with two edits. */
async function dropRepeatedly(page: Page, name: string, verb: string): Promise<void> {
  const source = sourceOf(name);
  // The lengths at which SHA-1's padding takes another block, and one of several slices.
  const content = { 'a.txt': 'a'.repeat(55), 'deep/er/b.txt': 'b'.repeat(56), none: '', long: 'l'.repeat(2 * MIB + 1) };
  source.write(content);
  source.write({ 'empty/inside/.DS_Store': 'litter', '._a.txt': '\0\x05\x16\x07' });
  utimesSync(source.path('a.txt'), DATE, DATE);
  await drop(page, source.path(''));
  await summary(page, `5 of 7 ${verb}, 2 skipped`);
  for (const path of ['empty/inside/.DS_Store', '._a.txt']) source.remove(path);
  for (const [path, text] of Object.entries(content)) await a.untilHas(`${name}/${path}`, text);
  await until('the empty directory has arrived', () => existsSync(a.path(`${name}/empty/inside`)));
  assert.is(statSync(a.path(`${name}/a.txt`)).mtimeMs, DATE.getTime());
  await a.ok('wait');

  await drop(page, source.path(''));
  await summary(page, `0 of 5 ${verb}, 5 skipped`);

  source.write({ 'a.txt': 'A'.repeat(55), 'deep/er/b.txt': 'edited', 'new.txt': 'new' });
  await drop(page, source.path(''));
  await page.getByText('2 files differ').waitFor();
  await inspectSchemes(page, `question-${verb}`);
  await click(page, 'Replace them');
  await summary(page, `3 of 6 ${verb}, 3 skipped`);
  for (const path of ['a.txt', 'deep/er/b.txt', 'new.txt'])
    await a.untilHas(`${name}/${path}`, readFileSync(source.path(path), 'utf8'));
  safety.equal(Object.keys(contentOf(a.path(name))), Object.keys(contentOf(source.path(''))));
}

onPhone('a dropped directory keeps dates and empty directories, and a second drop skips equal files', async (page) => {
  await open(page, 'lab');
  await dropRepeatedly(page, 'trip', 'uploaded');
});

onPhone('the page of mt web has the same queue', async () => {
  const body = async ({ page, url }: Visit) => {
    await page.goto(new URL('#/group/lab', url).href);
    await page.getByRole('button', { name: 'New folder' }).waitFor();
    await dropRepeatedly(page, 'local', 'done');
  };
  await visit(world, a.member, body, PHONE);
});

onPhone('a gap in the network pauses the batch, and a refused name does not end it', async (page) => {
  await open(page, 'lab');
  await page.context().setOffline(true);
  const photos = Object.fromEntries([1, 2, 3, 4, 5, 6].map((number) => [`photo ${number}.txt`, `photo ${number}`]));
  await pick(page, { '._notes.txt': 'ignored', ...photos });
  await page.getByText('The uploads resume automatically').waitFor();
  await summary(page, '0 of 7 uploaded');
  assert.is(await asksBeforeClosing(page), true);
  await inspectSchemes(page, 'gap');
  await page.context().setOffline(false);
  await summary(page, '6 of 7 uploaded, 1 failed');
  await page.getByText('Not uploaded: ._notes.txt').waitFor();
  assert.is(await asksBeforeClosing(page), false);
  await inspectSchemes(page, 'refused');
  for (const [name, text] of Object.entries(photos)) await a.untilHas(name, text);
});

onPhone('after kill -9 of the gateway, sent files are there, and a partial one resumes', async (page) => {
  const source = sourceOf('kill');
  source.write({ 'first.txt': 'first', 'last.txt': 'last' });
  source.file('film.bin', 2 * CHUNK + 5);
  await open(page, 'spooled');
  const { held, offsets } = await holdPatch(page, CHUNK);
  await page
    .locator('input[type=file]')
    .setInputFiles(['first.txt', 'film.bin', 'last.txt'].map((n) => source.path(n)));
  const route = await held;
  await summary(page, '1 of 3 uploaded');
  await gateway.program.kill();
  await route.continue();
  await page.getByText('The uploads resume automatically').waitFor();
  if (process.env.SHOTS) await inspectSchemes(page, 'paused');
  await gateway.start();
  await summary(page, '3 of 3 uploaded');
  assert.equal(offsets, [0, CHUNK, CHUNK, 2 * CHUNK]);
  await gateway.program.kill();
  await gateway.start();
  for (const name of ['first.txt', 'film.bin', 'last.txt'])
    safety.ok((await stored(name)).equals(readFileSync(source.path(name))), name);
});

onPhone(
  'an upload whose name is taken meanwhile is shown as failed, and its retry offers to keep both',
  async (page) => {
    await open(page, 'spooled');
    const { held } = await holdPatch(page, 0);
    const mine = 'm'.repeat(MIB + 1);
    await pick(page, { 'raced.txt': mine });
    const route = await held;
    await member.upload('spooled', 'raced.txt', 'theirs');
    await route.continue();
    await summary(page, '0 of 1 uploaded, 1 failed');
    await click(page, 'Retry raced.txt');
    await click(page, 'Keep both');
    await summary(page, '1 of 1 uploaded');
    assert.equal([String(await stored('raced.txt')), String(await stored('raced (2).txt')) === mine], ['theirs', true]);
  },
);

onPhone("a link's page sends each file once, although an answer is lost", async (page) => {
  await member.ask('make_directory', { group_id: 'spooled', path: 'inbox' });
  await page.goto((await linkTo(unsynced, 'inbox', '--upload')).page);
  const devtools = await page.context().newCDPSession(page);
  let lostCount = 0;
  devtools.on('Fetch.requestPaused', ({ requestId, responseStatusCode }) => {
    if (responseStatusCode === 201 && lostCount++ === 0)
      void devtools.send('Fetch.failRequest', { requestId, errorReason: 'ConnectionReset' });
    else void devtools.send('Fetch.continueRequest', { requestId });
  });
  await devtools.send('Fetch.enable', { patterns: [{ urlPattern: '*/d/*', requestStage: 'Response' }] });
  await pick(page, { 'one.txt': '1', '.hidden': 'no', 'Thumbs.db': 'litter', 'two.txt': '2' });
  await summary(page, '2 of 4 uploaded, 1 skipped, 1 failed');
  await inspectSchemes(page, 'link');
  safety.equal([lostCount, await listed('inbox')], [3, ['inbox/one.txt', 'inbox/two.txt']]);
});

onPhone('a file that the browser cannot open fails for a member and a visitor, unlike an empty one', async (page) => {
  const source = sourceOf('unreadable');
  source.write({ 'blank.txt': '' });
  const upload = async (): Promise<void> => {
    await pickPaths(page, 'input[type=file]', [source.path('missing.dwg'), source.path('blank.txt')]);
    await summary(page, '1 of 2 uploaded, 1 failed');
    await page.getByText('The browser cannot read it').waitFor();
  };

  await member.upload('spooled', 'missing.dwg', 'drawing');
  await open(page, 'spooled');
  await upload();
  safety.equal([String(await stored('missing.dwg')), String(await stored('blank.txt'))], ['drawing', '']);

  await member.ask('make_directory', { group_id: 'spooled', path: 'drawings' });
  await page.goto((await linkTo(unsynced, 'drawings', '--upload')).page);
  await page.getByText('Drop files or a folder here').waitFor();
  await upload();
  await inspectSchemes(page, 'unreadable');
  safety.equal(await listed('drawings'), ['drawings/blank.txt']);
});

onPhone("a link's page takes a directory within the maker's limits, and the maker is notified", async (page) => {
  await a.member.ok('create_group', 'clients', '--team');
  await member.upload('clients', 'Inbox/Scans/a.txt', 'ours');
  await open(page, 'clients');
  await page.getByLabel('Select Inbox').check();
  await click(page, 'Make a link');
  await page.getByLabel('Visitors can').selectOption('upload');
  assert.is(await page.getByLabel('Limit on the total size').inputValue(), '10');
  await page.getByLabel('Limit on the total size').fill('0.5');
  await page.getByLabel('Limit on the number of files').fill('20');
  await inspectWidths(page, 'limits');
  await click(page, 'Create link');
  await page.getByText('It takes up to 20 files and 512.0 MB.').waitFor();

  await page.goto(await page.getByLabel('Address of the link').inputValue());
  await page.getByText('There is room for 20 files and 512.0 MB.').waitFor();
  await inspectWidths(page, 'drop-zone');
  const source = sourceOf('Scans');
  source.write({ 'a.txt': 'theirs', 'deep/er/b.txt': 'b', 'deep/c.txt': 'c', empty: null });
  source.write({ '.git/config': 'no', '~$letter.docx': 'no', 'refused.': 'no' });
  await drop(page, source.path(''));
  await summary(page, '3 of 7 uploaded, 3 skipped, 1 failed');
  await inspectWidths(page, 'dropped');
  await click(page, 'Dismiss the uploads');
  const [chooser] = await Promise.all([page.waitForEvent('filechooser'), click(page, 'Choose a folder')]);
  await chooser.setFiles(source.path('deep'));
  await summary(page, '2 of 2 uploaded');
  const paths = ['Scans/a.txt', 'Scans (2)/a.txt', 'Scans (2)/deep/er/b.txt', 'Scans (2)/deep/c.txt', 'deep/er/b.txt'];
  const replies = await Promise.all(paths.map((path) => member.send(downloadPath('clients', `Inbox/${path}`))));
  safety.equal(
    replies.map(({ text }) => text),
    ['ours', 'theirs', 'b', 'c', 'b'],
  );

  await page.goto('/');
  const banner = page.getByText('5 files arrived through your upload link in clients/Inbox');
  await banner.waitFor();
  // With the deliveries of other cases, the banner is folded.
  for (const unfold of await page.getByRole('button', { name: /^Show \d+ notices/ }).all()) await unfold.click();
  await page.getByRole('link', { name: 'Open clients/Inbox' }).click();
  await page.getByText('3 items').waitFor();
  await inspectWidths(page, 'delivery');
  await click(page, 'Dismiss');
  await banner.waitFor({ state: 'detached' });
});

onPhone("History's Undo restores a deleted directory, and a burst of deleted files", async (page) => {
  const group_id = 'undone';
  await a.member.ok('create_group', group_id, '--team');
  const files = ['1', '2', '3', '4'].flatMap((name) => [`Papers/2026/${name}`, `Notes/${name}`]);
  for (const path of [...files, 'Notes/stays']) await member.upload(group_id, path, path);
  await member.ask('make_directory', { group_id, path: 'Papers/empty' });
  const pathsIn = async (directory: string) =>
    (await member.list(group_id, directory)).result!.entries.map(({ path }) => path);

  await member.ask('delete_entry', { group_id, path: 'Papers' });
  await open(page, group_id);
  await page.getByRole('link', { name: 'History' }).click();
  await page.getByRole('button', { name: /^Undo: ann deleted 5 items in Papers/ }).click();
  await page.getByText('This brings Papers back for everybody, with 4 files.').waitFor();
  await inspectWidths(page, 'undo-directory');
  await click(page, 'Undo');
  await page.getByText('Restored 4 files in Papers.', { exact: true }).waitFor();
  safety.equal(await pathsIn('Papers'), ['Papers/2026', 'Papers/empty']);

  for (const name of ['1', '2', '3', '4']) await member.ask('delete_entry', { group_id, path: `Notes/${name}` });
  await member.upload(group_id, 'Notes/1', 'newer');
  await page.getByRole('button', { name: /^Undo: ann deleted 4 files in Notes/ }).click();
  await click(page, 'Undo');
  await page.getByText('Restored 3 files in Notes. The other files were skipped').waitFor();
  await inspectWidths(page, 'undone');
  safety.is((await member.send(downloadPath(group_id, 'Notes/1'))).text, 'newer');
});

byHand("tus: a visitor's path needs a directory's key, and has only plain names", async () => {
  const link = await linkTo(unsynced, '/', '--upload');
  const { create } = tus(gateway.visitor());
  const directory_key = '0123456789abcdef';
  const paths = ['../x', 'd/../x', '/x', 'd//x', 'd/', 'x', '.d/x', 'd /x', 'd\u2215e/x', `${'d/'.repeat(17)}x`];
  const refused = [
    ...paths.map((filename) => ({ filename, directory_key })),
    { filename: 'd/x' },
    { filename: 'd/x', directory_key: 'short' },
  ];
  for (const metadata of refused) safety.is((await create(link.bytes, 1, metadata)).status, 400, metadata.filename);
  assert.is((await create(link.bytes, 1, { filename: 'd/x', directory_key })).status, 201);
});

byHand('tus: only its sender can continue an upload, and bad requests change nothing', async () => {
  const link = await linkTo(a, '/', '--upload');
  const other = await linkTo(a, '/', '--upload');
  const { send, create, patch, head } = tus(gateway.visitor());
  const mtime = String(DATE.getTime() / 1_000);
  const url = (await create(link.bytes, 6, { filename: 'tus.txt', mtime })).headers.location!;
  assert.is((await patch(url, 0, 'abc')).headers['upload-offset'], '3');
  const refusals = [
    await patch(url, 0, 'abc'),
    await patch(url, 3, 'defg'),
    await patch(url.replace(link.bytes, other.bytes), 3, 'def'),
    await tus(member).patch(url.replace(link.bytes, '/api/uploads'), 3, 'def'),
    await send('PATCH', url, { 'upload-offset': 3, 'content-type': 'text/plain' }, 'def'),
    await send('PATCH', url, { 'upload-offset': 3, 'tus-resumable': '0.2.2' }, 'def'),
    await create(link.bytes, -1, { filename: 'x' }),
    await create(link.bytes, 1, { filename: '../x' }),
    await create(link.bytes, 1, {}),
    await create(link.bytes, 2 ** 40, { filename: 'x' }),
  ];
  safety.equal(
    refusals.map(({ status }) => status),
    [409, 413, 404, 404, 415, 412, 400, 400, 400, 413],
  );
  assert.match(refusals.at(-1)!.text, /no room here for a file of more than \d/);
  assert.equal(await head(url), [200, '3']);
  assert.is((await patch(url, 3, 'def')).headers['upload-offset'], '6');
  assert.equal(await head(url), [200, '6']);
  await a.untilHas('tus.txt', 'abcdef');
  assert.is(statSync(a.path('tus.txt')).mtimeMs, DATE.getTime());
});

byHand('tus: a link whose bytes are used up says so', async () => {
  const link = await linkTo(unsynced, '/', '--upload', '--max-size', '1M');
  const visitor = gateway.visitor();
  assert.is((await visitor.put(`${link.bytes}/whole.bin`, randomBytes(2 ** 20))).status, 201);
  const refusal = await tus(visitor).create(link.bytes, 1, { filename: 'more.bin' });
  assert.is(refusal.status, 413);
  assert.match(refusal.text, 'no room here for further files');
});

byHand("tus: a link's idle uploads make room, and go when the link ends", async () => {
  const link = await linkTo(unsynced, '/', '--upload', '--max-size', '1M');
  const { create, patch, head } = tus(gateway.visitor());
  const begin = async () => {
    const url = (await create(link.bytes, 700_000, { filename: 'part.bin' })).headers.location!;
    await patch(url, 0, randomBytes(100));
    return url;
  };
  const first = await begin();
  const second = await begin();
  safety.equal(
    [await head(first), await head(second)],
    [
      [404, undefined],
      [200, '100'],
    ],
  );
  const isKept = () => readdirSync(join(gateway.dataDir, 'spool')).includes(second.split('/').at(-1)!);
  assert.ok(isKept());
  await a.member.ok('link', 'spooled', '--revoke', link.id);
  safety.is((await patch(second, 100, 'x')).status, 404);
  await until('the partial upload is deleted', () => !isKept());
});

byHand('tus: an upload follows its directory, and is refused once that or its old version is purged', async () => {
  const { create, patch, head } = tus(member);
  const group_id = 'spooled';
  for (const path of ['moves/old', 'goes/old', 'secret']) await member.upload(group_id, path, path);
  const { result } = JSON.parse((await member.post('/api/upload', { group_id, path: 'secret', size: 0 })).text);
  const urls: string[] = [];
  for (const [filename, expect] of Object.entries({
    'moves/new': 0,
    'goes/new': 0,
    secret: result.existing.revision,
  })) {
    urls.push((await create('/api/uploads', 6, { group_id, filename, expect: `${expect}` })).headers.location!);
    await patch(urls.at(-1)!, 0, 'sec');
  }
  await member.ask('move_entry', { group_id, path: 'moves', to: 'moved' });
  for (const path of ['goes', 'secret']) {
    await member.ask('delete_entry', { group_id, path });
    await a.member.ok('purge', group_id, path, '--yes');
  }
  const answers = [];
  for (const url of urls) answers.push([(await patch(url, 3, 'ret')).status, ...(await head(url))].join());
  safety.equal(answers, ['204,200,6', '404,404,', '409,409,']);
  safety.is(String(await stored('moved/new')), 'secret');
  safety.not.match((await listed('')).join(), /moves|goes|secret/);
});

byHand('the form without scripts answers for each file', async () => {
  const link = await linkTo(a, '/', '--upload');
  const parts = ['before.txt', '.refused', 'after.txt'].map((name) => [name, name] as const);
  const { text } = await gateway.visitor().send(link.page, formOf(parts));
  assert.match(text, /before\.txt.*?has arrived.*?\.refused.*?cannot have this name.*?after\.txt.*?has arrived/s);
  await a.untilHas('after.txt', 'after.txt');
});

onPhone('an equal file is sent again if the group has lost its only copy', async (page) => {
  await a.member.ok('create_group', 'lost', '--team');
  await member.upload('lost', 'only.txt', 'only');
  const { computers } = await a.member.ok<{ computers: { computer_id: string }[] }>('computers', 'lost');
  const spool = computers.find((one) => 'name' in one && one.name === SPOOL_NAME)!;
  await a.member.ok('computers', '--forget', spool.computer_id, '--yes');
  await open(page, 'lost');
  await pick(page, { 'only.txt': 'only' });
  await summary(page, '1 of 1 uploaded');
  safety.is((await member.send(downloadPath('lost', 'only.txt'))).text, 'only');
});

test.run();
