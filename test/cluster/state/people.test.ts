// Adding people, invitations to several groups, and display names.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { findDisplayName, listColleagues, listOwnGroups } from '../../../cluster/state/queries/people-queries.ts';
import { listGroups, listInvitations, listMembers } from '../../../cluster/state/queries/queries.ts';
import { HOUR_MS } from '../../../codec/time.ts';
import type { NameSubject } from '../../../codec/tracker/people-api.ts';
import { TestFolder } from './folder.ts';
import {
  ALL,
  fingerprintOf,
  hashHex,
  ok,
  passwordOf,
  refused,
  START_MS,
  StateWorld,
  secretHashOf,
  told,
} from './world.ts';

const test = suite('cluster/state people');
const ID = 'aaaaaaaaaaaa';
const SERVER: NameSubject = { kind: 'server' };
const user = (id: string): NameSubject => ({ kind: 'user', id });
const group = (id: string): NameSubject => ({ kind: 'group', id });

/** ann owns g (with bob and cat), h and i. dan and eve are in no group. */
function firm(by_invitation = true): StateWorld {
  const world = StateWorld.ofToday().people('ann', 'bob', 'cat', 'dan', 'eve');
  world.group('g', 'ann', 'bob', 'cat').group('h', 'ann').group('i', 'ann');
  const limits = { groups_per_user: 9, files_per_user: 99, metadata_per_user: 999_000 };
  ok(world.runCluster('set_limits', { ...limits, by_invitation }));
  return world;
}

function restart(world: StateWorld): void {
  const before = hashHex(world.state);
  world.restart();
  assert.is(hashHex(world.state), before);
}

const add = (world: StateWorld, by: string, group_id: string, user_id: string, role = 'member') =>
  world.run(by, 'add_member', { group_id, user_id, role: role as 'member' });
const ownGroups = (world: StateWorld, id: string) => listOwnGroups(world.state, world.actor(id), ALL).groups;
const ownGroup = (world: StateWorld, id: string, groupId: string) =>
  ownGroups(world, id).find(({ group_id }) => group_id === groupId)!;
const idsOf = (world: StateWorld, id: string) => ownGroups(world, id).map(({ group_id }) => group_id);
const invite = (world: StateWorld, by: string, group_id: string, ...further: string[]) =>
  world.run(by, 'invite', {
    invitation_id: ID,
    secret_hash: secretHashOf('s'),
    group_id,
    ...(further.length > 0 && { further_groups: further }),
    uses: 2,
    life_ms: HOUR_MS,
  });
const accept = (world: StateWorld, id: string) =>
  world.run(id, 'accept_invitation', { invitation_id: ID, secret_hash: secretHashOf('s') });
const setName = (world: StateWorld, by: string, of: NameSubject, display_name: string | null) =>
  world.run(by, 'set_display_name', { of, display_name });
const nameOf = (world: StateWorld, of: NameSubject) =>
  findDisplayName(world.state, world.actor('ann'), { of }).display_name;
const retire = (world: StateWorld, group_id: string, user_id: string) =>
  ok(world.run('ann', 'retire_computer', { group_id, user_id, fingerprint: fingerprintOf(user_id) }));

test('the owner and admins add an account, which learns who did it', () => {
  const world = firm();
  refused(add(world, 'bob', 'g', 'dan'), 'NOT_OWNER');
  refused(add(world, 'dan', 'g', 'dan'), 'NOT_OWNER');
  refused(add(world, 'ann', 'g', 'nobody'), 'NO_SUCH_MEMBER');
  refused(add(world, 'ann', 'g', 'bob', 'admin'), 'ALREADY_MEMBER');
  ok(setName(world, 'ann', user('ann'), 'Ann Müller'));
  assert.equal(told(ok(add(world, 'ann', 'h', 'bob', 'admin'))), ['member_joined h bob']);
  ok(add(world, 'bob', 'h', 'cat', 'reader'));
  restart(world);
  const { members } = listMembers(world.state, world.actor('cat'), { group_id: 'h', ...ALL });
  assert.equal(
    members.map(({ admin, reader, display_name }) => (admin && 'admin') || (reader && 'reader') || display_name),
    ['Ann Müller', 'admin', 'reader'],
  );
  const added = { user_id: 'ann', display_name: 'Ann Müller', at: START_MS };
  assert.equal([ownGroup(world, 'bob', 'g').added, ownGroup(world, 'bob', 'h').added], [null, added]);
  assert.equal(listGroups(world.state, world.actor('bob'), ALL).groups[1]!.added, added);
});

test('while registration is open, only an operator adds somebody who has not asked', () => {
  const world = firm(false);
  refused(add(world, 'ann', 'h', 'bob'), 'FORBIDDEN');
  ok(world.run('dan', 'join_group', { group_id: 'h' }));
  ok(add(world, 'ann', 'h', 'dan'));
  assert.is(world.state.groups.get('h')!.requests.size, 0);
  assert.ok(ownGroup(world, 'dan', 'h').arrives_unasked);
  const granted = { group_id: 'h', user_id: 'eve', role: 'member' } as const;
  ok(world.runCluster('grant_membership', granted));
  assert.equal(told(ok(world.runCluster('grant_membership', granted))), []);
  refused(world.runCluster('grant_membership', { ...granted, role: 'admin' }), 'ALREADY_MEMBER');
  restart(world);
  const { added, arrives_unasked } = ownGroup(world, 'eve', 'h');
  assert.equal({ userId: added?.user_id, arrives_unasked }, { userId: null, arrives_unasked: true });
});

test('a group arrives unasked only from somebody who may edit a group that the person has accepted', () => {
  const world = firm();
  const arrives = (by: string, group_id: string) => {
    ok(world.run(by, 'create_group', { group_id, team: true }));
    ok(add(world, by, group_id, 'cat'));
    restart(world);
    return ownGroup(world, 'cat', group_id).arrives_unasked;
  };
  assert.is(arrives('bob', 'of-colleague'), true);
  ok(add(world, 'ann', 'g', 'dan', 'reader'));
  assert.is(arrives('dan', 'of-reader'), false);
  assert.is(arrives('eve', 'of-stranger'), false);
  assert.is(arrives('eve', 'second'), false, 'the first addition earns no trust');
  new TestFolder(world, 'cat', 'second').commit([]);
  assert.is(arrives('eve', 'third'), true, 'cat has made a folder of the second');
  assert.equal([ownGroup(world, 'cat', 'g').team, ownGroup(world, 'cat', 'third').team], [false, true]);
});

test('an added reader cannot become a member by an earlier invitation', () => {
  const world = firm();
  ok(invite(world, 'ann', 'h'));
  ok(add(world, 'ann', 'h', 'dan', 'reader'));
  ok(world.run('dan', 'leave_group', { group_id: 'h' }));
  refused(accept(world, 'dan'), 'INVALID_INVITATION');
});

test('one use of an invitation joins all of its groups, and changes no existing role', () => {
  const world = firm();
  ok(world.run('ann', 'make_admin', { group_id: 'g', user_id: 'bob' }));
  refused(invite(world, 'bob', 'g', 'h'), 'NOT_OWNER');
  refused(invite(world, 'ann', 'g', 'nowhere'), 'NO_SUCH_GROUP');
  ok(invite(world, 'ann', 'g', 'h', 'g', 'i'));
  restart(world);
  assert.equal(accept(world, 'bob').reply, { ok: true, result: { group_id: 'g', group_ids: ['g', 'h', 'i'] } });
  ok(accept(world, 'bob'));
  assert.is(world.state.groups.get('g')!.members.get('bob')!.role, 'admin');
  ok(world.join('new', 'new', ID, 's'));
  assert.equal([...idsOf(world, 'bob'), ...idsOf(world, 'new')], ['g', 'h', 'i', 'g', 'h', 'i']);
  refused(accept(world, 'cat'), 'INVALID_INVITATION');
});

test('an invitation ends when its maker loses any of its groups', () => {
  for (const lose of [
    (world: StateWorld) => world.run('ann', 'leave_group', { group_id: 'h' }),
    (world: StateWorld) => world.run('ann', 'transfer_ownership', { group_id: 'g', user_id: 'bob' }),
    (world: StateWorld) => world.runCluster('remove_group', { group_id: 'h' }),
  ]) {
    const world = firm();
    ok(invite(world, 'ann', 'i', 'g', 'h'));
    ok(lose(world));
    restart(world);
    refused(accept(world, 'dan'), 'INVALID_INVITATION');
  }
});

test("each group's managers see and revoke an invitation, and a removal from any group excludes", () => {
  const world = firm();
  ok(world.run('ann', 'make_admin', { group_id: 'g', user_id: 'bob' }));
  ok(invite(world, 'ann', 'h', 'g'));
  ok(world.run('bob', 'remove_member', { group_id: 'g', user_id: 'cat' }));
  refused(accept(world, 'cat'), 'INVALID_INVITATION');
  const { invitations } = listInvitations(world.state, world.actor('bob'), { group_id: 'g', ...ALL }, 0);
  assert.equal(invitations[0]?.group_ids, ['h', 'g']);
  refused(world.run('dan', 'revoke_invitation', { invitation_id: ID }), 'INVALID_INVITATION');
  ok(world.run('bob', 'revoke_invitation', { invitation_id: ID }));
  refused(accept(world, 'dan'), 'INVALID_INVITATION');
});

test('a computer that was retired from a group neither invites to it, renames it nor lists it', () => {
  const world = firm().group('own', 'bob');
  ok(world.run('ann', 'make_admin', { group_id: 'g', user_id: 'bob' }));
  retire(world, 'g', 'bob');
  refused(invite(world, 'bob', 'own', 'g'), 'FORBIDDEN');
  refused(setName(world, 'bob', group('g'), 'G'), 'FORBIDDEN');
  refused(add(world, 'bob', 'g', 'dan'), 'FORBIDDEN');
  assert.equal(idsOf(world, 'bob'), ['own']);
  assert.is(listColleagues(world.state, world.actor('bob'), ALL).colleagues.length, 1);
});

test("people set their own name, managers a group's, and operators any", () => {
  const world = firm();
  refused(setName(world, 'ann', user('bob'), 'B'), 'FORBIDDEN');
  refused(setName(world, 'ann', SERVER, 'S'), 'FORBIDDEN');
  refused(setName(world, 'bob', group('g'), 'G'), 'NOT_OWNER');
  refused(world.runCluster('assign_display_name', { of: user('nobody'), display_name: 'N' }), 'NO_SUCH_MEMBER');
  ok(setName(world, 'bob', user('bob'), 'Bob'));
  ok(setName(world, 'ann', group('g'), 'Human Resources'));
  ok(world.runCluster('assign_display_name', { of: SERVER, display_name: 'Müller & Söhne' }));
  ok(world.runCluster('assign_display_name', { of: user('bob'), display_name: '鈴木 一郎' }));
  restart(world);
  const names = () => [user('bob'), group('g'), SERVER].map((of) => nameOf(world, of));
  assert.equal(names(), ['鈴木 一郎', 'Human Resources', 'Müller & Söhne']);
  ok(setName(world, 'bob', user('bob'), null));
  restart(world);
  assert.is(names()[0], null);
});

test('no two groups have the same name in any case, and a name ends with what it names', () => {
  const world = firm();
  ok(setName(world, 'ann', group('h'), 'Straße'));
  restart(world);
  refused(setName(world, 'ann', group('i'), 'STRASSE'), 'INVALID_ARGUMENT');
  refused(world.run('bob', 'create_group', { group_id: 'new', display_name: 'straße' }), 'INVALID_ARGUMENT');
  assert.not.ok(world.state.groups.has('new'));
  ok(setName(world, 'ann', group('h'), 'STRASSE'));
  ok(world.run('ann', 'leave_group', { group_id: 'h' }));
  ok(world.run('bob', 'create_group', { group_id: 'new', display_name: 'Straße' }));
  ok(setName(world, 'bob', group('new'), 'Weg'));
  ok(setName(world, 'ann', group('i'), 'Straße'));
  ok(setName(world, 'eve', user('eve'), 'Eve'));
  ok(world.runCluster('remove_user', { user_id: 'eve' }));
  world.finishJobs();
  restart(world);
  ok(world.runCluster('add_user', { user_id: 'eve', password: passwordOf('eve') }));
  world.group('h', 'bob');
  assert.equal([nameOf(world, user('eve')), nameOf(world, group('h'))], [null, null]);
});

test("a group's name is not another group's id, whichever comes first", () => {
  const world = firm().group('own', 'eve');
  refused(setName(world, 'eve', group('own'), 'G'), 'INVALID_ARGUMENT');
  refused(world.runCluster('assign_display_name', { of: group('own'), display_name: 'h' }), 'INVALID_ARGUMENT');
  refused(world.run('eve', 'create_group', { group_id: 'k2', display_name: 'g' }), 'INVALID_ARGUMENT');
  ok(setName(world, 'eve', group('own'), 'Own'));
  ok(setName(world, 'ann', group('g'), 'Management'));
  refused(world.run('eve', 'create_group', { group_id: 'management' }), 'GROUP_EXISTS');
});

test('colleagues are the user and the members of shared groups, in pages', () => {
  const world = firm();
  ok(add(world, 'ann', 'h', 'dan'));
  const page = (id: string, after: string | null) => {
    const { colleagues, next } = listColleagues(world.state, world.actor(id), { after, limit: 3 });
    return `${colleagues.map(({ user_id }) => user_id)} ${next}`;
  };
  assert.equal(
    [page('ann', null), page('ann', 'cat'), page('dan', null), page('eve', null)],
    ['ann,bob,cat cat', 'dan null', 'ann,dan null', 'eve null'],
  );
});

test.run();
