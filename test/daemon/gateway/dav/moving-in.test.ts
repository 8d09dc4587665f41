// Many small uploads through WebDAV: the work that each takes, and that sharing work changes no outcome.
import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import '../../../harness/cheap-scrypt.cjs';
import { TrackerClient } from '../../../../daemon/network/trackers/client.ts';
import { safety } from '../../../harness/safety.ts';
import { type LocalMember, LocalTeam } from '../../local-team.ts';
import { LocalGateway } from '../local-gateway.ts';

const test = suite('moving in through WebDAV');
const PROPERTIES = '<propfind xmlns="DAV:"><prop><getcontentlength/></prop></propfind>';

let team: LocalTeam;
let gateway: LocalGateway;
let ann: LocalMember;
let groupCount = 0;

test.before(async () => {
  team = await LocalTeam.start();
  ann = await team.member('ann');
  gateway = await LocalGateway.start(team);
});
test.after.each(() => mock.reset());
test.after(async () => {
  await gateway?.close();
  await team.close();
});

/** Creates a group with the directory `in`, and a client with an app password. */
async function setUp() {
  const group_id = `g${groupCount++}`;
  await ann.call('create_group', { group_id, team: true });
  const made = await ann.call('create_app_password', { group_id, path: '', name: 'app', life_ms: null, write: true });
  const authorization = `Basic ${btoa(`ann:${made.password}`)}`;
  const send = async (method: string, path: string, body?: string, headers = {}) => {
    const init = { method, body, headers: { authorization, ...headers } };
    const response = await gateway.request(`/dav/${group_id}/${path}`, init);
    return { status: response.status, text: await response.text() };
  };
  await send('MKCOL', 'in');
  return {
    group_id,
    authorization,
    send,
    revoke: () => ann.call('forget_computer', { group_id: null, computer_id: made.computer_id }),
  };
}

test("rclone's three requests for a file take one query each, and one command", async () => {
  const { send } = await setUp();
  const spies = [mock.method(TrackerClient.prototype, 'read'), mock.method(TrackerClient.prototype, 'command')];
  const statuses = [
    (await send('MKCOL', 'in')).status,
    (await send('PUT', 'in/a', 'text')).status,
    (await send('PROPFIND', 'in/a', PROPERTIES, { depth: '0' })).status,
  ];
  const calls = spies.flatMap((spy) => spy.mock.calls.map(({ arguments: [name] }) => name!));
  assert.equal(
    { statuses, calls: calls.filter((name) => /app|link/.test(name)) },
    { statuses: [405, 201, 207], calls: ['open_app', 'open_app', 'open_app', 'app_upload'] },
  );
});

test('of simultaneous uploads, each has its own outcome, and only one creates a contested name', async () => {
  const { send } = await setUp();
  const onlyIfNew = { 'if-none-match': '*' };
  const texts = ['one', 'two', 'three', 'four'];
  const [contested, free] = await Promise.all([
    Promise.all(texts.map((text) => send('PUT', 'in/contested', text, onlyIfNew))),
    Promise.all(texts.map((text) => send('PUT', `in/${text}`, text, onlyIfNew))),
  ]);

  safety.equal(contested.map(({ status }) => status).sort(), [201, 412, 412, 412]);
  safety.is((await send('GET', 'in/contested')).text, texts[contested.findIndex(({ status }) => status === 201)]);
  for (const [at, text] of texts.entries())
    safety.equal([free[at]!.status, (await send('GET', `in/${text}`)).text], [201, text]);
});

test('a PROPFIND is refused if its password is revoked while its body is on the way', async () => {
  const { group_id, authorization, send, revoke } = await setUp();
  await send('PUT', 'in/a', 'text');
  const headers = { authorization, depth: '0', expect: '100-continue', 'content-length': PROPERTIES.length };
  const request = httpRequest(gateway.addressOf(`/dav/${group_id}/in/a`), { method: 'PROPFIND', headers });
  const responding = once(request, 'response') as Promise<[IncomingMessage]>;
  await once(request, 'continue');

  await revoke();
  request.end(PROPERTIES);
  const [response] = await responding;
  safety.is(response.resume().statusCode, 403);
});

test.run();
