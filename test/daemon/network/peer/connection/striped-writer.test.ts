// Over which of several connections each block leaves.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { BLOCK_SIZE } from '../../../../../codec/limits.ts';
import type { SocketWriter } from '../../../../../daemon/network/peer/connection/socket-writer.ts';
import { StripedWriter } from '../../../../../daemon/network/peer/connection/striped-writer.ts';

const test = suite('striped writer');

/** Three connections, and what each was given: pieces of one block. */
function scene() {
  const given: number[][] = [[], [], []];
  const taken: (() => void)[] = [];
  const [main, ...others] = given.map((pieces) => {
    const sendContent = (bytes: Buffer, done: () => void) => {
      pieces.push(bytes[0]!);
      taken.push(done);
    };
    return { unsentBlocks: 0, flush() {}, sendContent } as unknown as SocketWriter;
  });
  const stripedWriter = new StripedWriter(main!);
  for (const other of others) stripedWriter.add(other);
  const send = (piece: number, { isTold = true, isRest = false } = {}) =>
    stripedWriter.send(Buffer.alloc(BLOCK_SIZE, piece), () => {}, { piece: isTold ? piece : null, isRest });
  return { stripedWriter, given, taken, send };
}

test('blocks go round-robin until one has arrived, and the rest of a block uses the same connection', () => {
  const { given, send } = scene();
  for (const piece of [1, 2, 3, 4]) send(piece);
  send(4, { isRest: true });
  assert.equal(given, [[1, 4, 4], [2], [3]]);
});

test('a faster connection gets more blocks, so that all finish together', () => {
  const { stripedWriter, given, send } = scene();
  const FAST = 4;
  const SLOW = 1; // blocks that arrive in a step
  const speeds = [SLOW, FAST, FAST];
  const arrived = [0, 0, 0];
  let piece = 0;
  let nowMs = 0;
  const step = () => {
    nowMs += 100;
    speeds.forEach((speed, at) => {
      for (const one of given[at]!.slice(arrived[at]!, arrived[at]! + speed)) {
        arrived[at]!++;
        stripedWriter.onArrived(one, true, nowMs);
      }
    });
  };
  const underWay = () => given.map(({ length }, at) => length - arrived[at]!);
  const sum = (counts: readonly number[]) => counts.reduce((total, count) => total + count, 0);
  while (piece < 250) {
    while (sum(underWay()) < 36) send(++piece);
    step();
  }
  const stepsLeft = underWay().map((count, at) => count / speeds[at]!);
  assert.ok(Math.max(...stepsLeft) - Math.min(...stepsLeft) <= 2, `steps until each is done: ${stepsLeft}`);
});

test('useSingleStream limits the writer to its first connection, unless several are already in use', () => {
  const early = scene();
  const late = scene();
  early.stripedWriter.useSingleStream();
  for (const { stripedWriter, send } of [early, late]) {
    for (const piece of [1, 2, 3]) send(piece);
    stripedWriter.onArrived(1, true, 0);
    stripedWriter.useSingleStream();
    for (const piece of [4, 5, 6]) send(piece);
  }
  assert.equal(early.given, [[1, 2, 3, 4, 5, 6], [], []]);
  assert.equal(late.given, [[1, 4, 5], [2, 6], [3]]);
});

test('a block that expects no acknowledgement counts as load until it is written, and a cancelled one stops counting', () => {
  const { stripedWriter, given, taken, send } = scene();
  send(1, { isTold: false });
  send(2);
  send(3);
  taken[0]!();
  send(4);
  assert.equal(given, [[1, 4], [2], [3]]);
  stripedWriter.onArrived(3, false, 0);
  send(5);
  assert.equal(given, [[1, 4], [2], [3, 5]]);
});

test.run();
