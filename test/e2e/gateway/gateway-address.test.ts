// What a member's commands say about the gateway.
import { writeFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeServerCertificate } from '../../../codec/auth/server-certificate.ts';
import { Gateway } from '../../harness/gateway.ts';
import { netnsRefusal, withNetns } from '../../harness/netns.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { inWorld, type World } from '../../harness/world.ts';

const test = suite("the gateway's address");

async function run(world: World): Promise<void> {
  await world.startTrackers();
  const ann = await world.daemon('ann', world.netns).start();
  assert.is((await ann.ok('status')).gateway_url, null);
  const gateway = await new Gateway(world).start();
  assert.is((await ann.ok('status')).gateway_url, gateway.url);
  assert.match((await ann.mt('status')).stdout, new RegExp(`^gateway +${gateway.url}$`, 'm'));

  const doctor = async () => {
    const program = world.spawn('mt doctor', world.bins.mt, ['doctor', '--socket', ann.socket]);
    await program.exit();
    return program.stdout;
  };
  world.env.NODE_EXTRA_CA_CERTS = gateway.pemFile;
  const well = await doctor();
  assert.match(well, /^good +gateway /m);
  assert.match(well, `(tracker) for every member; ${gateway.host}:8443 (gateway) for browsers and links.`);

  const fiveDaysLeft = await makeServerCertificate(gateway.host, Date.now() - (2 * 365 - 5) * 86_400_000);
  writeFileSync(gateway.pemFile, fiveDaysLeft);
  process.kill(gateway.program.pid, 'SIGHUP');
  await until('it has the new certificate', () => gateway.program.stderr.includes('read again'));
  assert.match(await doctor(), /^warning +gateway .* its certificate expires on /m);

  await world.trackers.get(1)!.stop();
  assert.is((await ann.ok('status')).gateway_url, gateway.url);
}

testOrSkip(
  test,
  'mt status shows it, also without trackers, and mt doctor its port and a certificate that ends soon',
  netnsRefusal(),
  () => withNetns([], (netns) => inWorld(run, { trackerCount: 1, netns })()),
);

test.run();
