// The networks that anywhere.test.ts leaves out, a laptop that changes between them, and a server without relay or
// tunnel.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { CELLS } from '../../harness/anywhere.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { findingOf, isInCi, testCell, testIn, usesTunnel } from './anywhere-cells.ts';

const test = suite('from anywhere else');
const SLOWLY = { everyMs: 2_000, timeoutMs: 120_000 };

for (const cell of CELLS.filter((one) => !isInCi(one))) testCell(test, cell);

testIn(
  test,
  ['office', 'home'],
  'without a relay doctor fails, and its command helps',
  async ({ server, laptop }) => {
    await Promise.all([server, laptop].map((one) => one.ok('sync', 'lab', 'Team')));
    const sha1 = server.write('Team/plan.txt', 900);
    const { level, detail, advice } = await until('doctor notices', () => findingOf(laptop, 'transfers'), SLOWLY);
    assert.is(level, 'broken');
    assert.match(detail, /plan.txt in lab waits for ann's computer.*there is no relay/);
    for (const command of advice!.split('run: ')[1]!.split(' && ')) await server.ok(...command.split(' ').slice(1));
    await laptop.receives('Team/plan.txt', sha1);
    assert.is(await findingOf(laptop, 'transfers'), undefined);
  },
  ['--no-relay'],
);

testIn(
  test,
  ['rented', 'guest'],
  'the tunnel is remembered, left when the port answers, and can be turned off',
  async ({ server, desk, laptop, internet }) => {
    // The desk has never used it.
    assert.is((await findingOf(desk, 'tunnel'))?.level, 'good');
    await desk.ok('daemon', 'stop');
    internet.run(
      'office',
      'nft -f -',
      'table ip block {\n chain c { type filter hook forward priority -1; tcp dport 5353 drop; }\n }',
    );
    await desk.ok('daemon', 'start');
    assert.ok(await usesTunnel(desk));
    internet.run('office', 'nft delete table ip block');
    await until('the desk leaves the tunnel', async () => !(await usesTunnel(desk)), SLOWLY);
    await desk.ok('list_members', 'lab');

    await server.ok('server', 'stop');
    await server.ok('server', 'start', '--no-tunnel');
    const finding = await until(
      'doctor names the cause',
      async () => {
        const found = await findingOf(laptop, 'tracker');
        safety.is(found?.level, 'broken');
        return found!.detail.includes('HTTP 503') && found;
      },
      SLOWLY,
    );
    assert.match(finding.advice!, 'the tunnel is off');
  },
);

test.run();
