// How the limits must relate to each other.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import {
  BLOCK_SIZE,
  FILE_NAME_BYTES_MAX,
  FILES_LISTED_MAX,
  FLAT_NAME_BYTES_MAX,
  HEARTBEAT_MS,
  HOST_LENGTH_MAX,
  ID_LENGTH_MAX,
  KEEP_ALIVE_LOST_MS,
  KEEP_ALIVE_MS,
  LEASE_MS,
  MANIFEST_BYTES_MAX,
  OTHER_ADDRESSES_MAX,
  PARTIALS_MAX,
  PEER_PAYLOAD_BYTES_MAX,
  PEERS_REPORTED_MAX,
  PIECE_COUNT_MAX,
  PIECE_SIZE_MIN,
  RAFT_PAYLOAD_BYTES_MAX,
  REACH_REPORTED_MAX,
  RPC_PAYLOAD_BYTES_MAX,
  RPC_UNSENT_BYTES_HARD_MAX,
  RPC_UNSENT_BYTES_MAX,
  SHORTFALLS_MAX,
  TREE_PATH_BYTES_MAX,
} from '../../codec/limits.ts';

const test = suite('limits');

test('the largest messages fit their frames, and timeouts outlast their keepalives', () => {
  assert.ok(PIECE_SIZE_MIN <= BLOCK_SIZE);
  assert.ok(TREE_PATH_BYTES_MAX > FILE_NAME_BYTES_MAX && TREE_PATH_BYTES_MAX < 2 ** 16);
  assert.ok(MANIFEST_BYTES_MAX < RPC_PAYLOAD_BYTES_MAX);
  assert.ok(RPC_PAYLOAD_BYTES_MAX < RAFT_PAYLOAD_BYTES_MAX);
  assert.ok(Math.ceil(PIECE_COUNT_MAX / 8) * 4 < PEER_PAYLOAD_BYTES_MAX);
  assert.ok(RPC_UNSENT_BYTES_MAX + RAFT_PAYLOAD_BYTES_MAX < RPC_UNSENT_BYTES_HARD_MAX);
  // A longer name counts as several rows (codec/ids.ts, rowsOfName).
  assert.ok((SHORTFALLS_MAX + PARTIALS_MAX) * (ID_LENGTH_MAX + FILE_NAME_BYTES_MAX + 64) < RPC_PAYLOAD_BYTES_MAX);
  assert.ok(
    PEERS_REPORTED_MAX * (ID_LENGTH_MAX + HOST_LENGTH_MAX + 192) +
      REACH_REPORTED_MAX * (OTHER_ADDRESSES_MAX * 64 + 32) <
      RPC_PAYLOAD_BYTES_MAX,
  );
  assert.ok(FILES_LISTED_MAX * (FLAT_NAME_BYTES_MAX + 8) < RPC_PAYLOAD_BYTES_MAX);
  assert.ok(HEARTBEAT_MS * 3 < LEASE_MS);
  assert.ok(KEEP_ALIVE_MS * 2 < KEEP_ALIVE_LOST_MS);
});

test.run();
