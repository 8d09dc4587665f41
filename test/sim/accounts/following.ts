// One random history of departments and projects. A plain model applies each accepted command to the group that it
// names, and then derives every other membership from scratch. After each command, the trackers must agree with it.
import { isDeepStrictEqual } from 'node:util';
import type { Applied } from '../../../cluster/state/log/types.ts';
import { listLastCopies } from '../../../cluster/state/queries/computer-queries.ts';
import { NO_VIEWER, planRemoval } from '../../../cluster/state/queries/offboarding.ts';
import { listMembers } from '../../../cluster/state/queries/queries.ts';
import { DAY_MS } from '../../../codec/time.ts';
import { PROVIDER } from '../../../codec/tracker/following-api.ts';
import { addOperator, asOperator } from '../../cluster/state/operator.ts';
import { invitationOf, SETTINGS } from '../../cluster/state/sign-on-firm.ts';
import { ALL, closeState, hashHex, ok, passwordOf, StateWorld } from '../../cluster/state/world.ts';
import { Prng } from '../cluster/prng.ts';
import { FollowingModel } from './following-model.ts';

const ACTION_COUNT = 150;
const PEOPLE = ['ann', 'bob', 'cat', 'dan', 'eve'];
const DEPARTMENTS = ['hr', 'sales'];
const PROJECTS = ['mill', 'proj'];
const GROUPS = [...DEPARTMENTS, ...PROJECTS];
const ROLES = ['reader', 'member', 'member', 'admin'] as const;

/** @returns the rare situations that it has reached. @throws Error at the first violation. */
export function runFollowingHistory(seed: number): Set<string> {
  const history = new FollowingHistory(seed);
  try {
    history.run();
    return history.model.reached;
  } finally {
    closeState(history.world.state);
  }
}

class FollowingHistory {
  readonly world = StateWorld.ofToday().people(...PEOPLE);
  readonly model = new FollowingModel();
  readonly #random: Prng;
  /** The invitations for several people that somebody has used. */
  readonly #usedCodes: { readonly user_id: string; readonly invitation_id: string }[] = [];

  constructor(seed: number) {
    this.#random = new Prng(seed);
  }

  run(): void {
    const { world, model } = this;
    const random = this.#random;
    addOperator(world);
    ok(world.runCluster('set_limits', { groups_per_user: 99, files_per_user: 99, by_invitation: true }));
    ok(world.runCluster('sso_set', { ...SETTINGS, require: { claim: 'groups', value: 'staff' } }));
    const actions: (readonly [weight: number, action: (user: string, group: string) => void])[] = [
      [6, () => this.#follow(random.pick(random.chance(0.9) ? PROJECTS : GROUPS))],
      [1, () => this.#unfollow(random.pick(PROJECTS))],
      [10, (user, group) => this.#enter(user, group)],
      [7, (user, group) => this.#depart(user, group)],
      [4, (user, group) => this.#changeRole(user, group)],
      [1, (user, group) => this.#keep(user, group)],
      [1, (user, group) => this.#transfer(user, group)],
      [1, (_, group) => this.#copy(group)],
      [2, (user, group) => this.#changeAccount(user, group)],
      [1, (user) => this.#removeAccount(this.#ownerOf(random.pick(DEPARTMENTS)), user)],
      [1, (_, group) => this.#changeGroup(group)],
      [2, () => this.#followValue(random.pick(DEPARTMENTS))],
      [6, (user) => this.#reportValue(user, random.pick(DEPARTMENTS))],
      [1, () => this.#restart()],
    ];
    const weighted = actions.flatMap(([weight, action]) => Array.from({ length: weight }, () => action));
    for (let count = 0; count < ACTION_COUNT; count++) {
      this.#replaceRemoved();
      random.pick(weighted)(random.pick(PEOPLE), random.pick(GROUPS));
      world.finishJobs();
      model.settle(new Map(world.state.groups.values().map(({ id, owner }) => [id, owner.id])));
      for (const group of GROUPS) this.#check(group);
    }
  }

  /** Creates the accounts and groups that are missing. A name that is used again must inherit nothing. */
  #replaceRemoved(): void {
    const { world, model } = this;
    for (const user_id of PEOPLE.filter((id) => !world.state.users.has(id))) {
      ok(world.runCluster('add_user', { user_id, password: passwordOf(user_id) }));
      ok(world.login(user_id));
    }
    const owners = PEOPLE.filter((user) => !model.guests.has(user));
    for (const group_id of GROUPS.filter((id) => !world.state.groups.has(id))) {
      const owner = this.#random.pick(owners) ?? 'ann';
      if (world.run(owner, 'create_group', { group_id }).reply.ok) model.create(group_id, owner);
    }
  }

  #follow(group_id: string): void {
    const random = this.#random;
    const from = random.pick(random.chance(0.9) ? DEPARTMENTS : GROUPS);
    const payload = {
      group_id,
      from,
      role: random.chance(0.3) ? 'reader' : 'member',
      except: random.chance(0.2) ? [random.pick(PEOPLE)] : [],
    } as const;
    const { reply } = random.chance(0.7)
      ? asOperator(this.world, 'operator_follow_group', payload)
      : this.world.run(this.#ownerOf(group_id), 'follow_group', payload);
    if (!reply.ok) return;
    this.model.follow(payload);
    this.#checkUsedCodes(group_id, from);
  }

  /** Checks that no excluded person has used an open invitation to the department, which would admit a new account. */
  #checkUsedCodes(group_id: string, from: string): void {
    const { excluded } = this.model.describe(group_id);
    const open = this.#usedCodes.filter(({ user_id, invitation_id }) => {
      const invitation = this.world.state.invitations.get(invitation_id);
      return excluded.includes(user_id) && invitation?.group?.id === from;
    });
    expect(`the open invitations to ${from} that people excluded from ${group_id} have used`, open, []);
  }

  #unfollow(group_id: string): void {
    const payload = { group_id, from: this.#random.pick(DEPARTMENTS), stay: this.#random.chance(0.5) };
    if (this.world.run(this.#ownerOf(group_id), 'unfollow_group', payload).reply.ok) this.model.unfollow(payload);
  }

  /** Lets somebody in by one of the ways that name them. */
  #enter(user_id: string, group_id: string): void {
    const { world } = this;
    if (this.model.has(group_id, user_id)) return;
    const owner = this.#ownerOf(group_id);
    const member = { group_id, user_id };
    let role: (typeof ROLES)[number] = this.#random.pick(ROLES);
    const { reply } = this.#random.pick<() => Applied>([
      () => world.run(owner, 'add_member', { ...member, role }),
      () => world.run(owner, 'add_members', { group_id, user_ids: [user_id], from: null, role }),
      () => world.runCluster('grant_membership', { ...member, role }),
      () => asOperator(world, 'operator_add_member', { ...member, role }),
      () => {
        role = 'member';
        world.run(user_id, 'join_group', { group_id });
        return world.run(owner, 'accept_request', member);
      },
      () => {
        if (role === 'admin') role = 'member';
        const code = invitationOf(`code ${world.index}`);
        world.run(owner, 'invite', {
          group_id,
          ...code,
          uses: 2,
          life_ms: DAY_MS,
          ...(role === 'reader' && { reader: true }),
        });
        const accepted = world.run(user_id, 'accept_invitation', code);
        if (accepted.reply.ok) this.#usedCodes.push({ user_id, invitation_id: code.invitation_id });
        return accepted;
      },
    ])();
    if (reply.ok) this.model.enter(group_id, user_id, role);
  }

  /** Removes a member, or lets them leave. The preview must name exactly the groups that they leave too. */
  #depart(user_id: string, group_id: string): void {
    const { world, model } = this;
    if (!model.has(group_id, user_id)) return;
    const owner = this.#ownerOf(group_id);
    const { also = [] } = listLastCopies(world.state, world.actor(owner), {
      ...ALL,
      group_id,
      user_id,
      fingerprint: null,
    });
    const { reply, events } = this.#random.pick<() => Applied>([
      () => world.run(user_id, 'leave_group', { group_id }),
      () => world.run(owner, 'remove_member', { group_id, user_id }),
      () => world.run(owner, 'remove_members', { group_id, user_ids: [user_id] }),
      () => asOperator(world, 'operator_remove_member', { group_id, user_id, yes: true }),
    ])();
    if (!reply.ok) return;
    model.depart(group_id, user_id);
    const left = events.flatMap((event) => (event.type === 'member_left' && event.via ? event.group_id : []));
    expect(
      'the groups that a preview names',
      also.flatMap((row) => (row.left > 0 ? row.group_id : [])),
      left.sort(),
    );
  }

  #changeRole(user_id: string, group_id: string): void {
    const role = this.#random.pick(ROLES);
    const owner = this.#ownerOf(group_id);
    const { reply } =
      role === 'admin'
        ? this.world.run(owner, 'make_admin', { group_id, user_id })
        : this.world.run(owner, 'change_role', { group_id, user_id, role });
    if (reply.ok) this.model.setRole(group_id, user_id, role);
  }

  #keep(user_id: string, group_id: string): void {
    const payload = { group_id, user_id, role: 'member' } as const;
    const { reply } = this.#random.chance(0.5)
      ? this.world.run(this.#ownerOf(group_id), 'keep_member', payload)
      : asOperator(this.world, 'operator_keep_member', payload);
    if (reply.ok) this.model.keep(group_id, user_id);
  }

  #transfer(user_id: string, group_id: string): void {
    this.world.run(this.#ownerOf(group_id), 'transfer_ownership', { group_id, user_id });
  }

  /** Copies a department's people once. That names nobody, so it ends no exclusion. */
  #copy(group_id: string): void {
    const from = this.#random.pick(DEPARTMENTS);
    const payload = { group_id, user_ids: [], from, role: 'member' } as const;
    if (this.world.run(this.#ownerOf(group_id), 'add_members', payload).reply.ok) this.model.copy(group_id, from);
  }

  #changeAccount(user_id: string, group_id: string): void {
    const { world, model } = this;
    const kind = this.#random.pick(['guest', 'full', 'full', 'suspend', 'remove'] as const);
    if (kind === 'suspend') {
      ok(world.runCluster('suspend_user', { user_id }));
      this.#check(group_id);
      ok(world.runCluster('resume_user', { user_id }));
      ok(world.login(user_id));
    } else if (kind === 'remove') {
      this.#removeAccount(user_id, null);
    } else if (world.runCluster('set_guest', { user_id, on: kind === 'guest' }).reply.ok) {
      model.guests[kind === 'guest' ? 'add' : 'delete'](user_id);
    }
  }

  /** Removes an account. The preview must name every group that the successor joins through a department. */
  #removeAccount(user_id: string, successorId: string | null): void {
    const { world, model } = this;
    const { state } = world;
    const successor = successorId === null ? null : state.users.get(successorId)!;
    const { groups } = planRemoval(state, state.users.get(user_id)!, successor, NO_VIEWER);
    const removal = { user_id, yes: true, ...(successor && { successor: successor.id }) } as const;
    const { reply, events } = world.runCluster('remove_user', removal);
    if (!reply.ok) return;

    for (const { group_id, new_owner } of groups)
      if (new_owner !== null && !model.has(group_id, new_owner)) model.enter(group_id, new_owner, 'member');
    model.removeUser(user_id);
    const named = new Set(groups.flatMap(({ also = [] }) => also.map(({ group_id }) => group_id)));
    const joined = events.flatMap((event) => (event.type === 'member_joined' && event.via ? event.group_id : []));
    expect('the groups that a successor joins', [...named].sort(), joined.sort());
  }

  #changeGroup(group_id: string): void {
    const { world } = this;
    const on = !world.state.groups.get(group_id)?.isArchived;
    if (this.#random.chance(0.6)) world.run(this.#ownerOf(group_id), 'archive_group', { group_id, on, force: true });
    else if (world.runCluster('remove_group', { group_id }).reply.ok) this.model.removeGroup(group_id);
  }

  #followValue(group_id: string): void {
    const value = this.#random.chance(0.85) ? { claim: 'groups', value: group_id } : null;
    if (!this.world.runCluster('sso_group', { group_id, value }).reply.ok) return;
    if (value) this.model.follow({ group_id, from: PROVIDER, role: 'member', except: [] });
    else this.model.unfollow({ group_id, from: PROVIDER, stay: true });
  }

  /** Logs a check's result. The account gets its subject directly, since a sign-on would end its password. */
  #reportValue(user_id: string, group_id: string): void {
    const { state } = this.world;
    const user = state.users.get(user_id)!;
    const status = this.#random.pick(['given', 'given', 'missing', 'gone'] as const);
    const isCurrent = this.#random.chance(0.9);
    const value = { claim: 'groups', value: isCurrent ? group_id : 'former' };
    state.signOn.change(user, { subject: user_id });
    ok(this.world.runCluster('sso_value', { user_id, subject: user_id, group_id, value, status }));
    state.signOn.change(user, { subject: '' });
    if (isCurrent) this.model.reportValue(group_id, user_id, status);
  }

  #restart(): void {
    const before = hashHex(this.world.state);
    this.world.restart();
    expect('the stored state', hashHex(this.world.state), before);
  }

  #check(group_id: string): void {
    const { world, model } = this;
    const group = world.state.groups.get(group_id);
    if (group === undefined) return;
    // A suspended owner cannot list the group.
    if (!world.state.sessions.has(world.session(group.owner.id))) return;
    const listed = listMembers(world.state, world.actor(group.owner.id), { ...ALL, group_id });
    const { members, excluded = [], follows = [], followed_by = [] } = listed;

    expect(
      'the indirect members without a department',
      members.filter(({ via }) => via?.length === 0),
      [],
    );
    expect(
      'the excluded members',
      members.filter(({ user_id }) => excluded.includes(user_id)),
      [],
    );
    expect(
      'whether a followed group follows a group',
      followed_by.length > 0 && follows.some((each) => 'group_id' in each),
      false,
    );
    const rows = members.map(({ user_id, via = [] }) => `${user_id} ${group.members.get(user_id)!.role} ${via}`);
    expect(`the members of ${group_id}`, { rows, excluded }, model.describe(group_id));
  }

  #ownerOf(group: string): string {
    return this.world.state.groups.get(group)?.owner.id ?? 'ann';
  }
}

function expect(what: string, actual: unknown, expected: unknown): void {
  if (!isDeepStrictEqual(actual, expected))
    throw new Error(`${what}: ${JSON.stringify(actual)} instead of ${JSON.stringify(expected)}`);
}
