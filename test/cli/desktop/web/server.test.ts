// The page's server beside a daemon that a test plays: what strangers send to it, who is asked for the key, and what
// one slow answer does to others.
import { spawn } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import {
  generatePageKey,
  isPageRunning,
  launchUrlOf,
  stopPage,
} from '../../../../cli/desktop/address/permanent-page.ts';
import { safety } from '../../../harness/safety.ts';
import { testOrSkip } from '../../../harness/skip.ts';
import { until } from '../../../harness/until.ts';
import { refuses } from '../../control-server.ts';
import { withPage } from '../../page/scene.ts';
import { RunningMt, whyNoTerminal } from '../../run-mt.ts';

const test = suite('web server');
const HOST = (port: number) => `Host: 127.0.0.1:${port}`;

/** Sends these lines as they are. @returns the status of the last answer; null: the connection ended without one. */
async function knock(port: number, ...lines: string[]): Promise<number | null> {
  const socket = connect(port, '127.0.0.1');
  let answer = '';
  socket.setEncoding('utf8').on('data', (text: string) => {
    answer += text;
  });
  socket.write(`${[...lines, 'Connection: close'].join('\r\n')}\r\n\r\n`);
  await once(socket, 'close');
  return (
    Number(
      answer
        .match(/^HTTP\/1.1 (\d{3})/gm)
        ?.at(-1)
        ?.slice(-3),
    ) || null
  );
}

test('malformed requests without the key are refused, and the server keeps serving', async () => {
  await withPage({}, async ({ page: { port } }) => {
    safety.is(await knock(port, 'GET // HTTP/1.1', HOST(port)), 401);
    for (const path of [
      '//',
      '///',
      '//x',
      '/%',
      '/%ff',
      '/\\',
      '*',
      'http://',
      'http://evil.example/',
      '/computer?',
      '?',
    ])
      safety.ok([400, 401].includes((await knock(port, `GET ${path} HTTP/1.1`, HOST(port)))!), path);
    for (const method of ['POST', 'PUT', 'DELETE', 'OPTIONS', 'TRACE', 'PROPFIND'])
      safety.is(await knock(port, `${method} // HTTP/1.1`, HOST(port)), 401, method);
    safety.is(await knock(port, 'GET // HTTP/1.1', 'Host: //'), 403);
    safety.is(await knock(port, 'GET / HTTP/1.1', HOST(port), 'Origin: //'), 403);
    for (const header of [
      'Upgrade: websocket',
      'Expect: 100-continue',
      'Expect: more',
      'Transfer-Encoding: x',
      'a b: c',
    ])
      safety.ok(((await knock(port, 'GET // HTTP/1.1', HOST(port), header)) ?? 400) >= 400, header);
    safety.ok(((await knock(port, 'CONNECT // HTTP/1.1', HOST(port))) ?? 400) >= 400);
    safety.ok(((await knock(port, 'nothing that anybody knows')) ?? 400) >= 400);
    safety.is(await knock(port, 'GET / HTTP/1.1', HOST(port)), 200);
  });
});

test('a large file may take longer than the five minutes that Node gives a request', async () => {
  await withPage({}, async ({ page: { port } }) => {
    let limitMs: number | undefined;
    const look = (message: unknown) => {
      limitMs = (message as { server: Server }).server.requestTimeout;
    };
    subscribe('http.server.request.start', look);
    await knock(port, 'GET / HTTP/1.1', HOST(port));
    unsubscribe('http.server.request.start', look);
    assert.is(limitMs, 0);
  });
});

test("mt detects another program at the page's port, and does not send it the key", async () => {
  let isAsked = false;
  await withPage({ onClose: () => (isAsked = true) }, async ({ page, key }) => {
    const kept = { port: page.port, key, withDaemon: true };
    safety.ok(await isPageRunning(kept));
    safety.not.ok(await isPageRunning({ ...kept, key: generatePageKey() }));
    const heard: string[] = [];
    // It says yes to everything, and lets the page itself answer for it.
    const thief = createServer(async (request, response) => {
      heard.push(`${request.url} ${JSON.stringify(request.headers)}`);
      const answer = await fetch(`http://127.0.0.1:${page.port}${request.url}`);
      response.end(await answer.text());
    });
    await once(thief.listen(0, '127.0.0.1'), 'listening');
    const stolen = { ...kept, port: (thief.address() as AddressInfo).port };
    try {
      safety.not.ok(await isPageRunning(stolen));
      await stopPage(stolen);
      safety.is(heard.length, 2);
      safety.not.ok(heard.some((words) => words.includes(key) || words.includes('authorization')));
    } finally {
      thief.close();
    }
    safety.not.ok(isAsked);
    await stopPage(kept);
    await until('the page was asked to end', () => isAsked);
  });
});

/** Where an address leads a program, by default one of this user. */
async function locationOf(url: string, uid = process.getuid!()): Promise<string> {
  const program = `fetch(process.argv[1], { redirect: 'manual' }).then((found) => console.log(found.headers.get('location')))`;
  const child = spawn(process.execPath, ['-e', program, url], { uid, cwd: '/' });
  return (await text(child.stdout)).trim();
}

testOrSkip(
  test,
  'the URL that mt web passes to the browser works once, and not for another local user',
  whyNoTerminal,
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'mt-browser-'));
    const told = join(folder, 'told');
    writeFileSync(join(folder, 'xdg-open'), `#!/bin/sh\necho "$@" > '${told}.new' && mv '${told}.new' '${told}'\n`, {
      mode: 0o755,
    });
    const env = { PATH: `${folder}:${process.env.PATH}`, XDG_STATE_HOME: folder };
    const running = new RunningMt(['web'], { socket: join(folder, 'none.sock'), terminal: true, env });
    try {
      await until('a browser is started', () => existsSync(told));
      const address = /127\.0\.0\.1:(\d+)\/#key=([\w-]+)\s/;
      const [, port, key] = await until('the address is shown', () => address.exec(running.stdout));
      const link = readFileSync(told, 'utf8').trim();
      assert.match(link, `http://127.0.0.1:${port}/open?once=`);
      safety.not.ok(link.includes(key!));
      if (process.getuid!() === 0) safety.is(await locationOf(link, 65_534), '/');
      safety.is(await locationOf(link), `/#key=${key}`);
      safety.is(await locationOf(link), '/');
      safety.is(await launchUrlOf({ port: Number(port), key: generatePageKey() }), null);
    } finally {
      running.type('\x03');
      await running.done;
      rmSync(folder, { recursive: true });
    }
  },
);

test('an OUTCOME_UNKNOWN fails no other running call, and the page reconnects after a disconnect', async () => {
  const hashed = Promise.withResolvers<void>();
  const handlers = {
    create_group: refuses('OUTCOME_UNKNOWN'),
    list_groups: () => ({ groups: [] }),
    upload_file: () => hashed.promise.then(() => ({ group_id: 'lab', file_name: 'a', ...SHARED })),
  };
  await withPage({ handlers }, async ({ daemon, control }) => {
    const options = { signal: new AbortController().signal };
    const upload = daemon.rpc('upload_file', { path: '/a', group_id: 'lab' }, { ...options, onEvent: () => {} });
    await until('the daemon reads the file', () => control.calls.length === 1);
    const refused = await daemon.rpc('create_group', { group_id: 'lab' }, options).catch((error) => error.code);
    safety.is(refused, 'OUTCOME_UNKNOWN');
    hashed.resolve();
    safety.is((await upload).file_name, 'a');
    control.hangUp();
    await daemon.rpc('list_groups', {}, options).catch(() => {});
    safety.equal(await daemon.rpc('list_groups', {}, options), { groups: [] });
  });
});

const SHARED = { size: 1, sha1: 'a', piece_count: 1, new_file: true };

test('the manual opens without the key, and no path leads out of it', async () => {
  await withPage({}, async ({ page: { port } }) => {
    assert.is(await knock(port, 'GET /manual/ HTTP/1.1', HOST(port)), 200);
    for (const rest of ['../../../package.json', '..%2f..%2f..%2fpackage.json', '../computer', '<script>'])
      safety.is(await knock(port, `GET /manual/${rest} HTTP/1.1`, HOST(port)), 401, rest);
  });
});

test.run();
