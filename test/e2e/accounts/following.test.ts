// Projects that follow a department, through the real programs and in a real browser. With SHOTS=directory it saves
// screenshots.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { arrivalNotices } from '../../../cli/desktop/arrivals.ts';
import { announcementsOf } from '../../../cli/render/people.ts';
import { findBrowser } from '../../cli/page/browser.ts';
import { inspectWidths } from '../../cli/page/inspect.ts';
import { visit } from '../../cli/page/visit.ts';
import { timed } from '../../harness/budget.ts';
import { Folder, settle } from '../../harness/folders.ts';
import { Gateway, whyNo } from '../../harness/gateway.ts';
import { describe } from '../../harness/mt.ts';
import { Phone } from '../../harness/phone.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('a project follows a department');
const PROJECTS = Array.from({ length: 40 }, (_, at) => `p${at}`);

testOrSkip(
  test,
  'one invitation gives a newcomer 40 projects, one removal ends them, and mt and the page say why',
  findBrowser() === null ? 'there is no browser here (install chromium)' : whyNo('oathtool'),
  inWorld(async (world) => {
    await world.startTracker(1);
    const [{ ann, bob }, zoe, gateway] = await Promise.all([
      world.people('ann', 'bob', 'cat'),
      world.daemon('zoe').start(),
      Gateway.of(world),
    ]);
    const withKey = async (...words: string[]) => {
      const result = await ann.mt('trackerd', ...words, '--tracker-info', world.trackerInfo);
      assert.is(result.code, 0, describe(result));
    };
    const membersOf = async (group: string): Promise<string> =>
      (await ann.ok('list_members', group)).members
        .map(({ user_id, via }) => (via ? `${user_id}:${via}` : user_id))
        .join(' ');
    const show = (result: { stdout: string; stderr: string }) => result.stdout + result.stderr;

    const phone = new Phone((await ann.ok<{ secret: string }>('second_factor', 'new')).secret);
    const app = { password: 'pw-ann', secret: phone.secret, code: await phone.code() };
    const { recovery_codes: codes } = (
      await (await gateway.browserOf(ann)).ask<{ recovery_codes: string[] }>('second_factor_on', app)
    ).result!;
    await withKey('users', 'operator', 'ann');
    await withKey('limits', '--registration', 'invited');
    for (const group of ['sales', ...PROJECTS]) await ann.ok('create_group', group, '--team');
    await ann.ok('display_name', 'Sales', '--group', 'sales');
    await ann.ok('add_member', 'sales', 'bob', 'cat');

    // Following asks first.
    const follow = (group: string) => ['operator', 'add_member', group, '--from', 'sales', '--follow'];
    assert.match((await ann.fails('NEEDS_ATTENTION', ...follow('p0'))).message, 'decide who reads p0');
    safety.is(await membersOf('p0'), 'ann');
    await ann.ok(...follow('p0'), '--except', 'cat', '--yes', '--otp', codes[0]!);
    for (const group of PROJECTS.slice(1)) await ann.ok(...follow(group), '--yes');
    await ann.ok('add_member', 'p1', 'bob', '--stay');
    assert.equal([await membersOf('p0'), await membersOf('p1')], ['ann bob:sales', 'ann bob cat:sales']);
    assert.match((await ann.mt('operator', 'access', '--user', 'cat')).stdout, 'member through sales');
    assert.match(show(await ann.mt('list_members', 'p0')), 'Excluded, unless added by name: cat.');

    // A newcomer gets every project, with one notice.
    const { code, followed_by } = await ann.ok<{ code: string; followed_by: string[] }>('invite', 'sales');
    assert.is(followed_by.length, PROJECTS.length);
    await zoe.ok('join', code, 'zoe', 'pw-zoe');
    assert.equal(
      announcementsOf((await zoe.ok('list_groups')).groups).map(({ text }) => text),
      ['You have joined 40 groups through Sales (sales).'],
    );
    await zoe.ok('top_folder', zoe.path('Firm'));
    const top = await until('every folder has arrived', async () => {
      const status = await zoe.ok<Parameters<typeof arrivalNotices>[0]>('top_folder');
      return status.arrived.length === PROJECTS.length + 1 && !status.is_arriving && status;
    });
    assert.equal(arrivalNotices(top, []).due, ['41 groups have appeared in your folder Firm.']);

    // Her removal names her last copy, and ends her link and her app password.
    const hers = new Folder(zoe, 'p7', zoe.path('Firm', 'p7'));
    hers.write({ 'draft.txt': 'draft' });
    await settle(hers);
    await zoe.ok('link', 'p7', 'draft.txt');
    await zoe.ok('app_password', 'p7', '--name', 'phone');
    safety.match(show(await zoe.mt('leave_group', 'sales')), /p7: draft.txt.*Nothing was changed/s);
    const removal = await timed(
      'a removal from 40 following groups',
      5_000,
      ann.mt('operator', 'remove_member', 'sales', 'zoe', '--yes'),
    );
    safety.match(removal.stdout, 'p7: draft.txt');
    safety.equal(
      (await zoe.ok('list_groups')).groups.filter(({ standing }) => standing !== 'none'),
      [],
    );
    const { links } = await ann.ok<{ links: { user_id: string; suspended: boolean }[] }>('operator', 'links');
    safety.equal(
      links.map(({ user_id, suspended }) => ({ user_id, suspended })),
      [{ user_id: 'ann', suspended: true }],
    );
    safety.not.match((await ann.mt('operator', 'computers', 'zoe')).stdout, 'phone');

    await ann.ok('create_group', 'fair', '--team', '--from', 'sales', '--follow', '--yes');
    assert.match((await ann.mt('remove_member', 'fair', '--from', 'sales')).stdout, 'Leaving: bob, cat.');
    assert.is((await bob.ok('leave_group', 'sales')).also!.filter(({ stayed }) => stayed).length, 1);
    await ann.ok('add_member', 'sales', 'bob');

    const usePage = async ({ page }) => {
      const click = (name: string) => page.getByRole('button', { name, exact: true }).last().click();
      const open = (route: string) => page.evaluate(`location.hash = '#/${route}'`);
      await open('group/fair/people');
      await click('Add colleague');
      await page.getByLabel('Everybody from').selectOption('sales');
      await page.getByLabel(/^Follow Sales/).check();
      await page.getByText('Joining: bob, cat.').waitFor();
      await inspectWidths(page, 'follow');
      await click('Add');
      await page.getByText('through Sales').first().waitFor();
      await inspectWidths(page, 'following-people');
      await click('Manage cat');
      await page.getByRole('button', { name: 'Remove cat' }).waitFor();
      await inspectWidths(page, 'indirect-member');
      await click('Make direct');
      await page.getByText('cat is a direct member now.').waitFor();
      await click('Stop following Sales');
      await page.getByText('Leaving: bob.').waitFor();
      await inspectWidths(page, 'unfollow');
      await click('Stop following');
      await page.getByText('fair no longer follows Sales.').waitFor();
      assert.is(await membersOf('fair'), 'ann cat');

      await open('server/groups');
      await click('Follow a department with fair');
      await page.getByRole('combobox', { name: 'Department' }).selectOption('sales');
      await page.getByText('Joining: bob.').waitFor();
      await inspectWidths(page, 'operator-follow');
      await click('Follow');
      await page.getByRole('row', { name: /^fair .*follows Sales/ }).waitFor();
      await inspectWidths(page, 'operator-groups');
      await click('Follow a department with p2');
      await click('Stop following Sales');
      await page.getByText('Leaving: bob, cat.').waitFor();
      await click('Stop following');
      await page.getByText('p2 no longer follows Sales.').waitFor();
      await open('server/access');
      await page.getByText('through Sales').first().waitFor();
      await inspectWidths(page, 'operator-access');
    };
    await visit(world, ann, usePage);
  }, 1),
);

test.run();
