// What the gateway's page says when people come and go, in a real browser with axe. With SHOTS=directory it saves
// screenshots at 1,280 and 390 px.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { findBrowser, openBrowser } from '../../cli/page/browser.ts';
import { isAccessible, visit } from '../../cli/page/visit.ts';
import { basic, Gateway, whyNo } from '../../harness/gateway.ts';
import { describe } from '../../harness/mt.ts';
import { Phone } from '../../harness/phone.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('leavers and newcomers on the page');

function actionsOn(page: Page) {
  const click = (name: string | RegExp) => page.getByRole('button', { name, exact: true }).last().click();
  const field = (label: string) => page.getByLabel(label, { exact: true }).last();
  return {
    click,
    field,
    follow: (name: string) => page.getByRole('link', { name, exact: true }).last().click(),
    see: (text: string | RegExp) => page.getByText(text).filter({ visible: true }).last().waitFor(),
    logIn: async (name: string, password: string) => {
      await field('User name').fill(name);
      await field('Password').fill(password);
      await click('Log in');
    },
    inspect: async (view: string) => {
      for (const width of [390, 1280]) {
        await page.setViewportSize({ width, height: 700 });
        if (process.env.SHOTS) await page.screenshot({ path: join(process.env.SHOTS, `${view}-${width}.png`) });
        assert.is(await page.evaluate('document.documentElement.scrollWidth - innerWidth'), 0, `${view} fits`);
      }
      await isAccessible(page);
    },
  };
}

testOrSkip(
  test,
  'the page marks a leaver, names the next owner, follows changes and says why a session has ended',
  findBrowser() === null ? 'there is no browser here (install chromium)' : whyNo('oathtool'),
  inWorld(async (world) => {
    await world.startTrackers();
    const [{ ann, bob, Zoe }, gateway] = await Promise.all([world.people('ann', 'bob', 'Zoe'), Gateway.of(world)]);
    const withKey = async (...words: string[]) => {
      const result = await ann.mt('trackerd', ...words, '--tracker-info', world.trackerInfo, '--json');
      assert.is(result.code, 0, describe(result));
      return JSON.parse(result.stdout);
    };
    const users = (...words: string[]) => withKey('users', ...words);
    const publish = async (name: string) => {
      writeFileSync(join(world.dir, name), name);
      await bob.ok('upload_file', join(world.dir, name), 'lab');
      await ann.ok('download_file', 'lab', name, join(world.dir, `copy of ${name}`), '--peer', 'BOB');
    };
    await withKey('limits', '--registration', 'invited');
    await Zoe.ok('create_group', 'lab');
    await Zoe.ok('add_member', 'lab', 'Ann', '--role', 'reader');
    await Zoe.ok('add_member', 'lab', 'bob');
    await publish('old.txt');

    await using browser = await openBrowser(findBrowser()!);
    const context = await browser.newContext({
      ignoreHTTPSErrors: true,
      reducedMotion: 'reduce',
      baseURL: gateway.url,
    });
    const page = await context.newPage();
    const { click, field, follow, see, logIn, inspect } = actionsOn(page);
    await page.goto('/#/group/lab/people');
    await logIn('zoe', 'pw-Zoe');
    assert.is(await gateway.visitor().status('/dav/lab/old.txt', { headers: basic('zoe', 'pw-Zoe') }), 200);

    // The next owner.
    await click('Leave group');
    await see('bob becomes its owner');
    await inspect('next-owner');
    await users('remove', 'Bob', '--yes');
    await see('needs a new owner before you leave');
    await inspect('only-reader');
    await click('Go back');
    await Zoe.fails('NEEDS_ATTENTION', 'leave_group', 'lab');

    // A newcomer takes the leaver's name.
    await bob.typing(
      'pw-new',
      'trackerd',
      'users',
      'add',
      'bob',
      '--password-stdin',
      '--tracker-info',
      world.trackerInfo,
    );
    await bob.ok('login', 'bob', 'pw-new');
    await bob.ok('display_name', 'Bob Newcomer');
    await Zoe.ok('add_member', 'lab', 'bob');
    await publish('new.txt');
    await page.reload();
    await follow('Files');
    await page.getByRole('row', { name: /old\.txt.*bob \(removed\)/ }).waitFor();
    await page.getByRole('row', { name: /new\.txt.*Bob Newcomer/ }).waitFor();
    await inspect('files');
    await follow('History');
    await page.getByRole('listitem').filter({ hasText: 'old.txt' }).getByText('bob (removed)').waitFor();
    await page.getByRole('listitem').filter({ hasText: 'new.txt' }).getByText('Bob Newcomer').waitFor();
    await inspect('history');
    assert.match((await ann.mt('history', 'lab')).stdout, /bob \(removed\) \w+ old\.txt/);

    // A closed dialog forgets the password.
    await page.goto('/#/account');
    await click('Change password');
    await field('Current password').fill('pw-Zoe');
    await click('Close');
    await click('Change password');
    assert.is(await field('Current password').inputValue(), '');

    // An ended session.
    await Zoe.typing('pw-Zoe\nanother password\n', 'change_password', '--password-stdin');
    await see('your password was changed elsewhere');
    await page.reload();
    await see('your password was changed elsewhere');
    await inspect('ended');
    await visit(world, bob, async ({ page: local }) => {
      await users('suspend', 'bob');
      await actionsOn(local).see('your account was suspended');
    });

    // The console follows the changes of others.
    const { secret } = await Zoe.ok<{ secret: string }>('second_factor', 'new');
    const lines = `another password\n${secret}\n${await new Phone(secret).code()}\n`;
    const turnedOn = await Zoe.typing(lines, 'second_factor', 'on', '--password-stdin', '--json');
    const recoveryCodes: string[] = JSON.parse(turnedOn.stdout).recovery_codes;
    await users('operator', 'zoe');
    await logIn('ZOE', 'another password');
    await see('reset your second factor');
    await inspect('lost-phone');
    await field('Code').fill(recoveryCodes[0]!);
    await click('Log in');
    await follow('Server');
    await follow('Groups');
    await click(/^Change owner/);
    await users('add', 'dan');
    await page.getByRole('option', { name: 'dan' }).waitFor({ state: 'attached' });
    await click('Go back');
    await ann.ok('create_group', 'later');
    await page.getByRole('cell', { name: 'later', exact: true }).waitFor();
    await follow('Audit');
    await see(/later/);
    await users('add', 'eve');
    await see(/\beve\b/);
    await inspect('audit');
  }),
);

test.run();
