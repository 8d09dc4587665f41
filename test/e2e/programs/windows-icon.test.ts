// The status icon of mt.exe under Wine, which puts it into a Linux panel, and the restart of a crashed daemon.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Desktop, desktopRefusal } from '../../harness/desktop.ts';
import { describe } from '../../harness/mt.ts';
import { makePackages, PACKAGES } from '../../harness/packages.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { Windows, wineRefusal } from '../../harness/wine.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('windows icon');

testOrSkip(
  test,
  'the icon pauses, notifies and quits, and a killed daemon starts again',
  wineRefusal() ?? desktopRefusal(),
  inWorld(async (world) => {
    makePackages('win-x64');
    await world.startTrackers();
    const { ann } = await world.people('ann');
    const desktop = await Desktop.start(world.dir);
    const windows = new Windows(join(world.dir, 'pc'), join(PACKAGES, 'win-x64', 'mt.exe'), desktop.env);
    const mt = async (...words: string[]) => {
      const result = await windows.run('mt', [...words, '--timeout', '60', '--json']);
      assert.is(result.code, 0, describe(result));
      return JSON.parse(result.stdout);
    };
    const reports = (field: string, value: string) =>
      until(`${field} is ${value}`, async () => (await mt('desktop'))[field] === value, { everyMs: 2_000 });
    /** A menu of Wine gets no keys without a window manager. @param row 0 is the last item. */
    const choose = async (row: number): Promise<void> => {
      const { id, height } = await desktop.openMenu('exe');
      await desktop.screenshot(`windows-menu-${row}`);
      await desktop.xdotool('mousemove', '--window', id, '40', String(height - 11 - row * 17), 'click', '1');
    };
    try {
      const { pid } = await mt('daemon', 'start', world.trackerInfo);
      await mt('create_user', 'bob', 'pw');
      await mt('login', 'bob', 'pw');
      await mt('create_group', 'lab');
      await mt('sync', 'lab', 'C:\\R&D Équipe');
      await mt('web', '--desktop', '--no-open');
      await reports('icon', 'shown');

      await ann.ok('join_group', 'lab');
      await until('a balloon appears', () => desktop.findWindow('explorer', 35), { everyMs: 500 });
      await desktop.screenshot('windows-notice');
      await choose(1);
      await reports('state', 'paused');

      execFileSync('wine', ['taskkill', '/f', '/pid', String(pid)], { env: windows.env, stdio: 'ignore' });
      await reports('state', 'paused');
      assert.is.not((await mt('daemon', 'status')).pid, pid);

      await choose(0);
      await reports('icon', 'off');
      await reports('state', 'stopped');
    } finally {
      await desktop.screenshot('windows-end');
      await windows.close();
      await desktop.close();
    }
  }, 1),
);

test.run();
