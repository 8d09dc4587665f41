// Runs: consecutive pieces that share one offer, accept, `got` and verification.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { PieceMessage } from '../../../daemon/pieces/messages.ts';
import type { TransferEvent } from '../../../daemon/pieces/types.ts';
import { accept, endgameOffer, got, offer, type Picture, picture, withdraw } from './picture.ts';

const test = suite('runs');
const run = (message: PieceMessage, count: number) => ({ ...message, count }) as PieceMessage;
const LOW_LIMIT: TransferEvent = { type: 'upload-rate', bytesPerS: 20_000_000, isLimit: true };
const utilised = (utilisation: number): TransferEvent => ({ type: 'utilisation', utilisation });
const load = (isCpuBound: boolean): PieceMessage => ({ type: 'load', isCpuBound });
const receiver = () => picture({ have: '........', peers: ['########', '########'] });

test('a run is accepted, acknowledged and verified as one', () => {
  const scene = receiver();
  assert.equal(scene.hears(1, run(offer(2), 3)), ['→1 accept 2-4']);
  assert.equal([...scene.getsWhole(1, 2), ...scene.gets(1, 3)], []);
  assert.equal(scene.getsWhole(1, 4), ['→1 got 2-4', 'verify 2-4']);
  scene.on({ type: 'verified', piece: 2, count: 3 });
  assert.is(scene.transfer.stats().piecesVerified, 3);
});

test('a run that another source is sending is exchanged for another run', () => {
  const scene = receiver();
  scene.hears(1, run(offer(0), 3));
  assert.equal(scene.hears(2, run(offer(0), 3)), ['→2 accept 3-5 for 0']);
});

test('a deferred run is accepted as a run, and single offers singly, as older releases need', () => {
  for (const count of [4, 1]) {
    const scene = picture({ have: '.'.repeat(36), peers: ['#'.repeat(36)] });
    for (let piece = 0; piece < 36; piece += count) scene.hears(1, run(offer(piece), count));
    for (const piece of [0, 1, 2, 3]) scene.hears(1, withdraw(piece));
    const accepts = scene.waits(100).filter((line) => line.includes('accept'));
    assert.is(accepts.length, 4 / count);
  }
});

test('the arrived pieces of a run never wait for a piece that does not come', () => {
  const ends: Record<string, (scene: ReturnType<typeof receiver>) => string[]> = {
    'a stall': (scene) => scene.waits(100),
    'a dead link': (scene) => scene.on({ type: 'link-down', neighbour: 1, role: 'download' }),
    'a withdrawal': (scene) => scene.hears(1, withdraw(2)),
    'a pause': (scene) => scene.on({ type: 'pause' }),
    'a later piece first': (scene) => scene.getsWhole(1, 3),
  };
  for (const [what, end] of Object.entries(ends)) {
    const scene = receiver();
    scene.hears(1, run(offer(0), 4));
    for (const piece of [0, 1]) scene.getsWhole(1, piece);
    assert.ok(end(scene).includes('verify 0-1'), what);
  }
});

test('a piece in one frame replaces earlier blocks, so only its sender is blamed', () => {
  const scene = picture({ have: '#.', peers: ['##', '##'] });
  scene.hears(1, offer(1));
  scene.hears(2, endgameOffer(1));
  scene.gets(2, 1, [3]);
  assert.equal(scene.getsWhole(1, 1), ['→2 cancel 1', '→1 got 1', 'verify 1']);
  assert.equal(scene.on({ type: 'rejected', piece: 1 }), ['ban 1: corrupt']);
});

test('a run beyond the last piece breaks the protocol', () => {
  assert.equal(receiver().hears(1, run(offer(6), 3)), ['ban 1: protocol']);
});

/** A seeder whose receiver acknowledges a piece every `pieceMs`. @returns the size of its last offer. */
function offerSizeAfter(pieceMs: number, more: Partial<Picture> = {}, ...before: TransferEvent[]): number {
  const scene = picture({ have: '#'.repeat(512), peers: ['.'.repeat(512)], takesRuns: true, ...more });
  const lines = [...scene.opening];
  for (const event of before) lines.push(...scene.on(event));
  const piecesOf = (line: string) => {
    const [first, last = first] = line
      .match(/(?:offer|upload) ([\d-]+)/)![1]!
      .split('-')
      .map(Number);
    return { piece: first!, count: last! - first! + 1 };
  };
  for (let [at, uploads] = [0, 0]; uploads < 30; at++) {
    if (!lines[at]!.startsWith('upload')) continue;
    const { piece, count } = piecesOf(lines[at]!);
    lines.push(...scene.on({ type: 'upload-sent', neighbour: 1, piece, count }));
    scene.nowMs += count * pieceMs;
    lines.push(...scene.hears(1, run(got(piece), count)));
    uploads++;
  }
  return piecesOf(lines.findLast((line) => line.includes('offer'))!).count;
}

test('a run takes about 20 ms of a fast link; slow links and released daemons get single pieces', () => {
  assert.is(offerSizeAfter(1), 8);
  assert.is(offerSizeAfter(6), 3);
  assert.is(offerSizeAfter(100), 1);
  assert.is(offerSizeAfter(1, { takesRuns: false }), 1);
  assert.is(offerSizeAfter(1, {}, LOW_LIMIT), 1, 'the burst of an upload limit');
});

test('when either end is CPU-bound, a run takes about 300 ms, except on a slow link or under a low limit', () => {
  const told = (isCpuBound: boolean): TransferEvent => ({
    type: 'message',
    neighbour: 1,
    role: 'upload',
    message: load(isCpuBound),
  });
  assert.is(offerSizeAfter(70, {}, utilised(0.9)), 4);
  assert.is(offerSizeAfter(70, {}, told(true)), 4);
  assert.is(offerSizeAfter(70, {}, told(true), told(false)), 1);
  assert.is(offerSizeAfter(500, {}, told(true)), 1);
  assert.is(offerSizeAfter(1, {}, told(true), LOW_LIMIT), 1);
});

test('every source is notified when the receiver becomes CPU-bound, and when that has clearly ended', () => {
  const scene = receiver();
  assert.equal(scene.on(utilised(0.6)), []);
  assert.equal(scene.on(utilised(0.8)), ['→1 CPU-bound', '→2 CPU-bound']);
  assert.equal(scene.on(utilised(0.5)), []);
  assert.equal(scene.on({ type: 'link-up', neighbour: 3, role: 'download', userId: 'carl', rttMs: 0 }), [
    '→3 CPU-bound',
  ]);
  assert.equal(scene.on(utilised(0.3)), ['→1 not CPU-bound', '→2 not CPU-bound', '→3 not CPU-bound']);
  assert.equal(scene.hears(1, load(true), 'download'), ['ban 1: protocol']);
});

test('a CPU-bound receiver wakes and notifies less often, and waits longer for the rest of a run', () => {
  const scene = receiver();
  scene.on(utilised(0.9));
  scene.hears(1, run(offer(0), 2));
  assert.is(scene.transfer.wakeAtMs() - scene.nowMs, 200);
  scene.hears(2, offer(4));
  assert.is(scene.transfer.wakeAtMs() - scene.nowMs, 100, 'the next notification');
  scene.getsWhole(1, 0);
  assert.equal(scene.waits(250), []);
  assert.equal(scene.waits(200), ['→1 got 0', 'verify 0']);
});

test('a CPU-bound receiver expects more pieces between two offers, except near the end or without a source', () => {
  const expectsMore = (have: string, peer: string, utilisation: number): boolean => {
    const scene = picture({ have, peers: [peer] });
    scene.on(utilised(utilisation));
    return scene.transfer.isReceivingCpuBound;
  };
  assert.ok(expectsMore('#.........', '##########', 0.9));
  assert.not(expectsMore('#.........', '##########', 0.1), 'not CPU-bound');
  assert.not(expectsMore('##........', '##########', 0.9), 'near the end');
  assert.not(expectsMore('#.........', '#.........', 0.9), 'no source');
});

test('a CPU-bound receiver takes a second source only for a piece that is overdue', () => {
  const scene = picture({ have: '#.', peers: ['##', '##'] });
  scene.on(utilised(0.9));
  scene.hears(1, offer(1));
  scene.waits(1900);
  assert.equal(scene.hears(2, endgameOffer(1)), ['→2 decline 1']);
  scene.waits(100);
  assert.equal(scene.hears(2, endgameOffer(1)), ['→2 accept 1 reverse']);
});

test('receivers that answer late get runs only if all of them are CPU-bound', () => {
  const hasRuns = (cpuBound: readonly number[]): boolean => {
    const scene = picture({
      have: '#'.repeat(512),
      peers: ['.'.repeat(512), '.'.repeat(512)],
      takesRuns: true,
      rttMs: 100,
    });
    for (const peer of cpuBound) scene.hears(peer, load(true));
    scene.hears(1, accept(0));
    scene.on({ type: 'upload-sent', neighbour: 1, piece: 0 });
    scene.nowMs += 50;
    const lines = [...scene.hears(1, got(0)), ...scene.on({ type: 'upload-rate', bytesPerS: 1e9 })];
    return lines.some((line) => /offer \d+-/.test(line));
  };
  assert.equal([hasRuns([1]), hasRuns([1, 2])], [false, true]);
});

test.run();
