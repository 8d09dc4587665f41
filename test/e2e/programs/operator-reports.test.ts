// An operator's reports on a real server, at the terminal and in a browser with axe. With SHOTS=directory it has 30
// people and 40 groups, and saves the output and screenshots.
import { randomBytes } from 'node:crypto';
import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Access, GroupUsage } from '../../../codec/tracker/operator-reports.ts';
import { findBrowser, openBrowser } from '../../cli/page/browser.ts';
import { isAccessible } from '../../cli/page/visit.ts';
import { usesBucketStores } from '../../harness/bucket-team.ts';
import { whyNo } from '../../harness/gateway.ts';
import { describe } from '../../harness/mt.ts';
import { Phone } from '../../harness/phone.ts';
import { safety } from '../../harness/safety.ts';
import { type Computer, withComputers } from '../../harness/server.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { StoredTeam } from '../../harness/stored-team.ts';
import { until } from '../../harness/until.ts';

const test = suite("an operator's reports");
const { SHOTS } = process.env;
const KB = 1_000;

/** Returns the bytes of a store's files, and of those in its archives. */
function bytesIn(directory: string): number {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => statSync(join(entry.parentPath, entry.name)).size)
    .filter((size) => size % KB === 0)
    .reduce((sum, size) => sum + size, 0);
}

testOrSkip(
  test,
  'usage agrees with the store, access has the roles, and the history covers only the own groups',
  findBrowser() === null ? 'there is no browser here (install chromium)' : whyNo('oathtool'),
  withComputers(async (add, world) => {
    const team = new StoredTeam(world, add);
    await team.found();
    const { server, bob } = team;
    const phone = new Phone((await server.ok<{ secret: string }>('second_factor', 'new')).secret);
    const input = ['pw-ann', phone.secret, await phone.code()].join('\n');
    const app = await world.mt(
      '',
      ['second_factor', 'on', '--password-stdin', '--json'],
      server.home,
      server.env,
      input,
    );
    assert.is(app.code, 0, describe(app));
    await server.text('trackerd', 'users', 'operator', 'ann');
    const write = (path: string, size: number): void => {
      mkdirSync(dirname(bob.path(path)), { recursive: true });
      writeFileSync(bob.path(path), randomBytes(size * KB));
    };
    const usage = async () => (await server.ok<{ groups: GroupUsage[] }>('operator', 'usage')).groups;

    // An edit, a deleted directory, and a group that the operator is not in.
    await bob.ok('create_group', '0815', '--team');
    await server.text('trackerd', 'groups', 'store', '0815');
    await bob.ok('sync', '0815', 'Other');
    write('Other/secret.txt', 50);
    write('Team/plan.txt', 100);
    for (let index = 0; index < 13; index++) write(`Team/Drafts/${index}.txt`, 10);
    for (let index = 0; index < 14; index++) write(`Team/Final/${index}.txt`, 20);
    await team.settle();
    write('Team/plan.txt', 200);
    rmSync(bob.path('Team/Drafts'), { recursive: true });
    await team.settle();
    await bob.text('wait', '0815', '--everyone', '--timeout', '60');

    const [lab, other] = await usage();
    assert.equal(
      [lab!.current_size, lab!.versions_size, lab!.trash_size, lab!.total_size, other!.total_size],
      [480 * KB, 100 * KB, 130 * KB, 710 * KB, 50 * KB],
    );
    const agrees = () =>
      until(
        'the usage has the size of the store',
        async () => {
          const { size, path } = (await server.status()).store!;
          const reported = (await usage()).reduce((sum, { store_size }) => sum + store_size!, 0);
          return reported === size && (usesBucketStores() || size === bytesIn(path)) && reported;
        },
        { everyMs: 1_000 },
      );
    // In a bucket, each of the 30 contents also has a trailer.
    const firstSize = await agrees();
    assert.ok(
      usesBucketStores() ? firstSize > 760 * KB && firstSize < 775 * KB : firstSize === 760 * KB,
      `${firstSize}`,
    );

    // Equal contents: a bucket holds them once, and a directory may hold a restored one twice.
    copyFileSync(bob.path('Team/plan.txt'), bob.path('Team/copy.txt'));
    await bob.ok('restore_file', 'lab', 'Drafts/1.txt');
    await team.settle();
    const storeSize = await agrees();
    assert.ok(usesBucketStores() ? storeSize === firstSize : storeSize >= 960 * KB, `${storeSize}`);

    await bob.ok('link', 'lab', 'plan.txt');
    await server.ok('create_group', 'board');
    if (SHOTS) await growFirm(server);
    const { access } = await server.ok<{ access: Access[] }>('operator', 'access', '--user', 'bob');
    assert.equal(
      access.map(({ group_id, role, links }) => `${group_id} ${role} ${links}`),
      ['0815 owner 0', 'lab member 1'],
    );
    await bob.fails('FORBIDDEN', 'operator', 'usage');
    await server.fails('USAGE', 'operator', 'access', '--csv');

    const { head } = await server.ok('operator', 'audit');
    const lines = [
      ['operator', 'usage'],
      ['operator', 'access'],
      ['history', '--since', '2', 'hours', 'ago'],
    ];
    const texts = await Promise.all(lines.map((words) => server.text(...words)));
    const csvs = await Promise.all(lines.map((words) => server.text(...words, '--csv')));
    if (SHOTS) writeFileSync(join(SHOTS, 'terminal.txt'), [...texts, ...csvs].join('\n'));
    assert.match(texts[0]!, /lab .*█+▒+░+\n/);
    assert.match(texts[2]!, /lab +bob removed 13 files in Drafts\//);
    assert.match(csvs[0]!, `"'0815",,on,50000,0,0,50000,`);
    assert.match(csvs[2]!, ',lab,bob,removed,"Drafts/0.txt",');
    safety.not.match([...texts, ...csvs].join(), 'secret');
    assert.is((await server.ok('operator', 'audit')).head, head, 'the reports have logged nothing');
    assert.match(await bob.text('history', '--since', '1h'), /0815 +bob published secret\.txt/);
    assert.match(await server.text('history', 'lab', '--since', '0s'), 'Nothing has happened since');
    await server.fails('INVALID_ARGUMENT', 'history', '--since', 'soon');

    await using browser = await openBrowser(findBrowser()!);
    const baseURL = (await server.status()).url!;
    const page = await (await browser.newContext({ ignoreHTTPSErrors: true, baseURL })).newPage();
    await page.goto('/#/server/usage');
    await page.getByLabel('User name').fill('ann');
    await page.getByLabel('Password', { exact: true }).fill('pw-ann');
    await page.getByRole('button', { name: 'Log in' }).click();
    await page.getByLabel(/code/i).fill(JSON.parse(app.stdout).recovery_codes[0]);
    await page.getByRole('button', { name: 'Log in' }).click();
    await page.getByRole('heading', { name: 'Server' }).waitFor();
    const views = {
      usage: /lab .*673\.8 KB .*97\.7 KB/,
      access: /bob lab member.* 1/,
      history: /bob deleted 13 \w+ in Drafts\/ lab/,
      'people/bob': /0815 owner/,
    };
    for (const [view, name] of Object.entries(views)) {
      await page.goto(`/#/server/${view}`);
      await page.getByRole('row', { name }).waitFor();
      safety.not.match(await page.locator('main').innerText(), 'secret');
      for (const width of [390, 1280]) {
        await page.setViewportSize({ width, height: 900 });
        if (SHOTS) await page.screenshot({ path: join(SHOTS, `${view.replace('/', '-')}-${width}.png`) });
        assert.is(await page.evaluate('document.documentElement.scrollWidth - innerWidth'), 0, `${view} fits`);
      }
      await isAccessible(page);
    }

    const download = async (view: string): Promise<string> => {
      await page.goto(`/#/server/${view}`);
      await page.getByRole('row', { name: views[view as 'usage'] }).waitFor();
      await page.getByRole('button', { name: 'Export CSV' }).click();
      const [file] = await Promise.all([
        page.waitForEvent('download'),
        page.getByRole('link', { name: 'Download' }).click(),
      ]);
      await page.keyboard.press('Escape');
      return readFileSync(await file.path(), 'utf8');
    };
    assert.match(await download('usage'), `"'0815",,on,50000,0,0,50000,`);
    assert.is(await download('access'), csvs[1]);
    const history = await download('history');
    assert.match(history, ',lab,bob,removed,"Drafts/0.txt",');
    assert.match(history, `,"'0815",,counted,,,"1 added"`);
    safety.not.match(history, 'secret');
    await page.getByRole('row', { name: /0815 1 added/ }).waitFor();
  }),
);

async function growFirm(server: Computer): Promise<void> {
  const people = Array.from({ length: 28 }, (_, index) => `colleague${index}`);
  await Promise.all(people.map((id) => server.ok('create_user', id, `password of ${id}`)));
  for (let index = 0; index < 37; index++) {
    const group = `project-${index}`;
    await server.ok('create_group', group, '--team');
    writeFileSync(server.path(group), randomBytes(index * 20 * KB + KB));
    await server.ok('upload_file', server.path(group), group);
    for (const step of [0, 5, 11]) await server.ok('add_member', group, people[(index + step) % people.length]!);
  }
  await server.text('trackerd', 'users', 'suspend', 'colleague1');
  assert.match(await server.text('trackerd', 'users', 'list'), /colleague1 \(suspended\)/);
  await server.text('trackerd', 'users', 'guest', 'colleague0');
}

test.run();
