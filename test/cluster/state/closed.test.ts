// Log rules 6 for a cluster that admits only the invited.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isInvitationExhausted } from '../../../cluster/state/access/open-invitations.ts';
import { ok, passwordOf, refused, StateWorld, tokenOf } from './world.ts';

const test = suite('cluster/state closed');
const WEEK_MS = 7 * 86_400_000;

test("an operator's account needs no invitation, may be added twice, and replaces no other", () => {
  const world = StateWorld.ofToday();
  ok(world.runCluster('set_limits', { groups_per_user: 9, files_per_user: 9, by_invitation: true }));
  refused(world.createUser('ann'), 'FORBIDDEN');
  for (let n = 0; n < 2; n++) ok(world.runCluster('add_user', { user_id: 'ann', password: passwordOf('first') }));
  refused(world.runCluster('add_user', { user_id: 'ann', password: passwordOf('second') }), 'USER_EXISTS');
  ok(world.login('ann'));
});

test('a removal says whether it was from the last group, since rules 6', () => {
  const answers = (version: number) => {
    const world = StateWorld.ofToday(version).people('ann', 'bob').group('a', 'ann', 'bob').group('b', 'ann', 'bob');
    const replies = ['a', 'b'].map((group_id) => world.run('ann', 'remove_member', { group_id, user_id: 'bob' }).reply);
    world.restart();
    return replies.map((reply) => reply.ok && reply.result);
  };
  assert.equal(answers(5), [{}, {}]);
  assert.equal(answers(6), [{}, { was_last_group: true }]);
});

test('an invitation keeps its date over the upgrade and a month without commands', () => {
  for (const version of [5, 6]) {
    const world = StateWorld.ofToday(version).people('ann');
    const invitation_id = tokenOf('invitation').slice(0, 12);
    ok(
      world.run('ann', 'invite', {
        invitation_id,
        group_id: null,
        secret_hash: passwordOf('s').hash,
        uses: 1,
        life_ms: WEEK_MS,
      }),
    );
    const dateMs = world.state.now + WEEK_MS;
    ok(world.runCluster('upgrade', { version: 6 }));
    world.at += 4 * WEEK_MS;
    ok(world.runCluster('expire', { sessions: [] }));
    world.restart();
    const { invitations, elapsed } = world.state;
    assert.equal(
      [dateMs - 1, dateMs].map((nowMs) => isInvitationExhausted(invitations.get(invitation_id)!, elapsed, nowMs)),
      [false, true],
    );
  }
});

test.run();
