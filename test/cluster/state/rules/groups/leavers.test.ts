// What a leaver leaves behind: the owner of their groups, and their name in the history.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { findNextOwner } from '../../../../../cluster/state/queries/people-queries.ts';
import { history, listVersions } from '../../../../../cluster/state/queries/version-queries.ts';
import { safety } from '../../../../harness/safety.ts';
import { ALL, ok, refused, StateWorld } from '../../world.ts';

const test = suite('cluster/state leavers');
const LAB = { group_id: 'lab' };

function withOnlyReader(rules?: number): StateWorld {
  const world = StateWorld.ofToday(rules).people('ann', 'bob').group('lab', 'ann', 'bob');
  ok(world.run('ann', 'change_role', { ...LAB, user_id: 'bob', role: 'reader' }));
  return world;
}

/** Bob has published a file that Ann has too, and was removed. Another Bob has then published one. */
function withSecondBob(rules?: number): StateWorld {
  const world = StateWorld.ofToday(rules).people('ann', 'bob').group('lab', 'ann', 'bob');
  ok(world.share('bob', 'lab', 'old.txt'));
  ok(world.recordShare('ann', 'lab', 'old.txt'));
  ok(world.runCluster('remove_user', { user_id: 'bob' }));
  world.finishJobs();
  world.passHours(1);
  world.people('bob');
  ok(world.runCluster('grant_membership', { ...LAB, user_id: 'bob', role: 'member' }));
  // The clock is set back to before the new account.
  world.at -= 60_000;
  ok(world.share('bob', 'lab', 'new.txt'));
  return world;
}

function authorOf(world: StateWorld, file_name: string) {
  const { user_id, user_removed } = listVersions(world.state, world.actor('ann'), { ...LAB, file_name }).versions[0]!;
  return { user_id, isRemoved: user_removed === true };
}

test('an owner cannot leave a group to a reader, until they have chosen that reader', () => {
  const world = withOnlyReader();
  assert.equal(findNextOwner(world.state, world.actor('ann'), LAB), { user_id: null });
  refused(world.run('ann', 'leave_group', LAB), 'NEEDS_ATTENTION');
  safety.is(world.state.groups.get('lab')!.owner.id, 'ann');
  ok(world.run('ann', 'transfer_ownership', { ...LAB, user_id: 'bob' }));
  assert.equal(findNextOwner(world.state, world.actor('bob'), LAB), { user_id: 'ann' });
  ok(world.run('ann', 'leave_group', LAB));
});

test('removing an owner needs a successor if a reader would inherit, even with yes', () => {
  const world = withOnlyReader();
  refused(world.runCluster('remove_user', { user_id: 'ann', yes: true }), 'NEEDS_ATTENTION');
  ok(world.runCluster('remove_user', { user_id: 'ann', successor: 'bob' }));
});

test('the history and the versions mark a removed author, and not the next account of that name', () => {
  const world = withSecondBob();
  const { events } = history(world.state, world.actor('ann'), { ...LAB, ...ALL, file_name: null });
  assert.equal(
    events.filter(({ type }) => type === 'published').map((event) => [event.file_name, event.user_removed]),
    [
      ['old.txt', true],
      ['new.txt', undefined],
    ],
  );
  assert.equal(authorOf(world, 'old.txt'), { user_id: 'bob', isRemoved: true });
  assert.equal(authorOf(world, 'new.txt'), { user_id: 'bob', isRemoved: false });
  refused(world.replace('bob', 'lab', 'old.txt', 'other', 'old.txt'), 'FORBIDDEN');
});

test('under rules 11, a reader inherits and the owner becomes the author, as in release 0.11.0', () => {
  const world = withOnlyReader(11);
  ok(world.run('ann', 'leave_group', LAB));
  assert.is(world.state.groups.get('lab')!.owner.id, 'bob');
  assert.is(authorOf(withSecondBob(11), 'old.txt').user_id, 'ann');
});

test.run();
