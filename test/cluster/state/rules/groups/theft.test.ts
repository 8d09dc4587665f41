// Reporting the theft of a computer that is already retired. test/sim/accounts reports the others.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { EXAMPLES } from '../../examples.ts';
import { ok, StateWorld, secretHashOf } from '../../world.ts';

const test = suite('cluster/state theft');

test("report_theft after revoke_session ends the invitation that the laptop used, and no other user's", () => {
  const world = StateWorld.ofToday().people('ann', 'cat').group('g', 'ann');
  const invitation = { ...EXAMPLES.invite.payload, group_id: 'g', uses: 5, secret_hash: secretHashOf('code') };
  const join = (user: string) => world.join(user, user, invitation.invitation_id, 'code');
  ok(world.run('ann', 'invite', invitation));
  ok(join('bob'));
  ok(world.login('bob', 'desk'));
  ok(world.run('desk', 'revoke_session', { target: world.session('bob') }));

  ok(world.run('cat', 'report_theft', {}));
  ok(join('dan'));

  ok(world.run('desk', 'report_theft', {}));
  assert.not.ok(join('thief').reply.ok);
  assert.ok(world.state.sessions.has(world.session('desk')));
});

test.run();
