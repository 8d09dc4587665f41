// One random history of a firm's staff: invitations, additions, demotions, suspensions and removals, by a group's
// owner, an operator and the cluster key. Whoever is shut out tries each used invitation, also under a new name.

import { isDeepStrictEqual } from 'node:util';
import { nextOwnerOf } from '../../../cluster/state/access/next-owner.ts';
import type { Applied } from '../../../cluster/state/log/types.ts';
import type { Group } from '../../../cluster/state/model/records.ts';
import {
  NO_VIEWER,
  planComputerRetirement,
  planLeaving,
  planRemoval,
  planSuspension,
} from '../../../cluster/state/queries/offboarding.ts';
import { HOUR_MS } from '../../../codec/time.ts';
import type { InvitationEffects } from '../../../codec/tracker/people-api.ts';
import { RULES_VERSION } from '../../../codec/versions.ts';
import { asOperator } from '../../cluster/state/operator.ts';
import { closeState, hashHex, ok, refused, StateWorld, secretHashOf, tokenOf } from '../../cluster/state/world.ts';
import { Prng } from '../cluster/prng.ts';

const ACTION_COUNT = 80;
const STAFF = ['cat', 'dan', 'eve', 'fay'];
const GROUPS = ['board', 'hr', 'sales'];
const RULES_OF_0_7 = 7;

interface Code {
  readonly id: string;
  readonly maker: string;
  readonly groups: readonly string[];
  readonly role: 'member' | 'reader';
  readonly usedBy: Set<string>;
  /** It was made before the trackers recorded who uses an invitation, so any removal may revoke it. */
  readonly isOld: boolean;
}

/** @returns the ways of shutting somebody out that have revoked an invitation. @throws Error at the first violation. */
export function runStaffHistory(seed: number): Set<string> {
  const history = new StaffHistory(seed);
  try {
    history.run();
    return history.reached;
  } finally {
    closeState(history.world.state);
  }
}

class StaffHistory {
  readonly world = StateWorld.ofToday(RULES_OF_0_7).people('ann');
  readonly reached = new Set<string>();
  readonly #random: Prng;
  readonly #codes: Code[] = [];

  constructor(seed: number) {
    this.#random = new Prng(seed);
  }

  run(): void {
    const { world } = this;
    for (const group of GROUPS) world.group(group, 'ann');
    for (const user of STAFF.filter(() => this.#random.chance(0.3))) {
      this.#invite('ann');
      this.#join(user);
    }
    ok(world.runCluster('upgrade', { version: RULES_VERSION }));
    const actions: (readonly [weight: number, action: (user_id: string, group_id: string) => unknown])[] = [
      [5, (user) => this.#invite(this.#random.pick(['ann', 'ann', 'ops', user]))],
      [12, (user) => this.#join(user)],
      [2, (user_id, group_id) => asOperator(world, 'operator_add_member', { group_id, user_id, role: 'admin' })],
      [1, (user, group_id) => world.run(user, 'leave_group', { group_id })],
      [3, (user_id) => world.runCluster('resume_user', { user_id })],
      [4, (user) => this.#closeAccess(user)],
      [2, (user) => this.#reportTheft(user)],
      [3, (user, group) => this.#removeMember(user, group)],
      [3, (user, group) => this.#demote(user, group)],
      [1, () => world.passHours(1)],
      [1, () => this.#restart()],
    ];
    const weighted = actions.flatMap(([weight, action]) => Array.from({ length: weight }, () => action));
    for (let count = 0; count < ACTION_COUNT; count++)
      this.#random.pick(weighted)(this.#random.pick(STAFF), this.#random.pick(GROUPS));
  }

  #invite(maker: string): void {
    const { world } = this;
    const id = tokenOf(`invitation ${world.index}`).slice(0, 12);
    const groups = GROUPS.filter(() => this.#random.chance(0.4));
    const role = this.#random.pick(['member', 'reader'] as const);
    const terms = {
      invitation_id: id,
      secret_hash: secretHashOf(id),
      group_id: groups[0] ?? null,
      ...(groups.length > 1 && { further_groups: groups.slice(1) }),
      ...(role === 'reader' && { reader: true as const }),
      uses: this.#random.pick([1, 2, 10, 10]),
      life_ms: 2.5 * HOUR_MS,
    };
    const made = maker === 'ops' ? asOperator(world, 'operator_invite', terms) : world.run(maker, 'invite', terms);
    const isOld = world.state.version === RULES_OF_0_7;
    if (made.reply.ok) this.#codes.push({ id, maker, groups, role, usedBy: new Set(), isOld });
  }

  #join(user: string): void {
    const { world } = this;
    const code = this.#random.pick(this.#codes.slice(-4));
    if (code === undefined) return;
    const joined = code.groups.filter((group) => !this.#isMember(user, group));
    const isNew = !world.state.users.has(user);
    const { reply, index } =
      isNew || this.#random.chance(0.5)
        ? world.join(user, user, code.id, code.id)
        : world.run(user, 'accept_invitation', { invitation_id: code.id, secret_hash: secretHashOf(code.id) });
    if (!reply.ok) return;
    code.usedBy.add(user);
    if (world.state.version === RULES_OF_0_7) return;
    const rows = world.state.audit.table.select(null, 'log_index = ? ORDER BY position', index);
    const recorded = rows.flatMap(({ type, actor, group_id, detail }) => {
      const { role, invited_by } = JSON.parse(detail);
      return type === 'member_joined' ? `${actor} ${group_id} ${role}` : type === 'user_created' ? invited_by : [];
    });
    const expected = [...(isNew ? [code.maker] : []), ...joined.map((group) => `${code.maker} ${group} ${code.role}`)];
    requireSame(`the audit trail of ${user}'s joining`, recorded, expected);
  }

  /** Suspends or removes an account. */
  #closeAccess(user_id: string): void {
    const { world } = this;
    const user = world.state.users.get(user_id);
    if (user === undefined) return;
    const [way, isRemoval, send] = this.#random.pick<[string, boolean, () => Applied]>([
      ['suspend_user', false, () => world.runCluster('suspend_user', { user_id })],
      ['operator_suspend', false, () => asOperator(world, 'operator_suspend', { user_id })],
      ['remove_user', true, () => world.runCluster('remove_user', { user_id })],
      ['operator_remove', true, () => asOperator(world, 'operator_remove', { user_id, successor: null, yes: true })],
    ]);
    const passesToReader = (group: Group): boolean =>
      group.owner === user && group.members.get(nextOwnerOf(world.state, group)?.id ?? '')?.isReader === true;
    if (isRemoval && [...user.groups].some(passesToReader)) return void refused(send(), 'NEEDS_ATTENTION');
    const groups = GROUPS.filter((group) => this.#isMember(user_id, group));
    const plan = isRemoval
      ? planRemoval(world.state, user, null, NO_VIEWER)
      : planSuspension(world.state, user, NO_VIEWER);
    this.#shutOut(way, user_id, this.#codes, () => ok(send()) && plan);
    for (const group of groups) this.#requireRefused(user_id, this.#into(group), way);
  }

  /** Reports a computer as stolen. Its shell history has every code that its user has made or used. */
  #reportTheft(user_id: string): void {
    const { world } = this;
    const user = world.state.users.get(user_id);
    const computer = user?.daemons.items()[0];
    if (user === undefined || computer === undefined) return;
    const theft = { fingerprint: computer.fingerprint, stolen: true };
    const before = this.#codes.filter((code) => this.#isOpen(code));
    const plan = planComputerRetirement(world.state, user, theft, NO_VIEWER);
    const mayReport = world.state.sessions.has(world.actor(user_id).session ?? '');
    if (mayReport && world.index % 2 === 0)
      ok(world.run(user_id, 'retire_stolen_computer', { fingerprint: computer.fingerprint }));
    else ok(asOperator(world, 'operator_forget', { user_id, ...theft }));
    const open = before.filter((code) => this.#isOpen(code));
    const known = open.filter(({ maker, usedBy }) => maker === user_id || usedBy.has(user_id)).map(({ id }) => id);
    requireSame(`the codes that work for the thief of ${user_id}'s computer`, known, []);
    requireSame('the invitations that a theft ends', [`${plan.ended_invitations}`], [`${before.length - open.length}`]);
  }

  #removeMember(user_id: string, group_id: string): void {
    const { world } = this;
    if (!this.#isMember(user_id, group_id)) return;
    const way = this.#random.pick(['remove_member', 'operator_remove_member'] as const);
    const plan = planLeaving(world.state, world.state.groups.get(group_id)!, user_id, NO_VIEWER);
    this.#shutOut(way, user_id, this.#into(group_id), () => {
      if (way === 'operator_remove_member') return ok(asOperator(world, way, { group_id, user_id, yes: true })) && plan;
      const { result } = ok(world.run('ann', way, { group_id, user_id })).reply as { result: InvitationEffects };
      return { ...plan, revoked_invitations: result.revoked_invitations };
    });
    this.#requireRefused(user_id, this.#into(group_id), way);
  }

  /** Makes a member a reader, or adds a former member as one. No code that they have used may admit a member. */
  #demote(user_id: string, group_id: string): void {
    const { world } = this;
    const demotion = { group_id, user_id, role: 'reader' } as const;
    const before = this.#codes.filter((code) => this.#isOpen(code));
    const { reply } =
      this.#isMember(user_id, group_id) && this.#random.chance(0.5)
        ? world.run('ann', 'change_role', demotion)
        : asOperator(world, 'operator_add_member', demotion);
    if (!reply.ok) return;

    const forMembers = this.#into(group_id).filter(({ role }) => role === 'member');
    const used = forMembers.filter(({ usedBy }) => usedBy.delete(user_id));
    this.#requireRefused(`new-${user_id}`, used, 'a demotion');
    const ended = before.filter((code) => !this.#isOpen(code) && code.maker !== user_id);
    if (ended.some((code) => !used.includes(code) && !(code.isOld && forMembers.includes(code))))
      throw new Error(`a demotion revoked an invitation that gives ${user_id} nothing more`);
    if (ended.length > 0) this.reached.add('a demotion');
  }

  /** Runs a suspension or removal, and checks its effects and its answer. @param scope the codes that it concerns. */
  #shutOut(way: string, user: string, scope: readonly Code[], send: () => InvitationEffects): void {
    const idsOf = (codes: readonly Code[]): string[] => codes.map(({ id }) => id);
    const before = this.#codes.filter((code) => this.#isOpen(code));
    const { revoked_invitations = [], open_invitations = [] } = send();
    this.world.finishJobs();
    const used = scope.filter(({ usedBy }) => usedBy.delete(user));
    for (const name of [user, `new-${user}`]) this.#requireRefused(name, used, way);
    const ended = before.filter((code) => !this.#isOpen(code) && code.maker !== user);
    if (ended.some((code) => !used.includes(code) && !(code.isOld && scope.includes(code))))
      throw new Error(`${way} revoked an invitation that ${user} had not used, or that of another group`);
    requireSame(`the invitations that ${way} names as revoked`, revoked_invitations, idsOf(ended));
    const named = open_invitations.map(({ invitation_id }) => invitation_id);
    requireSame(`the invitations that ${way} names as open`, named, idsOf(scope.filter((code) => this.#isOpen(code))));
    if (ended.length > 0) this.reached.add(way);
  }

  #requireRefused(user: string, codes: readonly Code[], way: string): void {
    if (codes.some(({ id }) => this.world.join(user, user, id, id).reply.ok))
      throw new Error(`${user} came back by an earlier invitation after ${way}`);
  }

  #into(group: string): Code[] {
    return this.#codes.filter(({ groups }) => groups.includes(group));
  }

  #isOpen({ id }: Code): boolean {
    const invitation = this.world.state.invitations.get(id);
    return invitation !== undefined && invitation.usesLeft > 0 && invitation.endsAt > this.world.state.elapsed;
  }

  #isMember(user: string, group: string): boolean {
    return this.world.state.groups.get(group)!.members.has(user);
  }

  #restart(): void {
    const before = hashHex(this.world.state);
    this.world.restart();
    if (hashHex(this.world.state) !== before) throw new Error('the stored state differs');
  }
}

function requireSame(what: string, actual: readonly string[], expected: readonly string[]): void {
  if (!isDeepStrictEqual(actual.toSorted(), expected.toSorted()))
    throw new Error(`${what}: [${actual}] instead of [${expected}]`);
}
