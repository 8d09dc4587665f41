import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { KNOWN_PEERS_MAX, PeerTable, SPEED_TTL_MS } from '../../../../daemon/network/peer/peer-table.ts';

const test = suite('table of peers');

test('a speed is a moving average, which a stall replaces and which expires', () => {
  const peers = new PeerTable();
  peers.noteSpeed('a', { bytes: 8_000, ms: 1_000 }, 0);
  peers.noteSpeed('a', { bytes: 1_000, ms: 1_000 }, 0);
  assert.is(peers.get('a', 0).bytesPerS, 4_000);
  peers.noteStall('a', { bytes: 0, ms: 1_000 }, 0);
  assert.is(peers.get('a', SPEED_TTL_MS - 1).bytesPerS, 1);
  assert.is(peers.get('a', SPEED_TTL_MS).bytesPerS, null);
});

test('a connection clears the last failure', () => {
  const peers = new PeerTable();
  peers.noteUnreachable('a', 7);
  assert.equal(peers.get('a'), { bytesPerS: null, isNear: null, failedAtMs: 7 });
  peers.noteConnected('a', { isNear: true });
  assert.equal(peers.get('a'), { bytesPerS: null, isNear: true, failedAtMs: null });
});

test('a full table drops the least recently used peer', () => {
  const peers = new PeerTable();
  for (let peer = 0; peer <= KNOWN_PEERS_MAX; peer++) peers.noteUnreachable(String(peer), 7);
  assert.is(peers.get('0').failedAtMs, null);
  assert.is(peers.get('1').failedAtMs, 7);
});

test.run();
