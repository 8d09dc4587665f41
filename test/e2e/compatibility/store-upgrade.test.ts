// A real server of release 0.6.0 that syncs a group gets a store.
// A store of release 0.7.0 is upgraded too.

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { VERSION } from '../../../cli/client/version.ts';
import type { ServerStatus } from '../../../cli/server/status.ts';
import type { ComputerRow } from '../../../codec/control/computer-api.ts';
import { orNull } from '../../../codec/or-null.ts';
import { contentOf } from '../../harness/folders.ts';
import { hostIn } from '../../harness/gateway.ts';
import { writeFiles } from '../../harness/offsite.ts';
import { BINS } from '../../harness/program.ts';
import { unpackRelease } from '../../harness/release.ts';
import { safety } from '../../harness/safety.ts';
import { onLoopback, withComputers } from '../../harness/server.ts';
import { until } from '../../harness/until.ts';

const test = suite('an upgrade to the store');

test(
  'nothing is stored twice, fetched again or lost',
  withComputers(async (add, world) => {
    const server = add('server');
    const laptop = add('laptop');
    laptop.env.MT_PEERD_ADDRESS = `${hostIn(world, 20)}:18000`;
    const released = unpackRelease('0.6.0', world.dir);
    const storeWarnings = ({ warnings }: ServerStatus) => warnings.filter(({ code }) => code.includes('STORE'));

    world.bins = released;
    await server.ok('server', 'start', '--registration', 'invited', ...onLoopback(server, world).options);
    // A person has the name that the store would take.
    const { password } = JSON.parse(await server.text('trackerd', 'users', 'add', 'server', '--json'));
    await server.ok('login', 'server', password);
    await server.ok('create_group', 'lab', '--team');
    await server.ok('sync', 'lab', 'Team');
    await laptop.ok('join', (await server.ok<{ code: string }>('invite', 'lab')).code, 'bob', 'pw-bob');
    await laptop.ok('create_group', 'management', '--team');
    writeFiles(laptop.path('Team'), { 'plan.txt': 'plan', 'notes/a.txt': 'a' });
    writeFiles(laptop.path('M'), { 'minutes.txt': 'agreed' });
    await laptop.ok('sync', 'lab', 'Team');
    await laptop.ok('sync', 'management', 'M');
    await laptop.ok('wait', 'lab', '--everyone');
    const { ino } = statSync(server.path('Team/plan.txt'));
    await server.ok('server', 'stop');

    world.bins = BINS;
    await laptop.ok('daemon', 'stop');
    assert.is((await server.ok('server', 'start')).store, null);
    const warning = await until('it warns', async () => storeWarnings(await server.status())[0], { everyMs: 300 });
    safety.match(warning.message, /does not store management,.*--store DIR/);
    await server.ok('server', 'stop');
    await server.ok('server', 'start', '--store', 'Groups');
    await laptop.ok('daemon', 'start');
    writeFiles(laptop.path('M'), { 'minutes.txt': 'changed' });
    await laptop.ok('wait', 'management', '--everyone');
    await laptop.ok('wait', 'lab', '--everyone');

    safety.is(readFileSync(server.path('Groups/management/minutes.txt'), 'utf8'), 'changed');
    safety.equal(readdirSync(server.path('Groups')).sort(), ['.mt-kept', 'management']);
    assert.equal([storeWarnings(await server.status()), (await server.ok('store', 'lab')).stored], [[], 'waiting']);
    safety.equal(contentOf(server.path('Team')), contentOf(laptop.path('Team')));
    safety.equal([statSync(server.path('Team/plan.txt')).ino, (await server.ok('status')).bytes_downloaded], [ino, 0]);
    const { members } = await laptop.ok<{ members: object[] }>('list_members', 'management');
    assert.is(members.length, 1);
    const { computers } = await server.ok<{ computers: ComputerRow[] }>('computers', 'lab');
    assert.equal(
      computers.map(({ user_id, kind, version }) => `${user_id} ${kind} ${version}`),
      [`bob computer ${VERSION}`, `server computer ${VERSION}`],
    );

    // The laptop gets a file that only the store has.
    await laptop.ok('sync', 'management', '--skip', 'minutes.txt');
    await until('the laptop has given it up', () => !existsSync(laptop.path('M/minutes.txt')));
    await laptop.ok('download_file', 'management', 'minutes.txt', 'copy.txt');
    safety.is(readFileSync(laptop.path('copy.txt'), 'utf8'), 'changed');
  }),
);

test(
  'a store of release 0.7.0 catches up with the paths that it has ignored',
  withComputers(async (add, world) => {
    const server = add('server');
    world.bins = unpackRelease('0.7.0', world.dir);
    const { options } = onLoopback(server, world);
    await server.ok('server', 'start', '--registration', 'invited', '--store', 'Groups', ...options);
    const { password } = JSON.parse(await server.text('trackerd', 'users', 'add', 'ann', '--json'));
    await server.ok('login', 'ann', password);
    await server.ok('create_group', 'lab', '--team');
    writeFiles(server.path('Team'), { 'kept.mov': 'kept', 'edited.mov': 'first', 'removed.mov': 'removed' });
    await server.ok('sync', 'lab', 'Team');
    await server.ok('wait', 'lab', '--everyone');
    await server.ok('ignore', 'lab', '*.mov');
    await server.ok('wait', 'lab', '--everyone');
    writeFiles(server.home, { 'edited.mov': 'second', 'late.mov': 'late' });
    await server.ok('upload_file', 'edited.mov', 'lab', '--replace', '--force');
    await server.ok('upload_file', 'late.mov', 'lab');
    await server.ok('remove_file', 'lab', 'removed.mov');
    await server.ok('wait', 'lab', '--everyone');
    await server.ok('server', 'stop');
    const stored = (): (string | null)[] =>
      ['kept', 'edited', 'late', 'removed'].map((name) =>
        orNull(() => readFileSync(server.path(`Groups/lab/${name}.mov`), 'utf8')),
      );
    assert.equal(stored(), ['kept', 'first', null, 'removed']);

    world.bins = BINS;
    await server.ok('server', 'start');
    const expected = ['kept', 'second', 'late', null];
    await until('the store has caught up', () => isDeepStrictEqual(stored(), expected)).finally(() =>
      safety.equal(stored(), expected),
    );

    // A planned move takes its backup from a stopped server, whose daemon cannot list its folders.
    await server.ok('server', 'stop');
    await server.ok('server', 'backup', 'last.backup');
    safety.match(await add('next').text('server', 'restore', server.path('last.backup')), 'Copy those directories too');
  }),
);

test.run();
