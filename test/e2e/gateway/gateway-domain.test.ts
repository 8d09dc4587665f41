// `--domain` against Pebble. Every gateway here is given Pebble's directory, so none can reach a real certificate
// authority.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, statSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { CERTIFICATE_FILES, readCertificateStatus } from '../../../codec/control/acme.ts';
import { FAILED_ORDERS_PER_HOUR_MAX } from '../../../daemon/gateway/acme/schedule.ts';
import { replyTo, whyNo } from '../../harness/gateway.ts';
import { netnsRefusal, withNetns } from '../../harness/netns.ts';
import { Pebble, WHY_NO_PEBBLE } from '../../harness/pebble.ts';
import type { Program } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';
import { Computer } from '../../harness/server.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { inWorld, World } from '../../harness/world.ts';

const test = suite('mt gateway --domain');
const DOMAIN = 'xn--bcher-kva.example.test';
let world: World;
test.before(async () => {
  world = await new World({ trackerCount: 1 }).startTrackers();
});
test.after(() => world.close());

/** The first line of its output, which says that it is ready. */
async function readyLineOf(program: Program): Promise<{ url: string; port: number; notice?: string }> {
  await until('it is ready', () => program.stdout.includes('\n') || !program.isRunning);
  assert.ok(program.isRunning, program.log());
  return JSON.parse(program.stdout);
}

/** A gateway on the address that Pebble resolves every name to. */
class Site {
  readonly dataDir: string;
  readonly #pebble: Pebble;
  program!: Program;

  constructor(pebble: Pebble) {
    this.#pebble = pebble;
    this.dataDir = join(world.dir, `gateway-${pebble.host}`);
  }

  get status() {
    return readCertificateStatus(this.dataDir)!;
  }

  wordsFor(port = this.#pebble.validationPort): string[] {
    const { host, directory } = this.#pebble;
    return [
      ...['gateway', '--domain', 'HTTPS://Bücher.Example.Test./', '--acme-directory', directory],
      ...['--listen', `${host}:${port}`, '--peer-listen', `${host}:0`],
      ...['--tracker-info', world.trackerInfo, '--data-dir', this.dataDir],
    ];
  }

  async restart(port?: number, ...more: string[]): Promise<void> {
    await this.program?.kill();
    world.env.NODE_EXTRA_CA_CERTS = this.#pebble.pemFile;
    this.program = world.spawn('mt gateway', world.bins.mt, [...this.wordsFor(port), '--agree-tos', '--json', ...more]);
    assert.is((await readyLineOf(this.program)).url, `https://${DOMAIN}`);
  }

  /** As a browser that trusts Pebble's root. @returns the certificate's serial number, or null if the browser warns. */
  async visit(): Promise<string | null> {
    const { host, validationPort: port } = this.#pebble;
    const request = get({
      host,
      port,
      path: '/healthz',
      servername: DOMAIN,
      ca: await this.#pebble.root(),
      agent: false,
    });
    let serial = '';
    request.once('socket', (socket: ReturnType<typeof connect>) =>
      socket.once('secureConnect', () => {
        serial = socket.getPeerCertificate().serialNumber;
      }),
    );
    const reply = await replyTo(request).catch(() => null);
    return reply?.status === 200 ? serial : null;
  }

  trusted(other?: string): Promise<string> {
    return until('browsers trust it', () => this.visit().then((serial) => serial !== other && serial), {
      everyMs: 200,
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.program?.stop();
  }
}

testOrSkip(
  test,
  'it runs while the CA is down, then gets a certificate, and keeps it across a restart',
  WHY_NO_PEBBLE,
  async () => {
    await using pebble = await Pebble.in(world);
    await using site = new Site(pebble);
    await site.restart(undefined, '--email', 'Ann <ann@example.test>');
    assert.match(
      await until('it says why', () => site.status.problem),
      /no certificate for xn--.* does not answer \(ECONNREFUSED\)\. Check/,
    );
    assert.match(site.program.stderr, site.status.problem!);

    await pebble.start();
    const serial = await site.trusted();
    await until('the problem is over', () => site.status.problem === null);
    assert.equal(
      { retry_at: site.status.retry_at, failed_orders: site.status.failed_orders },
      { retry_at: null, failed_orders: [] },
    );
    for (const name of Object.values(CERTIFICATE_FILES))
      safety.is(statSync(join(site.dataDir, name)).mode & 0o777, 0o600);
    const late = connect({ host: pebble.host, port: pebble.validationPort, ALPNProtocols: ['acme-tls/1'] });
    assert.match((await once(late, 'error'))[0].code, 'NO_APPLICATION_PROTOCOL');

    await site.restart();
    assert.equal([await site.visit(), pebble.orderCount], [serial, 1]);
  },
);

testOrSkip(
  test,
  'mt server gets a certificate, a restore serves it without a new order, and renew replaces it',
  WHY_NO_PEBBLE,
  async () => {
    await using pebble = await Pebble.in(world);
    await pebble.start();
    const { host, directory, validationPort, pemFile } = pebble;
    const site = new Site(pebble);
    const old = new Computer(world, 'old');
    const next = new Computer(world, 'next');
    for (const { env } of [old, next])
      Object.assign(env, { NODE_EXTRA_CA_CERTS: pemFile, MT_PEERD_ADDRESS: `${host}:18000` });
    try {
      const { url } = await old.ok(
        ...['server', 'start', '--domain', DOMAIN, '--acme-directory', directory, '--agree-tos'],
        ...['--tracker-listen', `${host}:5353`, '--listen', `${host}:${validationPort}`, '--peer-listen', `${host}:0`],
      );
      const serial = await site.trusted();
      await old.program('gateway', ({ state, message }) => state === 'running' && message === null);
      assert.equal([url, (await old.status()).gateway_port], [`https://${DOMAIN}`, validationPort]);
      await old.ok('server', 'backup', next.path('lab.backup'));
      await old.ok('server', 'stop');

      const { orderCount } = pebble;
      await next.ok('server', 'restore', 'lab.backup');
      await next.ok('server', 'start');
      await next.ok('server', 'open');
      assert.equal([await site.visit(), pebble.orderCount], [serial, orderCount]);
      assert.is((await next.ok('server', 'renew')).domain, DOMAIN);
      assert.not.ok([serial, null].includes(await site.visit()));
    } finally {
      for (const computer of [old, next]) await computer.die();
    }
  },
);

for (const reusesAuthorizations of [false, true]) {
  const name = `it renews while it runs, ${reusesAuthorizations ? 'without' : 'with'} a new challenge, and a failed renewal keeps the certificate`;
  testOrSkip(test, name, WHY_NO_PEBBLE, async () => {
    await using pebble = await Pebble.in(world);
    await using site = new Site(pebble);
    await pebble.start({ lifetimeSeconds: 6, reusesAuthorizations });
    await site.restart(undefined, '--email', 'ann@example.test');
    const first = await site.trusted();
    if (!reusesAuthorizations) await until('it has answered a second challenge', () => pebble.challengeCount > 1);
    await site.trusted(first);
    if (reusesAuthorizations) assert.is(pebble.challengeCount, 1);
    assert.not.match(site.program.stderr, 'certificate authority');

    await pebble[Symbol.asyncDispose]();
    assert.match(await until('it says why', () => site.status.problem), /^The certificate for \S+ expire[sd] on /);
    const socket = connect({ host: pebble.host, port: pebble.validationPort, rejectUnauthorized: false });
    await once(socket, 'secureConnect');
    assert.match(socket.getPeerX509Certificate()!.issuer, 'Pebble');
    socket.destroy();
  });
}

testOrSkip(
  test,
  'a failed challenge says what to check, and a restart with the right port succeeds',
  WHY_NO_PEBBLE,
  async () => {
    await using pebble = await Pebble.in(world);
    await using site = new Site(pebble);
    await pebble.start();
    await site.restart(5009);
    assert.match(
      await until('it says why', () => site.status.problem),
      /could not verify .* A and AAAA .* port 443 there reaches port 5009/,
    );
    assert.ok(site.status.retry_at! > Date.now() + 60_000);
    await site.restart();
    await site.trusted();
  },
);

testOrSkip(test, "restarts do not exceed the CA's limit on failed challenges", WHY_NO_PEBBLE, async () => {
  await using pebble = await Pebble.in(world);
  await using site = new Site(pebble);
  await pebble.start();
  for (let count = 0; count <= FAILED_ORDERS_PER_HOUR_MAX; count++) {
    await site.restart(5009);
    await until('it says why', () => site.status.problem);
  }
  assert.is(pebble.orderCount, FAILED_ORDERS_PER_HOUR_MAX);
  assert.is(site.status.retry_at, site.status.failed_orders[0]! + 3_600_000);
  assert.match(site.program.stderr, 'could not verify');
});

testOrSkip(test, 'without --agree-tos it asks at a terminal, and otherwise refuses', whyNo('script'), async () => {
  const words = [...new Site(await Pebble.in(world)).wordsFor(), '--at-login'];
  const refused = world.spawn('mt gateway', world.bins.mt, words.slice(0, -1));
  assert.is((await refused.exit()).code, 2);
  assert.match(refused.stderr, 'add: --agree-tos');
  const answer = async (typed: string) => {
    const line = [process.execPath, world.bins.mt, ...words].map((word) => `'${word}'`).join(' ');
    const child = spawn('script', ['-qefc', line, '/dev/null'], { env: world.env });
    let shown = '';
    child.stdout.on('data', (text) => {
      shown += text;
    });
    await until('it asks', () => shown.includes('[y/N]'));
    child.stdin.write(typed);
    return { code: (await once(child, 'close'))[0], shown };
  };
  assert.equal([(await answer('\r')).code, (await answer('\x04')).code], [2, 2]);
  const entry = /log in: (\S+)/.exec((await answer('Yes\r')).shown)![1]!;
  assert.match(readFileSync(entry, 'utf8'), '--agree-tos');
});

testOrSkip(test, 'it takes port 443, or else 8443 and says what to forward', netnsRefusal(), () =>
  withNetns([], (netns) =>
    inWorld(
      async (own) => {
        await own.startTrackers();
        const start = (name: string) =>
          own.spawn(name, own.bins.mt, [
            ...['gateway', '--domain', DOMAIN, '--acme-directory', 'https://127.0.0.1:1/dir', '--agree-tos', '--json'],
            ...['--tracker-info', own.trackerInfo, '--data-dir', name, '--peer-listen', '127.0.0.1:0'],
          ]);
        const first = await readyLineOf(start('first'));
        const second = await readyLineOf(start('second'));
        assert.equal(
          { firstPort: first.port, firstNotice: first.notice, secondPort: second.port, secondUrl: second.url },
          { firstPort: 443, firstNotice: undefined, secondPort: 8443, secondUrl: `https://${DOMAIN}` },
        );
        assert.match(second.notice!, `Forward port 443 of ${DOMAIN} to port 8443`);
      },
      { trackerCount: 1, netns },
    )(),
  ),
);

test.run();
