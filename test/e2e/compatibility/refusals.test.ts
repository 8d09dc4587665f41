// Released programs that today's do not admit: each refusal says what to upgrade, and the upgrade is always possible.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { findRunning, stopRunning } from '../../../cli/desktop/install/running.ts';
import { findBrowser } from '../../cli/page/browser.ts';
import { visit } from '../../cli/page/visit.ts';
import { startFrom } from '../../harness/folders.ts';
import { BINS } from '../../harness/program.ts';
import { LAST_RELEASE, RELEASES, unpackRelease } from '../../harness/release.ts';
import { until } from '../../harness/until.ts';
import { sceneOfRelease, upgradeWorld } from '../../harness/upgrade.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('refusals of other releases');

test(
  'mt and the installer stop a daemon of every release, which other commands refuse',
  inWorld(async (world) => {
    await world.startTrackers();
    for (const release of RELEASES) {
      const bins = unpackRelease(release, world.dir);
      const old = await startFrom(world, bins, world.daemon(`old-${release}`));
      assert.match((await old.fails('DAEMON_VERSION', 'status')).suggestion!, 'mt daemon stop');
      assert.is((await old.ok('daemon', 'stop')).stopped, old.program.pid);
      await old.program.exit();

      await startFrom(world, bins, old);
      const context = { socket: old.socket, signal: new AbortController().signal, timeoutMs: 60_000, warn: () => {} };
      const running = await findRunning(context);
      assert.is(running.daemon?.version, release);
      await stopRunning(running, context);
      await old.program.exit();
    }
  }, 1),
);

test(
  "a daemon of 0.10.0 is refused by today's tracker, and tells its user to upgrade",
  inWorld(async (world) => {
    await world.startTrackers();
    world.bins = unpackRelease('0.10.0', world.dir);
    const old = await world.daemon('old').start();
    assert.match((await old.fails('PROTOCOL_VERSION', 'create_user', 'old', 'pw-of-old')).suggestion!, 'here');
  }, 1),
);

test(
  'a daemon that is upgraded before its tracker says so in the status, the icon and the page, and then catches up',
  inWorld(async (world) => {
    const [a, b] = await (await sceneOfRelease(world, LAST_RELEASE)).pair({ plan: 'before' });
    const ann = a.member;
    await ann.program.stop();
    world.bins = BINS;
    await ann.start();
    a.write({ plan: 'meanwhile' });

    assert.match((await ann.fails('PROTOCOL_VERSION', 'list_groups')).message, /tracker at .* older version/);
    const icon = async () => JSON.parse((await ann.mt('desktop', 'status', '--json')).stdout).text;
    await until('the icon says it', async () => (await icon()) === 'lab: The server needs an upgrade');
    assert.match(
      (await ann.mt('status')).stdout.replaceAll(/\s+/g, ' '),
      /older version .* Upgrade mini-torrent there/,
    );
    if (findBrowser() !== null) {
      await visit(world, ann, async ({ page, server }) => {
        await page.getByText('The server needs an upgrade').first().waitFor({ timeout: 60_000 });
        await page.close();
        await server.kill();
      });
    }

    await upgradeWorld(world);
    await b.untilHas('plan', 'meanwhile');
  }, 1),
);

test.run();
