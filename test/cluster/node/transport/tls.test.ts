// The tracker's port begins no handshake for a daemon that has given up meanwhile.
import { once } from 'node:events';
import { connect } from 'node:net';
import { Duplex, PassThrough } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { CONNECTIONS_DEFAULT } from '../../../../cluster/node/base/settings.ts';
import { clusterKeyOf, listen, makeIdentity } from '../../../../cluster/node/transport/tls.ts';
import { makeClusterKeyPem, parseClusterKeyPem } from '../../../../codec/auth/identity.ts';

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

test.run();
