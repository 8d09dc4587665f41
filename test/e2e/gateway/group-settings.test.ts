// Managing a group without a terminal: ignore rules, locks, extending a link and deleting for good, on both pages.
// With SHOTS=directory it saves screenshots.
import type { Page } from 'playwright-core';
import * as assert from 'uvu/assert';
import { DAY_MS } from '../../../codec/time.ts';
import { findBrowser } from '../../cli/page/browser.ts';
import { inspectWidths } from '../../cli/page/inspect.ts';
import { visit } from '../../cli/page/visit.ts';
import { type Folder, runSideBySide, settle } from '../../harness/folders.ts';
import { basic, Gateway, linkTo } from '../../harness/gateway.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';

async function daysLeft(folder: Folder): Promise<number> {
  const { links } = await folder.ok<{ links: { expires_at: number }[] }>('link');
  return Math.round((links[0]!.expires_at - Date.now()) / DAY_MS);
}

const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true, disabled: false }).press('Enter');
const see = (page: Page, text: string) => page.getByText(text).last().waitFor();

runSideBySide("a group's settings", [
  {
    name: 'at the gateway, only the owner purges, and only with the password',
    async run(scene) {
      const [gateway, [a, b]] = await Promise.all([Gateway.of(scene.world), scene.pair({ pay: 'pay', live: 'live' })]);
      const ann = await gateway.browserOf(scene.ann);
      const bob = await gateway.browserOf(scene.bob);
      const group_id = a.group;
      await a.ok('remove_file', 'pay');
      await settle(a, b);
      await a.ok('change_role', 'bob', 'admin');
      const link = await linkTo(a, '/', '--live');
      const terms = { group_id, path: '', write: true, name: 'app', life_ms: null };
      const app = (await ann.ask<{ password: string }>('create_app_password', terms)).result!;
      const purge = async (password?: string, by = ann, path = 'pay') =>
        (await by.ask('purge', { group_id, path, password })).error?.code;

      safety.is(await purge(), 'INVALID_ARGUMENT');
      for (const password of [app.password, link.secret]) {
        safety.is(await purge(password), 'BAD_CREDENTIALS');
        const sent = { group_id, path: 'pay', password };
        safety.is((await gateway.visitor().post('/api/ask/purge', sent, basic('ann', password))).status, 401);
      }
      safety.is(await purge('pw-bob', bob), 'NOT_OWNER');
      safety.is(await purge('pw-ann', ann, 'live'), 'FILE_EXISTS');
      const guess = () => Promise.all([1, 2, 3].map(() => purge('a-wrong-guess', bob)));
      await until('guesses are checked one at a time', async () => (await guess()).includes('OVERLOADED'));
      await until('guesses have to wait', async () => (await guess()).includes('TOO_MANY_ATTEMPTS'));
      safety.equal(await a.listed('--removed'), ['pay']);

      assert.is(await purge('pw-ann'), undefined);
      await until('the archives are empty', () => a.archived().length + b.archived().length === 0);
      safety.equal(b.content(), { live: 'live' });
      safety.not.match(gateway.program.stderr, /pw-ann|a-wrong-guess/);
    },
  },
  {
    name: "ignore rules, locks and links follow the member's rights",
    async run(scene) {
      const [gateway, [a, b]] = await Promise.all([Gateway.of(scene.world), scene.join()]);
      const ann = await gateway.browserOf(scene.ann);
      const bob = await gateway.browserOf(scene.bob);
      const group_id = a.group;
      const file = { group_id, path: 'plan' };
      await ann.upload(group_id, 'plan', 'plan');
      const rule = { group_id, add: ['*.log'], remove: [], local: false };
      safety.is((await bob.ask('ignore', rule)).error?.code, 'NOT_OWNER');
      safety.is((await ann.ask('ignore', { ...rule, local: true })).error?.code, 'INVALID_ARGUMENT');
      assert.is((await ann.ask('explain_ignore', { group_id, path: a.root })).error?.code, 'INVALID_NAME');

      assert.ok((await ann.ask('lock', { ...file, life_ms: 3_600_000 })).result);
      await b.member.fails('LOCKED', 'remove_file', group_id, 'plan');
      safety.is((await bob.ask('unlock', { ...file, force: true })).error?.code, 'NOT_OWNER');
      assert.equal((await ann.ask('unlock', { ...file, force: false })).result, { ...file, user_id: 'ann' });

      const { id } = await linkTo(a, 'plan');
      safety.is(
        (await bob.ask('extend_link', { group_id, link_id: id, life_ms: 9 * DAY_MS })).error?.code,
        'FORBIDDEN',
      );
      await a.member.fails('USAGE', 'link', group_id, '--extend', id);
      await a.member.fails('USAGE', 'link', group_id, 'plan', '--extend', id, '--days', '30');
      await a.member.fails('INVALID_ARGUMENT', 'link', group_id, '--extend', id, '--days', '367');
      const tooLong = { group_id, link_id: id, life_ms: 367 * DAY_MS };
      safety.is((await ann.ask('extend_link', tooLong)).error?.code, 'INVALID_ARGUMENT');
      await a.ok('link', '--extend', id, '--days', '30');
      assert.is(await daysLeft(a), 30);

      await a.ok('remove_member', 'bob');
      safety.is((await bob.ask('ignore', { ...rule, add: [] })).error?.code, 'NOT_MEMBER');
      assert.ok((await bob.ask('join_group', { group_id })).result);
      safety.is((await bob.list(group_id)).error?.code, 'NOT_MEMBER');
    },
  },
  {
    name: "the owner purges a file's earlier versions in its Versions, on the local page and at the gateway",
    skip: findBrowser() === null ? 'there is no browser here (install chromium)' : null,
    async run(scene) {
      const [gateway, [a, b]] = await Promise.all([Gateway.of(scene.world), scene.pair({ 'config.toml': 'first' })]);
      const save = async (text: string) => {
        a.write({ 'config.toml': text });
        await settle(a, b);
      };
      await save('password = "hunter2"');
      await linkTo(a, 'config.toml');
      await save('no password');
      const openDialog = async (page: Page) => {
        await page.getByText('config.toml', { exact: true }).first().click();
        await press(page, 'Versions');
        await inspectWidths(page, 'versions');
        await press(page, 'Delete earlier versions for good');
      };

      const onBothPages = async ({ page: local, url }: { page: Page; url: string }) => {
        await see(local, 'Your groups');
        await local.goto(`${new URL(url).origin}/#/group/${a.group}`);
        await openDialog(local);
        await see(local, 'This destroys 2 earlier versions');
        await save('still no password');
        await press(local, 'Delete for good');
        await see(local, 'have changed since the preview');
        await see(local, 'This destroys 3 earlier versions');
        await local.getByLabel('Keep').selectOption('2');
        await see(local, 'This destroys 1 earlier version');
        await press(local, 'Delete for good');
        await see(local, 'Deleted 1 earlier version of config.toml for good.');

        const page = await local.context().newPage();
        await local.close();
        await page.goto(`${gateway.url}/#/group/${a.group}`);
        await page.getByLabel('User name').fill('ann');
        await page.getByLabel('Password', { exact: true }).fill('pw-ann');
        await press(page, 'Log in');
        await openDialog(page);
        await see(page, '1 link to those versions');
        await inspectWidths(page, 'purge-versions');
        await page.getByLabel('Your password').fill('mistyped');
        await press(page, 'Delete for good');
        await see(page, 'The password is wrong, so nothing was deleted');
        safety.is((await a.ok<{ versions: unknown[] }>('list_versions', 'config.toml')).versions.length, 3);
        await page.getByLabel('Your password').fill('pw-ann');
        await press(page, 'Delete for good');
        await see(page, 'Deleted 2 earlier versions of config.toml for good.');
      };
      await visit(scene.world, scene.ann, onBothPages, { ignoreHTTPSErrors: true, reducedMotion: 'reduce' });

      await until('the archives are empty', () => a.archived().length + b.archived().length === 0);
      safety.equal(b.content(), { 'config.toml': 'still no password' });
    },
  },
  {
    name: "a group's settings can be changed by keyboard, on the local page and at the gateway",
    skip: findBrowser() === null ? 'there is no browser here (install chromium)' : null,
    async run(scene) {
      const [gateway, [a]] = await Promise.all([Gateway.of(scene.world), scene.join()]);
      a.write({ 'Payroll/May.csv': 'may', 'Payroll/June.csv': 'june', 'copy.csv': 'may', 'offer.txt': 'first' });
      await settle(await a.sync());
      await linkTo(a, 'copy.csv');
      const remove = async (path: string) => {
        await a.ok('remove_file', path);
        await settle(a);
      };
      await remove('offer.txt');
      await remove('Payroll/');

      const onBothPages = async ({ page: local, url }: { page: Page; url: string }) => {
        await see(local, 'Your groups');
        await local.goto(`${new URL(url).origin}/#/group/${a.group}/trash`);
        await press(local, 'Delete for good: offer.txt');
        await see(local, 'This destroys 1 file with 1 version');
        a.write({ 'offer.txt': 'second' });
        await settle(a);
        await press(local, 'Delete for good');
        await see(local, 'named offer.txt again, so nothing was deleted');
        safety.is(a.read('offer.txt'), 'second');
        await local.keyboard.press('Escape');

        await remove('offer.txt');
        await press(local, 'Delete for good: offer.txt');
        await see(local, 'This destroys 1 file with 2 versions');
        a.write({ 'offer.txt': 'third' });
        await settle(a);
        await remove('offer.txt');
        await press(local, 'Delete for good');
        const outcome = await local.getByText(/The Trash has changed|Deleted offer/).textContent();
        safety.match(outcome!, 'nothing was deleted yet');
        await see(local, 'This destroys 1 file with 3 versions');
        await press(local, 'Delete for good');
        await see(local, 'Deleted offer.txt for good.');

        const page = await local.context().newPage();
        await local.close();
        await page.goto(`${gateway.url}/#/group/${a.group}/trash`);
        await page.getByLabel('User name').fill('ann');
        await page.getByLabel('Password', { exact: true }).fill('pw-ann');
        await press(page, 'Log in');
        await see(page, 'Delete for good');
        await inspectWidths(page, 'trash');
        await press(page, 'Delete for good: Payroll');
        await see(page, 'This destroys 2 files with 2 versions');
        await see(page, 'The same content under another name: copy.csv.');
        await page.getByLabel('Your password').fill('mistyped');
        await page.keyboard.press('Enter');
        await see(page, 'The password is wrong, so nothing was deleted');
        await inspectWidths(page, 'purge');
        await page.getByLabel('Your password').fill('pw-ann');
        await page.keyboard.press('Enter');
        await see(page, 'Deleted Payroll for good.');
        await see(page, 'Trash is empty');
        safety.equal(a.content(), { 'copy.csv': 'may' });

        await page.getByRole('link', { name: 'Links' }).press('Enter');
        await press(page, 'Extend the link to copy.csv');
        await page.getByLabel('Days until it ends').fill('60');
        await inspectWidths(page, 'extend');
        await press(page, 'Extend link');
        await see(page, 'The link now lasts until');
        await inspectWidths(page, 'links');
        assert.is(await daysLeft(a), 60);

        await page.getByRole('link', { name: 'Settings' }).press('Enter');
        await page.getByLabel('New rule').fill('*.draft');
        await page.keyboard.press('Enter');
        await see(page, 'For everybody');
        await inspectWidths(page, 'settings');
        assert.match(JSON.stringify(await a.ok('ignore')), '*.draft');
        await press(page, 'Remove the rule *.draft');
        await press(page, 'Share them');
        await see(page, 'Removed *.draft.');
        assert.not.match(JSON.stringify(await a.ok('ignore')), '*.draft');
      };
      await visit(scene.world, scene.ann, onBothPages, { ignoreHTTPSErrors: true, reducedMotion: 'reduce' });
    },
  },
]);
