// `mt server` in the image: volumes of other owners, a read-only root, the health check and the metrics' address.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { dockerode, IMAGE } from '../containers/engine.ts';
import { docker } from '../containers/guide.ts';
import { budget } from '../harness/budget.ts';
import { safety } from '../harness/safety.ts';
import { testOrSkip } from '../harness/skip.ts';
import { until } from '../harness/until.ts';
import { type Container, foundTeam, inSandbox, type Sandbox } from './container.ts';
import { prepareEngine, run, SLOWLY } from './tools.ts';

const START = ['mt', 'server', 'start', '--foreground', '--registration=invited'];
const CHECK_INTERVAL_MS = 30_000;
const CHECK_COUNT = 10;
const VOLUMES = [
  { what: 'a new bind mount', user: '1000:1000', create: (sandbox: Sandbox) => sandbox.directory('data') },
  {
    what: 'a named volume under another user',
    user: '4321:4322',
    create: (sandbox: Sandbox) => sandbox.volume('data'),
  },
];

const test = suite('deploy: the server in the image');
const reason = prepareEngine();

for (const { what, user, create } of VOLUMES) {
  testOrSkip(
    test,
    `${what} is refused with a chown, after which a read-only container starts and makes a backup`,
    reason,
    inSandbox(async (sandbox) => {
      const volume = `--volume=${create(sandbox)}:/data`;
      const flags = [volume, `--user=${user}`, '--read-only'];
      const refused = await sandbox.start('refused', { flags, command: START });
      await until('the start is refused', () => !refused.state.Running, SLOWLY);
      const advice = `chown -R ${user} /data`;
      assert.match(refused.logs.replaceAll(/\s+/g, ' '), advice);

      const repair = await sandbox.start('repair', { flags: [volume, '--user=0'], command: advice.split(' ') });
      assert.is(await run('docker', ['wait', repair.name]), '0');

      const server = await sandbox.start('server', { flags, command: START });
      await foundTeam(server);
      await server.mt('server', 'backup', '/data/lab.backup');
      assert.ok(Number(await server.exec('stat', '-c', '%s', '/data/lab.backup')) > 0);
      assert.is(await server.remove(), 0);
    }),
  );
}

testOrSkip(
  test,
  'the container is unhealthy while its gateway is down, and healthy again afterwards',
  reason,
  inSandbox(async (sandbox) => {
    const server = await sandbox.start('server', { flags: ['--health-interval=2s'], command: START });
    const untilHealth = (status: string) =>
      until(`it is ${status}`, () => server.state.Health.Status === status, SLOWLY);
    await server.untilLogged('mt server ready on ');
    await untilHealth('healthy');

    // Without its data directory, the gateway cannot start again.
    const giveGatewayDataTo = (user: string) =>
      docker('exec', '-u', '0', server.name, 'chown', user, '/data/mini-torrent/gateway');
    const { programs } = await server.mt<{ programs: { name: string; pid: number }[] }>('server', 'status');
    giveGatewayDataTo('0');
    await server.exec('sh', '-c', `kill -9 ${programs.find(({ name }) => name === 'gateway')!.pid}`);
    await untilHealth('unhealthy');

    giveGatewayDataTo('1000');
    await untilHealth('healthy');
  }),
);

testOrSkip(
  test,
  'by default, the health check runs every 30 s, and the metrics are closed to the network',
  reason,
  inSandbox(async (sandbox) => {
    const network = sandbox.network('lan', '203.0.113.0/24');
    const server = await sandbox.start('server', { network, flags: ['--no-healthcheck'], command: START });
    await server.untilLogged('mt server ready on ');
    const scraped = await fetch(`http://${server.addressIn(network)}:9464/metrics`).catch((error) => error.cause.code);
    safety.is(scraped, 'ECONNREFUSED');

    const check = JSON.parse(docker('image', 'inspect', '-f', '{{json .Config.Healthcheck}}', IMAGE));
    assert.is(check.Interval / 1e6, CHECK_INTERVAL_MS);

    // The figure includes the server's responses, and whatever else it does meanwhile.
    const beforeMs = await cpuMsOf(server);
    for (let count = 0; count < CHECK_COUNT; count++) await server.exec(...check.Test.slice(1));
    const checkMs = ((await cpuMsOf(server)) - beforeMs) / CHECK_COUNT;
    budget("the image's health check, for 1 % of a core", checkMs, CHECK_INTERVAL_MS / 100, 'CPU ms');
  }),
);

async function cpuMsOf({ name }: Container): Promise<number> {
  const { cpu_stats } = await (await dockerode()).getContainer(name).stats({ stream: false });
  return cpu_stats.cpu_usage.total_usage / 1e6;
}

test.run();
