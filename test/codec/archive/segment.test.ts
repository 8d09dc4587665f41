// The format of the log archive's segments.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { decodeSegment, parseSegmentName, SEGMENT_BYTES_MAX } from '../../../codec/archive/segment.ts';
import { isMtError } from '../../../codec/errors.ts';
import { CLUSTER_ID, ENTRIES, SAMPLE } from './segments.ts';

const test = suite('log segment');
const NAME = '0000000000000001-0000000000000002-47566e97';
const VECTOR = Buffer.from(
  [
    '4d544c4700000001000102030405060708090a0b0c0d0e0f',
    '0000000000000000000000000000000000000000000000000000000000000000',
    '0000000000000001000000000000000000',
    '0000000000000001010000000400000008646174616d616e6966657374',
    '47566e97cbb6138e35d9cb24f5efc1a7dda41b788dd6b3ceaf42c1c3cfd57f16',
  ].join(''),
  'hex',
);

function assertRefused(name: string, bytes: Uint8Array): void {
  assert.throws(
    () => decodeSegment(name, bytes),
    (error: unknown) => isMtError(error, 'INTEGRITY'),
  );
}

test('the test vector of formats.md is written and read', () => {
  assert.equal(SAMPLE, { name: NAME, bytes: VECTOR });
  const { clusterId, entries } = decodeSegment(NAME, VECTOR);
  assert.is(clusterId, CLUSTER_ID);
  assert.equal(
    entries.map(({ chain: _, ...entry }) => entry),
    ENTRIES,
  );
});

test('a segment that is cut, extended or changed in any byte is refused, or is of another cluster', () => {
  for (let at = 0; at < VECTOR.length; at++) {
    assertRefused(NAME, VECTOR.subarray(0, at));
    const changed = Buffer.from(VECTOR);
    changed[at]! ^= 1;
    if (at >= 8 && at < 24) assert.is.not(decodeSegment(NAME, changed).clusterId, CLUSTER_ID);
    else assertRefused(NAME, changed);
  }
  assertRefused(NAME, Buffer.concat([VECTOR, Buffer.alloc(1)]));
  assertRefused(NAME, Buffer.concat([VECTOR], SEGMENT_BYTES_MAX + 1));
});

test('a segment under another name is refused', () => {
  assertRefused(NAME.replace('1-', '2-').replace(/2-(?=\w{8}$)/, '3-'), VECTOR);
  assertRefused(NAME.replace('2-', '3-'), VECTOR);
  assertRefused(`${NAME.slice(0, -8)}00000000`, VECTOR);
});

test('a name needs two ordered, positive and exact indexes', () => {
  assert.equal(parseSegmentName(NAME), { name: NAME, first: 1, last: 2 });
  const wrong = [`${NAME}.tmp`, NAME.replace('1-', '0-'), NAME.replace('1-', '3-'), NAME.replace('-000', '-999')];
  for (const name of wrong) assert.is(parseSegmentName(name), null, name);
});

test.run();
