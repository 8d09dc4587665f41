// The page as a file manager, in a real browser, on a folder that two real daemons sync. With SHOTS=directory it saves
// screenshots.
import { chmodSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { findBrowser } from '../../cli/page/browser.ts';
import { inspectWidths } from '../../cli/page/inspect.ts';
import { wavOf } from '../../cli/page/samples.ts';
import { isAccessible, visit } from '../../cli/page/visit.ts';
import { type Content, Folder, Scene, settle } from '../../harness/folders.ts';
import { mountRefusal, withMount } from '../../harness/mount.ts';
import type { Program } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { inWorld, type World } from '../../harness/world.ts';

const test = suite('web folder');
const reason = findBrowser() === null ? 'there is no browser here (install chromium)' : null;

interface Setting {
  readonly page: Page;
  readonly a: Folder;
  readonly b: Folder;
  readonly world: World;
  readonly tracker: Program;
}

/** Opens ann's page. Its `xdg-open` only writes its argument to the file `opened`. */
function atPage(
  name: string,
  content: Content,
  body: (setting: Setting) => Promise<void>,
  skip: string | null = reason,
): void {
  const run = inWorld(async (world) => {
    const tracker = await world.startTracker(1);
    const [a, b] = await new Scene(world, 'lab', await world.people('ann', 'bob')).pair(content);
    const bin = join(world.dir, 'bin');
    mkdirSync(bin);
    writeFileSync(join(bin, 'xdg-open'), `#!/bin/sh\necho "$1" >> '${join(world.dir, 'opened')}'\n`);
    chmodSync(join(bin, 'xdg-open'), 0o755);
    world.env.PATH = `${bin}:${world.env.PATH}`;
    await visit(world, a.member, async ({ page }) => {
      await page.getByText(': up to date').waitFor();
      await body({ page, a, b, world, tracker });
    });
  }, 1);
  if (name.includes(process.env.CASE ?? '')) testOrSkip(test, name, skip, run);
}

const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).last().click();
const follow = (page: Page, name: string) => page.getByRole('link', { name, exact: true }).click();
const row = (page: Page, name: string) => page.locator('.row', { hasText: name });

const NOTES = {
  'docs/Résumé of the field trip to the northern coast.txt': 'cv',
  'docs/old/a.txt': 'a',
  'n10.txt': 'ten',
  'n2.txt': 'second',
};

atPage(
  'the page browses, searches, edits, restores from Trash, selects, ignores, and shows being offline',
  NOTES,
  async ({ page, a, b, tracker }) => {
    const names = () => page.locator('.row .by-name :is(a, button)').allInnerTexts();
    await row(page, 'n2.txt').getByText('Synced').waitFor();
    assert.equal(await names(), ['docs', 'n2.txt', 'n10.txt']);
    await click(page, 'Name');
    await until('the order is reversed', async () => (await names()).join() === 'docs,n10.txt,n2.txt');
    await follow(page, 'docs');
    await row(page, 'Résumé').waitFor();
    await inspectWidths(page, 'files');
    await page.goBack();
    await row(page, 'n2.txt').waitFor();
    await page.getByLabel('Find a file').fill('COAST resume');
    await page.getByText('1 result').waitFor();
    await page.getByLabel('Find a file').fill('');

    await click(page, 'New folder');
    await page.getByRole('dialog').getByLabel('Name').fill('drafts');
    await page.keyboard.press('Enter');
    await page.getByLabel('Select n2.txt').check();
    await click(page, 'Rename');
    await page.getByRole('dialog').getByLabel('Name').fill('n10.txt');
    await page.keyboard.press('Enter');
    await page.getByText('n10.txt already exists').waitFor();
    await page.getByRole('dialog').getByLabel('Name').fill('n3.txt');
    await page.keyboard.press('Enter');
    for (const name of ['n3.txt', 'n10.txt']) await page.getByLabel(`Select ${name}`).check();
    await click(page, 'Move');
    await click(page, 'drafts');
    await click(page, 'Move here');
    await b.untilHas('drafts/n3.txt', 'second');
    await follow(page, 'drafts');
    await row(page, 'n10.txt').waitFor();
    await page
      .locator('input[type=file]')
      .setInputFiles({ name: 'n10.txt', mimeType: 'text/plain', buffer: Buffer.from('new') });
    await click(page, 'Replace it');
    await b.untilHas('drafts/n10.txt', 'new');

    await follow(page, 'All files');
    await page.getByLabel('Select docs').check();
    await click(page, 'Delete docs');
    await click(page, 'Delete');
    await until('bob has lost the directory', () => !existsSync(b.path('docs')));
    await follow(page, 'Trash');
    await page.getByText(/2 files, 3 B · deleted by ann/).waitFor();
    await click(page, 'docs');
    await page.getByText('Résumé').waitFor();
    await inspectWidths(page, 'trash');
    await page.getByRole('button', { name: 'Restore docs/Résumé' }).click();
    await b.untilHas(Object.keys(NOTES)[0]!, 'cv');
    assert.is(b.read('docs/old/a.txt'), null);
    await click(page, 'Trash');
    await click(page, 'Restore docs/old');
    for (const folder of [a, b]) await folder.untilHas('docs/old/a.txt', 'a');

    await follow(page, 'Settings');
    await page.getByRole('checkbox', { name: 'drafts' }).click();
    await a.untilHas('drafts/n3.txt', null);
    await page.getByLabel('New rule').fill('*.log');
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'Remove the rule *.log' }).waitFor();
    await page.getByText('The rule *.log matches nothing now').waitFor();
    await page.getByLabel('New rule').fill(a.path('docs\\old'));
    await page.keyboard.press('Enter');
    await page.getByText('Added /docs/old (matches 2 paths)').waitFor();
    await inspectWidths(page, 'settings');
    a.write({ 'run.log': 'noise' });
    await follow(page, 'Files');
    await row(page, 'drafts').getByText('Only in the group').waitFor();
    await row(page, 'run.log').getByText('Ignored by the rule *.log').waitFor();

    await tracker.kill();
    a.write({ 'offline.txt': 'later' });
    await page.getByText(': offline').waitFor();
    await row(page, 'offline.txt').getByText('Pending').waitFor();
    await row(page, 'docs').waitFor();
    await page.goto(new URL('/#/', page.url()).href);
    await page.reload();
    await row(page, 'offline.txt').waitFor();
    await follow(page, 'This computer');
    await page.getByText(/synced · offline/).waitFor();
    assert.is(await page.getByRole('button', { name: /^Stop/ }).count(), 0, "a folder's files are not shares");
    await inspectWidths(page, 'computer');
  },
);

atPage(
  "the page frees and pins files, and shows sizes, copies and the gateway's address",
  NOTES,
  async ({ page, a, b, world }) => {
    await row(page, 'docs').getByText('3 B').waitFor();
    await row(page, 'docs')
      .getByText(/cop(y|ies)/)
      .waitFor({ state: 'detached' });
    await b.ok('free', 'docs/old');
    await page.getByText('1 file (1 B) has only one copy: on this computer').waitFor();
    await row(page, 'docs').getByText('1 copy').waitFor();
    for (const name of ['docs', 'n2.txt']) await page.getByLabel(`Select ${name}`).check();
    await inspectWidths(page, 'copies');
    await click(page, 'Free up space');
    await page.getByRole('dialog').getByText('docs/old/a.txt: It stays on this computer until another one').waitFor();
    safety.equal(a.content(), { 'docs/old/a.txt': 'a', 'n10.txt': 'ten' });
    await inspectWidths(page, 'kept');
    await click(page, 'OK');
    await row(page, 'n2.txt').getByText('Only in the group').waitFor();
    await click(page, 'n2.txt');
    await click(page, 'Details');
    await page.getByText('This file is not on this computer').waitFor();
    await inspectWidths(page, 'keep');
    await click(page, 'Edit on this computer');
    await a.untilHas('n2.txt', 'second');

    const url = 'https://files.department-of-marine-biology.example.org';
    const words = ['limits', '--gateway-url', url, '--tracker-info', world.trackerInfo];
    assert.is((await world.spawn('mt-trackerd limits', world.bins.trackerd, words).exit()).code, 0);
    await page.goto(new URL('/#/', page.url()).href);
    await follow(page, 'This computer');
    assert.is(await page.getByRole('link', { name: url }).getAttribute('href'), url);
    await inspectWidths(page, 'gateway');
  },
);

atPage('editing a file of a group without a folder starts one with only that file', {}, async ({ page, a, b }) => {
  const projects = new Folder(b.member, 'projects');
  await b.member.ok('create_group', projects.group);
  await a.member.ok('join_group', projects.group);
  await b.member.ok('accept_request', projects.group, a.member.name);
  projects.write({ 'budget.csv': 'budget', 'rest.txt': 'rest' });
  await (await projects.sync()).ok('wait');
  await a.member.ok('top_folder', a.member.path('Top'));

  await page.goto(new URL('/#/group/projects', page.url()).href);
  await page.getByLabel('Select budget.csv').check();
  await page.getByRole('button', { name: /^(Edit|Keep) on this computer$/ }).click();
  await row(page, 'budget.csv').getByText('Synced').waitFor();
  assert.equal(new Folder(a.member, projects.group, a.member.path('Top/projects')).content(), {
    'budget.csv': 'budget',
  });
});

atPage('the warning about a single copy ends when the file arrives', {}, async ({ page, b }) => {
  await click(page, 'Pause');
  await page.getByText(': paused').waitFor();
  b.write({ 'new.txt': 'new' });
  await b.ok('wait');
  // Turns off the slow polls, one of which would end the warning later.
  await page.addInitScript('{ const set = setTimeout; setTimeout = (run, ms) => (ms >= 5000 ? 0 : set(run, ms)); }');
  await page.reload();
  await page.getByText('only one copy').waitFor();
  await click(page, 'Resume');
  await page.getByText('only one copy').waitFor({ state: 'detached' });
});

const MANY = Object.fromEntries(Array.from({ length: 120 }, (_, index) => [`data/${index}.txt`, `${index}`]));

atPage(
  'the page resolves conflicts, and undoes a mass deletion that the guard holds',
  { ...MANY, 'a.txt': '', 'b.txt': '', 'c.txt': '' },
  async ({ page, a, b }) => {
    const all = (text: string) => ({ 'a.txt': text, 'b.txt': text, 'c.txt': text });
    await click(page, 'Pause');
    await page.getByText(': paused').waitFor();
    a.write(all('Plan\nann\nEnd'));
    b.write(all('Plan\nbob\nEnd'));
    await b.ok('wait');
    await click(page, 'Resume');
    await page.getByText('3 files were changed in two places').waitFor();
    await settle(a, b);
    await click(page, 'Show conflicts');
    for (const [name, choice] of Object.entries({ a: 'mine', b: 'theirs', c: 'both' })) {
      await page.getByRole('button', { name: `Compare ${name} (ann` }).click();
      await page.locator('mark').first().waitFor();
      assert.equal(
        (await page.locator('mark').allInnerTexts()).map((line) => line.trim()),
        ['bob', 'ann'],
      );
      if (name === 'a') await inspectWidths(page, 'conflict');
      await click(page, `Keep ${choice}`);
      await page.getByRole('dialog', { name: 'Two versions' }).waitFor({ state: 'detached' });
      assert.is(await page.getByRole('button', { name: `Compare ${name} (ann` }).count(), 0);
    }
    await settle(a, b);
    safety.equal(b.content(), {
      ...MANY,
      ...all('Plan\nbob\nEnd'),
      'a.txt': 'Plan\nann\nEnd',
      'c (ann).txt': 'Plan\nann\nEnd',
    });
    a.remove('data');
    await page.getByText('Did you mean to change this many files?').waitFor();
    await inspectWidths(page, 'guard');
    await click(page, 'Get the files back');
    await a.untilHas('data/7.txt', '7');
    await click(page, '2 of 2 computers current');
    await page.getByRole('dialog').getByText('bob', { exact: false }).waitFor();
  },
);

atPage(
  "the page shows and takes locks, and changes a member's role",
  { 'a.txt': 'a', 'b.txt': 'b' },
  async ({ page, b }) => {
    await b.ok('lock', 'b.txt');
    await row(page, 'b.txt').getByText('Locked by bob').waitFor();
    await click(page, 'a.txt');
    await click(page, 'Lock');
    await row(page, 'a.txt').getByText('Locked by you').waitFor();
    await b.member.fails('LOCKED', 'lock', 'lab', 'a.txt');
    await page.keyboard.press('Escape');
    await inspectWidths(page, 'locks');
    await follow(page, 'People');
    await click(page, 'Manage bob');
    const changeRole = async (role: string, button: string) => {
      await page.getByRole('combobox', { name: 'Role' }).selectOption(role);
      await inspectWidths(page, 'role');
      await click(page, button);
      await page.getByRole('row', { name: `bob ${role} online` }).waitFor();
    };
    for (const role of ['reader', 'admin']) {
      await changeRole(role, 'Change role');
      await click(page, 'Manage bob');
    }
    await changeRole('owner', 'Make bob the owner');
    await inspectWidths(page, 'people');
  },
);

atPage('rewind from the history and to a snapshot', { 'a.txt': 'one' }, async ({ page, a, b }) => {
  b.write({ 'a.txt': 'two' });
  await a.untilHas('a.txt', 'two');
  await follow(page, 'History');
  await click(page, 'Snapshots');
  await click(page, 'Take a snapshot');
  await page.getByRole('dialog').getByLabel('Name').fill('second');
  await page.keyboard.press('Enter');
  await click(page, 'Rewind to here: before bob changed a.txt (version 2)');
  await page.getByText('This restores 1 file for everybody').waitFor();
  await isAccessible(page);
  await click(page, 'Rewind');
  await b.untilHas('a.txt', 'one');
  await click(page, 'Rewind: the snapshot second');
  await click(page, 'Rewind');
  await b.untilHas('a.txt', 'two');
});

/** A tenth of a second of silence: PCM, mono, 8 kHz, 8 bits. */
const WAV = Buffer.concat([
  Buffer.from('524946464403000057415645666d74201000000001000100401f0000401f0000010008006461746120030000', 'hex'),
  Buffer.alloc(800, 128),
]);

atPage(
  'drop a file and play it, publish what the guard holds, stop and start syncing',
  MANY,
  async ({ page, a, b, world }) => {
    const file = join(world.dir, 'tone.wav');
    writeFileSync(file, WAV);
    await follow(page, 'data');
    const { x, y } = (await row(page, '0.txt').first().boundingBox())!;
    const devtools = await page.context().newCDPSession(page);
    const drag = { x: x + 100, y: y + 10, data: { items: [], files: [file], dragOperationsMask: 1 } };
    for (const type of ['dragEnter', 'dragOver', 'drop'] as const)
      await devtools.send('Input.dispatchDragEvent', { type, ...drag });
    await until('bob has the dropped file', () => existsSync(b.path('data/tone.wav')));
    await page.getByLabel('Find a file').fill('tone');
    await page.getByRole('button', { name: 'tone.wav' }).first().click();
    await page.locator('audio').evaluate((player: HTMLAudioElement) => {
      player.muted = true;
      return player.play();
    });
    await until('it has played', () => page.locator('audio').evaluate((player: HTMLAudioElement) => player.ended));
    await page.keyboard.press('Escape');

    a.remove('data');
    await click(page, 'Publish these changes');
    await click(page, 'Publish');
    await until('bob has lost the directory', () => !existsSync(b.path('data')));

    await follow(page, 'Settings');
    await page.getByRole('button', { name: 'Stop syncing' }).click();
    await click(page, 'Stop');
    b.write({ 'later.txt': 'text' });
    new Folder(a.member, 'lab', join(world.env.HOME!, 'Work')).write({ 'mine.txt': 'abc', 'mine.tmp': 'ignored' });
    await click(page, 'Sync a folder');
    await click(page, 'Work');
    await page.getByRole('button', { name: /^mine\.txt/ }).waitFor();
    await click(page, 'Use this folder');
    await page.getByText('publishes 1 file (3 B) to 1 other person in lab').waitFor();
    await inspectWidths(page, 'first-sync');
    await click(page, 'Go back');
    await click(page, 'Sync a folder');
    await page.getByRole('button', { name: 'New folder “lab” here' }).click();
    await page.getByText(': up to date').waitFor();
    const { synced } = await a.member.ok('sync');
    await until('the new folder has the file', () => existsSync(join(synced[0].path, 'later.txt')));
  },
);

const HOSTILE = {
  'page.html': '<script>alert(localStorage.length)</script>',
  'logo.svg':
    '<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9" onload="alert(1)"><script>alert(2)</script></svg>',
  'notes.txt': '0123456789',
  'script.txt': '#!/bin/sh\n',
};

/**
 * Records the reply to each preview request by path. Chromium does not always keep a streamed response's body for
 * Playwright.
 */
const RECORD_PREVIEWS = `{
  const realFetch = fetch;
  window.previews = {};
  window.fetch = async (url, request) => {
    const response = await realFetch(url, request);
    if (url === '/preview') previews[JSON.parse(request.body).path] = await response.clone().json();
    return response;
  };
  null;
}`;

atPage('previews run nothing, and Open launches no program', HOSTILE, async ({ page, a, world }) => {
  const tab = await page.context().newPage();
  const alerts: string[] = [];
  page.context().on('dialog', (dialog) => {
    alerts.push(dialog.message());
    void dialog.dismiss();
  });
  await page.bringToFront();
  await page.evaluate(RECORD_PREVIEWS);
  const show = async (name: string): Promise<string> => {
    await page.keyboard.press('Escape');
    await row(page, name).getByText('Synced').waitFor();
    await click(page, name);
    const reply = await until(`${name} has a preview reply`, () => page.evaluate(`previews['${name}']`));
    return new URL(reply.result?.url ?? '/', page.url()).href;
  };
  await tab.goto(await show('page.html'));
  assert.is(await page.getByLabel('Text of page.html').inputValue(), HOSTILE['page.html']);
  assert.is(await page.getByRole('button', { name: 'Open', exact: true }).count(), 0);
  await tab.goto(await show('logo.svg'));
  safety.is(await tab.evaluate('origin'), 'null');
  await page.getByAltText('Preview of logo.svg').waitFor();
  await show('script.txt');
  await click(page, 'Open');
  await page.getByText('could run a program').waitFor();
  const url = await show('notes.txt');
  const part = await fetch(url, { headers: { range: 'bytes=2-4' } });
  assert.equal([part.status, await part.text()], [206, '234']);
  safety.is((await fetch(`${url}x`)).status, 401);
  await inspectWidths(page, 'preview');
  await click(page, 'Open');
  const opened = join(world.dir, 'opened');
  await until(
    'only that file was opened',
    () => existsSync(opened) && readFileSync(opened, 'utf8') === `${a.path('notes.txt')}\n`,
  );
  safety.equal(alerts, []);
});

atPage('files that are only in the group are previewed, and a recording seeks', { a: 'a' }, async ({ page, a, b }) => {
  const size = 96 * 2 ** 20;
  const files = { 'far.txt': 'only in the group', 'long.wav': wavOf(size), 'late.txt': 'late' };
  await a.ok('sync', ...Object.keys(files).flatMap((name) => ['--skip', name]));
  for (const [name, content] of Object.entries(files)) writeFileSync(b.path(name), content);
  await settle(b, a);
  const show = async (name: string) => {
    await page.keyboard.press('Escape');
    await click(page, name);
  };
  await show('far.txt');
  assert.is(await page.getByLabel('Text of far.txt').inputValue(), files['far.txt']);
  await inspectWidths(page, 'remote-preview');
  await show('long.wav');
  const audio = page.locator('audio');
  await until('the length is known', () => audio.evaluate(({ duration }) => duration > 6_000));
  await audio.evaluate((player) => (player.currentTime = 6_000));
  await until('it has sought', () => audio.evaluate(({ seeking, readyState }) => !seeking && readyState >= 2));
  assert.is(await audio.evaluate(({ currentTime }) => currentTime), 6_000);
  assert.ok((await a.member.ok('status')).bytes_downloaded < size * 0.75);
  await b.member.program.stop();
  await show('late.txt');
  await page.getByText('Who has it: bob (offline)').waitFor();
  await inspectWidths(page, 'remote-offline');
});

atPage(
  'waiting files are published or kept private one by one, or all at once',
  { '.gitignore': '*.env' },
  async ({ page, a, b }) => {
    await a.ok('ignore', '--gitignore', 'on');
    await a.ok('wait');
    a.write({ 'example.env': 'public', 'site/[live].env': 'secret' });
    b.remove('.gitignore');
    await page.getByRole('button', { name: /^Publish.*example/ }).waitFor();
    await inspectWidths(page, 'waiting');
    await page.getByRole('button', { name: /^Publish.*example/ }).click();
    await click(page, 'Publish');
    await b.untilHas('example.env', 'public');

    await a.ok('ignore', '*.log');
    a.write({ 'run.log': 'log' });
    await follow(page, 'Settings');
    await click(page, 'Remove the rule *.log');
    await page.getByText('This publishes 1 ignored path').waitFor();
    await click(page, 'Go back');
    safety.is((await a.ok('ignore', '--why', 'run.log')).ignored, true);
    await click(page, 'Remove the rule *.log');
    await click(page, 'Share them');
    await page.getByText('Removed *.log. 1 file is waiting for your decision').waitFor();
    await b.untilHas('run.log', 'log');
    await click(page, 'Keep private: site/[live].env');
    await page.getByText(': up to date').waitFor();
    safety.equal(await b.listed(), ['example.env', 'run.log']);

    a.write({ '.gitignore': '*.key', 'one.key': 'one', 'two.key': 'two' });
    await a.ok('wait');
    a.remove('.gitignore');
    await click(page, 'Publish all');
    await page.getByRole('dialog').getByRole('button', { name: 'Publish all' }).click();
    await b.untilHas('two.key', 'two');
    await b.untilHas('one.key', 'one');
  },
);

atPage(
  'a waiting move is taken back, which leaves the held changes alone',
  { ...MANY, 'plan.txt': 'plan' },
  async ({ page, a, b }) => {
    await b.member.ok('create_group', 'board', '--team');
    await a.member.ok('join', (await b.member.ok('invite', 'board', '--role', 'reader')).code);
    const board = await new Folder(a.member, 'board').sync();
    await settle(board);
    renameSync(a.path('plan.txt'), board.path('plan.txt'));
    await page.getByText('You moved it into another group').waitFor();
    a.write(Object.fromEntries(Object.keys(MANY).map((path) => [path, 'edited'])));
    await page.getByRole('button', { name: 'Get the files back' }).waitFor();
    await inspectWidths(page, 'moved');
    await click(page, 'Get it back');
    await page.getByText('You moved it into another group').waitFor({ state: 'detached' });
    safety.is((await a.status()).status, 'held');
    await a.ok('sync', '--confirm');
    await a.untilHas('plan.txt', 'plan');
    await b.untilHas('data/7.txt', 'edited');
    safety.is(b.read('plan.txt'), 'plan');
  },
);

atPage(
  'part of a group that does not fit is chosen with tick boxes',
  {},
  async ({ page, a, b }) => {
    await b.member.ok('create_group', 'films', '--team');
    const films = new Folder(b.member, 'films');
    films.file('raw/long', 13 * 2 ** 20);
    films.write({ 'raw/notes': 'notes', 'docs/a': 'a', 'old/b': 'b' });
    await settle(await films.sync());
    await a.member.ok('join', (await b.member.ok('invite', 'films')).code);
    const disk = a.member.path('disk');
    await withMount(disk, 'size=12m', async () => {
      await a.member.ok('top_folder', join(disk, 'Firm'));
      await click(page, 'Sync part of it');
      const raw = page.getByRole('checkbox', { name: 'raw 13.0 MB' });
      await raw.check();
      await page.getByText('That is too much').waitFor();
      assert.ok(await page.getByRole('button', { name: 'Sync this part' }).isDisabled());
      await raw.uncheck();
      await click(page, 'Subfolders of raw');
      await page.getByRole('checkbox', { name: 'notes' }).check();
      await page.getByRole('checkbox', { name: 'old' }).uncheck();
      await page.getByText('2 files (6 B). That fits').waitFor();
      await inspectWidths(page, 'part');
      await page.getByLabel('Show the rest in a read-only drive').uncheck();
      await click(page, 'Sync this part');
      await page.getByText('is not on this computer yet').waitFor({ state: 'detached' });
      const part = new Folder(a.member, 'films', join(disk, 'Firm', 'films'));
      await settle(part);
      assert.equal(part.content(), { 'docs/a': 'a', 'raw/notes': 'notes' });
      await part.ok('unsync', '--yes');
    });
  },
  reason ?? mountRefusal(),
);

atPage('the redirect of the landing view does not undo a navigation', { plan: 'plan' }, async ({ page }) => {
  // On a busy computer, the address can change some frames before its `hashchange` is handled.
  await page.evaluate(async () => {
    addEventListener('hashchange', () => history.replaceState(null, '', '#/group/lab/people'), { once: true });
    location.hash = '#/';
    for (let frame = 0; frame < 10; frame++) await new Promise(requestAnimationFrame);
  });
  assert.is(await page.locator('.at-groups').count(), 1, 'the landing view is still shown');
  assert.is(new URL(page.url()).hash, '#/group/lab/people');

  // If the user returns at once, the redirect is due again.
  await page.evaluate("location.hash = '#/'");
  await row(page, 'plan').waitFor();
});

test.run();
