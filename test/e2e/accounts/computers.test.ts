// A lost, reinstalled or returning computer.
import { statSync } from 'node:fs';
import { hostname } from 'node:os';
import * as assert from 'uvu/assert';
import type { ComputerRow } from '../../../codec/control/computer-api.ts';
import { type Folder, runSideBySide, type Scene, settle, undated } from '../../harness/folders.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import type { Daemon } from '../../harness/world.ts';

async function computersOf(daemon: Daemon, ...group: string[]): Promise<ComputerRow[]> {
  return (await daemon.ok<{ computers: ComputerRow[] }>('computers', ...group)).computers;
}

async function idIn({ member, group }: Folder, { name }: Daemon): Promise<string> {
  return (await computersOf(member, group)).find(({ user_id }) => user_id === name)!.computer_id;
}

const logIn = (daemon: Daemon, { name }: Daemon = daemon) => daemon.ok('login', name, `pw-${name}`);

/** The laptop has published a version and a file that nobody fetched, and is off. */
async function lostLaptop(scene: Scene, laptop: Daemon): Promise<[Folder, Folder]> {
  const [a, b] = await scene.pair({ plan: 'first' }, { members: [scene.ann, laptop] });
  await a.ok('sync', '--pause');
  b.write({ plan: 'second', own: 'only here' });
  await b.ok('wait');
  await laptop.program.stop();
  await a.ok('sync', '--resume');
  return [a, b];
}

runSideBySide('computers', [
  {
    name: 'nobody waits for a forgotten laptop, an edit replaces its version, and a new login brings its files',
    async run(scene) {
      const laptop = await scene.member('cat');
      const [a, b] = await lostLaptop(scene, laptop);
      const desk = await scene.world.daemon(`desk-${scene.group}`).start();
      await logIn(desk, laptop);
      const changed = await scene.world.mt(
        desk.socket,
        ['change_password', '--password-stdin'],
        desk.dir,
        {},
        `pw-${laptop.name}\n`.repeat(2),
      );
      const lost = (await computersOf(desk)).find(({ this_computer }) => !this_computer)!;
      safety.equal(
        { name: lost.name, online: lost.online, logged_in: lost.logged_in },
        { name: hostname(), online: false, logged_in: true },
      );
      assert.match(changed.stdout, `1 other computer stays logged in:\n  ${lost.computer_id}`);
      await until('both have told their name', async () => (await computersOf(desk)).every(({ name }) => name !== ''));
      assert.match(
        (await desk.fails('INVALID_ARGUMENT', 'computers', '--forget', hostname())).suggestion!,
        lost.computer_id,
      );
      await desk.fails('NO_SUCH_COMPUTER', 'computers', '--forget', 'toaster');

      a.write({ plan: 'third' });
      const { only_copies } = await desk.ok('computers', '--forget', lost.computer_id);
      const { group: group_id } = scene;
      safety.equal(only_copies, [
        { group_id, path: 'own', version: 1 },
        { group_id, path: 'plan', version: 2 },
      ]);
      await a.untilTrouble('own', /No computer has its current version/);
      await until('the edit is published', async () => (await a.versionsOf('plan')).length === 3);
      safety.equal(await a.listed(), ['own', 'plan']);
      safety.is((await a.status()).devices.length, 1);

      await laptop.start();
      await until('it is logged out', async () => (await laptop.ok('whoami')).user_id === null);
      await logIn(laptop);
      await a.untilHas('own', 'only here');
      await settle(b, a);
      const expected = { own: 'only here', plan: 'third', [`plan (${laptop.name} DATE)`]: 'second' };
      for (const folder of [a, b]) safety.equal(undated(folder.content()), expected);
    },
  },
  {
    name: 'revoke_session ends a running wait for everyone',
    async run(scene) {
      const laptop = await scene.member('cat');
      const [a] = await scene.pair({ plan: 'first' }, { members: [scene.ann, laptop] });
      const { sessions } = await laptop.ok<{ sessions: { session: string }[] }>('sessions');
      await laptop.program.stop();
      a.write({ plan: 'second' });
      await a.ok('wait');
      const late = await scene.ann.fails('TIMEOUT', 'wait', scene.group, '--everyone', '--timeout', '4');
      assert.match(late.suggestion!, '--forget');
      const waiting = a.ok('wait', '--everyone');
      const desk = await scene.world.daemon(`desk-${scene.group}`).start();
      await logIn(desk, laptop);
      safety.equal((await desk.ok('revoke_session', sessions[0]!.session)).only_copies, []);
      await waiting;
    },
  },
  {
    name: "the owner retires a member's running computer, whose download ends and whose shares return with a login",
    async run(scene) {
      const { ann, group } = scene;
      const laptop = await scene.member('cat');
      const [a, b] = await scene.pair({ plan: 'first' }, { members: [ann, laptop] });
      await b.ok('sync', '--skip', 'large');
      await a.ok('sync', '--skip', 'single');
      await laptop.ok('upload_file', laptop.file('single', 100).path, group);
      await ann.ok('upload_file', ann.file('large', 8 << 20).path, group);
      await laptop.ok('limits', '--down', '256K');
      await laptop.ok('download_file', group, 'large', laptop.path('large'), '--detach');
      const download = async () =>
        (
          await laptop.ok<{ downloads: { state: string; bytes_done: number; peers: number }[] }>('show_downloads')
        ).downloads.find((row) => row.state !== 'complete')!;
      await until('it downloads', async () => (await download()).bytes_done > 0);
      await laptop.fails('NOT_OWNER', 'computers', group, '--forget', await idIn(b, ann));

      safety.is((await a.ok('computers', '--forget', await idIn(a, laptop))).logged_out, false);
      await until('its download has no source', async () => (await download()).peers === 0);
      await laptop.ok('limits', '--down', '0');
      a.write({ secret: 'later' });
      await a.ok('wait', '--everyone');
      await laptop.fails('FORBIDDEN', 'cat', group, 'secret');
      assert.match((await b.untilStatus('attention')).troubles[0]!.message, `mt login ${laptop.name}`);
      safety.is(b.read('secret'), null);
      safety.is(statSync(laptop.path('large'), { throwIfNoEntry: false }), undefined);

      await logIn(laptop);
      await b.untilHas('secret', 'later');
      await settle(b, a);
      for (const path of ['plan', 'single'])
        await until(`${path} counts`, async () => (await a.versionsOf(path))[0]!.copies >= (path === 'plan' ? 2 : 1));
    },
  },
]);
