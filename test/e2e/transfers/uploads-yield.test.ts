// A desk's upload fills its router's queue, and yields. `bench -- sites --cases ping` measures the resulting delay.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { homesRefusal } from '../../harness/homes.ts';
import { randomFiles } from '../../harness/site-delivery.ts';
import { SiteTeam } from '../../harness/site-team.ts';
import { DSL, RENTED, Sites } from '../../harness/sites.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { wideRefusal } from '../../harness/wide-network.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('uploads yield');

testOrSkip(
  test,
  'an upload over a slow line yields, until mt limits turns that off',
  (await wideRefusal()) ?? homesRefusal(),
  inWorld(async (world) => {
    using sites = await Sites.open({ office: { line: DSL, hosts: ['desk'] }, server: { line: RENTED } });
    const team = new SiteTeam(world, sites);
    await team.start(['desk']);
    const status = () => team.ok<{ yield_rate?: number; upload_rate: number }>('desk', 'status');
    assert.is((await status()).yield_rate, undefined);

    team.prepare('desk', randomFiles(1, 40_000_000)).start();
    await until(
      "the limit is near the line's rate",
      async () => Math.abs((await status()).yield_rate! / DSL.up - 1) < 0.3,
    );

    assert.is((await team.ok('desk', 'limits', '--yield', 'off')).yield, false);
    assert.is((await status()).yield_rate, undefined);
  }, 1),
);

test.run();
