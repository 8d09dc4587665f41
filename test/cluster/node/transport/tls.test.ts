// The tracker's port: which handshakes it begins, and whom it accepts as a tracker.
import { once } from 'node:events';
import { connect } from 'node:net';
import { Duplex, PassThrough } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { CONNECTIONS_DEFAULT } from '../../../../cluster/node/base/settings.ts';
import { clusterKeyOf, dial as dialTracker, listen, makeIdentity } from '../../../../cluster/node/transport/tls.ts';
import { makeClusterKeyPem, parseClusterKeyPem } from '../../../../codec/auth/identity.ts';
import { closing } from '../../../../codec/closing.ts';
import { failsWith } from '../../../harness/fails-with.ts';
import { until } from '../../../harness/until.ts';

const test = suite("the tracker's port");

async function clientHello(): Promise<Buffer> {
  const sent = new PassThrough();
  connectTls({ socket: Duplex.from({ readable: new PassThrough(), writable: sent }) }).on('error', () => {});
  return (await once(sent, 'data'))[0];
}

test('a hello is answered only while its connection is open', async () => {
  const key = clusterKeyOf(parseClusterKeyPem(makeClusterKeyPem()));
  const host = '127.0.0.1';
  const listener = await listen({ host, port: 0 }, await makeIdentity(key, 1), key, CONNECTIONS_DEFAULT, () => {});
  const hello = await clientHello();
  const dial = async () => {
    const socket = connect({ host, port: listener.port });
    await once(socket, 'connect');
    return socket;
  };
  const open = await dial();
  const closed = await dial();
  open.write(hello);
  await once(open, 'data');
  assert.equal(await closed.end(hello).toArray(), []);
  open.destroy();
  await listener.close();
});

test("a certificate of another cluster's key is no tracker's, at either end of a connection", async () => {
  const key = clusterKeyOf(parseClusterKeyPem(makeClusterKeyPem()));
  const foreignKey = clusterKeyOf(parseClusterKeyPem(makeClusterKeyPem()));
  const own = await makeIdentity(key, 1);
  const foreign = await makeIdentity(foreignKey, 2);
  const roles: string[] = [];
  await using listener = closing(
    await listen({ host: '127.0.0.1', port: 0 }, own, key, CONNECTIONS_DEFAULT, (socket, { role }) => {
      roles.push(role);
      socket.destroy();
    }),
  );
  const address = { host: '127.0.0.1', port: listener.port };

  for (const [index, identity] of [own, foreign].entries()) {
    (await dialTracker(address, 1, identity, key)).resume();
    await until('the listener has judged it', () => roles[index]);
  }
  assert.equal(roles, ['tracker', 'daemon']);
  await failsWith('UNTRUSTED_CLUSTER', dialTracker(address, 1, foreign, foreignKey));
  await failsWith('UNTRUSTED_CLUSTER', dialTracker(address, 2, own, key));
});

test.run();
