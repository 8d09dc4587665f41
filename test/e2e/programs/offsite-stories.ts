// The stories of `mt offsite` that every kind of storage and every version of restic must pass.
import { randomBytes } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import * as assert from 'uvu/assert';
import type { OffsiteRestoreResult } from '../../../cli/server/offsite/restore.ts';
import { readRecoveryFile } from '../../../cli/server/offsite/variables.ts';
import { asPowerShell } from '../../harness/encodings.ts';
import { type Content, contentOf, manyFiles } from '../../harness/folders.ts';
import { answerOf, type Site, writeFiles } from '../../harness/offsite.ts';
import { forSafety, safety } from '../../harness/safety.ts';
import type { Computer } from '../../harness/server.ts';
import { until } from '../../harness/until.ts';

export const FOLDER_BACKUP = 'backup\\ .*';
const PRIVATE = { 'salaries.txt': 'private', 'notes/diary.txt': 'private too' };

/** @param start the words after `mt offsite start`. */
export async function totalLoss(site: Site, start: readonly [string, ...string[]]): Promise<void> {
  const { server } = site;
  const { bob, link } = await teamWithHistory(site);
  assert.is((await site.start(...start)).created, true);
  safety.is(statSync(site.recoveryFile).mode & 0o777, 0o600);
  const first = await answerOf(server, 0, 'offsite');
  assert.equal(
    { state: first.state, problem: first.problem, reasons: first.groups.map(({ reason }) => reason) },
    { state: 'complete', problem: null, reasons: [null, 'no_folder', null] },
  );

  await closedLaptop(site, bob, first.last_at!);
  await renameDuringCopy(site, bob);
  await unchangedGroups(site, bob);

  // After the backup, and before restic reads the folder: an edit that keeps the size, a deletion and a new file.
  const content = contentOf(bob.path('Team'));
  touchFolder(site);
  const last = await site.during(
    FOLDER_BACKUP,
    () => answerOf(server, 0, 'offsite', 'run'),
    async () => {
      writeFiles(bob.path('Team'), { 'plan.txt': 'plan 3', 'later.txt': 'later' });
      rmSync(bob.path('Team/run.sh'));
      await bob.ok('wait', 'lab', '--everyone');
    },
  );
  const secrets = Object.entries(readRecoveryFile(site.recoveryFile)).filter(([name]) => /PASSWORD|SECRET/.test(name));
  for (const [, secret] of secrets) safety.not.match(site.calls + server.logs() + JSON.stringify(last), secret);
  await server.fails('DESTINATION_EXISTS', 'offsite', 'restore', site.recoveryFile, 'back');

  for (const computer of [server, bob]) {
    await computer.die();
    rmSync(computer.home, { recursive: true });
  }
  await expectTeamBack(site, await restoreServer(site), content, link);
}

/** Makes the next copy run restic for the server's folder of lab. */
export function touchFolder({ server }: Site): void {
  utimesSync(server.path('Team'), new Date(), new Date());
}

/** Returns the calls of restic for folders during a run, such as `backup lab` and `ls`. */
async function folderCallsOfRun(site: Site): Promise<string[]> {
  const before = site.calls.length;
  assert.is((await answerOf(site.server, 0, 'offsite', 'run')).state, 'complete');
  const calls = site.calls.slice(before).matchAll(/^(?:ls|backup \..* --tag=group=(\S+))/gm);
  return [...calls].map(([, group]) => (group ? `backup ${group}` : 'ls'));
}

/** The snapshot of an unchanged folder outlasts the copy that made it, so vault is restored from that one below. */
async function unchangedGroups(site: Site, bob: Computer): Promise<void> {
  const { server } = site;
  assert.equal(await folderCallsOfRun(site), []);
  await server.ok('offsite', 'forget', '--before', 'now', '--yes');
  await server.ok('offsite', 'check', '--all');
  await site.expectRestorable(contentOf(bob.path('Team')));

  // The group does not know of this file.
  writeFiles(server.path('Team'), { 'salaries.txt': PRIVATE['salaries.txt'] });
  assert.equal(await folderCallsOfRun(site), ['backup lab', 'ls']);
}

async function joinAsBob(site: Site, server: Computer): Promise<Computer> {
  const bob = site.computer();
  await bob.ok('join', (await server.ok<{ code: string }>('invite', 'lab')).code, 'bob', 'pw-bob');
  await bob.ok('sync', 'lab', 'Team');
  return bob;
}

async function teamWithHistory(site: Site): Promise<{ bob: Computer; link: string }> {
  const { server } = site;
  await site.found();
  await server.ok('sync', 'lab', 'Team');
  await server.ok('ignore', 'lab', '--local', 'salaries.txt', 'diary.txt');
  writeFiles(server.path('Team'), { ...PRIVATE, 'notes/shared.txt': 'shared' });
  const bob = await joinAsBob(site, server);
  writeFiles(bob.path('Team'), {
    ...manyFiles('data', 16),
    'plan.txt': 'plan 1',
    'old.txt': 'deleted',
    'run.sh': 'true',
    'empty.txt': '',
    vacant: null,
    'größe.bin': randomBytes(100_000).toString('hex'),
  });
  chmodSync(bob.path('Team/run.sh'), 0o755);
  symlinkSync('plan.txt', bob.path('Team/current'));
  writeFiles(bob.path('album'), { 'a.txt': 'one', 'inner/b.txt': 'two' });
  await bob.ok('upload_file', 'album', 'lab');
  await bob.ok('create_group', 'solo');
  // The server keeps this group, and has its only copy.
  await server.ok('create_group', 'vault');
  writeFiles(server.home, { 'deed.txt': 'deed' });
  await server.ok('upload_file', 'deed.txt', 'vault');
  await server.ok('keep', 'vault', 'Vault');
  await server.ok('wait', 'lab');
  await bob.ok('wait', 'lab', '--everyone');
  await server.ok('snapshot', 'lab', 'first');
  const { download_url: link } = await server.ok<{ download_url: string }>('link', 'lab', 'plan.txt');
  writeFiles(bob.path('Team'), { 'plan.txt': 'plan 2' });
  rmSync(bob.path('Team/old.txt'));
  await bob.ok('wait', 'lab', '--everyone');
  return { bob, link };
}

async function closedLaptop({ server }: Site, bob: Computer, completeAt: number): Promise<void> {
  await server.ok('sync', 'lab', '--pause');
  writeFiles(bob.path('Team'), { 'laptop.txt': 'only on the laptop' });
  await bob.ok('wait', 'lab');
  await bob.ok('daemon', 'stop');
  await server.ok('sync', 'lab', '--resume');
  const { state, last_at, last_complete_at, groups } = await answerOf(server, 9, 'offsite', 'run', '--timeout', '1');
  const { files, missing, reason } = groups[0]!;
  safety.equal(
    { state, isNewer: last_at! > completeAt, last_complete_at, files, missing, reason },
    { state: 'incomplete', isNewer: true, last_complete_at: completeAt, files: 22, missing: 1, reason: 'not_here' },
  );
  await bob.ok('daemon', 'start');
  await server.ok('wait', 'lab');
}

/**
 * restic has listed the parent before the rename, and so sees neither name. `--exclude` gives that result without a
 * race.
 */
async function renameDuringCopy(site: Site, bob: Computer): Promise<void> {
  const rename = async (): Promise<void> => {
    renameSync(bob.path('Team/data'), bob.path('Team/results'));
    await bob.ok('wait', 'lab', '--everyone');
  };
  await site.during(
    FOLDER_BACKUP,
    () => answerOf(site.server, 0, 'offsite', 'run'),
    rename,
    'set -- "$@" --exclude=results',
  );
  await site.expectRestorable(contentOf(bob.path('Team')));
}

/** Two attempts are killed, and the first one's files are deleted. It then types the steps that are commands. */
async function restoreServer(site: Site): Promise<Computer> {
  const next = site.computer();
  writeFileSync(next.path('saved.txt'), asPowerShell(readFileSync(site.recoveryFile, 'utf8')));
  const words = ['offsite', 'restore', 'saved.txt', 'back'];
  await next.fails('DESTINATION_EXISTS', 'offsite', 'restore', 'saved.txt', '.');
  site.before('restore*vault.unpublished*', 'kill -9 $PPID; exit');
  assert.is.not((await next.mt(...words)).code, 0);
  for (const name of ['back/lab', 'back/lab.unpublished']) rmSync(next.path(name), { recursive: true });
  site.before('restore*unpublished*', '"$real" "$@"; kill -9 $PPID; exit');
  assert.is.not((await next.mt(...words)).code, 0);
  const { missing, set_aside, steps } = await next.ok<OffsiteRestoreResult>(...words);
  safety.equal(contentOf(next.path('back/lab.unpublished')), {
    ...PRIVATE,
    'plan.txt': 'plan 3',
    'later.txt': 'later',
  });
  assert.equal(
    { missing, set_aside, restored: readdirSync(next.path('back')) },
    { missing: 0, set_aside: 4, restored: ['lab', 'lab.unpublished', 'vault'] },
  );
  for (const step of steps.filter((one) => one.startsWith('mt ')))
    await next.text(...step.split(' ').slice(1), ...(step.startsWith('mt login') ? ['pw-ann'] : []));
  await next.ok('server', 'open');
  assert.is((await next.ok('ignore', 'lab', '--why', 'salaries.txt')).ignored, true);
  assert.is((await answerOf(next, 9, 'offsite')).state, 'off');
  return next;
}

async function expectTeamBack(site: Site, server: Computer, content: Content, link: string): Promise<void> {
  await server.ok('wait', 'lab');
  await server.ok('wait', 'vault');
  safety.is(await server.text('cat', 'vault', 'deed.txt'), 'deed');
  const bob = await joinAsBob(site, server);
  await bob.ok('wait', 'lab');
  safety.equal(contentOf(bob.path('Team')), content);
  safety.equal(contentOf(server.path('back/lab')), content);
  assert.ok(statSync(bob.path('Team/run.sh')).mode & 0o100);
  const isServed = async (): Promise<boolean> => (await site.tool('curl', '-fsS', link)).stdout === 'plan 1';
  await forSafety(until('the old link works', isServed, { everyMs: 500 }));
  await bob.ok('restore_file', 'lab', 'old.txt');
  await bob.ok('restore_file', 'lab', 'plan.txt', '--version', '1');
  await bob.ok('wait', 'lab');
  safety.equal(contentOf(bob.path('Team')), { ...content, 'old.txt': 'deleted', 'plan.txt': 'plan 1' });
  await bob.ok('download_snapshot', 'lab', 'first', 'then');
  safety.is(readdirSync(bob.path('then/data')).length, 16);
}

/**
 * Kills a run at each call of restic.
 * @param restoresEach otherwise the previous copy is restored once, after all kills before the new one.
 */
export async function killedRuns(site: Site, { restoresEach }: { restoresEach: boolean }): Promise<void> {
  const { server } = site;
  const before = contentOf(server.path('Team'));
  const { last_at } = await answerOf(server, 0, 'offsite', 'run');
  writeFiles(server.path('Team'), { 'new.txt': 'new' });
  // A restic that waits for its input holds a lock, which stays after the kill.
  const leaveLock = `mkfifo ~/in; "$real" backup --stdin <~/in >/dev/null & exec 3>~/in; head -c 200000 /dev/zero >&3; kill -9 $!; wait`;
  const steps = [
    ['snapshots*', ':'],
    [FOLDER_BACKUP, leaveLock],
    ['ls*', ':'],
    ['backup\\ server*', ':'],
  ] as const;
  for (const step of steps) {
    site.before(step[0], `${step[1]}; kill -9 $PPID; exit`);
    await server.mt('offsite', 'run');
    const status = await answerOf(server, 0, 'offsite');
    safety.equal([status.state, status.last_at], ['failed', last_at], step[0]);
    assert.match(status.problem!, 'killed');
    if (restoresEach || step === steps.at(-1)) await site.expectRestorable(before);
  }
  // The new copy exists by then.
  site.before('forget*', 'kill -9 $PPID; exit');
  await server.mt('offsite', 'run');
  assert.not.ok(existsSync(site.path('hook')));
  safety.is((await answerOf(server, 0, 'offsite')).state, 'complete');
  if (restoresEach) await site.expectRestorable({ ...before, 'new.txt': 'new' });
  assert.is((await answerOf(server, 0, 'offsite', 'run')).problem, null);
  assert.match(site.calls, /^unlock/m);
  safety.equal(readdirSync(server.state('server/offsite')), ['cache', 'lock.sqlite']);
}
