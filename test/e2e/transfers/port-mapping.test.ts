// A home router that passes a port on when its user's daemon asks: real networks, and a small real responder in the
// router.
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { atHomes, homesRefusal } from '../../harness/homes.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';

const test = suite('port mapping');
const OUTSIDE = '198.51.100.1';

testOrSkip(
  test,
  'with --map-port others dial a daemon at home, also after a restart of the router; the router gets the port back',
  homesRefusal(),
  atHomes(['ann'], async ({ ann }, homes, world) => {
    const responder = join(import.meta.dirname, '../..', 'harness', 'nat-pmp.ts');
    const router = world.spawn('router', responder, ['10.1.0.1', OUTSIDE], homes.netns('r1'));
    await router.ready();
    await ann.program.stop();
    await ann.start('--trust-first-use', '--map-port');
    await until('the router agreed', () => /"port":18000,"outside":18000,"seconds":7200/.test(router.stdout));
    homes.forward('ann', 18_000);
    const status = () => ann.ok<{ router: object; other_addresses: string[] }>('status');
    await until('peers are told', async () => (await status()).other_addresses.includes(`${OUTSIDE}:18000`));
    assert.equal((await status()).router, { address: `${OUTSIDE}:18000`, problem: null });
    const { checks } = await ann.ok<{ checks: { check: string; level: string; detail: string }[] }>('doctor');
    const found = (name: string) => checks.find(({ check }) => check === name);
    assert.equal([found('router')?.level, found('from outside')?.level], ['good', 'good'], JSON.stringify(checks));
    await router.kill();
    const restarted = world.spawn('router', responder, ['10.1.0.1', OUTSIDE], homes.netns('r1'));
    await until('it is asked again', () => /"port":18000,"outside":18000,"seconds":7200/.test(restarted.stdout));
    await ann.program.stop();
    await until('it is given back', () => /"port":18000,"outside":0,"seconds":0/.test(restarted.stdout));
  }),
);

test.run();
