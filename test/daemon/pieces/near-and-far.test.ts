// Near and far receivers have separate windows.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { picture } from './picture.ts';

const test = suite('near and far receivers');

const SEEDER = { have: '#'.repeat(40), peers: ['.'.repeat(40), '.'.repeat(40)] };
const offersTo = (peer: number, lines: string[]) => lines.filter((line) => line.startsWith(`→${peer} offer`)).length;

test('a far receiver that fills the window holds back another far one, but not a near one', () => {
  assert.is(offersTo(2, picture(SEEDER).opening), 0);
  const { opening } = picture({ ...SEEDER, near: [2] });
  assert.equal({ far: offersTo(1, opening), near: offersTo(2, opening) }, { far: 5, near: 5 });
});

test('an unreadable piece is withdrawn from near and far receivers', () => {
  const scene = picture({ have: '#', peers: ['.', '.'], near: [2] });
  const actions = scene.on({ type: 'upload-failed', neighbour: 1, piece: 0 });
  assert.equal(actions.filter((line) => line.includes('withdraw')).sort(), ['→1 withdraw 0', '→2 withdraw 0']);
});

test.run();
