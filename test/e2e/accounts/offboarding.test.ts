// Suspensions and removals with real programs: invitations, last copies, the page, the audit trail and a restore.
// With SHOTS=directory it saves screenshots.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { formatAddress } from '../../../codec/ids.ts';
import type { RemovalPlan } from '../../../codec/tracker/operator-rpc.ts';
import { findBrowser } from '../../cli/page/browser.ts';
import { isAccessible, visit } from '../../cli/page/visit.ts';
import { RunningMt } from '../../cli/run-mt.ts';
import { Folder, settle } from '../../harness/folders.ts';
import { whyNo } from '../../harness/gateway.ts';
import { describe } from '../../harness/mt.ts';
import { Phone } from '../../harness/phone.ts';
import { BINS } from '../../harness/program.ts';
import { forSafety, safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { type Daemon, inWorld, type World } from '../../harness/world.ts';

const test = suite('offboarding');

interface Invitation {
  readonly code: string;
  readonly invitation_id: string;
}

async function textOf(daemon: Daemon, ...words: string[]): Promise<string> {
  const result = await daemon.mt(...words);
  assert.is(result.code, 0, describe(result));
  return result.stdout;
}

function invite(owner: Daemon, ...flags: string[]): Promise<Invitation> {
  return owner.ok<Invitation>('invite', 'board', '--uses', '10', ...flags);
}

async function checkInvitations(ann: Daemon, laptop: Daemon): Promise<void> {
  const other = await invite(ann);
  for (const [name, ...way] of [
    ['cat', 'operator', 'suspend'],
    ['dan', 'operator', 'remove'],
    ['eve', 'trackerd', 'users', 'suspend'],
    ['fay', 'trackerd', 'users', 'remove'],
    ['gus', 'operator', 'remove_member', 'board'],
  ] as const) {
    const used = await invite(ann, '--role', 'reader');
    await laptop.ok('join', used.code, name, `pw-${name}`);
    await laptop.ok('logout');
    const text = await textOf(ann, ...way, name);
    assert.match(text, `The invitation ${used.invitation_id} ends`);
    assert.match(text, `mt revoke_invitation ${other.invitation_id}  # into board, by ann`);
    for (const again of [name, 'alias'])
      await forSafety(laptop.fails('INVALID_INVITATION', 'join', used.code, again, `pw-${name}`));
  }
  const inHistory = await invite(ann, '--role', 'reader');
  await laptop.ok('join', inHistory.code, 'hal', 'pw-hal');
  const [stolen] = (await ann.ok('operator', 'computers', 'hal')).computers;
  assert.is((await ann.ok('operator', 'forget', 'hal', stolen.computer_id, '--stolen')).ended_invitations, 1);
  const late = await ann.mt('operator', 'forget', 'hal', stolen.computer_id, '--stolen');
  assert.match(late.stderr, /already retired.*reset_password hal.*suspend hal.*resume hal/s, late.stderr);
  await laptop.mt('logout');
  await forSafety(laptop.fails('INVALID_INVITATION', 'join', inHistory.code, 'finder', 'pw-finder'));
  await ann.ok('operator', 'remove', 'hal');
  assert.match(await textOf(ann, 'operator', 'audit', '--user', 'cat'), 'ann admitted cat to board as reader');
  assert.match(await textOf(ann, 'history', 'board'), /cat\s+joined/);
}

/** Leaves the only copy of `video.bin` and of the second `plan.txt` on Bob's closed laptop. @returns Ann's folder. */
async function strandCopies(ann: Daemon, bob: Daemon): Promise<Folder> {
  await bob.ok('join', (await invite(ann)).code);
  await bob.ok('display_name', 'Bob Meier');
  const hers = new Folder(ann, 'board');
  const his = new Folder(bob, 'board');
  hers.write({ 'plan.txt': 'first' });
  await settle(await hers.sync(), await his.sync());
  await ann.program.kill();
  his.write({ 'plan.txt': 'second', 'video.bin': 'only here' });
  await his.ok('wait');
  await bob.program.kill();
  await ann.start();
  return hers;
}

/** Suspends Bob on the page, resumes him, and looks at the dialogs that would lose files. */
function checkPage(world: World, ann: Daemon): Promise<void> {
  return visit(
    world,
    ann,
    async ({ page }) => {
      const dialog = page.getByRole('dialog');
      const open = (route: string) => page.evaluate(`location.hash = '#/${route}'`);
      const inspect = async (name: string, text: string): Promise<void> => {
        await dialog.getByText(text).waitFor();
        if (process.env.SHOTS) await page.screenshot({ path: join(process.env.SHOTS, `${name}.png`) });
        await isAccessible(page);
      };
      await open('server/people/bob');
      await page.getByRole('button', { name: 'Suspend' }).click();
      await inspect('suspend', '1 invitation that Bob Meier has used will stop working');
      await dialog.getByRole('button', { name: 'Revoke the invitation' }).click();
      await dialog.getByText('These invitations stay open').waitFor({ state: 'detached' });
      await dialog.getByRole('button', { name: 'Suspend' }).click();
      await dialog.waitFor({ state: 'detached' });
      safety.equal((await ann.ok('invitations', 'board')).invitations, []);
      await ann.ok('operator', 'resume', 'bob');

      await open('group/board/people');
      await page.getByRole('button', { name: 'Manage Bob Meier (bob)' }).click();
      await inspect('manage', 'video.bin');
      await page.keyboard.press('Escape');

      await open('group/solo/people');
      await page.getByRole('button', { name: 'Manage Bob Meier (bob)' }).waitFor({ state: 'detached' });
      await page.getByRole('button', { name: 'Leave group' }).click();
      await dialog.getByRole('button', { name: 'Leave group and end it' }).waitFor();
      await inspect('leave', 'ends the group for good, with its Trash');
    },
    { viewport: { width: 390, height: 800 } },
  );
}

/** Runs a command at a terminal, and declines its question. @returns what it printed. */
async function decline(world: World, { socket }: Daemon, ...words: string[]): Promise<string> {
  const running = new RunningMt(words, { env: world.env, socket, terminal: true, columns: 200 });
  await running.shows('(y/n)');
  running.type('n\r');
  return (await running.done).stdout;
}

testOrSkip(
  test,
  'removed people stay out, last copies are named, and a restore says what it undoes',
  whyNo('oathtool', 'script') ?? (findBrowser() ? null : 'no browser'),
  inWorld(async (world) => {
    const listen = ['--listen', formatAddress(world.trackerAddress(1))];
    const tracker = world.spawn('tracker', BINS.trackerd, listen);
    await tracker.ready();
    const [{ ann, bob }, laptop] = await Promise.all([world.people('ann', 'bob'), world.daemon('laptop').start()]);
    const phone = new Phone((await ann.ok<{ secret: string }>('second_factor', 'new')).secret);
    const typed = `pw-ann\n${phone.secret}\n${await phone.code()}\n`;
    assert.is((await ann.typing(typed, 'second_factor', 'on', '--password-stdin')).code, 0);
    await textOf(ann, 'trackerd', 'users', 'operator', 'ann');
    for (const group of ['board', 'solo']) await ann.ok('create_group', group, '--team');
    await checkInvitations(ann, laptop);

    const hers = await strandCopies(ann, bob);
    const backup = join(world.dir, 'firm.backup');
    await textOf(ann, 'trackerd', 'backup', backup, '--with-key');
    await checkPage(world, ann);
    assert.match(await decline(world, ann, 'leave_group', 'solo'), 'ends the group for good');
    assert.match(await decline(world, ann, 'operator', 'remove_member', 'board', 'bob'), 'video.bin');
    await forSafety(ann.fails('NEEDS_ATTENTION', 'operator', 'remove', 'bob'));
    const { groups } = await ann.ok<RemovalPlan>('operator', 'remove', 'bob', '--yes');
    safety.equal(
      groups[0]!.only_copies.map(({ path }) => path),
      ['plan.txt', 'video.bin'],
    );
    await hers.untilStatus('up_to_date');
    safety.equal([await hers.listed(), await textOf(ann, 'cat', 'board', 'plan.txt')], [['plan.txt'], 'first']);

    await tracker.kill();
    rmSync(join(world.dir, 'state', 'mini-torrent', 'own-tracker'), { recursive: true });
    const beforeRestoreMs = Date.now();
    const steps = await textOf(ann, 'trackerd', 'restore', backup);
    assert.match(steps, /Every suspension and removal after .* is undone. These accounts can log in: ann, bob, gus\./);
    assert.match(steps, 'A second factor is not required');
    assert.match(steps, /made a guest later[\s\S]*archived later/);
    await world.spawn('restored tracker', BINS.trackerd, listen).ready();
    await until('the trail has the restore', async () =>
      (await ann.mt('operator', 'audit')).stdout.includes('restored the server'),
    );
    const { events } = await ann.ok<{ events: { type: string; at: number }[] }>('operator', 'audit');
    assert.ok(events.find(({ type }) => type === 'restored')!.at >= beforeRestoreMs);
  }, 1),
);

test.run();
