// Which protocol versions a daemon and `mt` admit of each other.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { ControlClient } from '../../../cli/client/control-client.ts';
import { findDaemon, stopDaemon } from '../../../cli/client/daemon-process.ts';
import { closing } from '../../../codec/closing.ts';
import { controlApi, controlHelloSchema } from '../../../codec/control/control-api.ts';
import { PROTOCOL_VERSION_MAX } from '../../../codec/versions.ts';
import { RpcConnection } from '../../../codec/wire/rpc.ts';
import { LocalTeam } from '../local-team.ts';

const test = suite('protocol versions at the control socket');
const team = await LocalTeam.start();
const ann = await team.member('ann');
test.after(() => team.close());

const WAIT = { signal: new AbortController().signal, timeoutMs: 60_000 };
const OPTIONS = { hello: { program: 'other', version: '0.11.0' }, helloSchema: controlHelloSchema, keepAlive: false };

test("a client that sends protocol 10, as the manual's does, is served", async () => {
  const versions = { min: 10, max: 10 };
  using client = closing(new RpcConnection(connect(ann.daemon.socket), { ...OPTIONS, calls: controlApi, versions }));
  assert.is((await client.call('whoami', {})).user_id, 'ann');
});

test('mt refuses a daemon that is older than itself, and still stops it', async () => {
  for (const max of [2, PROTOCOL_VERSION_MAX - 1]) {
    const socket = join(team.dir, `old-${max}`);
    let isStopped = false;
    const handlers = {
      status: () => ({ pid: 7, version: '0.11.0', fingerprint: 'ab'.repeat(32) }),
      stop_daemon: () => {
        isStopped = true;
        return {};
      },
    };
    const options = { ...OPTIONS, calls: {}, serves: controlApi, handlers, versions: { min: 1, max } };
    await using server = createServer((accepted) => new RpcConnection(accepted, options as never)).listen(socket);
    await once(server, 'listening');

    const { code, command } = await ControlClient.open(socket, WAIT).catch((error) => error);
    assert.equal({ code, command }, { code: 'DAEMON_VERSION', command: 'mt daemon stop' });
    assert.equal(await findDaemon(socket, WAIT), { pid: 7, version: '0.11.0', fingerprint: 'ab'.repeat(32) });
    await stopDaemon(socket, WAIT);
    assert.ok(isStopped);
  }
});

test.run();
