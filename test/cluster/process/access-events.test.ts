import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { changesAccess } from '../../../cluster/process/access-events.ts';
import { ok, StateWorld } from '../state/world.ts';

const test = suite('access events');

test('making somebody a guest, or a full account again, makes a backup due', () => {
  const world = StateWorld.ofToday().people('gus');
  for (const on of [true, false])
    assert.ok(ok(world.runCluster('set_guest', { user_id: 'gus', on })).events.some(changesAccess));
});

test('a logout makes a backup due, and a repeated login or a shared file does not', () => {
  const world = StateWorld.ofToday().people('ann').group('g', 'ann');
  assert.not.ok(ok(world.login('ann')).events.some(changesAccess));
  assert.not.ok(ok(world.share('ann', 'g', 'plan.txt')).events.some(changesAccess));
  assert.ok(ok(world.run('ann', 'logout', {})).events.some(changesAccess));
});

test.run();
