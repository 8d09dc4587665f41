// The pacer before a line that is a queue and a delay, with a window that grows until it would fill the queue for most
// of a second.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Pacer } from '../../../daemon/pieces/pacer.ts';
import { seededRandom } from '../../sim/swarm/clock.ts';

const test = suite('pacer');
const RTT_MS = 200;
const WINDOW = 40;
const RECEIVERS = 4;
/** What happens between these two is measured. */
const FROM_MS = 10_000;
const END_MS = 20_000;

interface Line {
  readonly pieceMs?: (nowMs: number) => number;
  /** What else delays a piece to this receiver, and the answer to its offer. */
  readonly delayMs?: (receiver: number) => number;
}

/** @returns the part of the time in which the line was busy, and the longest wait in its queue. */
function run({ pieceMs = () => 25, delayMs = () => 0 }: Line): { busy: number; queueMs: number } {
  const pacer = new Pacer();
  const due = new Map<number, ((nowMs: number) => void)[]>();
  const at = (ms: number, work: (nowMs: number) => void) => due.set(ms, [...(due.get(ms) ?? []), work]);
  let underWay = 0;
  let sent = 0;
  let freeAtMs = 0;
  let busyMs = 0;
  let queueMs = 0;
  for (let sentAtMs = 0; sentAtMs < END_MS; sentAtMs++) {
    for (const work of due.get(sentAtMs) ?? []) work(sentAtMs);
    for (; underWay < Math.min(WINDOW, 2 + sent / 4) && pacer.take(sentAtMs); underWay++) {
      const id = sent++ % RECEIVERS;
      const waitMs = Math.max(0, freeAtMs - sentAtMs);
      const tookMs = waitMs + RTT_MS + Math.round(delayMs(id));
      freeAtMs = sentAtMs + waitMs + pieceMs(sentAtMs);
      if (sentAtMs >= FROM_MS) queueMs = Math.max(queueMs, waitMs);
      at(sentAtMs + tookMs, (nowMs) => pacer.noteResponse({ id, rttMs: RTT_MS }, { tookMs, nowMs }));
      at(sentAtMs + tookMs + pieceMs(sentAtMs), (nowMs) => {
        underWay--;
        pacer.noteArrival({ sentAtMs, nowMs });
      });
    }
    if (sentAtMs >= FROM_MS && freeAtMs > sentAtMs) busyMs++;
  }
  return { busy: busyMs / (END_MS - FROM_MS), queueMs };
}

const random = seededRandom(1);
const LINES: readonly (Line & { what: string; isQueueShort?: boolean })[] = [
  { what: 'a steady line', isQueueShort: true },
  { what: 'a line that became four times as fast', pieceMs: (nowMs) => (nowMs < 5_000 ? 24 : 6) },
  { what: 'a line with one slow receiver', delayMs: (id) => (id === 0 ? 600 : 0), isQueueShort: true },
  { what: 'a line whose queue somebody else fills', delayMs: () => 100 },
  { what: 'a line that loses packets', delayMs: () => (random() < 0.8 ? RTT_MS * (1 + random()) : 0) },
];

for (const { what, isQueueShort, ...line } of LINES) {
  test(`${what} stays busy${isQueueShort ? ', and its queue short' : ''}`, () => {
    const { busy, queueMs } = run(line);
    assert.ok(busy > 0.98, `busy for ${busy} of the time`);
    if (isQueueShort) assert.ok(queueMs < 100, `a queue of ${queueMs} ms`);
  });
}

test.run();
