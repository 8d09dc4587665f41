// The manual in a real browser, in `mt web` and at the gateway, with axe. `visit` fails on a violation of the CSP and
// on a request to another host. With SHOTS=directory it saves screenshots.
import type { Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ManualIndex } from '../../../codec/text/manual-topics.ts';
import { findBrowser } from '../../cli/page/browser.ts';
import { inspectWidths } from '../../cli/page/inspect.ts';
import { visit } from '../../cli/page/visit.ts';
import { onLoopback, withComputers } from '../../harness/server.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';

const test = suite('the manual in a browser');
const PHONE = { width: 390, height: 800 };
const HEADER_HEIGHT = 60;
const PASSWORD = 'a long password of hers';

const link = (page: Page, name: string) => page.getByRole('link', { name, exact: true });

/** Follows a link of the page into the manual's tab. */
async function openTab(page: Page, name: string, complaints: string[]): Promise<Page> {
  const [tab] = await Promise.all([page.context().waitForEvent('page'), link(page, name).last().click()]);
  tab.on('console', (message) => complaints.push(message.text()));
  tab.on('pageerror', (error) => complaints.push(String(error)));
  tab.on('request', (request) => {
    if (new URL(request.url()).host !== new URL(page.url()).host) complaints.push(`requested ${request.url()}`);
  });
  await tab.waitForLoadState();
  return tab;
}

/** Waits until the heading is on the screen, below the sticky header. */
async function seeHeading(page: Page, name: string): Promise<void> {
  await until(`"${name}" is on the screen`, async () => {
    const box = await page.getByRole('heading', { name, exact: true }).boundingBox();
    return box !== null && box.y >= HEADER_HEIGHT && box.y < PHONE.height;
  });
}

async function searchAndNavigate(tab: Page, where: string): Promise<void> {
  await seeHeading(tab, 'The manual');
  await inspectWidths(tab, `${where}-contents`);
  await tab.setViewportSize(PHONE);
  const search = tab.getByLabel('Search the manual');
  await search.fill('<xyzzy>');
  await tab.getByText('No topics about “<xyzzy>”').waitFor();
  await search.fill('stolen');
  await link(tab, 'A laptop is lost').waitFor();
  await inspectWidths(tab, `${where}-search`);
  await search.press('Enter');
  await seeHeading(tab, 'A laptop is lost');
  await inspectWidths(tab, `${where}-topic`);

  // A result on the open page replaces the results without a page load.
  await search.fill('ransomware');
  await tab.getByRole('region', { name: 'Results' }).getByRole('link', { name: 'Ransomware' }).click();
  await seeHeading(tab, 'Ransomware');

  await tab.setViewportSize(PHONE);
  await link(tab, 'Contents').click();
  await link(tab, 'Tour').click();
  await seeHeading(tab, 'Tour');
  await tab.waitForFunction('document.images.length > 5 && [...document.images].every((image) => image.naturalWidth)');
  await inspectWidths(tab, `${where}-pictures`);
}

async function checkEveryPageFits(tab: Page): Promise<void> {
  await tab.setViewportSize(PHONE);
  const { pages } = await tab.evaluate<ManualIndex>("fetch('/manual/index.json').then((response) => response.json())");
  for (const { name } of pages) {
    await tab.goto(new URL(`/manual/${name}.html`, tab.url()).href);
    assert.is(await tab.evaluate('document.documentElement.scrollWidth - innerWidth'), 0, name);
  }
}

testOrSkip(
  test,
  'both pages open the manual, which is searched and read on a phone, and a warning links to its remedy',
  findBrowser() === null ? 'there is no browser here (install chromium)' : null,
  withComputers(async (add, world) => {
    const server = add('server');
    const { url } = await server.ok<{ url: string }>(
      'server',
      'start',
      '--registration',
      'open',
      ...onLoopback(server, world).options,
    );
    await world.mt('', ['trackerd', 'users', 'add', 'ann', '--password-stdin'], server.home, server.env, PASSWORD);
    await server.ok('login', 'ann', PASSWORD);
    await server.text('trackerd', 'users', 'operator', 'ann');
    assert.match(await server.text('server', 'status'), /^see +mt help server\/who-gets-an-account$/m);

    const { socket } = await server.ok<{ socket: string }>('status');
    const both = async ({ page, complaints }: { page: Page; complaints: string[] }): Promise<void> => {
      page.context().setDefaultTimeout(60_000);
      await page.getByRole('link', { name: /^Server/ }).click();
      const warning = page.getByRole('listitem').filter({ hasText: 'can create an account' });
      await warning.waitFor();
      await page.setViewportSize(PHONE);
      const help = (await link(page, 'Help').boundingBox())!;
      assert.ok(help.x + help.width <= PHONE.width, "the last of an operator's six entries is on the screen");
      await inspectWidths(page, 'warnings');
      const [remedy] = await Promise.all([page.context().waitForEvent('page'), warning.getByRole('link').click()]);
      await seeHeading(remedy, 'Who gets an account');

      const local = await openTab(page, 'Help', complaints);
      await searchAndNavigate(local, 'local');
      await checkEveryPageFits(local);

      const login = await page.context().newPage();
      await login.goto(url);
      await login.getByLabel('User name').waitFor();
      await inspectWidths(login, 'login');
      await searchAndNavigate(await openTab(login, 'Help', complaints), 'gateway');
    };
    await visit(world, { name: 'server', socket }, both, { ignoreHTTPSErrors: true });
  }),
);

test.run();
