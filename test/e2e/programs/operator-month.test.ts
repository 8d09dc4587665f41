// An operator's month in a real browser, 390 px wide and with axe. After the set-up she types no command: only
// colleagues do, on their laptops. With SHOTS=directory it also checks 1,280 px and the dark scheme, and saves
// screenshots.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { findBrowser, openBrowser } from '../../cli/page/browser.ts';
import { isAccessible, unfoldNotices, visit } from '../../cli/page/visit.ts';
import { hostIn, whyNo } from '../../harness/gateway.ts';
import { writeFiles } from '../../harness/offsite.ts';
import { Phone } from '../../harness/phone.ts';
import { safety } from '../../harness/safety.ts';
import { type Computer, onLoopback, withComputers } from '../../harness/server.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';

const test = suite('a month at the console');
const PASSWORD = 'a long password of theirs';
const PHONE = { width: 390, height: 780 };
const LAPTOP = { width: 1280, height: 800 };
/** It must stay text in the page and in a spreadsheet. */
const ODD_NAME = '=1+1 <b>a,"b';

/** Somebody at a page. */
class Tab {
  readonly page: Page;

  constructor(page: Page) {
    this.page = page;
    page.setDefaultTimeout(120_000);
  }

  static async open(browser: Browser, url: string, complaints: string[]): Promise<Tab> {
    const context = await browser.newContext({ viewport: PHONE, ignoreHTTPSErrors: true, reducedMotion: 'reduce' });
    const page = await context.newPage();
    page.on('console', (message) => message.type() === 'error' && complaints.push(message.text()));
    page.on('pageerror', (error) => complaints.push(String(error)));
    await unfoldNotices(page);
    await page.goto(url);
    return new Tab(page);
  }

  click(name: string | RegExp): Promise<void> {
    return this.page.getByRole('button', { name, exact: true }).last().click();
  }

  follow(name: string | RegExp): Promise<void> {
    return this.page.getByRole('link', { name, exact: true }).last().click();
  }

  see(text: string | RegExp): Promise<void> {
    return this.page.getByText(text).filter({ visible: true }).last().waitFor();
  }

  field(label: string | RegExp) {
    return this.page.getByLabel(label, { exact: true }).last();
  }

  async enter(action: string, name: string, password: string): Promise<void> {
    await this.field('User name').fill(name);
    await this.field('Password').fill(password);
    await this.click(action);
  }

  async openPerson(name: RegExp): Promise<void> {
    await this.follow('People');
    await this.follow(name);
  }

  async inspect(view: string): Promise<void> {
    const { page } = this;
    const { SHOTS } = process.env;
    for (const size of SHOTS ? [LAPTOP, PHONE] : [PHONE]) {
      await page.setViewportSize(size);
      for (const colorScheme of SHOTS ? (['dark', 'light'] as const) : (['light'] as const)) {
        await page.emulateMedia({ colorScheme });
        if (SHOTS) await page.screenshot({ path: join(SHOTS, `${view}-${size.width}-${colorScheme}.png`) });
        if (size === PHONE) await isAccessible(page);
      }
      assert.is(await page.evaluate('document.documentElement.scrollWidth - innerWidth'), 0, `${view} fits`);
    }
  }
}

interface Firm {
  readonly server: Computer;
  readonly bob: Computer;
  readonly cat: Computer;
  /** The operator, on her phone. */
  readonly ann: Tab;
  readonly open: (url: string) => Promise<Tab>;
  readonly url: string;
}

testOrSkip(
  test,
  'the console handles a new hire, a forgotten password, a theft, a leaver, a failed copy and an export',
  findBrowser() === null ? 'there is no browser here (install chromium)' : whyNo('oathtool', 'restic'),
  withComputers(async (add, world) => {
    const server = add('server');
    const bob = add('bob');
    const cat = add('cat');
    const { options } = onLoopback(server, world);
    const { url } = await server.ok<{ url: string }>('server', 'start', '--registration', 'invited', ...options);
    await world.mt('', ['trackerd', 'users', 'add', 'ann', '--password-stdin'], server.home, server.env, PASSWORD);
    await server.ok('login', 'ann', PASSWORD);
    const granted = JSON.parse((await server.mt('trackerd', 'users', 'operator', 'ann', '--json')).stdout);
    await server.ok('create_group', 'everybody', '--team');
    const { code } = await server.ok<{ code: string }>('invite', 'everybody', '--uses', '2');
    bob.env.MT_PEERD_ADDRESS = `${hostIn(world, 20)}:18000`;
    cat.env.MT_PEERD_ADDRESS = `${hostIn(world, 21)}:18000`;
    await Promise.all([bob.ok('join', code, 'bob', PASSWORD), cat.ok('join', code, 'cat', PASSWORD)]);
    await Promise.all([work(bob, cat), server.ok('offsite', 'start', server.path('bucket'), '--recovery', 'recovery')]);

    await using browser = await openBrowser(findBrowser()!);
    const complaints: string[] = [];
    const open = (address: string) => Tab.open(browser, address, complaints);
    const firm = { server, bob, cat, ann: await open(granted.url), open, url };
    const phone = await firstDay(firm);
    await newHire(firm);
    await breakOffsiteCopy(server);
    await forgottenPassword(firm);
    await stolenLaptop(firm);
    await leaver(firm);
    await failedCopy(firm);
    await audit(firm);
    assert.equal(
      complaints.filter((text) => !/status of 401/.test(text)),
      [],
    );

    const { socket } = await server.ok<{ socket: string }>('status');
    await visit(world, { name: 'server', socket }, async ({ page }) => {
      const desk = new Tab(page);
      await desk.follow('Show');
      await desk.see('Last complete copy');
      await desk.openPerson(/^Dora/);
      await desk.click('Suspend');
      await desk.see('1 login on a computer or browser ends.');
      await desk.click('Suspend');
      // No code was typed on this computer, and giving access needs one.
      await desk.click('Resume');
      await desk.see('can log in again with their current password');
      await desk.click('Resume');
      const code = desk.field('Code of the app, or a recovery code');
      await code.fill(phone.wrongCode());
      await desk.click('Resume');
      await page.locator('.refusal').waitFor();
      await desk.inspect('20-code');
      await code.fill(await phone.code());
      await desk.click('Resume');
      await desk.see('Dora Novak can log in again.');
    });
  }),
);

/** bob owns Projects with cat, and Private alone. cat owns Accounting. Each has a link. */
async function work(bob: Computer, cat: Computer): Promise<void> {
  await bob.ok('display_name', 'Bob Meier');
  await cat.ok('display_name', ODD_NAME);
  for (const [owner, id, name] of [
    [bob, 'projects', 'Projects'],
    [bob, 'private', 'Private'],
    [cat, 'accounting', 'Accounting'],
  ] as const) {
    await owner.ok('create_group', id, '--team');
    await owner.ok('display_name', name, '--group', id);
    if (id === 'private') continue;
    writeFiles(owner.path(name), { 'confidential.txt': name });
    await owner.ok('sync', id, name);
    await owner.ok('wait', id);
    await owner.ok('link', id, 'confidential.txt');
  }
  await bob.ok('add_member', 'projects', 'cat');
  await cat.ok('app_password', 'accounting');
}

async function firstDay({ ann }: Firm): Promise<Phone> {
  await ann.see('Log in as ann');
  await ann.enter('Log in', 'ann', PASSWORD);
  await ann.follow(/^Server/);
  await ann.see('you need an authenticator app');
  safety.is(await ann.page.getByRole('link', { name: 'People' }).count(), 0);
  await ann.inspect('01-no-app');
  await ann.click('Set up an app');
  const phone = new Phone((await ann.page.locator('.pairing code').textContent())!.replaceAll(' ', ''));
  await ann.field('Code that the app shows').fill(await phone.code());
  await ann.field('Password').fill(PASSWORD);
  await ann.click('Turn on');
  await ann.click('I have saved them');
  await ann.click('Name the server');
  await ann.field('Name').fill('Müller & Söhne');
  await ann.click('Save');
  await ann.see('Müller & Söhne');
  await ann.inspect('02-health');
  await ann.follow('Groups');
  await ann.see('All files stored');
  await ann.inspect('03-groups');
  await ann.follow('Links');
  await ann.see('A link in Accounting');
  safety.not.match(await ann.page.content(), 'confidential');
  await ann.inspect('04-links');
  return phone;
}

async function newHire({ ann, open }: Firm): Promise<void> {
  await ann.follow('People');
  await ann.see(ODD_NAME);
  await ann.inspect('05-people');
  await ann.click('Invite');
  for (const group of ['everybody', 'Projects (projects)', 'Accounting (accounting)']) await ann.field(group).check();
  await ann.inspect('06-invite');
  await ann.click('Make invitation');
  const dora = await open(await ann.field('Invitation address').inputValue());
  await ann.click('Close');

  await dora.enter('Join', 'dora', PASSWORD);
  await dora.follow('Account');
  await dora.click('Add your name');
  await dora.field('Name').fill('Dora Novak');
  await dora.click('Save');
  await dora.follow('Groups');
  for (const name of ['Accounting', 'everybody', 'Projects']) await dora.see(name);
  safety.is(await dora.page.getByRole('link', { name: /^Server/ }).count(), 0);
  await dora.page.close();

  await ann.follow('Health');
  await ann.openPerson(/^Dora Novak/);
  for (const action of ['Make guest', 'Give full account']) {
    await ann.click(action);
    await ann.page.getByRole('dialog').getByRole('button', { name: action }).click();
  }
  await ann.see('Dora Novak has a full account now');
}

async function forgottenPassword({ ann, open, url }: Firm): Promise<void> {
  await ann.follow('Health');
  await ann.openPerson(/^Dora Novak/);
  await ann.click('Reset password');
  await ann.see('1 login on a computer or browser ends.');
  await ann.inspect('07-reset');
  await ann.click('Reset password');
  const given = await ann.field('New password').inputValue();
  await ann.inspect('08-password');
  await ann.click('Close');
  const dora = await open(url);
  await dora.enter('Log in', 'dora', given);
  await dora.field('New password').fill('one that only she knows');
  await dora.click('Continue');
  await dora.see('Accounting');
  await dora.page.close();

  // She was given one group too many, and lacks another.
  await ann.field(/^Accounting/).click();
  await ann.see('They stay a member of everybody and Projects.');
  await ann.inspect('09-take-out');
  await ann.click('Remove');
  await ann.see('2 groups');
  await ann.field(/^Accounting/).click();
  await ann.page.getByRole('combobox', { name: 'Role' }).selectOption('reader');
  await ann.click('Add');
  await ann.see('3 groups');
  await ann.inspect('10-person');
}

async function stolenLaptop({ ann, cat }: Firm): Promise<void> {
  await ann.follow('Computers');
  await ann.see(/version \d+\.\d+\.\d+$/);
  await ann.inspect('11-computers');
  await ann.page
    .getByRole('row')
    .filter({ hasText: /\(cat\).*version/ })
    .getByRole('button')
    .click();
  await ann.field(/^It was stolen/).check();
  await ann.see('1 link is suspended until');
  await ann.see('1 app password stops working.');
  await ann.inspect('12-stolen');
  await ann.click('Retire');
  await ann.see('can no longer open any group');
  for (const group of ['accounting', 'projects']) await cat.fails('NOT_LOGGED_IN', 'list_files', group);
}

async function leaver({ ann, bob }: Firm): Promise<void> {
  await ann.openPerson(/^Bob Meier/);
  await ann.click('Suspend');
  await ann.see('Bob Meier still owns 2 groups');
  await ann.inspect('13-suspend');
  await ann.click('Suspend');
  await ann.see('Suspended since');
  await until('his laptop is logged out', async () => (await bob.ok('whoami')).user_id === null);
  await bob.fails('FORBIDDEN', 'login', 'bob', PASSWORD);
  await ann.inspect('14-suspended');

  await ann.click('Remove');
  await ann.see('Private (private) is deleted');
  assert.is(await ann.page.getByText('on no other computer').count(), 0);
  await ann.inspect('15-remove');
  await ann.page.getByRole('combobox', { name: 'Successor' }).selectOption('dora');
  await ann.see('Dora Novak (dora) becomes the owner of Private (private)');
  await ann.inspect('16-successor');
  await ann.click('Remove');
  await ann.see('Removed Bob Meier.');
  await ann.follow('Groups');
  for (const hasText of [/^Projects.*Dora Novak.*2 members.*1 file/, /^Private.*Dora Novak/])
    await ann.page.getByRole('row').filter({ hasText }).waitFor();
}

/** The command stands in for the nightly run. The server reports its health once a minute, so this comes early. */
async function breakOffsiteCopy(server: Computer): Promise<void> {
  await until('the first copy is made', async () => (await server.mt('offsite', 'status')).code === 0, {
    everyMs: 1_000,
  });
  rmSync(server.path('bucket'), { recursive: true });
  writeFileSync(server.path('bucket'), '');
  assert.is.not((await server.mt('offsite', 'run')).code, 0);
}

async function failedCopy({ ann }: Firm): Promise<void> {
  await ann.follow('Account');
  await ann.page
    .getByRole('alert')
    .filter({ hasText: /off-site copy/ })
    .waitFor();
  await ann.inspect('17-banner');
  await ann.follow('Show');
  await ann.page.locator('.fact').getByText('Failed').waitFor();
  await ann.inspect('18-failed');
}

async function audit({ ann }: Firm): Promise<void> {
  await ann.follow('Audit');
  await ann.see('ann removed the account bob');
  await ann.inspect('19-audit');
  await ann.page.getByRole('combobox', { name: 'User name' }).fill('bob');
  await ann.page.getByText('ann reset the password of dora').waitFor({ state: 'detached' });
  await ann.see('ann suspended bob');
  await ann.page.getByRole('combobox', { name: 'User name' }).fill('');
  await ann.see('ann reset the password of dora');
  await ann.click('Export CSV');
  await ann.see('The file has');
  await ann.inspect('19-export');
  const [download] = await Promise.all([ann.page.waitForEvent('download'), ann.follow('Download')]);
  const csv = readFileSync(await download.path(), 'utf8');
  const month =
    /ann admitted dora to projects as member.*ann reset the password of dora.*ann suspended bob.*ann made dora the owner of private/s;
  assert.match(csv, month);
  assert.match(csv, /,head,,,\d+:\w+,,\r\n$/);
  safety.not.match(csv, 'confidential', 'ann is in neither group');
}

test.run();
