// Single sign-on in a real browser, with a real provider: a newcomer, a member who links his account, and a lapse.
// With SHOTS=directory it saves screenshots.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page, Route } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { formatAddress } from '../../../codec/ids.ts';
import { orNull } from '../../../codec/or-null.ts';
import { findBrowser, openBrowser } from '../../cli/page/browser.ts';
import { inspectWidths } from '../../cli/page/inspect.ts';
import { Folder, settle } from '../../harness/folders.ts';
import { basic, Gateway, linkTo, whyNo } from '../../harness/gateway.ts';
import { finishSetUp, openTab } from '../../harness/journey.ts';
import { Phone } from '../../harness/phone.ts';
import { forSafety, safety } from '../../harness/safety.ts';
import { type Computer, withComputers } from '../../harness/server.ts';
import { TestProvider } from '../../harness/sign-on-provider.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import type { Daemon, World } from '../../harness/world.ts';

const test = suite('single sign-on on the page');
const SIGN_ON = 'Sign on with Acme ID';

interface Firm {
  readonly world: World;
  readonly gateway: Gateway;
  readonly provider: TestProvider;
  readonly browser: Browser;
  /** The owner of lab, and an operator. */
  readonly ann: Daemon;
  /** The laptop of a member who has a password at first. */
  readonly bob: Daemon;
  readonly trackerd: (...words: string[]) => Promise<Record<string, string>>;
}

const click = (page: Page, name: string | RegExp) => page.getByRole('button', { name, exact: true }).last().click();
const see = (page: Page, text: string | RegExp) => page.getByText(text).last().waitFor();

testOrSkip(
  test,
  'a newcomer signs on and syncs, a member links his account, and a lapse stops him until he signs on again',
  findBrowser() === null ? 'there is no browser here (install chromium)' : whyNo('oathtool'),
  withComputers(async (add, world) => {
    await world.startTrackers();
    const [{ ann, bob }, gateway] = await Promise.all([world.people('ann', 'bob'), Gateway.of(world)]);
    await ann.ok('create_group', 'lab', '--team');
    await bob.ok('join', (await ann.ok<{ code: string }>('invite', 'lab')).code);
    const anns = new Folder(ann, 'lab');
    anns.write({ plan: 'one' });
    await settle(await anns.sync());

    const provider = await TestProvider.start({ redirect: `${gateway.url}/sso` });
    const trackerd = async (...words: string[]) => {
      const run = await ann.typing(
        provider.secret,
        'trackerd',
        ...words,
        '--json',
        '--tracker-info',
        world.trackerInfo,
      );
      assert.is(run.code, 0, run.stdout + run.stderr);
      return JSON.parse(run.stdout);
    };
    try {
      await trackerd('limits', '--registration', 'invited');
      await trackerd(...provider.setArguments, '--label', 'Acme ID');
      await using browser = await openBrowser(findBrowser()!);
      const firm = { world, gateway, provider, browser, ann, bob, trackerd };

      await joinAsNewcomer(firm, add('laptop'));
      await refuseOtherBrowser(firm);
      await joinAsGuest(firm);
      const access = await makeAccess(firm);
      const page = await linkAccount(firm, access);
      const phone = await confirmByFreshSession(firm, page);
      await lapseAndReturn(firm, page, access, phone);
      for (const secret of [provider.secret, ...provider.issued]) safety.not.ok(world.logs().includes(secret));
    } finally {
      provider.stop();
    }
  }),
);

async function openPage({ browser }: Firm, url: string): Promise<Page> {
  const page = await openTab(browser, 'linux');
  page.setDefaultTimeout(30_000);
  await page.goto(url);
  return page;
}

/** Presses a button that leads to the provider, and answers the provider's pages until it redirects back. */
async function signOn({ provider }: Firm, page: Page, button: string, login: string): Promise<void> {
  const isThere = () => page.url().startsWith(provider.issuer);
  await click(page, button);
  await page.waitForURL(isThere);
  while (isThere()) {
    if (await page.locator('[name=login]').count()) {
      await page.locator('[name=login]').fill(login);
      await page.locator('[name=password]').fill('any');
    }
    await Promise.all([page.waitForEvent('load'), page.locator('[type=submit]').click()]);
  }
}

async function enterPassword(page: Page, name: string, password: string, action: string): Promise<void> {
  await page.getByLabel('User name').fill(name);
  await page.getByLabel('Password', { exact: true }).fill(password);
  await click(page, action);
}

/** From an invitation's address to a synced folder, without a password or a terminal. */
async function joinAsNewcomer(firm: Firm, laptop: Computer): Promise<void> {
  const { world, gateway, provider, ann } = firm;
  provider.claims.set('sub-1', { name: 'Carol Danvers', preferred_username: 'carol', email: 'carol@firm.test' });
  const page = await openPage(firm, (await ann.ok<{ url: string }>('invite', 'lab')).url);
  await see(page, SIGN_ON);
  await inspectWidths(page, 'invitation');
  await click(page, SIGN_ON);
  await page.locator('[name=login]').waitFor();
  await page.goBack();
  await see(page, 'ann invites you to lab');

  await signOn(firm, page, 'Sync to this computer', 'sub-1');
  await see(page, 'Are you new here?');
  safety.is(page.url(), `${gateway.url}/#/`);
  await inspectWidths(page, 'new-or-existing');
  // A reload keeps the sign-on and its invitation.
  await page.reload();
  await see(page, 'carol@firm.test');
  await click(page, 'I am new here');
  assert.is(await page.getByLabel('User name').inputValue(), 'carol');
  await page.getByLabel('User name').fill('bob');
  await click(page, 'Continue');
  await forSafety(page.locator('.notice-error').waitFor());
  await inspectWidths(page, 'name-taken');
  await page.getByLabel('User name').fill('carol');
  await click(page, 'Continue');
  await see(page, 'The code is copied');
  await see(page, 'Carol Danvers');
  await inspectWidths(page, 'sync');

  laptop.env.MT_PEERD_ADDRESS = formatAddress(world.daemon('of-laptop').address);
  laptop.env.NODE_EXTRA_CA_CERTS = gateway.pemFile;
  await page.goto((await laptop.ok<{ url: string }>('web', '--desktop', '--no-open')).url);
  await page.getByLabel('Invitation code').press('ControlOrMeta+V');
  await click(page, 'Continue');
  await click(page, 'Log in');
  const folder = await finishSetUp(page);
  await until('the file arrives', () => orNull(() => readFileSync(join(folder, 'plan'), 'utf8')) === 'one');
  await page.getByRole('link', { name: 'This computer' }).click();
  await click(page, 'Set up an app');
  await page.getByRole('link', { name: 'Open the server’s page' }).last().waitFor();
  assert.is(await page.getByRole('button', { name: 'Change password' }).count(), 0);
  await inspectWidths(page, 'program');
  await laptop.die();

  // A login code's address logs another browser in.
  await page.goto(`${gateway.url}/#/account`);
  await click(page, 'New login code');
  const other = await openPage(firm, await page.getByRole('textbox', { name: 'Login code' }).inputValue());
  await see(other, 'Log in as carol');
  await inspectWidths(other, 'code-alone');
  await click(other, 'Log in');
  await see(other, 'plan');
  await Promise.all([page.context().close(), other.context().close()]);
}

/** A code and its `state` work only in the browser that began the sign-on, and so does the proof. */
async function refuseOtherBrowser(firm: Firm): Promise<void> {
  const { gateway, provider } = firm;
  const begin = async () => {
    const visitor = gateway.visitor();
    const reply = await visitor.post('/api/sso/begin', { fresh: false });
    visitor.cookie = reply.headers['set-cookie']![0]!.split(';')[0];
    return { visitor, url: JSON.parse(reply.text).result.url as string };
  };
  const carol = await begin();
  const other = await begin();
  const redirect = await provider.signOn(carol.url, 'sub-1');

  const page = await openPage(firm, redirect.href);
  await forSafety(see(page, 'was begun in another browser'));
  await click(page, SIGN_ON);
  await page.locator('[name=login]').waitFor();
  await page.goto(redirect.href);
  await forSafety(page.locator('.notice-error').waitFor());
  await inspectWidths(page, 'other-browser');
  safety.is(await page.evaluate('fetch("/api/session").then((r) => r.json()).then((r) => r.result.user_id)'), null);

  const { proof } = JSON.parse(
    (await carol.visitor.post('/api/sso/redeem', { query: redirect.search.slice(1) })).text,
  ).result;
  const logIn = async ({ visitor }: typeof carol) => JSON.parse((await visitor.post('/api/sso/login', { proof })).text);
  safety.is((await logIn(other)).result, undefined);
  assert.is((await logIn(carol)).result.user_id, 'carol');
  safety.is((await logIn(carol)).result, undefined);

  // Without an invitation, a stranger gets no account.
  await signOn(firm, page, SIGN_ON, 'sub-3');
  await click(page, 'I am new here');
  await see(page, 'A new account needs an invitation');
  await inspectWidths(page, 'no-invitation');
  await page.context().close();
}

/** A guest's invitation still creates an account with a password, which is never asked to sign on. */
async function joinAsGuest(firm: Firm): Promise<void> {
  const page = await openPage(firm, (await firm.ann.ok<{ url: string }>('invite', 'lab', '--guest')).url);
  await see(page, 'Choose a user name and a password');
  await see(page, SIGN_ON);
  await enterPassword(page, 'gus', 'a long password', 'Join');
  await see(page, 'plan');
  await page.getByRole('link', { name: 'Account' }).click();
  await see(page, 'Change password');
  assert.is(await page.getByRole('button', { name: 'Link my account' }).count(), 0);
  await page.context().close();
}

/** Gives bob a link and an app password. @returns a function that reports what of his works. */
async function makeAccess({ gateway, bob }: Firm) {
  const link = await linkTo({ member: bob, group: 'lab' }, 'plan');
  const { password } = await bob.ok<{ password: string }>('app_password', 'lab');
  const visitor = gateway.visitor();
  return async () => ({
    link: await visitor.status(link.page),
    app: await visitor.status('/dav/lab/plan', { headers: basic('bob', password) }),
    laptop: (await bob.mt('list_members', 'lab')).code === 0,
  });
}
type Access = Awaited<ReturnType<typeof makeAccess>>;
const WORKING = { link: 200, app: 200, laptop: true };

async function linkAccount(firm: Firm, access: Access): Promise<Page> {
  const { gateway } = firm;
  const page = await openPage(firm, `${gateway.url}/#/account`);
  await see(page, SIGN_ON);
  await inspectWidths(page, 'login');

  // No password is asked before the provider is known, and a failed request for it is repeated.
  const held = Promise.withResolvers<Route>();
  await page.route('**/server-name', held.resolve, { times: 1 });
  await page.reload();
  await page.getByRole('link', { name: 'Help' }).waitFor();
  assert.is(await page.getByLabel('User name').count(), 0);
  await (await held.promise).abort();
  await see(page, SIGN_ON);
  await click(page, 'Log in with a password');
  await enterPassword(page, 'bob', 'pw-bob', 'Log in');
  await see(page, 'to link your account');
  await inspectWidths(page, 'unlinked');

  // Halfway is 30 days away, so the flag is set in the response.
  await page.route('**/sso_status', async (route) => {
    const response = await route.fetch();
    await route.fulfill({ response, body: (await response.text()).replace('"is_due":false', '"is_due":true') });
  });
  await page.goto(`${gateway.url}/#/home`);
  await page.reload();
  await see(page, 'to link your account');
  await inspectWidths(page, 'reminder');
  await page.unrouteAll();

  // Colleagues use this browser at the provider: one who has an account here, and one who has none.
  await signOn(firm, page, 'Link my account', 'sub-1');
  await forSafety(see(page, 'That sign-on belongs to the account carol, not to bob'));
  await inspectWidths(page, 'other-account');
  await signOn(firm, page, 'Sign on as somebody else', 'olga');
  await forSafety(see(page, 'olga@firm.test'));
  await click(page, 'Cancel');
  await page.getByRole('link', { name: 'Account' }).click();
  await signOn(firm, page, 'Link my account', 'sub-2');
  await forSafety(see(page, 'sub-2@firm.test'));
  await enterPassword(page, 'bob', 'wrong', 'Link');
  await forSafety(see(page, 'password is wrong'));
  await inspectWidths(page, 'link');
  await enterPassword(page, 'bob', 'pw-bob', 'Link');
  await page.getByRole('link', { name: 'Account' }).click();
  await see(page, 'Your account is linked to sub-2@firm.test, and has no password here');
  assert.is(await page.getByRole('button', { name: 'Change password' }).count(), 0);
  await inspectWidths(page, 'linked');
  assert.equal(await access(), WORKING);
  safety.is(await gateway.visitor().status('/dav/lab/plan', { headers: basic('bob', 'pw-bob') }), 401);
  return page;
}

/** A purge and the app's set-up need a sign-on with a recent `auth_time`, which an ordinary one does not ask for. */
async function confirmByFreshSession(firm: Firm, page: Page): Promise<Phone> {
  const { gateway, bob } = firm;
  await signOn(firm, page, 'Sign on again', 'sub-2');
  await see(page, 'You have signed on again');
  const folder = new Folder(bob, 'own');
  await bob.ok('create_group', 'own', '--team');
  folder.write({ offer: 'secret' });
  await settle(await folder.sync());
  await bob.ok('remove_file', 'own', 'offer');
  const purge = `fetch('/api/ask/purge', { method: 'POST', body: '{"group_id":"own","path":"offer"}' })`;
  safety.is(await page.evaluate(`${purge}.then((r) => r.json()).then((r) => r.error?.cause)`), 'sign_on_again');

  await page.goto(`${gateway.url}/#/group/own/trash`);
  await click(page, 'Delete for good: offer');
  await see(page, 'To confirm that it is you');
  await inspectWidths(page, 'not-fresh');
  await signOn(firm, page, 'Sign on again', 'sub-2');
  await click(page, 'Delete for good: offer');
  await click(page, 'Delete for good');
  await see(page, 'Deleted offer for good');

  await page.goto(`${gateway.url}/#/account`);
  return await setUpApp(page, null);
}

async function setUpApp(page: Page, password: string | null): Promise<Phone> {
  await click(page, 'Set up an app');
  const phone = new Phone((await page.locator('.pairing code').innerText()).replaceAll(' ', ''));
  await page.getByLabel('Code that the app shows').fill(await phone.code());
  if (password !== null) await page.getByLabel('Password', { exact: true }).fill(password);
  await click(page, 'Turn on');
  await click(page, 'I have saved them');
  return phone;
}

async function lapseAndReturn(firm: Firm, page: Page, access: Access, phone: Phone): Promise<void> {
  const { gateway, provider, bob, trackerd } = firm;
  // Setting up an app has kept the laptop logged in.
  const { password } = await bob.ok<{ password: string }>('app_password', 'lab');
  const readAsApp = () => gateway.visitor().status('/dav/lab/plan', { headers: basic('bob', password) });
  assert.is(await readAsApp(), 200);
  provider.disabled.add('sub-2');
  await trackerd('sso', 'check', 'bob');
  await forSafety(see(page, SIGN_ON));
  await see(page, /lapsed/);
  await inspectWidths(page, 'lapsed');
  safety.equal(await access(), { link: 404, app: 401, laptop: false });
  safety.is(await readAsApp(), 401);
  assert.match((await bob.mt('doctor', '--json')).stdout, `has lapsed. Sign on with Acme ID at ${gateway.url}`);

  const { login_code } = await trackerd('users', 'operator', 'ann');
  const operator = await openPage(firm, gateway.url);
  await click(operator, 'I have an invitation or login code');
  await operator.getByLabel('Invitation code or login code').fill(login_code!);
  await click(operator, 'Continue');
  await see(operator, 'Log in as ann');
  await enterPassword(operator, 'ann', 'pw-ann', 'Log in');
  await operator.getByRole('link', { name: 'Account' }).click();
  await setUpApp(operator, 'pw-ann');
  await operator.goto(`${gateway.url}/#/server/people`);
  await see(operator, 'sub-2@firm.test: refused by the provider');
  await inspectWidths(operator, 'console');
  await operator.getByRole('link', { name: 'bob' }).click();
  await see(operator, /Lapsed since/);
  await inspectWidths(operator, 'console-person');
  await operator.context().close();

  // The invitation waits across the redirect, and the account that exists accepts it.
  provider.disabled.clear();
  await firm.ann.ok('create_group', 'club');
  await page.goto((await firm.ann.ok<{ url: string }>('invite', 'club')).url);
  await see(page, 'ann invites you to club');
  await signOn(firm, page, SIGN_ON, 'sub-2');
  await page.getByLabel('Code', { exact: true }).waitFor();
  await inspectWidths(page, 'own-app');
  safety.is((await access()).link, 404);
  await page.getByLabel('Code', { exact: true }).fill(await phone.code());
  await click(page, 'Continue');
  const dialog = page.getByRole('dialog', { name: 'Your computers log in again' });
  await dialog.getByRole('button', { name: /^Retire/ }).waitFor();
  await inspectWidths(page, 'returning');
  assert.match(JSON.stringify(await firm.ann.ok('list_members', 'club')), 'bob');
  assert.equal({ link: (await access()).link, app: await readAsApp() }, { link: 200, app: 200 });
  await dialog.getByRole('button', { name: /^Retire/ }).click();
  await click(page, 'Retire');
  await see(page, /^Retired /);
  await bob.fails('NOT_LOGGED_IN', 'list_members', 'lab');
}

test.run();
