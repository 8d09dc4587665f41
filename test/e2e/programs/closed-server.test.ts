// The README's server against strangers, a month without power, and a disk that the team outgrows.
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, statfsSync, writeFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { CreatedLink } from '../../../codec/control/link-control.ts';
import { DAY_MS } from '../../../codec/time.ts';
import { shellBlocks } from '../../containers/guide.ts';
import { atTerminal, newAccount } from '../../harness/at-terminal.ts';
import { clockOffBy } from '../../harness/clock.ts';
import { basic, hostIn, MIB } from '../../harness/gateway.ts';
import { mountRefusal, withMount } from '../../harness/mount.ts';
import { forSafety, safety } from '../../harness/safety.ts';
import { type Computer, onLoopback, withComputers } from '../../harness/server.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';

const test = suite('a closed server');

const [start, , , invite] = shellBlocks('README.md', '## A synced folder')[0]!.map((line) =>
  line
    .replace(/ --domain \S+| +#.*/g, '')
    .split(' ')
    .slice(1),
);

async function warningOf(server: Computer, code: string): Promise<string | undefined> {
  return (await server.status()).warnings.find((one) => one.code === code)?.message;
}

/** @returns the status and the body. */
async function send(url: string, init: RequestInit = {}): Promise<string> {
  const response = await fetch(url, { ...init, headers: { ...init.headers, connection: 'close' } });
  return `${response.status} ${await response.text()}`;
}

function put({ download_url }: CreatedLink, sizeMib: number): Promise<string> {
  return send(`${download_url}/file`, { method: 'PUT', body: randomBytes(sizeMib * MIB) });
}

/** Announces an upload with tus, which reserves its room. */
function reserve({ download_url }: CreatedLink, sizeMib: number): Promise<string> {
  const headers = { 'tus-resumable': '1.0.0', 'upload-length': `${sizeMib * MIB}`, 'upload-metadata': 'filename YQ==' };
  return send(download_url, { method: 'POST', headers });
}

test(
  'it admits only the invited, keeps room for their uploads, and refuses what has passed its date',
  withComputers(async (add, world) => {
    const server = add('server');
    const bob = add('bob');
    bob.env.MT_PEERD_ADDRESS = `${hostIn(world, 20)}:18000`;
    // A store would take the uploads and the laptop's files.
    const options = [...onLoopback(server, world).options, '--spool', '8M', '--store', 'off'];
    const { url } = await server.ok<{ url: string }>(...start!, ...options);
    safety.not.match(readFileSync(server.state('server', 'options.json'), 'utf8'), 'registration');
    await atTerminal(world, server, ['join', '--quiet'], newAccount('ann'));
    await server.ok('create_group', 'lab', '--team');
    await server.ok('sync', 'lab', 'Team', '--skip', 'big');
    let { code } = await server.ok<{ code: string }>(...invite!);
    await bob.ok('join', code, 'bob', '1');
    await forSafety(bob.fails('FORBIDDEN', 'create_user', 'eve', 'pw-eve'));
    const joinInBrowser = (user_id: string, password: string) =>
      send(`${url}/api/login`, {
        method: 'POST',
        headers: { origin: url },
        body: JSON.stringify({ user_id, password, code, is_typed: true }),
      });
    assert.match(await joinInBrowser('cat', '1'), 'at least 8 characters');
    assert.match(await joinInBrowser('cat', '12345678'), 'too common');
    assert.not.match(await joinInBrowser('cat', 'a password'), 'error', 'the one code admits a second person');
    assert.not.match(await joinInBrowser('bob', '1'), 'error', 'an existing password may be short');

    // A link names the files that need a laptop.
    mkdirSync(bob.path('Team', 'big'), { recursive: true });
    for (const path of ['plan.txt', 'big/film']) writeFileSync(bob.path('Team', path), path);
    await bob.ok('sync', 'lab', 'Team');
    await bob.ok('wait', 'lab', '--everyone');
    assert.match(await bob.text('link', 'lab', '/'), /Until the server or a keeper has .* online: big\/film\./);
    const link = await server.ok<CreatedLink>('link', 'lab', 'plan.txt');
    assert.is(link.unhosted, undefined);

    // A group that nobody syncs gets a quarter of the spool.
    await server.ok('create_group', 'dump', '--team');
    const dump = await server.ok<CreatedLink>('link', 'dump', '/', '--upload');
    assert.match(await put(dump, 1.5), /^20/);
    assert.match(await reserve(dump, 1), /^507 .*no computer syncs or keeps/);
    assert.match(await put(await server.ok<CreatedLink>('link', 'lab', '/', '--upload'), 6), /^20/);

    assert.match(await server.text('remove_member', 'lab', 'cat'), /last group of cat.*mt trackerd users remove cat/);
    // The removal has revoked the code that cat used.
    ({ code } = await server.ok<{ code: string }>(...invite!));

    // The flag of the first start is not repeated when the tracker is restarted.
    assert.is(await warningOf(server, 'OPEN_REGISTRATION'), undefined);
    await server.ok('server', 'start', '--registration', 'open');
    process.kill((await server.program('tracker')).pid!, 'SIGKILL');
    await server.program('tracker', ({ state, restarts }) => state === 'running' && restarts === 1);
    await until('the status warns', () => warningOf(server, 'OPEN_REGISTRATION'), { everyMs: 300 });

    // Thirty days later, and then with the clock set back, as after a wrong one.
    const app = await server.ok<{ url: string; password: string }>('app_password', 'lab', '--days', '7');
    const other = await server.ok<{ code: string }>('invite', 'dump');
    const readBoth = () =>
      Promise.all([send(link.download_url), send(`${app.url}plan.txt`, { headers: basic('ann', app.password) })]);
    const restart = async (offMs: number) => {
      await server.ok('server', 'stop');
      server.env.NODE_OPTIONS = clockOffBy(offMs);
      await server.ok('server', 'start');
    };
    await restart(30 * DAY_MS);
    safety.equal(
      (await readBoth()).map((answer) => answer.slice(0, 3)),
      ['404', '401'],
    );
    safety.match(await joinInBrowser('dan', 'a password'), 'has expired');
    await forSafety(bob.fails('INVALID_INVITATION', 'join', other.code));
    assert.equal(
      { links: (await server.ok('link', 'lab')).links, invitations: (await server.ok('invitations')).invitations },
      { links: [], invitations: [] },
    );
    await restart(0);
    await until('both work again', async () => (await readBoth()).every((answer) => answer === '200 plan.txt'), {
      everyMs: 300,
    });
    await bob.ok('join', other.code);
  }),
);

testOrSkip(
  test,
  'a folder that outgrows the disk leaves room for uploads',
  mountRefusal(),
  withComputers(async (add, world) => {
    const server = add('server');
    const bob = add('bob');
    bob.env.MT_PEERD_ADDRESS = `${hostIn(world, 20)}:18000`;
    await withMount(server.home, 'size=200m,mode=700', async () => {
      const words = ['server', 'start', '--no-at-login', '--store', 'off', ...onLoopback(server, world).options];
      await server.ok(...words);
      const { password } = JSON.parse(await server.text('trackerd', 'users', 'add', 'ann', '--json'));
      await server.ok('login', 'ann', password);
      await server.ok('create_group', 'lab', '--team');
      await server.ok('sync', 'lab', 'Team');
      await bob.ok('join', (await server.ok<{ code: string }>('invite', 'lab')).code, 'bob', 'pw-bob');
      const { bavail, bsize } = statfsSync(server.home);
      writeFileSync(server.path('other data'), Buffer.alloc(bavail * bsize - 32 * MIB));
      mkdirSync(bob.path('Team'));
      for (let n = 0; n < 16; n++) writeFileSync(bob.path('Team', `film ${n}`), randomBytes(2 * MIB));
      await bob.ok('sync', 'lab', 'Team');

      const warning = await until('the status warns', () => warningOf(server, 'FOLDER_FULL'), { everyMs: 500 });
      assert.match(warning, `mt keep lab ${server.path('Team')} --room`);
      const inbox = await bob.ok<CreatedLink>('link', 'lab', '/', '--upload');
      assert.match(await put(inbox, 10), /^20/);
      assert.match(await reserve(inbox, 30), /^507 The server's disk has no room/);
      await server.ok('keep', 'lab', 'Team', '--room', '4M');
      await until('the advice has helped', async () => !(await warningOf(server, 'FOLDER_FULL')), { everyMs: 500 });
    });
  }),
);

test.run();
