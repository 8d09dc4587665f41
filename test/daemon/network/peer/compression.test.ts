// Compression between real data planes, in each way to fetch. A relay before the seeder counts the wire's bytes.
import { randomBytes } from 'node:crypto';
import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeDaemonIdentity } from '../../../../codec/auth/identity.ts';
import { Limiter } from '../../../../daemon/network/flow/limiter.ts';
import { SourceTally } from '../../../../daemon/network/flow/source-tally.ts';
import { PeerConnection } from '../../../../daemon/network/peer/connection/peer-connection.ts';
import { Leecher } from '../../../harness/hostile-leecher.ts';
import { safety } from '../../../harness/safety.ts';
import { until } from '../../../harness/until.ts';
import { tableText } from '../../../harness/zblocks.ts';
import { DataPlaneWorld, GROUP } from '../../data-plane-world.ts';
import { behindWire, fetchBy, WAYS, type Way } from '../../transfers/fetch/faulty-sources.ts';

const NEW_BYTES = 600_000;
const BATCH_FILES = 20;
const PIECE_BYTES = 65_536;

/** Sends text under rate limits that never delay it, and returns what each side has counted. */
async function transfer(way: Way, { isLocal }: { isLocal: boolean }) {
  const world = new DataPlaneWorld();
  const seeder = await world.daemon('seeder', { limits: { up: 100_000_000, down: 0 } });
  const receiver = await world.daemon('receiver', { limits: { up: 0, down: 100_000_000 } });
  Object.assign(receiver.fetching.dialler, { reversalRequester: null });
  const wire = await behindWire(seeder);
  // Every address of a test is on loopback.
  if (!isLocal) mock.getter(PeerConnection.prototype, 'isLocal', () => false);
  const takes = mock.method(Limiter.prototype, 'take');
  const refunds = mock.method(Limiter.prototype, 'refund');
  const tokensOf = (limiter: Limiter): number => {
    const sumOf = ({ mock: { calls } }: typeof takes | typeof refunds): number =>
      calls.reduce((sum, call) => sum + (call.this === limiter ? call.arguments[0] : 0), 0);
    return sumOf(takes) - sumOf(refunds);
  };

  try {
    const count = way === 'batch' ? BATCH_FILES : 1;
    const old = randomBytes(way === 'delta' ? 2 * NEW_BYTES : 0);
    const basis = way === 'delta' ? receiver.sync('f0', old).hash : null;
    const contents = Array.from({ length: count }, (_, index) =>
      Buffer.concat([tableText(NEW_BYTES / count, index * 10_000), old]),
    );
    const tally = new SourceTally();
    const items = contents.map((content, index) => ({ ...seeder.sync(`f${index}`, content), basis, tally }));
    safety.ok((await fetchBy(way, receiver, items)).equals(Buffer.concat(contents)));

    return {
      wireBytes: wire.bytes,
      uploadedBytes: seeder.plane.rates().bytesUploaded,
      upTokens: tokensOf(seeder.fetching.resources.upLimiter),
      downTokens: tokensOf(receiver.fetching.resources.downLimiter),
      creditedBytes: tally.rows()[0]?.bytes ?? 0,
    };
  } finally {
    mock.restoreAll();
    wire.close();
    await world.close();
  }
}

const test = suite('compression between peers');

for (const way of WAYS) {
  test(`a ${way} sends text in a third of its size, and both limits count only that`, async () => {
    const counts = await transfer(way, { isLocal: false });
    const { wireBytes, uploadedBytes, upTokens, downTokens, creditedBytes } = counts;
    const figures = JSON.stringify(counts);
    assert.ok(wireBytes < NEW_BYTES / 3, figures);
    assert.ok(uploadedBytes < wireBytes && uploadedBytes > 0.8 * wireBytes, figures);
    assert.is(upTokens, uploadedBytes);
    assert.ok(downTokens < wireBytes && downTokens > 0.5 * wireBytes, figures);
    // A read keeps no record of its sources.
    if (way !== 'reader') assert.ok(creditedBytes >= NEW_BYTES, figures);
  });
}

test('a peer on the same computer gets plain blocks', async () => {
  assert.is((await transfer('swarm', { isLocal: true })).uploadedBytes, NEW_BYTES);
});

test('a distant peer whose hello does not offer zstd, as that of 0.12.0, gets plain blocks', async () => {
  const world = new DataPlaneWorld();
  const seeder = await world.daemon('seeder');
  const identity = await makeDaemonIdentity(Date.now());
  mock.getter(PeerConnection.prototype, 'isLocal', () => false);
  seeder.share('table', tableText(PIECE_BYTES), PIECE_BYTES);
  const file = { group_id: GROUP, file_name: 'table', manifest_hash: world.files.get('table')!.hash };
  const ticket = world.ticket('table', { user: 'old', fingerprint: identity.fingerprint });
  const leecher = new Leecher({ to: seeder.address, identity, hello: { ...file, ticket }, pieceSize: PIECE_BYTES });
  try {
    await until('the piece is sent', () => seeder.plane.rates().bytesUploaded > 0);
    assert.ok(seeder.plane.rates().bytesUploaded >= PIECE_BYTES);
    await until('it has arrived in a block frame', () => leecher.contentBytes >= PIECE_BYTES);
  } finally {
    mock.restoreAll();
    leecher.close();
    await world.close();
  }
});

test.run();
