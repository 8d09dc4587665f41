// A line that loses large packets without a word, as in some VPNs: what is said of it, and that a silent program is not
// taken for one.
import { connect, createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeDaemonIdentity } from '../../../codec/auth/identity.ts';
import { respondsToSmallPackets } from '../../../codec/service/large-packets.ts';

const test = suite('large-packets');
const PACKET_SIZE_MAX = 1_400;

async function listen(server: Server): Promise<number> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return (server.address() as { port: number }).port;
}

/** Passes on what comes until something is larger; after that nothing, since TCP keeps the order. */
function pass(from: Socket, to: Socket): void {
  let isStuck = false;
  from.on('error', () => {});
  from.on('close', () => to.destroy());
  from.on('data', (bytes) => {
    isStuck ||= bytes.length > PACKET_SIZE_MAX;
    if (!isStuck) to.write(bytes);
  });
}

test('the probe gets an answer over a link that passes only small packets', async () => {
  const { keyPem: key, certPem: cert } = await makeDaemonIdentity(Date.now());
  const peer = createTlsServer({ key, cert, requestCert: true, rejectUnauthorized: false, minVersion: 'TLSv1.3' });
  peer.on('tlsClientError', () => {});
  const peerPort = await listen(peer);
  const line = createServer((near) => {
    const far = connect(peerPort, '127.0.0.1');
    pass(near, far);
    pass(far, near);
  });
  const port = await listen(line);
  assert.is(await respondsToSmallPackets({ host: '127.0.0.1', port }), true);
  line.close();
  peer.close();
});

test('the probe fails for a server that accepts connections and never answers', async () => {
  const silent = createServer((socket) => socket.on('error', () => {}).resume());
  const port = await listen(silent);
  assert.is(await respondsToSmallPackets({ host: '127.0.0.1', port }, 300), false);
  silent.close();
});

test.run();
