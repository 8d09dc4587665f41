// A newcomer without a terminal: the menu entry opens the page, Enter leads through the welcome, and notifications
// follow.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { formatAddress } from '../../../codec/ids.ts';
import { findBrowser, openBrowser } from '../../cli/page/browser.ts';
import { isAccessible } from '../../cli/page/visit.ts';
import { Folder } from '../../harness/folders.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('first run');
const reason = findBrowser() === null ? 'there is no browser here (install chromium)' : null;
const read = (path: string) => (existsSync(path) ? readFileSync(path, 'utf8') : '');

testOrSkip(
  test,
  'a first run leads from the menu entry to a synced folder, a team group and notifications',
  reason,
  inWorld(
    async (world) => {
      await world.startTrackers();
      const { ann } = await world.people('ann');
      await ann.ok('create_group', 'lab', '--team');
      const anns = new Folder(ann, 'lab');
      anns.write({ plan: 'one' });
      await anns.sync();
      const { code } = await ann.ok<{ code: string }>('invite', 'lab');

      // The desktop's commands write down what they are asked to show.
      const desktop = join(world.dir, 'desktop');
      mkdirSync(desktop);
      for (const name of ['xdg-open', 'notify-send'])
        writeFileSync(join(desktop, name), `#!/bin/sh\necho "$@" >> "$0.log"\n`, { mode: 0o755 });
      world.env.PATH = `${desktop}:${world.env.PATH}`;
      world.env.MT_PEERD_ADDRESS = formatAddress(world.daemon('bob').address);
      const mt = (...words: string[]) => world.mt('', words, world.dir);
      const browser = await openBrowser(findBrowser()!);
      try {
        assert.is((await mt('web', '--desktop')).code, 0);
        const link = await until(
          'the browser is opened',
          () => read(join(desktop, 'xdg-open.log')).trim() || undefined,
        );
        const page = await (await browser.newContext()).newPage();
        await page.goto(link);
        await page.getByLabel('Invitation code').fill(code);
        assert.is(await page.getByRole('alert').getByText('not running').count(), 0);
        await page.keyboard.press('Enter');
        await page.getByLabel('Name').fill('bob');
        await page.getByLabel('Password').fill('1234567');
        await page.keyboard.press('Enter');
        await page.getByText('at least 8 characters').waitFor();
        await page.getByLabel('Password').fill('a password');
        await page.keyboard.press('Enter');
        for (const name of ['Choose the folder', 'Start at login', 'You are set up']) {
          await page.getByRole('heading', { name }).waitFor();
          await isAccessible(page);
          if (process.env.SHOTS) await page.screenshot({ path: `${process.env.SHOTS}/${name}.png` });
          await page.keyboard.press('Enter');
        }
        await page.getByRole('heading', { name: 'lab' }).waitFor();
        const folder = join(world.env.HOME!, 'Team folders', 'lab');
        await until('the file arrives', () => read(join(folder, 'plan')) === 'one');
        assert.is(JSON.parse((await mt('daemon', 'status', '--json')).stdout).at_login, true);

        await page.getByRole('button', { name: 'New group' }).click();
        await page.getByRole('dialog').getByLabel('Name').fill('club');
        await page.keyboard.press('Enter');
        await page.getByRole('heading', { name: 'club' }).waitFor();
        const { rules } = JSON.parse((await mt('ignore', 'club', '--json')).stdout) as { rules: { pattern: string }[] };
        assert.not.ok(
          rules.some(({ pattern }) => pattern === '.*'),
          'hidden files sync in a team group',
        );

        const notified = (text: string) => until(text, () => read(join(desktop, 'notify-send.log')).includes(text));
        await notified('lab has appeared in your folder Team folders.');
        await notified('club has appeared');
        writeFileSync(join(folder, '..', 'loose'), '');
        await mt('top_folder', '--ask-above', '1K');
        await ann.ok('create_group', 'video', '--team');
        const video = new Folder(ann, 'video');
        video.write({ film: 'x'.repeat(2_000) });
        await (await video.sync()).ok('wait');
        await mt('join_group', 'video');
        await ann.ok('accept_request', 'video', 'bob');
        await notified('Files that are directly in Team folders do not sync.');
        await notified('video is not on this computer yet.');
        await page.getByRole('button', { name: 'Not now' }).waitFor();
        await isAccessible(page);
        if (process.env.SHOTS) await page.screenshot({ path: `${process.env.SHOTS}/waiting.png` });
        await page.getByRole('button', { name: 'Not now' }).click();
        await page.getByRole('link', { name: 'This computer' }).click();
        await page.getByText('not synced: loose').waitFor();
        if (process.env.SHOTS) await page.screenshot({ path: `${process.env.SHOTS}/computer.png`, fullPage: true });
        await page.getByRole('button', { name: 'Get it' }).click();
        await until('the accepted group arrives', () => read(join(folder, '..', 'video', 'film')).length === 2_000);

        await notified('video has appeared');
        await ann.ok('join_group', 'club');
        await notified('ann asks to join club.');
        await mt('sync', 'lab', '--pause');
        writeFileSync(join(folder, 'plan'), 'by bob');
        anns.write({
          plan: 'by ann',
          ...Object.fromEntries(Array.from({ length: 100 }, (_, at) => [`${at}`, `${at}`])),
        });
        await anns.ok('wait');
        await mt('sync', 'lab', '--resume');
        await mt('wait', 'lab');
        for (let at = 0; at < 100; at++) writeFileSync(join(folder, `${at}`), 'overwritten');
        await notified('lab: Two people changed the same file');
        await notified('lab: A large change is held back');
        assert.is(read(join(desktop, 'notify-send.log')).trimEnd().split('\n').length, 8);

        await mt('top_folder', '--off');
        await mt('create_group', 'projects', '--team');
        const top = join(world.env.HOME!, 'Acme');
        mkdirSync(join(top, 'Projects'), { recursive: true });
        writeFileSync(join(top, 'Projects', 'draft'), 'mine');
        await mt('top_folder', top);
        await page.getByRole('button', { name: 'Get it in a new folder' }).waitFor();
        await isAccessible(page);
        if (process.env.SHOTS) await page.screenshot({ path: `${process.env.SHOTS}/existing.png`, fullPage: true });
        await page.getByRole('button', { name: /^Use .*Projects/ }).click();
        await page.getByText('publishes 1 file').waitFor();
        await page.getByRole('button', { name: 'Sync it anyway' }).click();
        await until('the directory syncs', async () => (await mt('list_files', 'projects')).stdout.includes('draft'));
        await page.getByRole('button', { name: 'Choose a place' }).click();
        await page.getByLabel('Move my groups’ folders there too').check();
        await page.getByRole('dialog').getByRole('button', { name: 'Save' }).click();
        await until('the folders move', () => read(join(top, 'video', 'film')).length === 2_000);
      } finally {
        await browser.close();
        await mt('daemon', 'stop');
      }
    },
    { trackerCount: 1 },
  ),
);

test.run();
