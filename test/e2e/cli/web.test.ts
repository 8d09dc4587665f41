// The page as people use it, in a real browser, beside real daemons.
import { appendFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { findBrowser } from '../../cli/page/browser.ts';
import { downloadEntry, isAccessible, visit } from '../../cli/page/visit.ts';
import { sha1Of } from '../../harness/files.ts';
import { inLab } from '../../harness/lab.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';

const test = suite('web');
const reason = findBrowser() === null ? 'there is no browser here (install chromium)' : null;

testOrSkip(
  test,
  'fetch a file, pause it, share one by choosing and one by dropping, accept a request',
  reason,
  inLab(['ann', 'bob'], async ({ ann, bob }, world) => {
    const { sha1, path } = bob.file('big film.mp4', 24_000_000);
    await bob.ok('upload_file', path, 'lab');
    await ann.ok('limits', '--down', '256K');
    const carla = await (await world.daemon('carla').start()).enter();
    await carla.ok('join_group', 'lab');
    const home = join(world.dir, 'home');
    mkdirSync(join(home, 'notes'));
    writeFileSync(join(home, 'notes', 'plan.txt'), 'the plan');

    await visit(world, ann, async ({ page }) => {
      await page.getByRole('link', { name: 'lab' }).click();
      await downloadEntry(page, 'big film.mp4');
      await page.getByRole('progressbar').waitFor();
      await isAccessible(page);
      await page.getByRole('link', { name: /Transfers/ }).click();
      await page.getByRole('img', { name: /parts of the file are here/ }).waitFor();
      await page.getByRole('button', { name: 'Pause' }).click();
      await page.getByRole('button', { name: 'Continue' }).click();
      await isAccessible(page);
      await ann.ok('limits', '--down', '0');
      await page.getByText(join(home, 'Downloads', 'big film.mp4')).waitFor();
      safety.is(sha1Of(join(home, 'Downloads', 'big film.mp4')), sha1);

      await page.getByRole('link', { name: 'lab' }).click();
      appendFileSync(path, 'one more line');
      await bob.ok('upload_file', path, 'lab', '--replace');
      await page.getByRole('button', { name: 'Update big film.mp4' }).click();
      const copy = join(home, 'Downloads', 'big film.mp4');
      await until('the copy is the new version', () => sha1Of(copy) === sha1Of(path), { everyMs: 100 });

      await page.getByRole('button', { name: 'Share', exact: true }).click();
      await isAccessible(page);
      await page.getByRole('button', { name: 'notes' }).click();
      await page.getByRole('button', { name: 'plan.txt' }).click();
      await page.locator('.row', { hasText: 'plan.txt' }).getByText('Here').waitFor();
      await page.getByRole('button', { name: 'Share', exact: true }).click();
      const dropped = { name: 'dropped.txt', mimeType: 'text/plain', buffer: Buffer.from('dropped') };
      await page.locator('input[type=file]').setInputFiles(dropped);
      await page.getByRole('button', { name: /^dropped\.txt/ }).waitFor();
      safety.is(readFileSync(join(home, 'mini-torrent', 'lab', 'dropped.txt'), 'utf8'), 'dropped');

      await page.getByRole('link', { name: 'History' }).click();
      await page.locator('.change', { hasText: 'big film.mp4' }).getByText('Changed by bob').waitFor();
      await isAccessible(page);
      await page.getByRole('link', { name: 'People' }).click();
      await page.getByRole('button', { name: 'Accept carla' }).click();
      await isAccessible(page);
      await page.getByRole('button', { name: 'Invite' }).click();
      await page.getByRole('button', { name: 'Make invitation' }).click();
      const code = await page.getByLabel('Invitation code').inputValue();
      await page.getByText('so the code works only here').waitFor();
      await isAccessible(page);
      const emil = await world.daemon('emil').start();
      await emil.ok('join', code, 'emil', 'a password');
      await page.keyboard.press('Escape');
      await page.getByRole('button', { name: 'Manage emil' }).waitFor();
      await until('carla is a member', async () => (await carla.mt('list_files', 'lab')).code === 0);
    });
  }),
);

testOrSkip(
  test,
  'on a phone, the page creates an account, restarts a dead daemon, joins by code, and requires its key',
  reason,
  inLab(['ann'], async ({ ann }, world) => {
    const dora = await world.daemon('dora').start();
    const phone = { viewport: { width: 390, height: 844 }, colorScheme: 'dark' as const };
    try {
      await visit(
        world,
        dora,
        async ({ page, url }) => {
          await page.getByRole('button', { name: 'Create an account' }).click();
          await page.getByLabel('Name').fill('dora');
          await page.getByLabel('Password').fill('a password');
          await isAccessible(page);
          await page.getByRole('button', { name: 'Create account' }).click();
          await page.getByRole('button', { name: 'Continue without a folder' }).click();
          await page.getByLabel('whenever I log in').uncheck();
          await page.getByRole('button', { name: 'Continue' }).click();
          await page.getByText('After a restart, nothing syncs').waitFor();
          await page.getByRole('button', { name: 'Done' }).click();
          await isAccessible(page);
          await page.getByRole('button', { name: 'Ask to join' }).click();
          await page.getByText('Waiting for ann').waitFor();
          await isAccessible(page);
          const overflow = await page.evaluate('document.documentElement.scrollWidth - innerWidth');
          assert.is(overflow, 0, 'nothing is wider than the screen');

          await dora.program.kill();
          await page.getByText('mini-torrent is not running').waitFor();
          await page.reload(); // as when the status icon opens the page
          await page.getByText('mini-torrent is not running').waitFor();
          assert.is(await page.getByLabel('Invitation code').count(), 0);
          await page.getByRole('button', { name: 'Start' }).click();
          await page.getByText('mini-torrent is not running').waitFor({ state: 'hidden' });
          await page.getByText('Waiting for ann').waitFor();

          await page.getByRole('link', { name: 'This computer' }).click();
          await page.getByRole('button', { name: 'Log out' }).click();
          await page.getByRole('dialog').getByRole('button', { name: 'Log out' }).click();
          await page.getByRole('button', { name: 'I have an invitation or login code' }).click();
          await page.getByLabel('Invitation code').fill((await ann.ok<{ code: string }>('invite', 'lab')).code);
          await page.getByRole('button', { name: 'Continue' }).click();
          await page.getByText('ann invites you to the group lab').waitFor();
          await isAccessible(page);
          await page.getByLabel('Name').fill('emil');
          await page.getByLabel('Password').fill('a password');
          await page.getByRole('button', { name: 'Join' }).click();
          await page.getByRole('button', { name: 'Continue without a folder' }).click();
          await page.getByLabel('whenever I log in').uncheck();
          for (const name of ['Continue', 'Done']) await page.getByRole('button', { name }).click();
          await page.getByRole('heading', { name: 'lab' }).waitFor();

          const { origin } = new URL(url);
          const ask = (headers: Record<string, string>) => fetch(`${origin}/ask/status`, { method: 'POST', headers });
          safety.is((await ask({})).status, 401);
          safety.is((await ask({ origin: 'http://evil.example' })).status, 403);
          const stranger = await page.context().browser()!.newPage();
          await stranger.goto(origin);
          await stranger.getByText('This address is not complete').waitFor();
        },
        phone,
      );
    } finally {
      await dora.mt('daemon', 'stop'); // the page started it in the background
    }
  }),
);

testOrSkip(
  test,
  "a download is refused if the directory for downloads is another group's folder",
  reason,
  inLab(['ann', 'bob'], async ({ ann, bob }, world) => {
    await bob.ok('upload_file', bob.file('salaries.csv', 100).path, 'lab');
    const downloads = join(world.dir, 'home', 'Downloads');
    mkdirSync(downloads, { recursive: true });
    await ann.ok('create_group', 'sales');
    await ann.ok('sync', 'sales', downloads);

    await visit(world, ann, async ({ page }) => {
      await page.getByRole('link', { name: 'lab' }).first().click();
      await downloadEntry(page, 'salaries.csv');
      await page.getByText(/would write into a folder of sales/).waitFor();
      safety.equal(readdirSync(downloads), ['.mt-kept']);
    });
  }),
);

test.run();
