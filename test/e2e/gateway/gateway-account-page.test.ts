// Somebody who has only a phone: joins by a web address, manages a group, and deals with a lost laptop. In a real
// browser 390 px wide, with axe. With SHOTS=directory it saves screenshots.
import type { Route } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { findBrowser, openBrowser } from '../../cli/page/browser.ts';
import { inspect } from '../../cli/page/inspect.ts';
import { Scene, settle } from '../../harness/folders.ts';
import { Gateway, linkTo } from '../../harness/gateway.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('the account on a phone');
const PHONE = { viewport: { width: 390, height: 780 }, ignoreHTTPSErrors: true, reducedMotion: 'reduce' } as const;

testOrSkip(
  test,
  'with only a phone, a member deals with her lost laptop, and a newcomer joins by invitation',
  findBrowser() === null ? 'there is no browser here (install chromium)' : null,
  inWorld(async (world) => {
    await world.startTrackers();
    const people = await world.people('ann', 'bob');
    const { ann: laptop, bob } = people;
    const [gateway, [a]] = await Promise.all([Gateway.of(world), new Scene(world, 'lab', people).join()]);
    a.write({ 'thesis/draft.txt': 'only here' });
    await settle(await a.sync());
    await linkTo(a, 'thesis', '--live');
    await bob.ok('create_group', 'club');

    await using browser = await openBrowser(findBrowser()!);
    const page = await (await browser.newContext({ ...PHONE, baseURL: gateway.url })).newPage();
    const complaints: string[] = [];
    page.setDefaultTimeout(60_000);
    page.on('console', (message) => message.type() === 'error' && complaints.push(message.text()));
    page.on('pageerror', (error) => complaints.push(String(error)));
    page.on('request', (request) => {
      const told = `${request.url().split('#')[0]} ${JSON.stringify(request.headers())}`;
      if (/mt1\w{40}/.test(told)) complaints.push(told);
    });
    const click = (name: string | RegExp) => page.getByRole('button', { name, exact: true }).last().click();
    const follow = (name: string | RegExp) => page.getByRole('link', { name, exact: true }).click();
    const see = (text: string | RegExp) => page.getByText(text).last().waitFor();
    const enter = async (action: string, name: string, password: string) => {
      await page.getByLabel('User name').fill(name);
      await page.getByLabel('Password', { exact: true }).fill(password);
      await click(action);
    };

    await page.goto('/#/account');
    await enter('Log in', 'ann', 'pw-ann');
    await see('this browser');
    await click('New app password');
    await page.getByLabel('Name', { exact: true }).fill('Camera roll');
    await click('thesis');
    await page.getByLabel('For photos').check();
    await inspect(page, 'app-form');
    await click('Create password');
    assert.is(await page.getByLabel('Address').inputValue(), `${gateway.url}/dav/lab/thesis/`);
    assert.match(await page.getByRole('textbox', { name: 'App password' }).inputValue(), /^mtapp(-\w{4}){8}$/);
    await inspect(page, 'app-made');
    await click('Close');
    await see('reads and adds to lab/thesis · never used');
    await see(`On another phone or browser: ${gateway.url}`);
    await inspect(page, 'view');
    await click('Revoke Camera roll');
    await click('Revoke');
    await see('The app password no longer works');
    safety.not.match(JSON.stringify(await laptop.ok('computers')), 'Camera roll');

    await click(/^Retire /);
    await see('lab: thesis/draft.txt (version 1)');
    await see('App passwords made on it stop working');
    await page.getByLabel('It was stolen').check();
    await see('the invitations that you have made or used');
    await page.getByText('App passwords made on it stop working').waitFor({ state: 'detached' });
    await inspect(page, 'forget');
    await Promise.all([page.waitForResponse('**/forget_stolen_computer'), click('Retire')]);
    await page.getByRole('dialog', { name: 'Suspended links' }).getByText('lab: thesis').waitFor();
    await inspect(page, 'suspended');
    await laptop.fails('NOT_LOGGED_IN', 'list_members', 'lab');
    await click('Close');

    await click('Change password');
    await page.getByLabel('Current password').fill('wrong');
    await page.getByLabel('New password').fill('a new password');
    await click('Change');
    await see('The current password is wrong');
    await inspect(page, 'password');
    await page.getByLabel('Current password').fill('pw-ann');
    const held = Promise.withResolvers<Route>();
    await page.route('**/change_password', held.resolve);
    await click('Change');
    // The answer is held until a poll with the old cookie has found the session ended.
    const route = await held.promise;
    const sender = Object.assign(gateway.visitor(), { cookie: (await route.request().allHeaders()).cookie });
    const reply = await sender.post('/api/ask/change_password', route.request().postDataJSON());
    for (let n = 0; n < 2; n++) await page.waitForRequest('**/session');
    assert.is(await page.getByLabel('User name').count(), 0);
    await route.fulfill({ body: reply.body, headers: { 'set-cookie': reply.headers['set-cookie']![0]! } });
    await see('Your password has been changed');
    await see('Logged in as ann');
    await laptop.fails('BAD_CREDENTIALS', 'login', 'ann', 'pw-ann');

    // An address that is opened while somebody is logged in.
    await page.goto((await bob.ok<{ url: string }>('invite', 'club')).url);
    await see('bob invites you to club');
    await inspect(page, 'invited');
    await click('Join');
    await see('2 members, owned by bob');

    await page.goto('/#/group/lab/people');
    await click('Invite');
    await click('Make invitation');
    const url = await page.getByLabel('Invitation address').inputValue();
    await inspect(page, 'invite');
    await click('Close');
    await click('Manage bob');
    await see('This group has 1 open invitation');
    await inspect(page, 'manage');
    await click('Remove bob');
    await see('Removed bob');
    await bob.ok('join_group', 'lab');
    await see('Asking to join');
    await inspect(page, 'people');
    await click('Accept bob');
    await see('bob is a member now');
    await page.getByRole('link', { name: 'Account' }).click();
    await click('Log out');
    await page.getByLabel('User name').waitFor();

    await page.goto('about:blank');
    await page.goto(url);
    await see('ann invites you to lab');
    const { entries } = await (await page.context().newCDPSession(page)).send('Page.getNavigationHistory');
    safety.not.match(entries.map((entry) => entry.url).join(), 'mt1');
    await inspect(page, 'join');
    await click('Sync to this computer');
    await see('mt server start --packages DIR');
    await inspect(page, 'no-packages');
    await click('Close');
    await enter('Join', 'carol', 'a long password');
    await see('thesis');
    await follow('People');
    await see('(you)');
    assert.is(await page.getByRole('button', { name: /^(Invite|Manage)/ }).count(), 0);
    safety.equal(
      complaints.filter((text) => !/status of 401/.test(text)),
      [],
    );
  }, 1),
);

test.run();
