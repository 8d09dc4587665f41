// Admins, and removals that hold against earlier invitations. properties.test.ts compares both with a model under
// random commands.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { overview } from '../../../cluster/state/queries/copy-queries.ts';
import { listInvitations, listOwnRequests } from '../../../cluster/state/queries/queries.ts';
import { changes } from '../../../cluster/state/queries/tree-queries.ts';
import { HOUR_MS } from '../../../codec/time.ts';
import { TestFolder } from './folder.ts';
import { asOperator } from './operator.ts';
import { ALL, ok, refused, StateWorld, secretHashOf } from './world.ts';

const G = { group_id: 'g' };
const OLD = 'aaaaaaaaaaaa';
const NEW = 'bbbbbbbbbbbb';
const test = suite('cluster/state admins');

/** ann owns the group, and bob is an admin where the rules have them. */
function team(rules?: number): StateWorld {
  const world = StateWorld.ofToday(rules).people('ann', 'bob', 'cat', 'dan').group('g', 'ann', 'bob', 'cat');
  world.run('ann', 'make_admin', { ...G, user_id: 'bob' });
  return world;
}

function invite(world: StateWorld, maker: string, invitation_id: string, more: { reader?: true } = {}): void {
  const terms = { secret_hash: secretHashOf('s'), uses: 10, life_ms: HOUR_MS };
  ok(world.run(maker, 'invite', { ...G, invitation_id, ...terms, ...more }));
}

const accept = (world: StateWorld, user: string, invitation_id: string) =>
  world.run(user, 'accept_invitation', { invitation_id, secret_hash: secretHashOf('s') });
const invitationsFor = (world: StateWorld, user: string) =>
  listInvitations(world.state, world.actor(user), { ...G, ...ALL }, world.state.elapsed);

test("an admin changes the settings, and others' files, locks and snapshots", () => {
  const world = team();
  const admin = new TestFolder(world, 'bob');
  const member = new TestFolder(world, 'cat');
  member.commit([member.put('a')]);
  ok(world.run('cat', 'lock', { ...G, path: 'a', life_ms: HOUR_MS, automatic: false }));
  ok(world.run('cat', 'create_snapshot', { ...G, name: 's' }));
  ok(world.run('bob', 'unlock', { ...G, path: 'a', force: true, automatic: false }));
  ok(world.run('bob', 'remove_snapshot', { ...G, name: 's' }));
  ok(world.run('bob', 'change_ignore_rules', { ...G, add: ['*.o'], remove: [] }));
  assert.equal(admin.refusals([admin.put('a', 'edited')]), []);
  const settingsOf = (user: string) =>
    changes(world.state, world.actor(user), { ...G, since: 0, after: null }).settings;
  assert.equal([settingsOf('bob')?.admin, settingsOf('cat')?.admin], [true, undefined]);
});

test('a refusal names the admins where they have the right, also while the group has none', () => {
  const world = StateWorld.ofToday().people('ann', 'bob', 'cat').group('g', 'ann', 'bob', 'cat');
  const publisher = new TestFolder(world, 'bob');
  publisher.commit([publisher.put('a')]);
  ok(world.run('bob', 'create_snapshot', { ...G, name: 's' }));
  for (const { reply } of [
    world.run('cat', 'allow_edits', { ...G, everyone: true }),
    world.run('cat', 'remove_file', { ...G, file_name: 'a' }),
    world.run('cat', 'remove_snapshot', { ...G, name: 's' }),
  ])
    assert.match(reply.ok ? 'allowed' : reply.error.message, /owner and (the )?admins of g/);
});

test('an admin sees the requests and every invitation', () => {
  const world = team();
  ok(world.run('dan', 'join_group', G));
  assert.is(listOwnRequests(world.state, world.actor('bob'), ALL).requests.length, 1);
  assert.is(overview(world.state, world.actor('bob'), {}).requests, 1);
  invite(world, 'ann', OLD);
  invite(world, 'bob', NEW);
  for (const user of ['ann', 'bob'])
    assert.equal(
      invitationsFor(world, user).invitations.map(({ user_id }) => user_id),
      ['ann', 'bob'],
    );
});

test('an admin changes neither the owner nor another admin, and may step down', () => {
  const world = team();
  ok(world.run('bob', 'make_admin', { ...G, user_id: 'cat' }));
  for (const user_id of ['ann', 'cat']) {
    refused(world.run('bob', 'remove_member', { ...G, user_id }), 'NOT_OWNER');
    refused(world.run('bob', 'change_role', { ...G, user_id, role: 'reader' }), 'NOT_OWNER');
    refused(world.run('bob', 'transfer_ownership', { ...G, user_id }), 'NOT_OWNER');
  }
  invite(world, 'bob', OLD);
  ok(world.run('bob', 'change_role', { ...G, user_id: 'bob', role: 'member' }));
  refused(accept(world, 'dan', OLD), 'INVALID_INVITATION');
});

test('an earlier code admits neither a removed nor a demoted member, also after a later one did, and after a restart', () => {
  for (const isRemoved of [true, false]) {
    const world = team();
    invite(world, 'ann', OLD);
    if (isRemoved) ok(world.run('bob', 'remove_member', { ...G, user_id: 'cat' }));
    else {
      ok(world.run('bob', 'change_role', { ...G, user_id: 'cat', role: 'reader' }));
      ok(world.run('cat', 'leave_group', G));
    }
    world.restart();
    refused(accept(world, 'cat', OLD), 'INVALID_INVITATION');
    refused(world.join('cat', 'another computer', OLD, 's'), 'INVALID_INVITATION');
    invite(world, 'ann', NEW, { reader: true });
    const forReaders = invitationsFor(world, 'ann').invitations.map(({ reader }) => reader);
    assert.equal(forReaders, [undefined, true]);
    ok(accept(world, 'cat', NEW));
    ok(world.run('cat', 'leave_group', G));
    refused(accept(world, 'cat', OLD), 'INVALID_INVITATION');
    ok(accept(world, 'dan', OLD));
    assert.is(invitationsFor(world, 'ann').invitations[0]!.uses_left, 9);
  }
});

test("since rules 8, an operator with an authenticator app revokes anybody's invitation", () => {
  const world = team(7);
  invite(world, 'ann', OLD);
  refused(asOperator(world, 'revoke_invitation', { invitation_id: OLD }), 'INVALID_INVITATION');
  ok(world.runCluster('upgrade', { version: 8 }));
  ok(world.runCluster('set_operator', { user_id: 'dan', on: true }));
  refused(world.run('dan', 'revoke_invitation', { invitation_id: OLD }), 'INVALID_INVITATION');
  ok(asOperator(world, 'revoke_invitation', { invitation_id: OLD }));
  refused(accept(world, 'dan', OLD), 'INVALID_INVITATION');
});

test('of the invitations from before rules 8, a removal revokes only those that are older than the membership', () => {
  const world = team(7);
  invite(world, 'ann', OLD);
  ok(accept(world, 'dan', OLD));
  invite(world, 'ann', NEW);
  ok(world.runCluster('upgrade', { version: 8 }));
  ok(world.run('ann', 'remove_member', { ...G, user_id: 'dan' }));
  assert.equal([...world.state.invitations.keys()], [NEW]);
});

test('under rules 3 there is no admin, and the listing does not claim that a removal holds', () => {
  const world = team(3);
  refused(world.run('ann', 'make_admin', { ...G, user_id: 'bob' }), 'PROTOCOL_VERSION');
  invite(world, 'ann', OLD);
  ok(world.run('ann', 'remove_member', { ...G, user_id: 'cat' }));
  assert.not(invitationsFor(world, 'ann').removals_hold);
  ok(accept(world, 'cat', OLD));
});

test.run();
