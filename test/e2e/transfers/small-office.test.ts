// Each byte crosses a site's line about once: three desks, a home and a rented server.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { homesRefusal } from '../../harness/homes.ts';
import { deliver, measure, randomFiles } from '../../harness/site-delivery.ts';
import { SiteTeam } from '../../harness/site-team.ts';
import { DSL, numbered, RENTED, Sites } from '../../harness/sites.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { wideRefusal } from '../../harness/wide-network.ts';
import { inWorld } from '../../harness/world.ts';

const DESKS = numbered('desk', 3);
const SIZE_BYTES = 6_000_000;
/** Headers make one crossing 1.05. */
const RATIO_MAX = 1.3;

const test = suite('small office');

testOrSkip(
  test,
  'files cross each line once, and limits for the internet spare the desks',
  (await wideRefusal()) ?? homesRefusal(),
  inWorld(async (world) => {
    using sites = await Sites.open({
      office: { line: DSL, hosts: DESKS },
      home: { line: DSL, hosts: ['ann'] },
      server: { line: RENTED },
    });
    const team = new SiteTeam(world, sites);
    await team.start([...DESKS, 'ann']);

    for (const [from, toSite] of Object.entries({ ann: 'office', desk1: 'home' }))
      for (const count of [60, 1]) {
        const { bytes } = await measure(sites, team.prepare(from, randomFiles(count, SIZE_BYTES / count)));
        const ratios = [bytes[sites.host(from).site]!.up / SIZE_BYTES, bytes[toSite]!.down / SIZE_BYTES];
        assert.ok(
          ratios.every((ratio) => ratio > 1 && ratio < RATIO_MAX),
          `${count} files from ${from}: up and down ${ratios}`,
        );
      }

    // Under these limits, either kind of file would take longer than the deadline.
    for (const desk of DESKS) await team.ok(desk, 'limits', '--up', '2K', '--down', '2K', '--scope', 'internet');
    const delivery = team.prepare('desk1', new Map([...randomFiles(30, 100_000), ...randomFiles(1, 3_000_000)]));
    const before = await sites.traffic();
    await deliver({ ...delivery, receivers: DESKS.slice(1) });
    assert.ok((await sites.traffic(before)).bytes.office!.up < SIZE_BYTES / 6, 'the limit holds on the line');
  }, 1),
);

test.run();
