// What a release has stored for `mt server` opens whole: its options, its three programs' data, and its backups.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TOTP } from 'otpauth';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { findTool } from '../../../codec/system/base/tools.ts';
import { serverDataAddresses, serverDataOf } from '../../fixtures/folder-data.ts';
import { basic, hostIn } from '../../harness/gateway.ts';
import { releasesSince } from '../../harness/release.ts';
import { safety } from '../../harness/safety.ts';
import { restoreWorldAtItsDate } from '../../harness/saved-world.ts';
import { Computer, onLoopback } from '../../harness/server.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('server upgrade');

async function filesOf(computer: Computer): Promise<string[]> {
  const { files } = await computer.ok<{ files: { group_path: string }[] }>('list_files', 'lab');
  return files.map(({ group_path }) => group_path).sort();
}

for (const release of releasesSince('0.5.0'))
  test(
    `${release}: a server starts with its options and data, and its backup replaces it`,
    inWorld(
      async (world) => {
        const server = new Computer(world, 'server');
        const next = new Computer(world, 'next');
        for (const computer of [server, next]) onLoopback(computer, world);
        restoreWorldAtItsDate(serverDataOf(release), world);
        const { link, app, invitation } = JSON.parse(readFileSync(join(world.dir, 'addresses.json'), 'utf8'));
        const { origin } = new URL(link.url);
        const headers = { ...basic(app.user_id, app.password), connection: 'close' };
        const asApp = (path: string) => fetch(`${origin}/dav/lab/${path}`, { headers });
        const daily = readdirSync(server.path('Backups')).find((name) => name.endsWith('-daily.backup'))!;
        try {
          safety.is((await server.ok('server', 'start')).url, origin);
          await server.ok('wait', 'lab');
          safety.equal(await filesOf(server), ['Photos/cat.txt', 'plan.txt']);
          safety.is(await (await fetch(link.download_url)).text(), 'plan');
          safety.is(await (await asApp('Photos/cat.txt')).text(), 'meow');
          safety.not((await asApp('plan.txt')).ok);
          assert.match(await server.text('invitations', 'lab', '--json'), invitation.invitation_id);
          const { backup_dir, backup_problem } = await server.status();
          safety.equal([backup_dir, backup_problem], [server.path('Backups'), null]);
          await server.ok('server', 'stop');
          safety.ok(readdirSync(server.path('Backups')).includes(daily));

          await next.ok('server', 'restore', server.path('lab.backup'));
          safety.is((await next.ok('server', 'start', '--backup', 'Backups')).url, origin);
          // The backup names the directory in which the fixture was made, so its log archive cannot be read.
          await next.ok('server', 'open', '--yes');
          await next.ok('join', invitation.code, 'bob', 'pw-bob-of-lab');
          await next.ok('logout');
          await next.ok('login', 'ann', 'pw-ann');
          assert.match(await next.text('list_members', 'lab'), 'bob');
          assert.match(await next.text('link', 'lab', '--json'), link.link_id);
          safety.equal(await filesOf(next), ['Photos/cat.txt', 'plan.txt']);
          safety.is((await asApp('Photos/cat.txt')).status, 401, 'a restore ends app passwords');
        } catch (error) {
          console.error(server.logs(), next.logs());
          throw error;
        } finally {
          for (const computer of [server, next]) await computer.die();
        }
      },
      { trackerCount: 1, addresses: serverDataAddresses(release) },
    ),
  );

for (const release of releasesSince('0.6.0'))
  testOrSkip(
    test,
    `${release}: its off-site copy is continued, and brings back the server`,
    findTool('restic') ? null : 'restic is not installed',
    inWorld(
      async (world) => {
        const server = new Computer(world, 'server');
        const next = new Computer(world, 'next');
        for (const computer of [server, next]) onLoopback(computer, world);
        restoreWorldAtItsDate(serverDataOf(release), world);
        const recovery = server.path('lab.recovery');
        const address = `RESTIC_REPOSITORY='${server.path('Offsite')}'`;
        writeFileSync(recovery, readFileSync(recovery, 'utf8').replace(/RESTIC_REPOSITORY=.*/, address));
        const copies = async () => (await server.ok<{ copies: { copy_id: string }[] }>('offsite', 'list')).copies;
        try {
          await server.ok('server', 'start');
          safety.is((await server.ok('offsite')).state, 'complete');
          const [released] = await copies();
          safety.is((await server.ok('offsite', 'run')).state, 'complete');
          safety.equal((await copies()).slice(1), [released]);
          await server.ok('server', 'stop');

          const restored = await next.ok('offsite', 'restore', recovery, 'back', '--copy', released!.copy_id);
          safety.is(restored.missing, 0);
          await next.ok('server', 'start', '--backup', 'Backups');
          await next.ok('server', 'open', '--yes');
          await next.ok('login', 'ann', 'pw-ann');
          await next.ok('sync', 'lab', 'back/lab');
          await next.ok('wait', 'lab');
          safety.equal(await filesOf(next), ['Photos/cat.txt', 'plan.txt']);
          safety.is(await next.text('cat', 'lab', 'Photos/cat.txt'), 'meow');
        } catch (error) {
          console.error(server.logs(), next.logs());
          throw error;
        } finally {
          for (const computer of [server, next]) await computer.die();
        }
      },
      { trackerCount: 1, addresses: serverDataAddresses(release) },
    ),
  );

for (const release of releasesSince('0.7.0'))
  test(
    `${release}: its second factor, audit trail and store are whole`,
    inWorld(
      async (world) => {
        const server = new Computer(world, 'server');
        const laptop = new Computer(world, 'laptop');
        onLoopback(server, world);
        const offsetMs = restoreWorldAtItsDate(serverDataOf(release), world);
        laptop.env.MT_PEERD_ADDRESS = `${hostIn(world, 20)}:18000`;
        const read = (name) => JSON.parse(readFileSync(join(world.dir, name), 'utf8'));
        const { secret, recovery_codes, audit } = read('operator.json');
        try {
          await server.ok('server', 'start');
          await laptop.fails('SECOND_FACTOR_NEEDED', 'join', read('addresses.json').invitation.code, 'olga', 'pw-olga');
          const otp = new TOTP({ secret }).generate({ timestamp: Date.now() + offsetMs });
          await laptop.ok('login', 'olga', 'pw-olga', '--otp', otp);
          const { events } = await laptop.ok('operator', 'audit');
          assert.ok(audit.events.length > 3);
          for (const old of audit.events) {
            const isKept = (row) =>
              Object.keys(old).every((key) => JSON.stringify(row[key]) === JSON.stringify(old[key]));
            safety.ok(events.some(isKept), JSON.stringify(old));
          }
          await until(
            'the store serves its file',
            async () => (await laptop.mt('cat', 'vault', 'deed.txt')).stdout === 'deed',
          );
          await laptop.ok('logout');
          await laptop.ok('login', 'olga', 'pw-olga', '--otp', recovery_codes[0]);
        } catch (error) {
          console.error(server.logs());
          throw error;
        } finally {
          await laptop.mt('daemon', 'stop');
          await server.die();
        }
      },
      { trackerCount: 1, addresses: serverDataAddresses(release) },
    ),
  );

for (const release of releasesSince('0.8.0'))
  test(
    `${release}: its guest, archived group and undo period stay, and its tree downloads are updated in place`,
    inWorld(
      async (world) => {
        const server = new Computer(world, 'server');
        onLoopback(server, world);
        restoreWorldAtItsDate(serverDataOf(release), world);
        try {
          await server.ok('server', 'start');
          safety.is((await server.ok('server', 'status')).undo_days, 365);
          await server.ok('wait', 'lab');
          await server.fails('FORBIDDEN', 'remove_file', 'data', 'set/same.txt');

          await server.ok('download_file', 'data', 'set/', 'Set', '--update');
          await server.ok('download_snapshot', 'data', 'second', 'Snapshot', '--update');
          for (const copy of ['Set', 'Snapshot/set']) {
            safety.equal(readdirSync(server.path(copy)), ['labels.csv', 'same.txt']);
            safety.is(readFileSync(server.path(copy, 'labels.csv'), 'utf8'), 'second');
          }

          await server.ok('logout');
          await server.ok('login', 'gus', 'pw-gus-of-data');
          safety.is((await server.ok('whoami')).guest, true);
          await server.fails('NO_SUCH_GROUP', 'list_files', 'lab');
        } catch (error) {
          console.error(server.logs());
          throw error;
        } finally {
          await server.die();
        }
      },
      { trackerCount: 1, addresses: serverDataAddresses(release) },
    ),
  );

test.run();
