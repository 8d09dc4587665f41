import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { ByteRing } from '../../../../daemon/network/flow/byte-ring.ts';
import { Prng } from '../../../sim/cluster/prng.ts';

const test = suite('byte ring');
const RING_BYTES = 100;
const WRITE_BYTES_MAX = 30;

test('a read gives the written bytes or null, and always gives the newest writes', () => {
  const random = new Prng(Number(process.env.SEED ?? 1));
  const ring = new ByteRing(RING_BYTES);
  const writes: { position: number; bytes: Buffer }[] = [];
  for (let step = 0; step < 250; step++) {
    if (random.int(1, 40) === 1) {
      ring.clear();
      for (const { position, bytes } of writes.splice(0)) assert.is(ring.read(position, bytes.length), null);
    }
    const bytes = Buffer.alloc(random.int(1, WRITE_BYTES_MAX), step);
    writes.unshift({ position: ring.write(bytes), bytes });

    let newerBytes = 0;
    for (const { position, bytes } of writes) {
      newerBytes += bytes.length;
      const read = ring.read(position, bytes.length);
      if (read || newerBytes <= RING_BYTES - WRITE_BYTES_MAX) assert.equal(read, bytes);
    }
  }
});

test('the result of a read stays intact when the ring is overwritten', () => {
  const ring = new ByteRing(4);
  const read = ring.read(ring.write(Buffer.from('abc')), 3);
  ring.write(Buffer.from('xyz'));
  assert.is(String(read), 'abc');
});

test('nothing from before a clear is read, also after further writes', () => {
  const ring = new ByteRing(RING_BYTES);
  const position = ring.write(Buffer.from('abc'));
  ring.clear();
  assert.is(ring.read(position, 3), null);
  ring.write(Buffer.from('x'));
  assert.is(ring.read(position, 3), null);
});

test.run();
