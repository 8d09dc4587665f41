// `mt server` through the real programs: starting, failing, restarting, backups, and taking over a set-up of release
// 0.4.0.
import { once } from 'node:events';
import {
  appendFileSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Finding } from '../../../cli/doctor/checks.ts';
import type { ServerStatus } from '../../../cli/server/status.ts';
import { backupName } from '../../../codec/archive/backup-names.ts';
import { decodeInvitation } from '../../../codec/auth/invitation.ts';
import { DAY_MS } from '../../../codec/time.ts';
import { RunningMt } from '../../cli/run-mt.ts';
import { budget } from '../../harness/budget.ts';
import { mountRefusal, withMount } from '../../harness/mount.ts';
import { netnsRefusal, withNetns } from '../../harness/netns.ts';
import { BINS, Program } from '../../harness/program.ts';
import { unpackRelease } from '../../harness/release.ts';
import { safety } from '../../harness/safety.ts';
import { type Computer, onLoopback, ownMemoryMiB, SUPERVISOR_MIB_MAX, withComputers } from '../../harness/server.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';

const test = suite('mt server');
const run = (name: string, reason: string | null, body: () => Promise<void>) =>
  name.includes(process.env.CASE ?? '') && testOrSkip(test, name, reason, body);

const statesOf = ({ programs }: ServerStatus) => programs.map(({ name, state }) => `${name} ${state}`).join(', ');
const ALL_RUNNING = 'tracker running, daemon running, gateway running';

async function findings(computer: Computer, check: string): Promise<string> {
  const { checks } = JSON.parse((await computer.mt('doctor', '--json')).stdout) as { checks: Finding[] };
  return checks.flatMap((one) => (one.check === check ? `${one.level}: ${one.detail}` : [])).join('\n');
}

run(
  'a start is all or nothing, happens once, and repeats its options',
  null,
  withComputers(async (add, world) => {
    const server = add('server');
    const { host, options } = onLoopback(server, world);
    await server.fails('DAEMON_UNREACHABLE', 'server', 'status');
    const squatter = createServer().listen(7000, host).unref();
    await once(squatter, 'listening');
    const taken = `${host}:7000`;
    assert.match(
      await server.fails('ADDRESS_IN_USE', 'server', 'start', '--tracker-listen', taken),
      '--tracker-listen',
    );
    assert.match(
      await server.fails('ADDRESS_IN_USE', 'server', 'start', ...options.slice(0, 3), taken),
      /gateway.*7000/,
    );
    squatter.close();
    assert.equal(server.pids(), []);

    const both = await Promise.all([1, 2].map(() => server.mt('server', 'start', ...options)));
    const [won, lost] = both.sort((a, b) => a.code! - b.code!);
    safety.equal([won!.code, lost!.code], [0, 9], lost!.stderr);
    assert.match(won!.stdout, new RegExp(`ready on http://${host}:8080\n[\\s\\S]*mt create_group`));
    assert.match(lost!.stderr, 'The server is already running');
    const first = await server.status();
    assert.is(statesOf(first), ALL_RUNNING);
    assert.equal(server.pids().sort(), [first.pid, first.store!.pid, ...first.programs.map(({ pid }) => pid)].sort());
    budget('the supervisor', ownMemoryMiB(first.pid), SUPERVISOR_MIB_MAX, 'MiB');
    for (const { pid } of first.programs) safety.not.match(readFileSync(`/proc/${pid}/environ`, 'utf8'), 'jitless');
    await server.ok('create_user', 'ann', 'pw-ann');
    await server.ok('login', 'ann', 'pw-ann');
    await server.ok('create_group', 'lab');

    // A frozen supervisor is no reason to withhold the daemon's status, nor to call the server healthy.
    process.kill(first.pid!, 'SIGSTOP');
    const shown = await server.text('status').finally(() => process.kill(first.pid!, 'SIGCONT'));
    assert.match(shown, /\bann\b[\s\S]*server +The server does not answer/);

    // A frozen program outlives its supervisor, and has the tracker's data while the next start begins.
    const frozen = first.programs[0]!.pid!;
    process.kill(frozen, 'SIGSTOP');
    process.kill(first.pid!, 'SIGKILL');
    const again = server.text('server', 'start');
    await until('the start meets it', () => server.logs().includes('the tracker is restarted'));
    process.kill(frozen, 'SIGCONT');
    assert.not.match(await again, 'create_group');
    const second = await server.status();
    assert.equal(
      { url: second.url, states: statesOf(second), processes: server.pids().length },
      { url: first.url, states: ALL_RUNNING, processes: 5 },
    );

    process.kill(second.programs[0]!.pid!, 'SIGKILL');
    assert.match(await server.text('daemon', 'stop'), 'The server starts it again');
    for (const name of ['tracker', 'daemon'] as const)
      await server.program(name, ({ state, restarts }) => state === 'running' && restarts === 1);
    await server.ok('create_group', 'later');

    writeFileSync(server.state('gateway', 'identity.pem'), 'damaged');
    process.kill(second.programs[2]!.pid!, 'SIGKILL');
    assert.match(
      (await server.program('gateway', ({ state }) => state === 'failed')).message!,
      'identity.pem is damaged',
    );
    assert.is((await server.mt('server', 'status')).code, 9);
    await server.ok('server', 'stop');
    assert.equal(server.pids(), []);
    // With stored options, only the tracker's failure ends a start.
    assert.is((await server.mt('server', 'start')).code, 9);
    assert.is(statesOf(await server.status()), 'tracker running, daemon running, gateway failed');
    await server.ok('server', 'stop');
    writeFileSync(server.state('own-tracker.txt'), 'damaged');
    await server.fails('INVALID_TRACKER_INFO', 'server', 'start');
    assert.match(await server.fails('DAEMON_UNREACHABLE', 'server', 'status'), /last start failed.*damaged/);
    assert.equal(server.pids(), []);
  }),
);

run(
  'a full disk stops the start with a clear error',
  mountRefusal(),
  withComputers(async (add, world) => {
    const server = add('server');
    await withMount(server.home, 'size=64k', async () => {
      try {
        assert.throws(() => writeFileSync(server.path('filler'), Buffer.alloc(2 ** 17)));
        await server.fails('DISK_FULL', 'server', 'start', ...onLoopback(server, world).options);
        assert.equal(server.pids(), []);
        rmSync(server.path('filler'));
        await server.fails('DISK_FULL', 'server', 'start', ...onLoopback(server, world).options);
        assert.equal(server.pids(), []);
      } finally {
        await server.die();
      }
    });
  }),
);

run(
  'backups are made daily and after a withdrawal, and never reach a group',
  null,
  withComputers(async (add, world) => {
    const server = add('server');
    const { options } = onLoopback(server, world);
    const directory = server.path('Backups');
    let ignoredSeries = 'none';
    const made = (kind: string) =>
      readdirSync(directory).filter((name) => name.endsWith(`-${kind}.backup`) && !name.includes(ignoredSeries));
    const isDue = () => existsSync(server.state('server', 'backup-due.json'));
    await server.ok('server', 'start', ...options, '--backup', 'Backups');

    // A start without the tracker's data founds another cluster, whose backups displace none of the first one's.
    const earlier = await until('there is a daily backup', () => made('daily')[0]);
    ignoredSeries = earlier.split('-')[2]!;
    await server.ok('server', 'stop');
    rmSync(server.state('own-tracker'), { recursive: true });
    const founded = await server.text('server', 'start');
    assert.match(founded, `named mt-server-${ignoredSeries}-*.backup`);
    assert.not.match(founded, 'create_group');
    await server.ok('create_user', 'ann', 'pw-ann');
    await server.ok('login', 'ann', 'pw-ann');
    await server.ok('create_group', 'lab', '--team');
    const daily = await until('the new cluster has a backup', () => made('daily')[0]);
    safety.is(statSync(join(directory, daily)).mode & 0o777, 0o600);
    await server.ok('create_group', 'sales');
    const { invitation_id } = await server.ok<{ invitation_id: string }>('invite', 'lab');
    const before = await until('the group is in a backup', () => !isDue() && made('change')[0]);

    // A withdrawal just before a stop, after ten days of backups.
    await server.ok('revoke_invitation', invitation_id);
    await server.ok('server', 'stop');
    await server.ok('server', 'start');
    const after = await until(
      'it replaces the one before',
      () => !isDue() && made('change').length === 1 && made('change')[0] !== before && made('change')[0],
    );
    assert.match(await server.text('trackerd', 'events', '--data-dir', join(directory, after)), 'invitation_ended');
    assert.equal(made('daily'), [daily]);
    await server.ok('server', 'stop');
    rmSync(join(directory, daily));
    const old = Array.from({ length: 10 }, (_, at) =>
      backupName(daily.split('-')[2]!, 'daily', Date.now() - (at + 1) * DAY_MS),
    );
    for (const name of old) writeFileSync(join(directory, name), '');
    await server.ok('server', 'start');
    await until('seven daily ones are left', () => made('daily').length === 7);
    assert.equal([made('daily').slice(0, 6), made('change')], [old.slice(0, 6).reverse(), [after]]);
    safety.ok(existsSync(join(directory, earlier)));

    for (const name of ['Team/sub', 'Inbox']) mkdirSync(server.path(name), { recursive: true });
    await server.ok('sync', 'lab', 'Team');
    await server.ok('create_group', 'drop');
    await server.ok('watch', 'Inbox', 'drop');
    await server.ok('wait', 'lab');
    symlinkSync('Team/sub', server.path('alias'));
    for (const words of [
      ['server', 'backup', 'alias/b'],
      ['server', 'backup', 'Inbox/b'],
      ['trackerd', 'backup', 'Team/b', '--with-key'],
    ])
      assert.match(await server.fails('INVALID_ARGUMENT', ...words), 'synced or watched folder');

    await server.ok('server', 'backup', 'manual');
    copyFileSync(server.path('manual'), server.path('Inbox', 'copy.txt'));
    copyFileSync(server.path('manual'), server.path('large'));
    appendFileSync(server.path('large'), Buffer.alloc(2 ** 21));
    renameSync(server.path('large'), server.path('Team', 'large.jpg'));
    renameSync(server.path('manual'), server.path('Team', 'sub', 'notes.txt'));
    for (const name of ['Team', 'Inbox']) writeFileSync(server.path(name, 'plain.txt'), name);
    assert.match(await server.fails('INVALID_ARGUMENT', 'upload_file', 'Inbox/copy.txt', 'drop'), 'cluster key');
    // Directories become folders: one with the cluster key itself, and one with the backups.
    for (const [group, path] of Object.entries({ state: '.local', backups: 'Backups' })) {
      writeFileSync(server.path(path, 'plain.txt'), group);
      await server.ok('create_group', group, '--team');
      await server.ok('sync', group, path, '--yes');
    }
    const filesOf = async (group: string) => {
      await server.ok('wait', group);
      return (await server.ok<{ files: { file_name: string }[] }>('list_files', group)).files.map(
        ({ file_name }) => file_name,
      );
    };
    assert.equal([await filesOf('lab'), await filesOf('drop')], [['plain.txt'], ['plain.txt']]);
    assert.equal(
      [...(await filesOf('state')), ...(await filesOf('backups'))].filter((name) =>
        /cluster\.key|\.pem|\.sqlite|change\.backup|plain/.test(name),
      ),
      ['plain.txt', 'plain.txt'],
    );
    await server.ok('create_group', 'last');
    await until(
      'it refuses to go on',
      async () => (await server.status()).backup_problem?.includes('synced or watched'),
      { everyMs: 300 },
    );
    safety.not.match(server.logs(), /PRIVATE KEY|pw-ann/);
  }),
);

run(
  'it takes over a set-up of release 0.4.0',
  null,
  withComputers(async (add, world) => {
    const server = add('server');
    const { host, options } = onLoopback(server, world);
    const old = (name: string, ...args: string[]) =>
      new Program({
        name,
        bin: world.bins.mt,
        args: [name, ...args],
        env: { ...world.env, ...server.env },
        cwd: server.home,
      });
    world.bins = unpackRelease('0.4.0', world.dir);
    const tracker = old('trackerd', '--listen', `${host}:5353`);
    await tracker.ready();
    const { pid } = await server.ok<{ pid: number }>('daemon', 'start');
    await server.ok('create_user', 'ann', 'pw-ann');
    await server.ok('login', 'ann', 'pw-ann');
    await server.ok('create_group', 'lab', '--team');
    const gateway = old('gateway', '--listen', `${host}:8081`);
    await until('the trackers have its address', () => gateway.stderr.includes('links lead here'));
    for (const words of [
      ['trackerd', '--at-login', '--listen', `${host}:5353`],
      ['gateway', '--at-login'],
    ])
      await server.text(...words);
    world.bins = BINS;

    assert.match(
      await server.fails('DATA_DIR_LOCKED', 'server', 'start', ...options),
      /"mt trackerd" is running[\s\S]*Ctrl-C/,
    );
    await tracker.stop();
    assert.match(await server.fails('DATA_DIR_LOCKED', 'server', 'start', ...options), '"mt gateway" is running');
    await gateway.stop();
    const said = await server.text('server', 'start', ...options, '--at-login');
    assert.match(said, /replaces the entry of the tracker and of the gateway\.\n.*loginctl enable-linger/);
    assert.match(said, new RegExp(`changed from http://${host}:8081\\..* If mt gateway ran here with options`));
    assert.match(said, 'the server still runs: daemon 0.4.0.');
    assert.is((await server.program('daemon')).pid, pid);
    await server.ok('daemon', 'stop');
    await server.program('daemon', (now) => now.state === 'running' && now.pid !== pid);
    assert.match(await server.text('list_members', 'lab', '--timeout', '60'), 'ann');
    await server.ok('server', 'stop');

    const units = server.path('.config/systemd/user/default.target.wants');
    safety.equal(readdirSync(units), ['mini-torrent-server.service']);
    const [, bin, ...args] = /^ExecStart=(.*)$/m
      .exec(readFileSync(join(units, 'mini-torrent-server.service'), 'utf8'))![1]!
      .split(' ');
    const service = new Program({ name: 'service', bin: bin!, args, env: { ...world.env, ...server.env }, cwd: '/' });
    await service.ready();
    assert.is((await server.status()).pid, service.pid);
    await service.stop();
    assert.equal(server.pids(), []);
    await server.ok('server', 'stop', '--at-login');
    safety.equal(readdirSync(units), []);
    const separate = old('trackerd', '--listen', `${host}:5353`);
    await separate.ready();
    await server.ok('daemon', 'start');
    assert.match(await server.text('list_members', 'lab', '--timeout', '60'), 'ann');
  }),
);

run('with --domain it asks first, runs without a certificate, and invites to that name', netnsRefusal(), () =>
  withNetns(['192.0.2.10'], (netns) =>
    withComputers(async (add, world) => {
      const server = add('server', netns);
      const words = [
        'server',
        'start',
        '--domain',
        'Files.Example.test',
        '--acme-directory',
        'https://127.0.0.1:1/dir',
        '--registration=open',
      ];
      assert.match(await server.fails('USAGE', ...words), '--agree-tos');
      const env = { MT_SOCKET: '', ...world.env, ...server.env };
      const typing = new RunningMt(words, { env, cwd: server.home, terminal: true, netns });
      await typing.shows('terms of service');
      typing.type('y\r');
      await typing.shows('second factor beside the password? [Y/n]');
      typing.type('y\r');
      await typing.shows('whenever you log in? [Y/n]');
      typing.type('n\r');
      const { exit, stdout } = await typing.done;
      assert.is(exit, 0, stdout);
      assert.match(stdout, /ready on https:\/\/files\.example\.test[\s\S]*enable-linger/);
      safety.not.ok(existsSync(server.path('.config')));

      await server.program(
        'gateway',
        ({ state, message }) => state === 'running' && !!message?.includes('127.0.0.1:1'),
      );
      await server.ok('create_user', 'ann', 'pw-ann');
      await server.ok('login', 'ann', 'pw-ann');
      await server.ok('create_group', 'lab');
      const { trackers } = decodeInvitation((await server.ok<{ code: string }>('invite', 'lab')).code);
      assert.equal(trackers[0], { host: 'files.example.test', port: 5353 });

      const warnsOfPasswords = async () =>
        (await server.status()).warnings.some(({ code }) => code === 'PASSWORD_ONLY');
      safety.match(await server.text('trackerd', 'limits'), 'Every account needs a second factor');
      assert.not.ok(await warnsOfPasswords());
      await server.text('trackerd', 'limits', '--second-factor', 'optional');
      await until('the server warns that a password is enough', warnsOfPasswords);

      await server.ok('create_user', 'eve', 'pw-eve');
      assert.match(await findings(server, 'accounts'), /^warning: in no group.*: eve$/);
      assert.match(await findings(server, 'server'), 'Anybody who reaches this server can create an account');
      assert.is(await findings(server, 'backup'), 'warning: there is no backup');
      await server.ok('server', 'backup', 'manual');
      assert.match(await findings(server, 'backup'), /^good/);
      writeFileSync(server.state('server', 'last-backup.json'), JSON.stringify({ at: Date.now() - 3 * DAY_MS }));
      assert.match(await findings(server, 'backup'), /^warning: the last backup is 3/);
      writeFileSync(server.state('gateway', 'identity.pem'), 'damaged');
      process.kill((await server.program('gateway')).pid!, 'SIGKILL');
      await server.program('gateway', ({ state }) => state === 'failed');
      assert.match(await findings(server, 'server'), /^broken: the gateway has failed: .*is damaged/);
    })(),
  ),
);

test.run();
