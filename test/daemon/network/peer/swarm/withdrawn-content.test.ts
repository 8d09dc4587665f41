// A hostile source against a real data plane. It offers a piece, sends all but one byte of it compressed, and withdraws
// it, so that the receiver decompresses content that it never verifies.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { mock } from 'node:test';
import { createServer } from 'node:tls';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeDaemonIdentity } from '../../../../../codec/auth/identity.ts';
import { BLOCK_SIZE } from '../../../../../codec/limits.ts';
import { encodePeerFrame, encodePeerHello } from '../../../../../codec/peer/peer-messages.ts';
import { ExpansionBudget } from '../../../../../daemon/network/peer/swarm/expansion-budget.ts';
import { Swarm } from '../../../../../daemon/network/peer/swarm/swarm.ts';
import { safety } from '../../../../harness/safety.ts';
import { until } from '../../../../harness/until.ts';
import { tableText, withdrawnBlockFrames } from '../../../../harness/zblocks.ts';
import { DataPlaneWorld } from '../../../data-plane-world.ts';

const MiB = 2 ** 20;
const PIECE_COUNT = 8;
/** One connection sends less than the budget, so only a count that outlasts it finds the source. */
const BLOCKS_PER_CONNECTION = 160;

const test = suite('content that a source withdraws');
test.after.each(() => mock.restoreAll());

test('a source that keeps withdrawing compressed content is banned, and holds no memory', async () => {
  const identity = await makeDaemonIdentity(Date.now());
  const server = createServer({ key: identity.keyPem, cert: identity.certPem }, (socket) => {
    const frames = [encodePeerHello({ versions: { min: 1, max: 99 } }), encodePeerFrame('bitfield', [Buffer.of(0xff)])];
    for (let at = 0; at < BLOCKS_PER_CONNECTION; at++) frames.push(withdrawnBlockFrames(at % PIECE_COUNT, BLOCK_SIZE));
    socket.on('error', () => {}).once('data', () => socket.end(Buffer.concat(frames)));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const world = new DataPlaneWorld();
  try {
    const good = await world.daemon('good');
    const receiver = await world.daemon('receiver');
    const content = tableText(PIECE_COUNT * BLOCK_SIZE);
    good.share('table', content, BLOCK_SIZE);
    await good.stop();
    const { port } = server.address() as AddressInfo;
    world.outsider('table', { user: 'mallory', identity, address: { host: '127.0.0.1', port } });

    const ends = mock.method(Swarm.prototype, 'onBlockEnd');
    const keptBytes = (): number =>
      ends.mock.calls.reduce((sum, { arguments: [, { size }, kept] }) => sum + (kept ? size : 0), 0);
    const { answer } = receiver.download('table');
    await until('the source is banned, or has had its way', () => world.reported.length > 0 || keptBytes() > 100 * MiB);
    assert.equal(world.reported, ['mallory: protocol']);
    assert.ok(keptBytes() < 70 * MiB, `${keptBytes()} bytes were decompressed`);
    assert.is(receiver.fetching.resources.pool.usedBytes, 0);

    await good.start();
    safety.ok(readFileSync((await answer).destination).equals(content));
  } finally {
    await world.close();
    server.close();
  }
});

test('the budget admits any amount of content that is verified, or that compresses moderately', () => {
  const budget = new ExpansionBudget(MiB);
  for (let piece = 0; piece < 10_000; piece++) {
    assert.is(budget.admits('zeros', { plainBytes: MiB, verifiedBytes: Math.max(0, piece - 32) * MiB }), true);
    assert.is(budget.admits('text', { plainBytes: MiB, verifiedBytes: 0 }), true);
    budget.onWire('text', MiB / 10);
  }
});

test.run();
