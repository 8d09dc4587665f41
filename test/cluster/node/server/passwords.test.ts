// The trackers' password checks, when clients repeat their calls.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Passwords } from '../../../../cluster/node/server/passwords.ts';

const test = suite('cluster/node passwords');

test('repetitions of a call add no work, and no other call gets its answer', async () => {
  const passwords = new Passwords();
  const ann = { lane: 'lab', subject: 'ann' };
  const bob = { lane: 'lab', subject: 'bob' };
  const [stored, again, ofBob] = await Promise.all([ann, ann, bob].map((one) => passwords.hash('secret', one)));
  assert.equal(again, stored);
  assert.not.equal(ofBob!.salt, stored!.salt);
  const changed = await passwords.hash('changed', ann);

  // More than the queue holds.
  const repeated = Array.from({ length: 300 }, () => passwords.verify('secret', stored!, ann));
  const others = [passwords.verify('wrong', stored!, ann), passwords.verify('secret', changed, ann)];
  assert.equal(await Promise.all([...repeated, ...others]), [...Array(300).fill(true), false, false]);
});

test.run();
