// Passwords and the second factor on both pages, in a real browser, with axe and oathtool. With SHOTS=directory it
// saves screenshots, at 1,280 and 390 px.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { formatAddress } from '../../../codec/ids.ts';
import { orNull } from '../../../codec/or-null.ts';
import { findBrowser, openBrowser } from '../../cli/page/browser.ts';
import { isAccessible } from '../../cli/page/visit.ts';
import { Folder } from '../../harness/folders.ts';
import { Gateway, whyNo } from '../../harness/gateway.ts';
import { copyCode, finishSetUp, openTab } from '../../harness/journey.ts';
import { Phone } from '../../harness/phone.ts';
import { BINS } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';
import { withComputers } from '../../harness/server.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import type { World } from '../../harness/world.ts';

const test = suite('signing in on the pages');
const PASSWORD = 'a long password';
const { SHOTS } = process.env;

class Tab {
  readonly page: Page;
  readonly complaints: string[] = [];

  constructor(page: Page) {
    this.page = page;
    page.on('pageerror', (error) => this.complaints.push(String(error)));
  }

  static async at(browser: Browser, url: string): Promise<Tab> {
    const tab = new Tab(await openTab(browser, 'linux'));
    await tab.page.goto(url);
    return tab;
  }

  click(name: string): Promise<void> {
    return this.page.getByRole('button', { name, exact: true }).last().click();
  }

  follow(name: string): Promise<void> {
    return this.page.getByRole('link', { name, exact: true }).click();
  }

  see(text: string): Promise<void> {
    return this.page.getByText(text).last().waitFor();
  }

  /** Fills the fields with these labels, and presses Enter in the last. */
  async submit(fields: Record<string, string>): Promise<void> {
    for (const [label, text] of Object.entries(fields)) await this.page.getByLabel(label, { exact: true }).fill(text);
    // A form ignores Enter until its last request has ended, which may be after it shows the error.
    await this.page.locator('form:focus-within [type=submit]:disabled').waitFor({ state: 'detached' });
    await this.page.keyboard.press('Enter');
  }

  /** The view is accessible, and fits a phone. */
  async inspect(view: string): Promise<void> {
    for (const width of [390, 1_280]) {
      await this.page.setViewportSize({ width, height: 800 });
      if (SHOTS) await this.page.screenshot({ path: join(SHOTS, `sign-in-${view}-${width}.png`) });
      const overflows =
        '[document.documentElement, ...document.querySelectorAll("dialog")].some((one) => one.scrollWidth > one.clientWidth)';
      assert.not.ok(await this.page.evaluate(overflows), `${view} fits ${width} px`);
    }
    await isAccessible(this.page);
  }

  /** Takes the key that the set-up shows, as an app does. */
  async pair(): Promise<Phone> {
    const uri = new URL((await this.page.getByRole('link', { name: 'Open the app' }).getAttribute('href'))!);
    const secret = uri.searchParams.get('secret')!;
    assert.is((await this.page.locator('dialog code').textContent())!.replaceAll(' ', ''), secret);
    return new Phone(secret);
  }

  async entryName(): Promise<string> {
    return new URL((await this.page.getByRole('link', { name: 'Open the app' }).getAttribute('href'))!).pathname;
  }

  storesSetUp(): Promise<boolean> {
    return this.page.evaluate('"mini-torrent app set-up" in sessionStorage');
  }

  async hasLastingCookie(): Promise<boolean> {
    return (await this.page.context().cookies()).some(({ expires }) => expires > 0);
  }

  async saveRecoveryCodes(): Promise<string[]> {
    const [download] = await Promise.all([this.page.waitForEvent('download'), this.follow('Download')]);
    const codes = await this.page.getByRole('list', { name: 'Recovery codes' }).getByRole('listitem').allInnerTexts();
    assert.is(codes.length, 10);
    assert.match(readFileSync(await download.path(), 'utf8'), codes.join('\n'));
    await this.click('I have saved them');
    return codes;
  }

  async isLoggedOutAtGateway(): Promise<boolean> {
    return (
      (await this.page.evaluate(
        'fetch("/api/session").then((answer) => answer.json()).then(({ result }) => result.user_id)',
      )) === null
    );
  }
}

async function operate<T>(world: World, ...words: string[]): Promise<T> {
  const program = world.spawn('operator', BINS.trackerd, [...words, '--tracker-info', world.trackerInfo, '--json']);
  assert.is((await program.exit()).code, 0, program.stderr);
  return JSON.parse(program.stdout);
}

/** Ann turns the app on, logs in with each kind of code, replaces the app and turns it off. */
async function useAnApp(desk: Tab, phone: Tab): Promise<void> {
  const ann = { 'User name': 'ann', Password: 'pw-ann' };
  await desk.see('Forgot your password? Ask whoever runs');
  await desk.inspect('login');
  await desk.page.getByLabel('Stay logged in').check();
  await desk.submit(ann);
  await desk.follow('Account');
  await desk.click('Set up an app');
  const app = await desk.pair();
  const entry = await desk.entryName();
  assert.ok(await desk.hasLastingCookie());
  await desk.inspect('set-up');
  await desk.page.reload();
  await desk.submit({ 'Code that the app shows': app.wrongCode(), Password: 'pw-ann' });
  await desk.see('clock');
  await desk.see("The server's time is");
  await desk.submit({ 'Code that the app shows': (await app.code()).replace(/^.../, '$& ') });
  await desk.see('Save your recovery codes');
  await desk.inspect('recovery-codes');
  await desk.page.reload();
  const recoveryCodes = await desk.saveRecoveryCodes();
  safety.not.ok(await desk.storesSetUp());
  await desk.see('You have 10 recovery codes left');
  await desk.inspect('account');

  await phone.submit(ann);
  await phone.see('the code of your authenticator app');
  await phone.inspect('code');
  await phone.submit({ Code: app.wrongCode() });
  await phone.see('clock');
  await phone.see("The server's time is");
  safety.ok(await phone.isLoggedOutAtGateway());
  await phone.submit({ Code: await app.code() });
  await phone.follow('Account');
  safety.not.ok(await phone.hasLastingCookie());
  await phone.click('Log out');
  await phone.submit(ann);
  await phone.submit({ Code: ` ${recoveryCodes[0]!.toUpperCase()}\n` });
  await phone.follow('Account');
  await phone.see('You have 9 recovery codes left');

  await phone.click('Replace the app');
  const next = await phone.pair();
  assert.is.not(await phone.entryName(), entry);
  await phone.inspect('replace');
  await phone.submit({
    'Code that the new app shows': await next.code(),
    'Code of the old app, or a recovery code': recoveryCodes[1]!,
    Password: 'pw-ann',
  });
  await phone.saveRecoveryCodes();

  // That has logged the other browser out.
  await desk.see('Forgot your password?');
  await phone.click('New login code');
  const address = await phone.page.getByRole('textbox', { name: 'Login code' }).inputValue();
  await phone.inspect('login-code');
  await desk.page.goto(address);
  await desk.see('Log in as ann');
  await desk.inspect('by-login-code');
  await desk.submit({ Password: 'pw-ann' });
  await desk.follow('Account');
  await desk.click('Turn off');
  await desk.inspect('turn-off');
  await desk.submit({ 'Code of the app, or a recovery code': await next.code(), Password: 'pw-ann' });
  await desk.see('Off. With an authenticator app');
  await desk.click('Log out');
  await desk.see('Forgot your password?');
  await desk.page.goto(address);
  await desk.see('This login code has expired or was used');
}

/** Daniela joins, declines the app twice, and gets back in with the operator's login code. */
async function joinAndLogOut(daniela: Tab, operator: Tab, invitation: string): Promise<void> {
  await daniela.page.context().clearCookies();
  await daniela.see('Forgot your password?');
  await daniela.page.goto(invitation);
  await daniela.see('invites you');
  await daniela.inspect('join');
  await daniela.submit({ 'Full name': 'Daniela Novák', 'User name': 'daniela', Password: 'daniela2027' });
  await daniela.see('made from your user name');
  await daniela.submit({ Password: PASSWORD });
  await daniela.pair();
  await daniela.inspect('join-set-up');
  await daniela.click('Close');
  await daniela.follow('Account');
  await daniela.click('Log out');
  await daniela.see('You have no authenticator app yet');
  await daniela.inspect('log-out');
  assert.ok(await daniela.storesSetUp());
  await daniela.click('Log out anyway');
  await daniela.see('Forgot your password?');
  safety.not.ok(await daniela.storesSetUp());

  await operator.page.goto(new URL('/#/server/people/daniela', invitation).href);
  await operator.see('Daniela Novák');
  await operator.click('New login code');
  await operator.click('Make login code');
  await daniela.page.goto(await operator.page.getByRole('textbox', { name: 'Login code' }).inputValue());
  await operator.inspect('operator-login-code');
  await daniela.see('Log in as daniela');
  await daniela.submit({ Password: PASSWORD });
  await daniela.pair();
}

/** Daniela learns before the set-up that her app would not count, and follows the advice. */
async function becomeOperator(daniela: Tab, world: World): Promise<void> {
  await daniela.click('Close');
  const { url } = await operate<{ url: string }>(world, 'users', 'operator', 'daniela');
  await daniela.click('Set up now');
  await daniela.see('will not count for your operator’s role');
  await daniela.inspect('operator-warning');
  await daniela.click('Go back');
  await daniela.page.goto(url);
  await daniela.click('Log in again with this code');
  await daniela.submit({ Password: PASSWORD });
  await daniela.submit({ 'Code that the app shows': await (await daniela.pair()).code() });
  await daniela.saveRecoveryCodes();
}

testOrSkip(
  test,
  'users log in on the pages with an authenticator app, where one is required, and with a generated password',
  findBrowser() === null ? 'there is no browser here (install chromium)' : whyNo('oathtool'),
  withComputers(async (add, world) => {
    await world.startTrackers();
    const [{ ann }, gateway] = await Promise.all([world.people('ann'), Gateway.of(world)]);
    await ann.ok('create_group', 'lab', '--team');
    const anns = new Folder(ann, 'lab');
    anns.write({ plan: 'one' });
    await anns.sync();
    await using browser = await openBrowser(findBrowser()!);
    const [tab, other] = await Promise.all([Tab.at(browser, gateway.url), Tab.at(browser, gateway.url)]);
    await useAnApp(tab, other);

    // Bob needs no command from his invitation to a synced folder.
    await operate(world, 'limits', '--second-factor', 'required');
    const { url } = await ann.ok<{ url: string }>('invite', 'lab', '--uses', '3');
    await tab.page.goto(url);
    await tab.see('invites you');
    await tab.submit({ 'User name': 'bob', Password: 'password1' });
    await tab.see('too common');
    await tab.submit({ Password: PASSWORD });
    await tab.see('You need this app to log in');
    await tab.click('Close');
    await tab.see('This server requires a second factor.');
    await tab.inspect('reminder');
    await copyCode(tab.page);
    await tab.see('The code works once');
    const laptop = add('laptop');
    laptop.env.MT_PEERD_ADDRESS = formatAddress(world.daemon('of-laptop').address);
    laptop.env.NODE_EXTRA_CA_CERTS = gateway.pemFile;
    await tab.page.goto((await laptop.ok<{ url: string }>('web', '--desktop', '--no-open')).url);
    await tab.page.getByLabel('Invitation code').press('ControlOrMeta+V');
    await tab.click('Continue');
    await tab.see('This code logs in bob');
    await tab.inspect('first-run');
    await tab.submit({ Password: PASSWORD });
    const folder = await finishSetUp(tab.page);
    await until('the file arrives', () => orNull(() => readFileSync(join(folder, 'plan'), 'utf8')) === 'one');

    // The reminder goes when the app is on, and its dialog stays.
    await tab.click('Set up now');
    const app = await tab.pair();
    await tab.submit({ 'Code that the app shows': await app.code(), Password: PASSWORD });
    await tab.page.locator('.reminder').waitFor({ state: 'detached' });
    await tab.saveRecoveryCodes();
    await tab.follow('This computer');
    await tab.page.getByRole('button', { name: 'New login code' }).scrollIntoViewIfNeeded();
    await tab.inspect('this-computer');

    // After a reset, the laptop is no longer known, and the drawn password must go.
    const { password: drawn } = await operate<{ password: string }>(world, 'users', 'reset_password', 'bob');
    await tab.see('Forgot your password?');
    await tab.submit({ Name: 'bob', Password: drawn });
    await tab.see('the code of your authenticator app');
    await tab.inspect('local-code');
    await tab.submit({ Code: await app.code() });
    await tab.see('Choose your own password');
    await tab.inspect('own-password');
    await tab.submit({ 'New password': drawn });
    await tab.see('the password that you were given');
    await tab.submit({ 'New password': '87654321' });
    await tab.see('too common');
    await tab.submit({ 'New password': 'one of his own' });
    await tab.see('Logged in as bob');
    await laptop.fails('BAD_CREDENTIALS', 'login', 'bob', drawn);

    // Cat has an account and no app. Her login code takes the place of the app's code, and the invitation still counts.
    const cat = await operate<{ password: string; login_code: string }>(world, 'users', 'add', 'cat');
    await tab.page.context().clearCookies();
    await tab.page.goto(url);
    await tab.see('invites you');
    await tab.submit({ 'User name': 'cat', Password: cat.password });
    await tab.see('your account has no authenticator app');
    await tab.inspect('no-app');
    await tab.submit({ 'Login code': cat.login_code });
    await tab.see('Choose your own password');
    await tab.page.reload();
    await tab.submit({ 'The given password': cat.password, 'New password': 'one of her own' });
    await tab.see('You need this app to log in');
    await tab.click('Close');
    await tab.page.getByRole('heading', { name: 'lab' }).waitFor();
    await tab.see('plan');

    // Her login code was the cluster key's, so her app counts for the role.
    await operate(world, 'users', 'operator', 'cat');
    await tab.click('Set up now');
    await tab.submit({ 'Code that the app shows': await (await tab.pair()).code(), Password: 'one of her own' });
    await tab.saveRecoveryCodes();
    await tab.page.reload();
    await joinAndLogOut(other, tab, url);
    await becomeOperator(other, world);
    assert.equal([...tab.complaints, ...other.complaints], []);
  }),
);

test.run();
