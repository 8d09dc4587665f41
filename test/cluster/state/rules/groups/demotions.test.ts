// The invitations that end when somebody becomes a reader. test/sim/accounts/staff.ts checks it in random histories.
import { suite } from 'uvu';
import { HOUR_MS } from '../../../../../codec/time.ts';
import { ok, refused, StateWorld, secretHashOf, tokenOf } from '../../world.ts';

const test = suite('cluster/state demotions');
const ID = tokenOf('code').slice(0, 12);
const AS_READER = { group_id: 'lab', user_id: 'bob', role: 'reader' } as const;

/** Bob has joined as a member, with a code that has uses left. */
function team(rules?: number): StateWorld {
  const world = StateWorld.ofToday(rules).people('ann').group('lab', 'ann');
  const terms = { group_id: 'lab', uses: 10, life_ms: HOUR_MS };
  ok(world.run('ann', 'invite', { ...terms, invitation_id: ID, secret_hash: secretHashOf('code') }));
  ok(world.join('bob', 'bob', ID, 'code'));
  return world;
}

test('a former member who is added as a reader cannot use their code under a new name', () => {
  const world = team();
  ok(world.run('bob', 'leave_group', { group_id: 'lab' }));
  ok(world.runCluster('grant_membership', AS_READER));
  refused(world.join('rob', 'rob', ID, 'code'), 'INVALID_INVITATION');
});

test('under rules 11, a demotion leaves the code open, as in release 0.11.0', () => {
  const world = team(11);
  ok(world.run('ann', 'change_role', AS_READER));
  ok(world.join('rob', 'rob', ID, 'code'));
});

test.run();
