import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { have, offer, type PolicyPicture, picture } from './picture.ts';

const test = suite('holdback');
const SEEDER = 1;
const LEECHER = 2;

/** A seeder and so many leechers that have nothing, as this node has. */
function crowd({ pieces = 64, leechers = 3 } = {}): PolicyPicture {
  const none = '.'.repeat(pieces);
  return picture({ have: none, peers: ['#'.repeat(pieces), ...Array.from({ length: leechers }, () => none)] });
}

const offers = (lines: readonly string[]) => lines.filter((line) => line.includes('offer')).sort();

/** @returns the offers that follow at once. */
function receive(scene: PolicyPicture, from: number, piece = 0): string[] {
  scene.hears(from, offer(piece));
  scene.gets(from, piece);
  return offers(scene.on({ type: 'verified', piece }));
}

test('a piece from a seeder is offered to all at once', () => {
  assert.equal(receive(crowd(), SEEDER), ['→2 offer 0', '→3 offer 0', '→4 offer 0']);
});

test('a piece from a leecher is offered later, to those who lack it still', () => {
  const scene = crowd();
  assert.equal(receive(scene, LEECHER), []);
  assert.equal(offers(scene.waits(300)), []);
  scene.hears(3, have(0));
  assert.equal(offers(scene.waits(150)), ['→4 offer 0']);
});

test('offers are not delayed when few pieces or few leechers remain', () => {
  assert.equal(receive(crowd({ pieces: 8 }), LEECHER), ['→3 offer 0', '→4 offer 0']);
  assert.equal(receive(crowd({ leechers: 2 }), LEECHER), ['→3 offer 0']);
});

test('while an offer is delayed, `have` goes to the seeder first, and to leechers before the delay ends', () => {
  const scene = crowd();
  receive(scene, LEECHER);
  scene.waits(100);
  assert.equal(scene.told, ['→1 have 0']);
  scene.waits(150);
  assert.equal(scene.told, ['→2 have 0', '→3 have 0', '→4 have 0']);
});

test.run();
