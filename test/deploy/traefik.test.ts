// docs/deploy/compose.yaml, as visitors and members reach it through Traefik. The cases share one server, in order.
import { randomBytes } from 'node:crypto';
import { type ClientRequest, get } from 'node:http';
import { request } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { AuditEvent } from '../../codec/control/audit-api.ts';
import { findBrowser, openBrowser } from '../cli/page/browser.ts';
import { type Reply, replyTo, type Sent, uploadPath, whyNo } from '../harness/gateway.ts';
import { Phone } from '../harness/phone.ts';
import { safety } from '../harness/safety.ts';
import { testOrSkip } from '../harness/skip.ts';
import { until } from '../harness/until.ts';
import { Compose, DOMAIN, OUTSIDE, prepareCompose } from './compose.ts';
import { type Container, foundTeam, PASSWORD, Sandbox } from './container.ts';
import { SLOWLY } from './tools.ts';

/** Traefik's default `readTimeout` is 60 s. */
const UPLOAD_SECONDS = 70;
const ORIGIN = `https://${DOMAIN}`;
/** With characters that some versions of Traefik refuse in a path. */
const FILE_NAME = '50% of #1; plan.txt';

const test = suite('deploy: behind Traefik');
const reason = whyNo('oathtool') ?? (findBrowser() ? null : 'no browser') ?? prepareCompose();
let sandbox: Sandbox;
let compose: Compose;
let server: Container;
let laptop: Container;
let cookie: string;
let linkPath: string;

function step(title: string, body: () => Promise<void>): void {
  testOrSkip(test, title, reason, () => {
    sandbox ??= new Sandbox();
    return sandbox.withLogs(body);
  });
}

function begin(path: string, { method = 'GET', headers }: Sent = {}): ClientRequest {
  // Traefik generates its self-signed certificate at each start.
  const target = { host: OUTSIDE.traefik, servername: DOMAIN, rejectUnauthorized: false, agent: false };
  return request({ ...target, path, method, headers: { host: DOMAIN, origin: ORIGIN, ...headers } });
}

function send(path: string, sent: Sent = {}): Promise<Reply> {
  return replyTo(begin(path, sent).end(sent.body));
}

async function untilServed(): Promise<void> {
  await until('the page is served', async () => (await send('/').catch(() => null))?.status === 200, SLOWLY);
}

async function untilHas(container: Container, path: string, text: string): Promise<void> {
  await until(`${path} has arrived`, async () => (await container.exec('cat', path).catch(() => '')) === text, SLOWLY);
}

test.after(() => sandbox?.[Symbol.dispose]());

step('compose up serves the page by HTTPS, and redirects HTTP there', async () => {
  compose = await Compose.create(sandbox);
  await compose.run('up', '-d');
  server = compose.service('server');
  await foundTeam(server);
  await untilServed();

  const plain = await replyTo(get({ host: OUTSIDE.traefik, headers: { host: DOMAIN }, agent: false }));
  assert.is(plain.headers.location, `${ORIGIN}/`);
  assert.not.match(compose.service('traefik').logs, 'ERR');
});

step('only Traefik has public ports, and the server refuses a request that bypasses it', async () => {
  type Services = Record<string, { ports?: { host_ip?: string; published: string }[] }>;
  const config = await compose.runUnchanged('--profile=monitoring', 'config', '--format=json');
  const published = Object.entries(JSON.parse(config).services as Services).flatMap(([name, { ports = [] }]) =>
    ports.filter((port) => port.host_ip !== '127.0.0.1').map((port) => `${name}:${port.published}`),
  );
  safety.equal(published, ['traefik:80', 'traefik:443']);

  const headers = { host: DOMAIN, 'x-forwarded-proto': 'https' };
  const direct = await replyTo(get({ host: server.addressIn(compose.inside), port: 8443, headers, agent: false }));
  safety.is(direct.status, 403);
});

step('a browser logs in, and gets a secure cookie', async () => {
  const names = `--host-resolver-rules=MAP ${DOMAIN} ${OUTSIDE.traefik}, MAP * ~NOTFOUND`;
  await using browser = await openBrowser(findBrowser()!, [names, '--no-proxy-server']);
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  await page.goto(ORIGIN);
  await page.getByLabel('User name').fill('ann');
  await page.getByLabel('Password', { exact: true }).fill(PASSWORD);
  await page.keyboard.press('Enter');
  await page.getByRole('link', { name: 'Account' }).waitFor();

  const cookies = await page.context().cookies();
  safety.ok(cookies.length > 0 && cookies.every(({ secure }) => secure));
  cookie = cookies.map(({ name, value }) => `${name}=${value}`).join('; ');
});

step('a laptop that reaches only Traefik joins, and syncs to the store through the tunnel', async () => {
  const { code } = await server.mt<{ code: string }>('invite', 'lab');
  laptop = await sandbox.start('laptop', { network: compose.outside, command: ['tail', '-f', '/dev/null'] });
  await laptop.mt('join', code, 'bob', PASSWORD);
  await laptop.mt('sync', 'lab', '/data/Team');
  await laptop.pipe('from the laptop', 'tee', `/data/Team/${FILE_NAME}`);

  await untilHas(server, `/data/mini-torrent/stored-groups/lab/${FILE_NAME}`, 'from the laptop');
  assert.match(await laptop.exec('mt', 'status'), 'through the tunnel');
});

step("an upload that outlasts Traefik's default timeout reaches the laptop", async () => {
  const chunks = Array.from({ length: UPLOAD_SECONDS }, () => randomBytes(4_096).toString('hex'));
  const text = chunks.join('');
  const upload = begin(uploadPath('lab', 'slow.txt'), {
    method: 'PUT',
    headers: { cookie, 'content-length': text.length },
  });
  const sendSlowly = async (): Promise<void> => {
    for (const chunk of chunks) upload.write(await sleep(1_000, chunk));
    upload.end();
  };

  const [reply] = await Promise.all([replyTo(upload), sendSlowly()]);
  assert.ok(reply.status < 300, `${reply.status}: ${reply.text}`);
  await untilHas(laptop, '/data/Team/slow.txt', text);
});

step('a link has the public address, and serves its file', async () => {
  const url = new URL((await server.mt<{ download_url: string }>('link', 'lab', FILE_NAME)).download_url);
  assert.is(url.origin, ORIGIN);
  linkPath = url.pathname;
  // The audit trail must not take this address.
  assert.is((await send(linkPath, { headers: { 'x-forwarded-for': '203.0.113.9' } })).text, 'from the laptop');
});

step("the audit trail has the visitors' addresses, and neither Traefik's nor a claimed one", async () => {
  const phone = new Phone((await server.mt<{ secret: string }>('second_factor', 'new')).secret);
  const lines = `${PASSWORD}\n${phone.secret}\n${await phone.code()}\n`;
  await server.pipe(lines, 'mt', 'second_factor', 'on', '--password-stdin');
  await server.exec('mt-trackerd', 'users', 'operator', 'ann');

  const readTrail = async (): Promise<AuditEvent[] | false> => {
    const { events } = await server.mt<{ events: AuditEvent[] }>('operator', 'audit');
    return events.some(({ type }) => type === 'downloaded') && events;
  };
  const events = await until('the download is reported', readTrail, SLOWLY);
  const local = [null, '127.0.0.1', server.addressIn(compose.inside)];
  const visits = events.filter(({ address }) => !local.includes(address));
  assert.equal(
    visits.map(({ by, type, address }) => ({ by, type, address })),
    [
      { by: 'ann', type: 'logged_in', address: OUTSIDE.host },
      { by: 'bob', type: 'user_created', address: laptop.addressIn(compose.outside) },
      { by: 'bob', type: 'logged_in', address: laptop.addressIn(compose.outside) },
      { by: null, type: 'downloaded', address: OUTSIDE.host },
    ],
  );
});

step("a link's secret reaches no log, also while the server is stopped", async () => {
  await compose.run('stop', 'server');
  assert.is(server.state.ExitCode, 0);
  assert.ok((await send(linkPath)).status >= 500);
  safety.not.match(await compose.run('logs'), linkPath.split('/')[2]!);
});

step('after compose down and up, the link works and the laptop syncs again', async () => {
  await compose.run('down');
  await compose.run('up', '-d');
  await untilServed();

  await laptop.pipe('later', 'tee', '/data/Team/later.txt');
  await untilHas(server, '/data/mini-torrent/stored-groups/lab/later.txt', 'later');
  assert.is((await send(linkPath)).text, 'from the laptop');
});

step('without --plain-http, the front page names that flag instead of redirecting', async () => {
  await compose.run('stop', 'server');
  await compose.run('run', '-d', '--use-aliases', 'server', 'mt', 'server', 'start', '--foreground', '--no-plain-http');
  await until('the gateway answers', async () => (await send('/')).status < 500, SLOWLY);

  const { status, text } = await send('/');
  assert.is(status, 400);
  assert.match(text, '--plain-http');
});

test.run();
