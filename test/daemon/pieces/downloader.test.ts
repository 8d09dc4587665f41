import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { BLOCK_SIZE } from '../../../codec/limits.ts';
import { alive, bytesOf, endgameOffer, have, offer, type PolicyPicture, picture, withdraw } from './picture.ts';

const test = suite('receiver');
const verified = (scene: PolicyPicture, piece: number) => scene.on({ type: 'verified', piece });
const rejected = (scene: PolicyPicture, piece: number) => scene.on({ type: 'rejected', piece });
const down = (scene: PolicyPicture, neighbour: number) => scene.on({ type: 'link-down', neighbour, role: 'download' });
/** Once any content has come, the line is known not to be a thin one. */
const sends = (scene: PolicyPicture, peer: number, piece: number) => {
  scene.hears(peer, offer(piece));
  scene.gets(peer, piece);
  verified(scene, piece);
};

test('a needed piece is accepted, got, verified and announced', () => {
  const scene = picture({ have: '..', peers: ['##', '##'] });
  assert.equal(scene.hears(1, offer(0)), ['→1 accept 0']);
  assert.equal(scene.waits(50), []);
  assert.equal(scene.gets(1, 0, [0, 1, 2]), []);
  assert.equal(scene.gets(1, 0, [3]), ['→1 got 0', 'verify 0'], 'got before the hash');
  assert.equal(verified(scene, 0), []);
  assert.equal([...scene.told].sort(), ['→1 have 0', '→2 have 0']);
});

test('an accepted piece is announced to all peers at once with `getting`', () => {
  const scene = picture({ have: '..', peers: ['##', '##'] });
  scene.hears(1, offer(0));
  assert.equal(scene.told, ['→1 getting 0', '→2 getting 0']);
});

test('a node that uploads to nobody answers an unneeded offer with the next needed piece in order', () => {
  const scene = picture({ have: '#...', peers: ['####', '##.#'] });
  scene.on({ type: 'link-down', neighbour: 2, role: 'upload' });
  assert.equal(scene.hears(1, offer(0)), ['→1 accept 1 for 0']);
  assert.equal(scene.hears(2, offer(1)), ['→2 accept 3 for 1']);
  assert.equal(scene.hears(2, offer(1)), ['→2 decline 1'], 'piece 2 it has not');
});

test('a node that also uploads answers an unneeded offer with the rarest needed piece', () => {
  const scene = picture({ have: '#....', peers: ['####.', '.#...', '.#.+.'] });
  assert.equal(scene.hears(1, offer(0)), ['→1 accept 2 for 0']);
});

test("the file's first pieces are requested in place of an offered one, from any source that has them", () => {
  const scene = picture({ have: '.....', peers: ['#####', '.#.##'], firstPieces: 2 });
  assert.equal(scene.hears(2, offer(3)), ['→2 accept 1 for 3']);
  assert.equal(scene.hears(1, offer(4)), ['→1 accept 0 for 4']);
  assert.equal(scene.hears(1, offer(2)), ['→1 accept 2']);
});

test('a piece that was requested while its own offer was under way is accepted once', () => {
  const scene = picture({ have: '#..', peers: ['##.'] });
  assert.equal(scene.hears(1, offer(0)), ['→1 accept 1 for 0']);
  assert.equal(scene.hears(1, offer(1)), []);
});

test('a dead source: its blocks are kept and the rest comes from elsewhere', () => {
  const scene = picture({ have: '..', peers: ['##', '##'] });
  scene.hears(1, offer(0));
  scene.gets(1, 0, [0, 2]);
  assert.equal(down(scene, 1), []);
  scene.waits(50);
  assert.equal(scene.told.includes('→2 want 0') || scene.told.length === 0, true);
  assert.equal(scene.hears(2, offer(1)), ['→2 accept 0 for 1 [1+1 3+1]'], 'what is begun comes first');
  assert.equal(scene.gets(2, 0, [1, 3]), ['→2 got 0', 'verify 0']);
});

test('after 3 s without a byte, pieces that another source has are cancelled', () => {
  const scene = picture({ have: '...', peers: ['###', '###'] });
  sends(scene, 2, 2);
  scene.hears(1, offer(0));
  scene.hears(1, offer(1));
  assert.equal(scene.waits(2950), []);
  assert.equal(scene.waits(100), ['→1 cancel 0', '→1 cancel 1']);
  assert.ok(scene.told.includes('→2 want 0 1'), scene.told.join());
});

test('until any source has sent data, a piece is cancelled only after 10 s', () => {
  const scene = picture({ have: '..', peers: ['##', '##'] });
  scene.hears(1, offer(0));
  assert.equal(scene.waits(9_950), []);
  assert.equal(scene.waits(100), ['→1 cancel 0']);
});

test('a source that needs 5 s for a piece gets about twice as long before a piece is cancelled', () => {
  const scene = picture({ have: '....', peers: ['####', '####'] });
  for (const piece of [0, 1]) {
    scene.hears(1, offer(piece));
    scene.waits(5_000);
    scene.gets(1, piece);
    verified(scene, piece);
  }
  assert.ok(!scene.transfer.isSlow(1, 'download'), 'it owes nothing');
  scene.hears(1, offer(2));
  assert.ok(scene.transfer.isSlow(1, 'download'));
  assert.equal(scene.waits(9_000), []);
  assert.equal(scene.waits(3_000), ['→1 cancel 2']);
});

test('a source that had nothing to send for a while is not slow', () => {
  const scene = picture({ have: '...', peers: ['###', '###'] });
  sends(scene, 1, 0);
  scene.waits(10_000);
  sends(scene, 1, 1);
  scene.hears(1, offer(2));
  assert.not.ok(scene.transfer.isSlow(1, 'download'));
  assert.equal(scene.waits(2_950), []);
  assert.equal(scene.waits(100), ['→1 cancel 2']);
});

test('a source counts as slow only after it has sent something', () => {
  const scene = picture({ have: '..', peers: ['##'] });
  scene.hears(1, offer(0));
  assert.not.ok(scene.transfer.isSlow(1, 'download'));
  scene.waits(500);
  scene.hears(1, alive);
  assert.ok(scene.transfer.isSlow(1, 'download'));
});

test('a slow source keeps its pieces while it sends any byte or keepalive', () => {
  const scene = picture({ have: '..', peers: ['##', '..'] });
  scene.hears(1, offer(0));
  for (let turn = 0; turn < 6; turn++) {
    assert.equal(scene.waits(1500), []);
    if (turn % 2 === 0) scene.hears(1, alive);
    else scene.on({ type: 'alive', neighbour: 1 });
  }
});

test('a source that sends only keepalives keeps its pieces only if nobody else has them', () => {
  const scene = picture({ have: '..', peers: ['##', '.#'] });
  scene.hears(1, offer(0));
  scene.hears(1, offer(1));
  const lines: string[] = [];
  for (let turn = 0; turn < 12; turn++) {
    lines.push(...scene.waits(1000));
    scene.hears(1, alive);
  }
  assert.equal(lines, ['→1 cancel 1']);
});

test('a source does not time out while reading from it is paused', () => {
  const scene = picture({ have: '..', peers: ['##', '.#'] });
  scene.hears(1, offer(0));
  scene.hears(1, offer(1));
  for (let turn = 0; turn < 20; turn++) {
    assert.equal(scene.waits(1000), []);
    scene.on({ type: 'held', neighbour: 1 });
  }
});

test('the sender of a corrupt piece is banned even if it disconnects before the verification', () => {
  const scene = picture({ have: '..', peers: ['##', '##'] });
  scene.hears(1, offer(0));
  assert.ok(scene.gets(1, 0).includes('verify 0'));
  down(scene, 1);
  scene.on({ type: 'link-down', neighbour: 1, role: 'upload' });
  assert.equal(rejected(scene, 0), ['ban 1: corrupt']);
});

test('a source that stalls repeatedly waits longer each time, and is then banned', () => {
  const scene = picture({ have: '...', peers: ['###', '#.#'] });
  sends(scene, 2, 2);
  const lines: string[] = [];
  const startMs = scene.nowMs;
  while (scene.nowMs < startMs + 60_000 && !lines.includes('ban 1: stalls')) {
    lines.push(...scene.waits(50));
    if (!lines.at(-1)?.startsWith('→1 accept')) lines.push(...scene.hears(1, offer(0)));
  }
  assert.is(lines.filter((line) => line === '→1 accept 0').length, 7);
  const patienceMs = 7 * 3000 + 250 * (2 + 4 + 8 + 16 + 32 + 64);
  assert.ok(Math.abs(scene.nowMs - startMs - patienceMs) < 1000, 'later offers wait longer and longer');
  assert.ok(lines.includes('ban 1: stalls'));
});

test('a piece that nobody else has stays with its silent source for half a minute, and its late block counts', () => {
  const scene = picture({ have: '..', peers: ['##', '.#'] });
  scene.hears(1, offer(0));
  assert.equal(
    scene.waits(29_000).filter((line) => line.startsWith('→1 cancel')),
    [],
  );
  assert.ok(scene.waits(2_000).includes('→1 cancel 0'));
  scene.gets(1, 0, [0]);
  assert.is(scene.transfer.stats().bytesUseless, 0);
});

test('a block that comes before its offer was answered is kept', () => {
  const scene = picture({ have: '.'.repeat(40), peers: ['#'.repeat(40)] });
  for (let piece = 0; piece < 33; piece++) scene.hears(1, offer(piece));
  assert.equal(scene.gets(1, 32, [0]), ['→1 accept 32']);
  assert.is(scene.transfer.stats().bytesUseless, 0);
});

test('in the endgame a second source sends blocks in reverse, and is cancelled when the piece is complete', () => {
  const scene = picture({ have: '#.', peers: ['##', '##'] });
  scene.hears(1, offer(1));
  scene.gets(1, 1, [0]);
  assert.equal(scene.hears(2, endgameOffer(1)), ['→2 accept 1 [1+3] reverse']);
  scene.gets(2, 1, [3, 2]);
  assert.equal(scene.gets(1, 1, [1]), ['→2 cancel 1', '→1 got 1', 'verify 1']);
  scene.gets(2, 1, [1]);
  assert.is(scene.transfer.stats().bytesUseless, BLOCK_SIZE);
});

test('an endgame offer is refused while other pieces are needed, unless the piece stands still', () => {
  const scene = picture({ have: '...', peers: ['###', '#.#'] });
  sends(scene, 2, 2);
  scene.hears(1, offer(0));
  assert.equal(scene.hears(2, endgameOffer(0)), ['→2 decline 0']);
  scene.nowMs += 260;
  assert.equal(scene.hears(2, endgameOffer(0)), ['→2 accept 0 reverse']);
});

test('the only source of a corrupt piece is banned, also when it reconnects', () => {
  const scene = picture({ have: '..', peers: ['##', '##'] });
  scene.hears(1, offer(0));
  scene.gets(1, 0);
  assert.equal(rejected(scene, 0), ['ban 1: corrupt']);
  assert.equal(scene.hears(1, offer(1)), [], 'it is heard no more');
  assert.equal(scene.hears(2, offer(0)), ['→2 accept 0']);
  const again = scene.on({ type: 'link-up', neighbour: 1, role: 'download', userId: 'u', rttMs: 0 });
  assert.equal(again, ['ban 1: corrupt']);
});

test('a corrupt piece from two sources bans neither, and is fetched again from a single source', () => {
  const scene = picture({ have: '#.', peers: ['##', '##'] });
  const half = () => {
    scene.hears(1, offer(1));
    scene.gets(1, 1, [0, 1]);
    down(scene, 1);
    scene.on({ type: 'link-up', neighbour: 1, role: 'download', userId: 'u', rttMs: 0 });
    scene.hears(1, { type: 'bitfield', bytes: bytesOf('##') });
  };
  half();
  scene.hears(2, offer(1));
  scene.gets(2, 1, [2, 3]);
  assert.equal(rejected(scene, 1), []);
  half();
  assert.equal(scene.hears(2, offer(1)), ['discard 1', '→2 accept 1'], 'from the start');
  assert.equal(scene.hears(1, endgameOffer(1)), ['→1 decline 1'], 'no help');
  scene.gets(2, 1);
  assert.equal(rejected(scene, 1), ['ban 2: corrupt']);
});

test('a failed write bans no source, and the piece is accepted again', () => {
  const scene = picture({ have: '..', peers: ['##'] });
  scene.hears(1, offer(0));
  scene.gets(1, 0);
  assert.equal(scene.on({ type: 'write-failed', piece: 0 }), []);
  assert.equal(scene.hears(1, offer(0)), ['→1 accept 0']);
});

test('partial pieces without a source are discarded beyond a limit', () => {
  const scene = picture({ have: '..........', peers: ['##########'] });
  for (let piece = 0; piece < 9; piece++) {
    scene.hears(1, offer(piece));
    scene.gets(1, piece, [0]);
  }
  assert.equal(down(scene, 1), ['discard 0']);
});

test('a block is wanted only once, from the accepted source, and within the bounds of a block', () => {
  const scene = picture({ have: '..', peers: ['##', '##'] });
  const wants = (peer: number, offset: number, size: number) =>
    scene.transfer.wantsBlock(peer, { piece: 0, offset, size });
  assert.not(wants(1, 0, BLOCK_SIZE), 'not accepted');
  scene.hears(1, offer(0));
  assert.ok(wants(1, 0, BLOCK_SIZE));
  assert.ok(wants(1, BLOCK_SIZE + 5, 100), 'a part');
  assert.not(wants(2, 0, BLOCK_SIZE), 'not asked');
  assert.not(wants(1, 4 * BLOCK_SIZE, 1), 'beyond the piece');
  assert.not(wants(1, 5, BLOCK_SIZE), 'across two blocks');
  scene.gets(1, 0, [0]);
  assert.not(wants(1, 0, BLOCK_SIZE), 'here already');
});

test('content that overtakes its offer on another connection is kept: it is sent once only', () => {
  const scene = picture({ have: '..', peers: ['##'] });
  const block = (index: number) => ({ piece: 0, offset: index * BLOCK_SIZE, size: BLOCK_SIZE });
  const arrives = (index: number) => {
    const kept = scene.transfer.wantsBlock(1, block(index), true);
    return scene.on({ type: 'block', neighbour: 1, ...block(index), kept });
  };
  assert.equal(arrives(0), ['→1 accept 0']);
  assert.equal(scene.hears(1, offer(0)), [], 'it was answered');
  for (const index of [1, 2]) arrives(index);
  assert.equal(arrives(3), ['→1 got 0', 'verify 0']);
  assert.is(scene.transfer.stats().bytesUseless, 0);
});

test('an offer that comes after all of its content is declined, and no other piece is asked for', () => {
  const scene = picture({ have: '..', peers: ['##'] });
  for (let index = 0; index < 4; index++) {
    const block = { piece: 0, offset: index * BLOCK_SIZE, size: BLOCK_SIZE };
    scene.on({ type: 'block', neighbour: 1, ...block, kept: scene.transfer.wantsBlock(1, block, true) });
  }
  assert.equal(scene.hears(1, offer(0)), ['→1 decline 0']);
});

test('a block that was not kept does not count', () => {
  const scene = picture({ have: '..', peers: ['##'] });
  scene.hears(1, offer(0));
  const block = { piece: 0, offset: 0, size: BLOCK_SIZE };
  scene.on({ type: 'block', neighbour: 1, ...block, kept: false });
  assert.ok(scene.transfer.wantsBlock(1, block));
  assert.is(scene.transfer.stats().bytesUseless, BLOCK_SIZE);
});

test('a block that was stored for a piece that nobody is sending any more frees its buffer', () => {
  const scene = picture({ have: '..', peers: ['##'] });
  const block = { piece: 0, offset: 0, size: BLOCK_SIZE };
  assert.equal(scene.on({ type: 'block', neighbour: 1, ...block, kept: true }), ['discard 0']);
});

test('a withdrawn piece frees its buffer, and is fetched elsewhere', () => {
  const scene = picture({ have: '..', peers: ['##', '##'] });
  scene.hears(1, offer(0));
  assert.equal(scene.hears(1, withdraw(0)), ['discard 0']);
  assert.equal(scene.hears(2, offer(0)), ['→2 accept 0']);
});

test('at most 32 pieces are pending from one source, and further offers wait for their answer', () => {
  const pieces = 60;
  const scene = picture({ have: '.'.repeat(pieces), peers: ['#'.repeat(pieces)] });
  let accepted = 0;
  for (let piece = 0; piece < pieces; piece++) accepted += scene.hears(1, offer(piece)).length;
  assert.is(accepted, 32);
  assert.equal(scene.gets(1, 0), ['→1 got 0', 'verify 0', '→1 accept 32']);
});

test('a pause discards partial pieces and declines offers until the resume', () => {
  const scene = picture({ have: '..', peers: ['##'] });
  scene.hears(1, offer(0));
  scene.gets(1, 0, [0]);
  assert.equal(scene.on({ type: 'pause' }), ['→1 cancel 0', 'discard 0']);
  assert.equal(scene.hears(1, offer(1)), ['→1 decline 1']);
  scene.on({ type: 'resume' });
  assert.equal(scene.hears(1, offer(0)), ['→1 accept 0']);
});

test('counts its sources, and says once that it is complete', () => {
  const scene = picture({ have: '.#', peers: ['.#'] });
  assert.is(scene.transfer.stats().sources, 0);
  assert.equal(scene.hears(1, have(0)), []);
  assert.is(scene.transfer.stats().sources, 1);
  assert.equal(down(scene, 1), []);
  assert.is(scene.transfer.stats().sources, 0);
  assert.equal(scene.waits(100), []);
  scene.on({ type: 'link-up', neighbour: 1, role: 'download', userId: 'u', rttMs: 0 });
  scene.hears(1, offer(0));
  scene.gets(1, 0);
  assert.equal(verified(scene, 0).at(-1), 'complete');
  assert.equal(scene.waits(100), []);
  assert.is(scene.transfer.stats().bytesVerified, 8 * BLOCK_SIZE);
});

test.run();
