// A group that follows another. test/sim/accounts/following.ts checks the memberships after random commands.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Applied } from '../../../../../cluster/state/log/types.ts';
import { noManifests } from '../../../../../cluster/state/model/manifests.ts';
import { listLastCopies } from '../../../../../cluster/state/queries/computer-queries.ts';
import { planFollow, planGuest, planUnfollow } from '../../../../../cluster/state/queries/following-plans.ts';
import { NO_VIEWER, planLeaving, planRemoval } from '../../../../../cluster/state/queries/offboarding.ts';
import { listOwnGroups } from '../../../../../cluster/state/queries/people-queries.ts';
import { listInvitations, listMembers } from '../../../../../cluster/state/queries/queries.ts';
import { DAY_MS } from '../../../../../codec/time.ts';
import { removalLines } from '../../../../../codec/tracker/departure-text.ts';
import { FOLLOWED_MAX, FOLLOWERS_MAX, GROUPS_REACHED_MAX } from '../../../../../codec/tracker/following-api.ts';
import { lastCopiesCondition } from '../../../../../codec/tracker/last-copies.ts';
import { safety } from '../../../../harness/safety.ts';
import { TestFolder } from '../../folder.ts';
import { addOperator, asOperator } from '../../operator.ts';
import { invitationOf } from '../../sign-on-firm.ts';
import { ALL, fingerprintOf, ok, passwordOf, refused, StateWorld, secretHashOf } from '../../world.ts';

const test = suite('cluster/state following');
const SALES = { group_id: 'sales' };
const PROJ = { group_id: 'proj' };
const FOLLOW = { ...PROJ, from: 'sales', role: 'member', except: [] } as const;
const LIMITS = { groups_per_user: 999, files_per_user: 999 };

/** ann owns proj, and sales with the admin dan, and bob and cat. eve is in no group. */
function firm({ follows = true } = {}): StateWorld {
  const world = StateWorld.ofToday().people('ann', 'bob', 'cat', 'dan', 'eve');
  addOperator(world);
  ok(world.runCluster('set_limits', { ...LIMITS, by_invitation: true }));
  ok(world.runCluster('set_gateway_url', { url: 'https://files.example.org' }));
  world.group('sales', 'ann', 'bob', 'cat', 'dan').group('proj', 'ann');
  ok(world.run('ann', 'make_admin', { ...SALES, user_id: 'dan' }));
  if (follows) ok(world.run('ann', 'follow_group', FOLLOW));
  return world;
}

const resultOf = (applied: Applied) => (ok(applied).reply as { result: Record<string, unknown> }).result;
const listing = (world: StateWorld, by = 'ann') => listMembers(world.state, world.actor(by), { ...PROJ, ...ALL });
const peopleOf = (world: StateWorld): string =>
  listing(world)
    .members.map(({ user_id }) => user_id)
    .join(' ');

function publish(world: StateWorld, user: string, group: string, ...names: string[]): void {
  const folder = new TestFolder(world, user, group);
  folder.send(names.map((name) => folder.put(name, `${group} ${name}`)));
}

function invite(world: StateWorld, name: string): Applied {
  return world.run('ann', 'invite', { ...SALES, ...invitationOf(name), uses: 5, life_ms: DAY_MS });
}

function giveLinkAndAppPassword(world: StateWorld, user: string): void {
  publish(world, 'ann', 'proj', 'plan');
  const terms = { ...PROJ, secret_hash: secretHashOf('grant'), life_ms: DAY_MS };
  const link = { path: 'plan', mode: 'fixed', files_max: 0, bytes_max: 0, password: null } as const;
  ok(world.run(user, 'create_link', { ...terms, ...link, fingerprint: fingerprintOf('link') }));
  ok(
    world.run(user, 'create_app_password', {
      ...terms,
      path: '',
      write: false,
      name: 'x',
      fingerprint: fingerprintOf('app'),
    }),
  );
}

test('following needs the owner of the project, who manages the department, or an operator', () => {
  const world = firm({ follows: false }).group('own', 'bob');
  ok(world.run('ann', 'add_member', { ...PROJ, user_id: 'dan', role: 'admin' }));
  refused(world.run('dan', 'follow_group', FOLLOW), 'NOT_OWNER');
  refused(world.run('bob', 'follow_group', { ...FOLLOW, group_id: 'own' }), 'NOT_OWNER');
  refused(world.run('ann', 'operator_follow_group', FOLLOW), 'FORBIDDEN');
  const preview = { ...FOLLOW, is_new: false, as_operator: true };
  assert.throws(() => planFollow(world.state, world.actor('eve'), preview, 0), /Only an operator/);
  ok(world.runCluster('set_limits', { ...LIMITS, by_invitation: false }));
  refused(world.run('ann', 'follow_group', FOLLOW), 'FORBIDDEN');
  safety.is(peopleOf(world), 'ann dan');

  ok(asOperator(world, 'operator_follow_group', FOLLOW));
  for (const as_operator of [true, false]) {
    const ending = { ...PROJ, from: 'sales', stay: false, as_operator };
    assert.throws(
      () => planUnfollow(world.state, world.actor('eve'), ending, NO_VIEWER),
      /Only (an operator|the owner)/,
    );
  }
  refused(world.run('dan', 'unfollow_group', { ...PROJ, from: 'sales', stay: true }), 'NOT_OWNER');
  refused(world.run('dan', 'keep_member', { ...PROJ, user_id: 'dan', role: 'member' }), 'NOT_OWNER');
  assert.is(peopleOf(world), 'ann bob cat dan');
});

test('the preview of following names who joins, who becomes indirect, and the open invitations', () => {
  const world = firm({ follows: false });
  ok(world.run('ann', 'add_member', { ...PROJ, user_id: 'bob', role: 'member' }));
  ok(invite(world, 'code'));
  const follow = { ...FOLLOW, except: ['cat'] };
  const preview = { ...follow, is_new: false, as_operator: false };
  const { open_invitations, is_stored, ...people } = planFollow(world.state, world.actor('ann'), preview, 0);
  assert.equal(
    {
      joining: people.joining.user_ids,
      indirect: people.made_indirect.user_ids,
      codes: open_invitations.length,
      is_stored,
    },
    { joining: ['dan'], indirect: ['bob'], codes: 1, is_stored: false },
  );
  assert.equal(resultOf(world.run('ann', 'follow_group', follow)), people);
  assert.equal(listing(world).excluded, ['cat']);
});

test("a leaver's link is suspended and passes to the owner, and the app password ends, in the same entry", () => {
  const changes = [
    (world: StateWorld) => world.run('dan', 'remove_member', { ...SALES, user_id: 'bob' }),
    (world: StateWorld) => world.runCluster('set_guest', { user_id: 'bob', on: true }),
  ];
  for (const change of changes) {
    const world = firm();
    giveLinkAndAppPassword(world, 'bob');
    ok(change(world));
    const [link] = world.state.gateway.linksIn('proj');
    safety.equal(
      {
        people: peopleOf(world),
        maker: link?.terms.maker.id,
        isOpen: link?.isOpen,
        apps: world.state.appPasswords.of('bob').length,
      },
      { people: 'ann cat dan', maker: 'ann', isOpen: false, apps: 0 },
    );
  }
});

test("a departure's preview covers the following groups, and names files only to their members", () => {
  const world = firm();
  ok(world.run('dan', 'leave_group', PROJ));
  publish(world, 'bob', 'sales', 'a', 'z');
  publish(world, 'bob', 'proj', 'b', 'c');
  const list = (by: string, page: { after: string | null; limit: number } = ALL) =>
    listLastCopies(world.state, world.actor(by), { ...SALES, ...page, user_id: 'bob', fingerprint: null });

  const paths: string[] = [];
  for (let page = list('ann', { after: null, limit: 1 }); page.next; page = list('ann', { after: page.next, limit: 1 }))
    paths.push(...page.files.map(({ group_id, path }) => `${group_id}/${path}`));
  safety.equal(paths, ['sales/a', 'sales/z', 'proj/b', 'proj/c']);
  const also = [{ ...PROJ, joined: 0, left: 1, stayed: 0, lost_files: 2 }];
  const { files, unnamed, ...hidden } = list('dan');
  safety.equal(
    { paths: files.map(({ path }) => path), unnamed, also: hidden.also },
    { paths: ['a', 'z'], unnamed: 2, also },
  );

  const { state } = world;
  const plan = planLeaving(state, state.groups.get('sales')!, 'bob', NO_VIEWER);
  safety.equal({ unnamed: plan.unnamed, also: plan.also, still_in: plan.still_in }, { unnamed: 4, also, still_in: [] });
  safety.equal(planGuest(state, state.users.get('bob')!, NO_VIEWER).also, also);
  ok(world.run('dan', 'remove_member', { ...SALES, user_id: 'bob', last_copies: lastCopiesCondition(files, unnamed) }));
});

test('nobody leaves a department or ends a following without having accepted the files that the project loses', () => {
  const world = firm();
  publish(world, 'bob', 'proj', 'draft');
  refused(world.run('bob', 'leave_group', SALES), 'NEEDS_ATTENTION');
  refused(world.run('bob', 'leave_group', { ...SALES, last_copies: [], with_followers: true }), 'VERSION_CONFLICT');
  // A daemon of 0.12.0 sends back every file that the trackers have listed, without asking anybody.
  const listed = { ...SALES, last_copies: lastCopiesCondition([{ path: 'draft' }]) };
  refused(world.run('bob', 'leave_group', listed), 'NEEDS_ATTENTION');
  refused(
    world.run('ann', 'unfollow_group', { ...PROJ, from: 'sales', stay: false, last_copies: [] }),
    'VERSION_CONFLICT',
  );
  refused(asOperator(world, 'operator_remove_member', { ...SALES, user_id: 'bob', yes: false }), 'NEEDS_ATTENTION');
  safety.is(peopleOf(world), 'ann bob cat dan');
  ok(world.run('bob', 'leave_group', { ...listed, with_followers: true }));
  assert.is(peopleOf(world), 'ann cat dan');
});

test('a removal or demotion in the project revokes the used invitation to the department', () => {
  for (const type of ['remove_member', 'change_role'] as const) {
    const world = firm();
    assert.equal(resultOf(invite(world, 'code')).followed_by, ['proj']);
    ok(world.join('zoe', 'zoe', invitationOf('code').invitation_id, 'code'));
    ok(world.run('ann', type, { ...PROJ, user_id: 'zoe', ...(type === 'change_role' && { role: 'reader' }) } as never));
    safety.not.ok(world.join('zed', 'zed', invitationOf('code').invitation_id, 'code').reply.ok);
  }
  assert.equal(resultOf(firm().run('ann', 'remove_member', { ...PROJ, user_id: 'dan' })).manages, ['sales']);
});

test('somebody who was made a reader of the project is excluded on leaving the department, and other readers are not', () => {
  const world = firm();
  ok(world.run('ann', 'change_role', { ...PROJ, user_id: 'bob', role: 'reader' }));
  ok(world.run('ann', 'change_role', { ...SALES, user_id: 'cat', role: 'reader' }));
  for (const user_id of ['bob', 'cat']) {
    ok(world.run(user_id, 'leave_group', SALES));
    ok(world.run('dan', 'add_member', { ...SALES, user_id, role: 'member' }));
  }
  safety.equal(
    { people: peopleOf(world), excluded: listing(world).excluded },
    { people: 'ann cat dan', excluded: ['bob'] },
  );
});

test('following revokes the invitations that an excepted person, an excluded one or a reader has used', () => {
  const world = firm({ follows: false }).group('hr', 'ann');
  ok(world.run('ann', 'follow_group', { ...FOLLOW, from: 'hr' }));
  const idOf = (code: string): string => invitationOf(code).invitation_id;
  const barred = ['excepted', 'excluded', 'reader'];
  for (const name of [...barred, 'other']) {
    ok(invite(world, name));
    ok(world.join(name, name, idOf(name), name));
  }
  for (const user_id of ['excluded', 'reader'])
    ok(world.run('ann', 'add_member', { ...PROJ, user_id, role: 'reader' }));
  ok(world.run('ann', 'remove_member', { ...PROJ, user_id: 'excluded' }));

  const follow = { ...FOLLOW, except: ['excepted'] };
  const plan = planFollow(world.state, world.actor('ann'), { ...follow, is_new: false, as_operator: false }, 0);
  ok(world.run('ann', 'follow_group', follow));
  for (const code of barred) safety.not.ok(world.join('zed', 'zed', idOf(code), code).reply.ok, code);
  assert.equal(
    { revoked: plan.revoked_invitations, open: plan.open_invitations.map((row) => row.invitation_id) },
    { revoked: barred.map(idOf).sort(), open: [idOf('other')] },
  );
  ok(world.join('zed', 'zed', idOf('other'), 'other'));
});

test('an earlier invitation to the project does not admit an excepted person', () => {
  const world = firm({ follows: false });
  ok(world.run('ann', 'invite', { ...PROJ, ...invitationOf('code'), uses: 5, life_ms: DAY_MS }));
  ok(world.run('ann', 'follow_group', { ...FOLLOW, except: ['bob'] }));
  safety.not.ok(world.run('bob', 'accept_invitation', invitationOf('code')).reply.ok);
  ok(world.run('eve', 'accept_invitation', invitationOf('code')));
});

test("the preview of an account's removal names the projects that the successor joins through a department", () => {
  const world = firm().group('fair', 'bob').group('closed', 'bob');
  ok(asOperator(world, 'operator_follow_group', { ...FOLLOW, group_id: 'fair' }));
  ok(asOperator(world, 'operator_follow_group', { ...FOLLOW, group_id: 'closed', except: ['eve'] }));
  const { users } = world.state;
  const plan = planRemoval(world.state, users.get('ann')!, users.get('eve')!, NO_VIEWER);
  safety.match(
    removalLines('ann', plan).join('\n'),
    'The group sales passes to eve.\n  eve also joins the groups that follow it: fair.',
  );
  ok(world.runCluster('remove_user', { user_id: 'ann', successor: 'eve' }));
  assert.equal([...users.get('eve')!.groups].map(({ id }) => id).sort(), ['fair', 'proj', 'sales']);
});

test('an invitation that would admit to too many groups is refused, when it is made and when it is used', () => {
  const world = firm({ follows: false });
  const departments = Array.from({ length: GROUPS_REACHED_MAX / FOLLOWERS_MAX }, (_, at) => `d${at}`);
  const addProject = (from: string, group_id: string): void => {
    ok(world.run('bob', 'create_group', { group_id }));
    const { followings, groups } = world.state;
    const following = { group: groups.get(group_id)!, source: groups.get(from)!, value: null, role: 'member' } as const;
    // Written directly, since the commands would double the test's time.
    world.state.change(noManifests, () => followings.set(following));
  };
  for (const id of departments) {
    world.group(id, 'ann');
    for (let at = 1; at < FOLLOWERS_MAX; at++) addProject(id, `${id}-${at}`);
  }
  const inviteToAll = (code: string): Applied =>
    world.run('ann', 'invite', {
      group_id: null,
      further_groups: departments,
      ...invitationOf(code),
      uses: 5,
      life_ms: DAY_MS,
    });
  ok(inviteToAll('early'));
  ok(world.run('eve', 'accept_invitation', invitationOf('early')));
  assert.is(world.state.users.get('eve')!.groups.size, GROUPS_REACHED_MAX);

  addProject('d0', 'last');
  refused(inviteToAll('late'), 'TOO_LARGE');
  refused(world.run('cat', 'accept_invitation', invitationOf('early')), 'INVALID_INVITATION');
});

test("a project's open invitations include those to a department that the caller manages, and count the others", () => {
  const world = firm();
  ok(world.run('ann', 'make_admin', { ...PROJ, user_id: 'cat' }));
  ok(invite(world, 'code'));
  ok(world.run('ann', 'invite_guest', { ...SALES, ...invitationOf('guest'), uses: 5, life_ms: DAY_MS }));
  const listedFor = (by: string) => {
    const listed = listInvitations(world.state, world.actor(by), { ...PROJ, ...ALL }, 0);
    return { ids: listed.invitations.map((row) => row.invitation_id), others: listed.department_invitations };
  };
  safety.equal(
    { ann: listedFor('ann'), cat: listedFor('cat') },
    { ann: { ids: [invitationOf('code').invitation_id], others: undefined }, cat: { ids: [], others: 1 } },
  );
});

test("a guest's invitation to a department gives a full account none of its projects", () => {
  const world = firm();
  const code = invitationOf('guest');
  ok(world.run('ann', 'invite_guest', { ...SALES, ...code, uses: 5, life_ms: DAY_MS }));
  refused(world.run('eve', 'accept_invitation', code), 'INVALID_INVITATION');
  ok(world.join('gil', 'gil', code.invitation_id, 'guest'));
  safety.is(peopleOf(world), 'ann bob cat dan');
});

test("an operator needs a recent code to make a guest of somebody with a project's last copy", () => {
  const world = firm();
  publish(world, 'bob', 'proj', 'draft');
  world.passHours(1);
  ok(world.run('ops', 'operator_guest', { user_id: 'cat', on: true }));
  refused(world.run('ops', 'operator_guest', { user_id: 'bob', on: true }), 'SECOND_FACTOR_NEEDED');
  safety.is(peopleOf(world), 'ann bob dan');
  ok(asOperator(world, 'operator_guest', { user_id: 'bob', on: true }));
  assert.is(peopleOf(world), 'ann dan');
});

test('the replies and the audit trail name the department, and a guest sees nothing of following', () => {
  const world = firm();
  const added = world.run('dan', 'add_member', { ...SALES, user_id: 'eve', role: 'reader' });
  assert.equal(resultOf(added).also, [{ ...PROJ, joined: 1, left: 0, stayed: 0, lost_files: 0 }]);
  const [row] = world.state.audit.table.select(null, 'log_index = ? AND group_id = ?', added.index, 'proj');
  assert.equal({ actor: row!.actor, ...JSON.parse(row!.detail) }, { actor: 'dan', role: 'reader', via: 'sales' });
  assert.equal(resultOf(world.run('ann', 'remove_member', { ...SALES, user_id: 'eve' })), { was_last_group: true });

  ok(world.run('ann', 'keep_member', { ...PROJ, user_id: 'cat', role: 'member' }));
  ok(world.runCluster('set_guest', { user_id: 'cat', on: true }));
  assert.match(JSON.stringify(listing(world)), '"via":["sales"]');
  safety.not.match(JSON.stringify(listing(world, 'cat')), 'sales');
  const own = { ...SALES, ...ALL, user_id: 'cat', fingerprint: null };
  safety.is(listLastCopies(world.state, world.actor('cat'), own).also, undefined);
});

test("a project's folder waits until its department is accepted", () => {
  const world = firm();
  const arrives = () =>
    listOwnGroups(world.state, world.actor('eve'), ALL).groups.map((group) => group.arrives_unasked);
  ok(world.run('ann', 'add_member', { ...SALES, user_id: 'eve', role: 'member' }));
  safety.equal(arrives(), [false, false]);
  publish(world, 'eve', 'sales', 'hello');
  assert.equal(arrives(), [true, true]);
});

test('chains and too many followings are refused, and only a command for several people fails for size', () => {
  const world = firm().group('other', 'ann');
  const follow = (group_id: string, from: string) => world.run('ann', 'follow_group', { ...FOLLOW, group_id, from });
  const create = (group_id: string) => ok(world.run('ann', 'create_group', { group_id }));
  for (const [group, from] of [
    ['other', 'proj'],
    ['sales', 'other'],
    ['other', 'other'],
  ] as const)
    refused(follow(group, from), 'INVALID_ARGUMENT');

  for (let at = 1; at < FOLLOWERS_MAX; at++) create(`p${at}`) && ok(follow(`p${at}`, 'sales'));
  refused(follow('other', 'sales'), 'TOO_LARGE');
  for (let at = 1; at < FOLLOWED_MAX; at++) create(`d${at}`) && ok(follow('proj', `d${at}`));
  refused(follow('proj', 'other'), 'TOO_LARGE');

  const user_ids = Array.from({ length: 10 }, (_, at) => `u${at}`);
  for (const id of user_ids) ok(world.runCluster('add_user', { user_id: id, password: passwordOf(id) }));
  const additions = { ...SALES, user_ids, role: 'member' } as const;
  refused(world.run('ann', 'add_members', { ...additions, from: null }), 'TOO_LARGE');
  refused(asOperator(world, 'operator_add_members', additions), 'TOO_LARGE');
  ok(world.run('ann', 'add_members', { ...additions, user_ids: user_ids.slice(1), from: null }));
  ok(world.run('ann', 'add_member', { ...SALES, user_id: 'u0', role: 'member' }));
  assert.is(world.state.users.get('u0')!.groups.size, 1 + FOLLOWERS_MAX);
  refused(world.run('ann', 'remove_members', { ...SALES, user_ids }), 'TOO_LARGE');
});

test.run();
