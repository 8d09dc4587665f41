// The memory of reads: how far they read ahead, alone and together.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { ReadAhead } from '../../../../daemon/transfers/reader/read-ahead.ts';
import { until } from '../../../harness/until.ts';

const test = suite('daemon/transfers/reader read-ahead');
const MIB = 2 ** 20;

/** A read whose loads take a turn each, and whose consumer stops for good at slice `stopAt`. */
function start(memory: ReadAhead, { last = 999, stopAt = 20 } = {}) {
  const abort = new AbortController();
  const read = {
    demands: [],
    held: null,
    isStopped: false,
    abort,
    ahead: () => read.demands.filter(({ level }) => level === 'ahead').length,
  };
  const done = memory.run({
    first: 0,
    last,
    sliceSize: MIB,
    signal: abort.signal,
    load: async (_index, demand) => {
      read.demands.push(demand);
      await nextTurn();
      return memory.take(MIB, MIB);
    },
    consume: async (index, bytes) => {
      read.held = bytes;
      read.isStopped = index === stopAt;
      if (read.isStopped) await new Promise(() => {});
    },
  });
  return Object.assign(read, { done: done.catch((error) => error) });
}

test('a fast consumer gets a window of 17 to 24 MiB, and nothing beyond its range is loaded', async () => {
  const long = start(new ReadAhead(), { stopAt: 60 });
  const short = start(new ReadAhead(), { last: 4 });
  await until('it has stopped', () => long.isStopped);
  await short.done;
  assert.ok(long.ahead() > 16 && long.ahead() <= 24, `${long.ahead()} slices are ahead`);
  assert.is(short.demands.length, 5);
});

test('a large window loads eight slices at a time, so that they are hashed in one batch', async () => {
  const memory = new ReadAhead();
  const refillSizes = new Set<number>();
  let loadCount = 0;
  await memory.run({
    first: 0,
    last: 299,
    sliceSize: MIB,
    signal: new AbortController().signal,
    load: async () => {
      loadCount++;
      await nextTurn();
      return memory.take(MIB, MIB);
    },
    consume: async (index) => {
      const isSteady = index >= 100 && index < 200;
      if (isSteady && loadCount > 0) refillSizes.add(loadCount);
      loadCount = 0;
    },
  });
  assert.equal([...refillSizes], [8]);
});

test('a hundred reads share 32 MiB of read-ahead, and a new read takes it from those that have stopped', async () => {
  const memory = new ReadAhead();
  const reads = Array.from({ length: 100 }, () => start(memory));
  await until('all have stopped', () => reads.every(({ isStopped }) => isStopped));
  const total = () => reads.reduce((sum, read) => sum + read.ahead(), 0);
  assert.is(total(), 32);
  await until('a new read gets a whole window', async () => {
    const fresh = start(memory, { stopAt: 60 });
    await until('it has stopped', () => fresh.isStopped);
    const ahead = fresh.ahead();
    fresh.abort.abort();
    return ahead > 16;
  });
  assert.ok(total() <= 16);
});

test('slow consumers do not take read-ahead from each other, so a crowd of them loads each slice once', async () => {
  const memory = new ReadAhead();
  const { now } = performance;
  const { signal } = new AbortController();
  let nowMs = 0;
  let loadCount = 0;
  const consuming: (() => void)[] = [];
  const load = async () => {
    loadCount++;
    return memory.take(MIB, MIB);
  };
  const consume = () => new Promise<void>((resolve) => consuming.push(resolve));
  performance.now = () => nowMs;
  try {
    const stream = { first: 0, last: 9, sliceSize: MIB, signal, load, consume };
    const reads = Array.from({ length: 100 }, () => memory.run(stream));
    await nextTurn();
    for (nowMs = 2_000; consuming.length > 0; nowMs += 100) {
      consuming.shift()!();
      await nextTurn();
    }
    await Promise.all(reads);
  } finally {
    performance.now = now;
  }
  assert.is(loadCount, 1_000);
});

test('an aborted read ends at once, and the buffer that its consumer still holds is never reused', async () => {
  const memory = new ReadAhead();
  const read = start(memory);
  await until('it has stopped', () => read.isStopped);
  read.abort.abort('why');
  assert.is(await read.done, 'why');
  await nextTurn();
  assert.is(read.ahead(), 0);
  for (let count = 0; count < 40; count++) assert.is.not(memory.take(MIB, MIB).buffer, read.held.buffer);
});

test.run();
