// The tunnel in one process: a daemon's client, the gateway's listener and a real tracker. What it refuses, and what it
// bounds.
import { once } from 'node:events';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { createServer as createHttpServer, get, type IncomingMessage } from 'node:http';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import Database from 'better-sqlite3';
import { pino } from 'pino';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { WebSocket, WebSocketServer } from 'ws';
import { mergeOptions } from '../../../../cli/server/options.ts';
import { reachVariables } from '../../../../cli/server/reach-options.ts';
import { SNAPSHOTS_DEFAULT } from '../../../../cluster/node/base/settings.ts';
import { clusterKeyOf, makeIdentity } from '../../../../cluster/node/transport/tls.ts';
import { offersTunnel } from '../../../../cluster/process/supervised.ts';
import {
  fingerprintOf,
  makeClusterKeyPem,
  makeDaemonIdentity,
  parseClusterKeyPem,
} from '../../../../codec/auth/identity.ts';
import { gatewayUrlIn } from '../../../../codec/auth/invitation.ts';
import { ADMIN_NUMBER } from '../../../../codec/cluster/admin-api.ts';
import type { MtError } from '../../../../codec/errors.ts';
import { listenForTunnel, readVisitor } from '../../../../codec/service/tunnel-socket.ts';
import { HAS_PROC_FD } from '../../../../codec/system/files/open-files.ts';
import { HttpServer } from '../../../../daemon/gateway/http/server.ts';
import { TUNNELS_AT_ONCE, Tunnel } from '../../../../daemon/gateway/http/tunnel.ts';
import { parseProxies } from '../../../../daemon/gateway/process/proxies.ts';
import { HEAD_START_MS, HeadStarts, RELAYED_MS } from '../../../../daemon/network/peer/nat/head-starts.ts';
import { TrackerClient } from '../../../../daemon/network/trackers/client.ts';
import { dialTracker } from '../../../../daemon/network/trackers/dial-tracker.ts';
import { openTunnel } from '../../../../daemon/network/trackers/open-tunnel.ts';
import { StoredProxy, unsupportedSchemeOf } from '../../../../daemon/network/trackers/proxy.ts';
import { tunnelRoutesOf } from '../../../../daemon/network/trackers/routes.ts';
import { ClusterTrust } from '../../../../daemon/network/trackers/trust.ts';
import { SettingsTable } from '../../../../daemon/storage/database/settings-table.ts';
import { LocalCluster } from '../../../cluster/in-process.ts';
import { safety } from '../../../harness/safety.ts';
import { until } from '../../../harness/until.ts';

const test = suite('tunnel');
const { signal } = new AbortController();
const PATIENT = { timeoutMs: 60_000 };

/** A gateway's listener. On Linux, its directory has a longer path than a socket may have. */
async function startGateway(
  cleanup: AsyncDisposableStack,
  proxies = '192.0.2.1',
): Promise<{ url: string; directory: string }> {
  const top = cleanup.adopt(mkdtempSync(join(tmpdir(), 'mt-tunnel-')), (path) => rmSync(path, { recursive: true }));
  const directory = join(top, 'd'.repeat(HAS_PROC_FD ? 120 : 1));
  const server = new HttpServer({
    certificate: null,
    proxies: parseProxies('', proxies),
    log: pino({ level: 'silent' }),
  });
  cleanup.defer(() => server.close());
  const url = `http://127.0.0.1:${await server.listen('127.0.0.1', 0)}`;
  server.serve(url, async ({ response }) => void response.end());
  server.serveTunnel(new Tunnel(directory));
  return { url, directory };
}

/** Listens in the tracker's place. @returns the connections, as they come. */
async function listenIn(directory: string, cleanup: AsyncDisposableStack): Promise<Socket[]> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket.on('error', () => {})));
  await listenForTunnel(server, directory);
  cleanup.defer(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return sockets;
}

function emptySettings(): SettingsTable {
  return new SettingsTable(new Database(':memory:').exec('CREATE TABLE settings (key TEXT PRIMARY KEY, value TEXT)'));
}

function outcomeOf(attempt: Promise<unknown>): Promise<string> {
  return attempt.then(
    () => 'accepted',
    ({ code, message }: MtError) => `${code}: ${message}`,
  );
}

const noProxy = () => new StoredProxy(emptySettings(), {});

test('from loopback too, it gives no open registration, dial-back, trust on first use or role of an operator', async () => {
  await using cleanup = new AsyncDisposableStack();
  const { url, directory } = await startGateway(cleanup);
  const key = clusterKeyOf(parseClusterKeyPem(makeClusterKeyPem()));
  const cluster = await LocalCluster.start(1, SNAPSHOTS_DEFAULT, { key, tunnelDirectory: directory });
  cleanup.defer(() => cluster.stop());
  safety.is(statSync(directory).mode & 0o077, 0);
  const { address } = cluster.trackers.get(1)!;
  const trust = new ClusterTrust(emptySettings(), [fingerprintOf(key.signing)], false);
  const identity = await makeDaemonIdentity(Date.now());
  const [direct, tunnelled] = [[address], []].map((addresses) =>
    cleanup.adopt(new TrackerClient({ identity, trust, settings: emptySettings(), addresses }), (one) => one.close()),
  ) as [TrackerClient, TrackerClient];
  tunnelled.onInvitation([], url);

  const ann = { user_id: 'ann', password: 'correct horse' };
  safety.match(await outcomeOf(tunnelled.command('create_user', ann, PATIENT)), /^FORBIDDEN: .*needs an invitation/);
  await direct.command('create_user', ann, PATIENT);
  const { session } = await tunnelled.command('login', { ...ann, address }, PATIENT);
  safety.is((await tunnelled.read('dial_back', {}, { ...PATIENT, session })).why, 'this computer uses the tunnel');

  const route = tunnelRoutesOf(url, noProxy())[0]!;
  const trusting = new ClusterTrust(emptySettings(), [], true);
  safety.match(await outcomeOf(dialTracker(route, { identity, trust: trusting, signal })), 'UNTRUSTED_CLUSTER');
  const operator = await makeIdentity(key, ADMIN_NUMBER);
  safety.match(await outcomeOf(dialTracker(route, { identity: operator, trust, signal })), 'TRACKER_UNREACHABLE');

  tunnelled.onInvitation([address], null);
  await until("it moves to the tracker's own port", () => tunnelled.tracker?.address.port === address.port);
});

test("the visitor's address comes only from a configured proxy; pages and other upgrades get no tunnel", async () => {
  for (const [proxies, visitor] of [
    ['127.0.0.1', '203.0.113.7'],
    ['192.0.2.1', '127.0.0.1'],
  ]) {
    await using cleanup = new AsyncDisposableStack();
    const { url, directory } = await startGateway(cleanup, proxies);
    const open = (headers: Record<string, string>) =>
      outcomeOf(once(new WebSocket(`${url}/tunnel`, { headers }), 'open'));
    assert.match(await open({}), '503');
    const sockets = await listenIn(directory, cleanup);
    safety.match(await open({ Origin: 'https://other.example' }), '403');
    assert.is(await open({ 'X-Forwarded-For': '203.0.113.7' }), 'accepted');
    safety.is(await readVisitor(await until('it arrives', () => sockets[0])), visitor);
    const [response] = await once(
      get(url, { agent: false, headers: { Connection: 'Upgrade', Upgrade: 'h2c' } }),
      'response',
    );
    assert.is(response.resume().statusCode, 200);
  }
});

test('a gateway that does not trust its proxy refuses the tunnel, and the advice names --trust-proxy', async () => {
  await using cleanup = new AsyncDisposableStack();
  const log = pino({ level: 'silent' });
  const server = new HttpServer({ certificate: null, proxies: [], isForProxiesOnly: true, log });
  cleanup.defer(() => server.close());
  const url = `http://127.0.0.1:${await server.listen('127.0.0.1', 0)}`;
  server.serve(url, async ({ response }) => void response.end());

  const error = await openTunnel({ url, proxy: null, setting: noProxy() }, signal).catch((cause: unknown) => cause);
  assert.match((error as MtError).suggestion!, '--trust-proxy');
});

test('one address has a bounded number of tunnels, and a closed one makes room', async () => {
  await using cleanup = new AsyncDisposableStack();
  const { url, directory } = await startGateway(cleanup);
  const sockets = await listenIn(directory, cleanup);
  const open = () => outcomeOf(openTunnel({ url, proxy: null, setting: noProxy() }, signal));
  for (let count = 0; count < TUNNELS_AT_ONCE.each; count++) assert.is(await open(), 'accepted');
  assert.match(await open(), 'HTTP 429');
  sockets[0]!.destroy();
  await until('there is room', async () => (await open()) === 'accepted');
});

test('a receiver that does not read stops the sender, in both directions, and then gets every byte', async () => {
  await using cleanup = new AsyncDisposableStack();
  const { url, directory } = await startGateway(cleanup);
  const sockets = await listenIn(directory, cleanup);
  const chunk = Buffer.alloc(250_000);
  const chunksMax = 400;
  for (const at of [0, 1]) {
    const { stream } = await openTunnel({ url, proxy: null, setting: noProxy() }, signal);
    const socket = await until('it arrives', () => sockets[at]);
    await readVisitor(socket);
    const [from, to]: [Duplex, Duplex] = at === 0 ? [stream, socket] : [socket, stream];
    let count = 0;
    for (let turn = 0; turn < 20 * chunksMax && count < chunksMax; turn++) {
      await nextTurn();
      if (from.writableLength > 0) continue;
      from.write(chunk);
      count++;
    }
    assert.ok(count < chunksMax, 'the sender was never stopped');
    from.end();
    let receivedBytes = 0;
    await once(
      to
        .on('data', (bytes: Buffer) => {
          receivedBytes += bytes.length;
        })
        .resume(),
      'end',
    );
    assert.is(receivedBytes, count * chunk.length);
  }
});

test('a proxy gets its password, which no error repeats', async () => {
  await using cleanup = new AsyncDisposableStack();
  const { url, directory } = await startGateway(cleanup);
  await listenIn(directory, cleanup);
  const proxy = createHttpServer().on('connect', (request: IncomingMessage, socket: Duplex) => {
    socket.on('error', () => {});
    if (request.headers['proxy-authorization'] !== `Basic ${btoa('ann:p@ss')}`)
      return socket.end('HTTP/1.1 407 No\r\n\r\n');
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    return socket
      .pipe(connect(Number(request.url!.split(':')[1]), '127.0.0.1').on('error', () => socket.destroy()))
      .pipe(socket);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  cleanup.defer(() => void proxy.close());
  const host = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const open = (password: string) =>
    outcomeOf(openTunnel({ url, proxy: new URL(`http://ann:${password}@${host}`), setting: noProxy() }, signal));
  assert.is(await open('p%40ss'), 'accepted');
  safety.is(
    await open('wrong'),
    `TRACKER_UNREACHABLE: The proxy at ${host} needs a valid user name and password (HTTP 407)`,
  );
});

test("a guest network's login page is not blamed on the server", async () => {
  for (const status of [302, 511]) {
    await using portal = createHttpServer((_request, response) => response.writeHead(status).end());
    await once(portal.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(portal.address() as AddressInfo).port}`;
    const advice = await openTunnel({ url, proxy: null, setting: noProxy() }, signal).catch(
      ({ suggestion }: MtError) => suggestion,
    );
    assert.match(String(advice), 'may require a login');
  }
});

test('a proxy outlasts its variable, and an unchanged variable does not undo a later setting', () => {
  const settings = emptySettings();
  const start = (HTTPS_PROXY?: string) => new StoredProxy(settings, { HTTPS_PROXY });
  start('first:1');
  assert.is(start().variables.HTTPS_PROXY, 'first:1');
  start().set('second:2', { user: 'CORP\\ann', password: 'p%41@/#' });
  const { username, password, host } = new URL(start('first:1').variables.HTTPS_PROXY);
  assert.equal(
    [host, decodeURIComponent(username), decodeURIComponent(password)],
    ['second:2', 'CORP\\ann', 'p%41@/#'],
  );
  assert.throws(() => start().set('socks5://third', null), /SOCKS/);
  assert.is(start('fourth:4').variables.HTTPS_PROXY, 'fourth:4');
  start().set('', null);
  assert.is(start('fourth:4').variables.HTTPS_PROXY, '');
});

test('the tunnel names its program, and answers pings', async () => {
  await using web = createHttpServer();
  await once(web.listen(0, '127.0.0.1'), 'listening');
  const accepted = once(new WebSocketServer({ server: web }), 'connection');
  const url = `http://127.0.0.1:${(web.address() as AddressInfo).port}`;
  const { stream } = await openTunnel({ url, proxy: null, setting: noProxy() }, signal);
  try {
    const [webSocket, request] = await accepted;
    assert.is(request.headers['user-agent'], 'mini-torrent');
    for (const text of ['one', 'two']) {
      webSocket.ping(text);
      assert.is(String((await once(webSocket, 'pong'))[0]), text);
    }
  } finally {
    stream.destroy();
  }
});

test('proxy variables and gateway addresses are parsed in their usual spellings, and unsupported proxies are named', () => {
  const HTTPS_PROXY = 'proxy:3128';
  const cases: [NodeJS.ProcessEnv, string | undefined][] = [
    [{}, undefined],
    [{ HTTPS_PROXY }, 'http://proxy:3128'],
    [{ HTTPS_PROXY, https_proxy: ' https://other/ ' }, 'https://other'],
    [{ HTTPS_PROXY: 'socks5://proxy' }, 'is a SOCKS proxy'],
    [{ HTTPS_PROXY: 'http://wpad/proxy.pac' }, 'is the address of a PAC file'],
    [{ HTTPS_PROXY: 'ann:12#34@proxy' }, 'is not an address'],
    [{ HTTPS_PROXY, NO_PROXY: 'ample.org,example.org:80' }, 'http://proxy:3128'],
    ...['*', 'a, Example.org', '.example.org', '*.example.org', 'files.example.org:443'].map(
      (NO_PROXY): [NodeJS.ProcessEnv, undefined] => [{ HTTPS_PROXY, NO_PROXY }, undefined],
    ),
  ];
  for (const [env, expected] of cases) {
    const setting = new StoredProxy(emptySettings(), env);
    const { proxy } = tunnelRoutesOf('https://files.example.org', setting)[0]!.tunnel!;
    assert.is(proxy && 'why' in proxy ? proxy.why : proxy?.origin, expected, JSON.stringify(env));
  }
  assert.is(
    gatewayUrlIn('See https://a.example, then <https://[2001:db8::1]:9443/#join=mt1x>'),
    'https://[2001:db8::1]:9443',
  );
  assert.is(gatewayUrlIn('https://a.example mt1x'), null);
});

test('a tracker on one address offers it only after --tunnel, and a typed switch replaces its stored opposite', () => {
  const offers = (host: string, stored = {}, typed = {}) =>
    offersTunnel({ host, port: 5353 }, reachVariables(mergeOptions(stored, typed, [])));
  const on = { tunnel: true };
  const off = { 'no-tunnel': true };
  assert.equal([offers('::'), offers('0.0.0.0'), offers('10.8.0.1', off, on)], [true, true, true]);
  safety.equal([offers('10.8.0.1'), offers('127.0.0.1'), offers('::', on, off)], [false, false, false]);
  assert.throws(() => offers('::', {}, { ...on, ...off }), /do not go together/);
});

test('a peer that needed the relay gets it at once, until direct connections have their next chance', () => {
  const starts = new HeadStarts();
  starts.onConnected('ann', true, 0);
  starts.onConnected('ann', true, RELAYED_MS - 1);
  assert.equal(
    [starts.msFor('ann', 1), starts.msFor('bob', 1), starts.msFor('ann', RELAYED_MS)],
    [0, HEAD_START_MS, HEAD_START_MS],
  );
});

test('a refused password is sent once: by parallel dials, an abandoned dial, an older route and after a restart', async () => {
  const sent: string[] = [];
  const abandoned = new AbortController();
  const proxy = createHttpServer().on('connect', ({ headers }: IncomingMessage, socket: Duplex) => {
    sent.push(atob(headers['proxy-authorization']!.slice('Basic '.length)));
    if (sent.length === 2) abandoned.abort();
    socket.on('error', () => {}).end('HTTP/1.1 407 No\r\n\r\n');
  });
  await once(proxy.listen(0, '127.0.0.1').unref(), 'listening');
  const host = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const settings = emptySettings();
  const start = () => new StoredProxy(settings, { HTTPS_PROXY: `ann:old@${host}` });
  const tunnelOf = (setting: StoredProxy) => tunnelRoutesOf('https://files.example.org', setting)[0]!.tunnel!;
  const tunnel = tunnelOf(start());
  const outcomes = await Promise.all([1, 2, 3, 4].map(() => outcomeOf(openTunnel(tunnel, signal))));
  outcomes.push(await outcomeOf(openTunnel(tunnelOf(start()), signal)));
  for (const outcome of outcomes) assert.match(outcome, 'HTTP 407');
  assert.equal(sent, ['ann:old']);

  for (const dialSignal of [abandoned.signal, signal]) {
    tunnel.setting.set(host, { user: 'ann', password: 'new' });
    await outcomeOf(openTunnel(tunnel, dialSignal));
    await until('the refusal is recorded', () => tunnel.setting.isRefused);
    await outcomeOf(openTunnel(tunnel, signal));
  }
  assert.equal(sent, ['ann:old', 'ann:new', 'ann:new']);
  proxy.close();
});

test('a proxy that demands NTLM is reported as unsupported, also after a restart, and gets the password once', async () => {
  let requestCount = 0;
  await using server = createHttpServer().on('connect', (_request, socket: Duplex) => {
    requestCount++;
    socket.on('error', () => {}).resume();
    socket.end('HTTP/1.1 407 No\r\nProxy-Authenticate: Negotiate\r\nProxy-Authenticate: NTLM\r\n\r\n');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const proxy = new URL(`http://ann:secret@${host}`);
  const settings = emptySettings();

  for (const start of ['first', 'second']) {
    const setting = new StoredProxy(settings, { HTTPS_PROXY: proxy.href });
    const outcome = await outcomeOf(openTunnel({ url: `http://${host}`, proxy, setting }, signal));
    assert.match(outcome, 'a login by Negotiate or NTLM, which is not supported', `${start} start: ${outcome}`);
  }
  safety.is(requestCount, 1);
});

test("a proxy's schemes count as unsupported only if Basic is not among them", () => {
  const headers = ['', 'NTLM, basic realm="a"', 'Digest realm="a, Basic b", qop = auth'];
  assert.equal(headers.map(unsupportedSchemeOf), [undefined, undefined, 'Digest']);
});

test.run();
