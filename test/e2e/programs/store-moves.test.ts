// A store that comes late, moves between disks and computers, and is restored. After each step it alone must serve the
// group.

import { randomBytes } from 'node:crypto';
import { cpSync, existsSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ServerWarning } from '../../../cli/server/status.ts';
import { findTool } from '../../../codec/system/base/tools.ts';
import type { StoreProblem } from '../../../codec/tracker/store-api.ts';
import { MIB, whyNo } from '../../harness/gateway.ts';
import { mountRefusal, withMount } from '../../harness/mount.ts';
import { netnsRefusal } from '../../harness/netns.ts';
import { answerOf, type Site, withSite, writeFiles } from '../../harness/offsite.ts';
import { forSafety, safety } from '../../harness/safety.ts';
import type { Computer } from '../../harness/server.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';

const test = suite('moves and restores of the store');
const POLL = { everyMs: 500 };
const REFUSAL = netnsRefusal() ?? mountRefusal() ?? whyNo('restic');
const NOTES = Object.fromEntries(Array.from({ length: 30 }, (_, index) => [`notes/${index}`, `note ${index}`]));

function untilWarned(server: Computer, code: string, message: RegExp): Promise<ServerWarning> {
  const find = async () =>
    (await server.status()).warnings.find((one) => one.code === code && message.test(one.message));
  return forSafety(until(`the status warns of ${code} ${message}`, find, POLL));
}

/** Waits for what a member's page reads. */
function untilProblem(member: Computer, problem: StoreProblem | undefined): Promise<unknown> {
  const isReported = async (): Promise<boolean> =>
    (await member.ok<{ groups: { store_problem?: string }[] }>('list_groups')).groups[0]!.store_problem === problem;
  return forSafety(until(`the store's problem is ${problem}`, isReported, POLL));
}

async function expectServed(member: Computer, text: string, ...words: string[]): Promise<void> {
  const isServed = async (): Promise<boolean> => (await member.mt('cat', 'lab', ...words)).stdout === text;
  await forSafety(until(`${words.join(' ')} is served`, isServed, POLL));
}

async function joinWithFolder(site: Site, user: string): Promise<Computer> {
  const computer = site.computer();
  await computer.ok('join', (await site.server.ok<{ code: string }>('invite', 'lab')).code, user, `pw-${user}`);
  await computer.ok('sync', 'lab', 'Team');
  return computer;
}

async function publish(member: Computer, files: Parameters<typeof writeFiles>[1]): Promise<void> {
  writeFiles(member.path('Team'), files);
  await member.ok('wait', 'lab', '--everyone');
}

async function restart(server: Computer, store: string): Promise<void> {
  await server.ok('server', 'stop');
  await server.ok('server', 'start', '--store', store);
}

testOrSkip(test, 'a late store gets every version, and keeps them through moves that fail', REFUSAL, () =>
  withSite(findTool('restic')!, async (site) => {
    const { server } = site;
    await site.found();
    const [bob, cat] = await Promise.all([joinWithFolder(site, 'bob'), joinWithFolder(site, 'cat')]);
    const dan = await joinWithFolder(site, 'dan');
    await publish(bob, { ...NOTES, 'plan.txt': 'first', 'Raw/film.mov': 'film', large: randomBytes(6 * MIB) });
    await publish(bob, { 'plan.txt': 'second' });
    await server.ok('ignore', 'lab', 'Raw/');
    await server.text('trackerd', 'groups', 'store', 'lab');
    await bob.ok('wait', 'lab', '--everyone');
    await Promise.all([bob.die(), cat.die(), dan.die()]);
    const first = (await server.status()).store!.path;

    renameSync(first, `${first}.unmounted`);
    await untilProblem(server, 'missing');
    renameSync(`${first}.unmounted`, first);
    await untilProblem(server, undefined);

    await withMount(server.path('small'), 'size=5m', async () => {
      await server.ok('server', 'stop');
      safety.match(await server.fails('DISK_FULL', 'server', 'start', '--store', 'small'), 'Nothing was moved');
      safety.equal(
        { entries: readdirSync(server.path('small')), store: site.document('options')!.store },
        { entries: [], store: undefined },
      );
    });

    // This disk has the bytes, and runs out of inodes half-way.
    await withMount(server.path('half'), 'size=100m,nr_inodes=25', async () => {
      await server.ok('server', 'start', '--store', 'half');
      await untilWarned(server, 'NOT_STORED', /disk is full/);
      await untilProblem(server, 'attention');
      await site.start(site.path('bucket'));
      const { state, groups } = await answerOf(server, 0, 'offsite');
      safety.equal([state, groups[0]!.files], ['complete', 33]);
      await restart(server, 'last');
      await untilProblem(server, undefined);
      assert.equal([existsSync(join(first, 'lab')), existsSync(server.path('half/lab'))], [false, false]);
    });
    const expectAll = async (member: Computer): Promise<void> => {
      await expectServed(member, 'film', 'Raw/film.mov');
      await expectServed(member, 'first', 'plan.txt', '--version', '1');
    };
    await expectAll(server);
    safety.is(readdirSync(server.path('last/lab/notes')).length, 30);

    await server.die();
    const next = site.computer();
    await next.ok('offsite', 'restore', site.recoveryFile, 'back');
    await next.ok('server', 'start');
    await next.ok('server', 'open');
    await next.ok('login', 'ann', 'pw-ann');
    await expectAll(next);

    // No folder takes this name.
    await untilProblem(next, undefined);
    writeFiles(next.home, { '.git': 'gitdir: elsewhere' });
    await next.ok('upload_file', '.git', 'lab');
    await untilWarned(next, 'NOT_STORED', /paths never sync/);
    await untilProblem(next, 'behind');
  }),
);

testOrSkip(test, 'a planned move keeps everything, and an older backup has the newer files named', REFUSAL, () =>
  withSite(findTool('restic')!, async (site) => {
    const { server } = site;
    await site.found();
    await server.text('trackerd', 'groups', 'store', 'lab');
    const bob = await joinWithFolder(site, 'bob');
    await publish(bob, { 'plan.txt': 'first' });
    await site.start(site.path('bucket'), '--keep', '90');
    await server.ok('server', 'backup', site.path('older.backup'));
    await publish(bob, { 'plan.txt': 'second', 'new/deep/offer.txt': 'offer' });
    await bob.die();
    const stored = (await server.status()).store!.path;
    await server.ok('server', 'stop');
    assert.match(await server.text('server', 'backup', site.path('last.backup')), stored);
    const restoreWithStore = async (backup: string): Promise<Computer> => {
      const next = site.computer();
      const { steps } = await next.ok<{ steps: string[] }>('server', 'restore', site.path(backup));
      for (const part of [stored, `mt offsite start ${site.path('bucket')}`]) safety.match(steps.join('\n'), part);
      cpSync(stored, next.path('groups'), { recursive: true });
      await next.ok('server', 'start', '--store', 'groups');
      await next.ok('server', 'open');
      await next.ok('login', 'ann', 'pw-ann');
      return next;
    };

    const moved = await restoreWithStore('last.backup');
    // The old disk may also be mounted only after the first start.
    await untilProblem(moved, undefined);
    await moved.ok('server', 'stop');
    renameSync(moved.path('groups'), moved.path('hidden'));
    cpSync(stored, moved.path('groups'), { recursive: true });
    await moved.ok('server', 'start');
    await expectServed(moved, 'offer', 'new/deep/offer.txt');
    await expectServed(moved, 'first', 'plan.txt', '--version', '1');
    await untilWarned(moved, 'OFFSITE', /since this server was restored/);
    await moved.ok('offsite', 'start', site.path('bucket'), '--recovery', site.recoveryFile);
    assert.is(JSON.parse(readFileSync(moved.state('server/offsite.json'), 'utf8')).keep, 90);
    await moved.die();

    const older = await restoreWithStore('older.backup');
    await untilWarned(older, 'STORE_UNLISTED', /2 files of lab/);
    await restart(older, 'other');
    await until('the store has moved', () => !existsSync(older.path('groups/lab/plan.txt')));
    const { files, message } = await untilWarned(older, 'STORE_UNLISTED', /2 files of lab/);
    await untilProblem(older, 'attention');
    safety.equal(files!.map((path) => readFileSync(path, 'utf8')).sort(), ['offer', 'second']);
    assert.match((await older.mt(...message.split(': mt ')[1]!.split(' '))).stdout, 'new/deep/offer.txt');
    await older.ok('sync', 'lab', 'Team');
    await older.ok('wait', 'lab');
    writeFiles(older.path('Team'), { 'plan.txt': 'second', 'new/deep/offer.txt': 'offer' });
    await untilProblem(older, undefined);
  }),
);

testOrSkip(
  test,
  "a member's folder on the server serves a published file that it ignores, after a restore",
  REFUSAL,
  () =>
    withSite(findTool('restic')!, async (site) => {
      const { server } = site;
      await site.found();
      await server.ok('sync', 'lab', 'Team');
      await publish(server, { 'Raw/film.mov': 'film' });
      await server.ok('ignore', 'lab', 'Raw/');
      await site.start(site.path('bucket'));
      await server.die();
      const next = site.computer();
      await next.ok('offsite', 'restore', site.recoveryFile, 'back');
      await next.ok('server', 'start');
      await next.ok('server', 'open');
      await next.ok('login', 'ann', 'pw-ann');
      await next.ok('sync', 'lab', 'back/lab');
      await expectServed(next, 'film', 'Raw/film.mov');
    }),
);

test.run();
