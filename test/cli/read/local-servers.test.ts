// Who can read members' content from the loopback servers of `mt mount` and `mt web`, and how it is served.

import { utimesSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { DaemonClient } from '../../../cli/client/daemon-client.ts';
import { startPage } from '../../../cli/desktop/web/server.ts';
import { LoopbackServer } from '../../../cli/read/loopback-server.ts';
import { RemoteTree } from '../../../cli/read/remote-tree.ts';
import { closing } from '../../../codec/closing.ts';
import { LocalTeam } from '../../daemon/local-team.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';

const CONTENT = '<script></script>';

const team = await LocalTeam.start();
const ann = await team.member('ann');
const bob = await team.member('bob');
const daemon = new DaemonClient(bob.daemon.socket, 60_000);

const test = suite('local servers');
test.before.each(async () => {
  await team.nextGroup();
  await ann.publish('page.html', CONTENT);
});
test.after(async () => {
  daemon.close();
  await team.close();
});

test('a drive needs its secret, only reads, and serves no cached file to a removed member', async () => {
  await using server = closing(await LoopbackServer.start(() => {}));
  const url = `${server.add(new RemoteTree(daemon, team.groupId, null), 'drive')}page.html`;
  safety.is(new URL(url).hostname, '127.0.0.1');
  assert.is(await (await fetch(url)).text(), CONTENT);
  safety.is((await fetch(url.replace('drive-', 'drive-0'))).status, 403);
  safety.not((await fetch(url, { method: 'DELETE' })).ok);

  await ann.call('remove_member', { group_id: team.groupId, user_id: 'bob' });
  await until('it is refused', async () => !(await fetch(url)).ok);
});

test('a drive serves no byte of a corrupt copy', async () => {
  utimesSync(ann.write('plan', 'right'), 1_000, 1_000);
  await ann.upload('plan');
  utimesSync(ann.write('plan', 'wrong'), 1_000, 1_000);
  await using server = closing(await LoopbackServer.start(() => {}));
  safety.not((await fetch(`${server.add(new RemoteTree(daemon, team.groupId, null), 'drive')}plan`)).ok);
});

test('a preview is served in a sandbox, and its address opens nothing else', async () => {
  const files = join(import.meta.dirname, '../../../dist/web');
  await using page = closing(await startPage({ daemon, port: 0, host: undefined, files, onClose: () => {} }));
  const origin = `http://127.0.0.1:${page.port}`;
  const granted = await fetch(`${origin}/preview`, {
    method: 'POST',
    headers: { authorization: `Bearer ${page.key}` },
    body: JSON.stringify({ group_id: team.groupId, path: 'page.html' }),
  });
  const url = origin + JSON.parse(await granted.text()).result.url;

  const preview = await fetch(url);
  assert.is(await preview.text(), CONTENT);
  safety.match(preview.headers.get('content-security-policy')!, /^sandbox;/);
  safety.is(preview.headers.get('x-content-type-options'), 'nosniff');
  safety.not.match(preview.headers.get('content-type')!, 'html');
  safety.is((await fetch(`${url}/other`)).status, 401);
});

test.run();
