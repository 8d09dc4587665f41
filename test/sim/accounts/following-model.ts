// The rules of following as the manual states them. Unlike the trackers, it ignores events, and compares every person
// with every group after each command.
import { PROVIDER } from '../../../codec/tracker/following-api.ts';

type Role = 'reader' | 'member' | 'admin';

interface Membership {
  role: Role;
  tie: 'direct' | 'indirect' | 'kept';
  hasOwnRole: boolean;
}

interface GroupModel {
  owner: string;
  readonly members: Map<string, Membership>;
  readonly follows: Map<string, Role>;
  readonly excluded: Set<string>;
  readonly values: Map<string, 'given' | 'missing'>;
}

export class FollowingModel {
  readonly guests = new Set<string>();
  readonly reached = new Set<string>();
  readonly #groups = new Map<string, GroupModel>();

  has(group: string, user: string): boolean {
    return this.#groups.get(group)?.members.has(user) === true;
  }

  create(group: string, owner: string): void {
    this.#groups.set(group, { owner, members: new Map(), follows: new Map(), excluded: new Set(), values: new Map() });
    this.enter(group, owner, 'member');
  }

  enter(id: string, user: string, role: Role): void {
    const group = this.#groups.get(id)!;
    if (group.excluded.delete(user)) this.reached.add('an exclusion has ended');
    group.members.set(user, { role, tie: 'direct', hasOwnRole: false });
    this.#makeIndirect(group, user);
  }

  copy(id: string, from: string): void {
    for (const [user, { role }] of this.#groups.get(from)!.members) {
      if (this.has(id, user) || this.guests.has(user) || this.#groups.get(id)!.excluded.has(user)) continue;
      this.enter(id, user, role === 'reader' ? 'reader' : 'member');
    }
  }

  depart(id: string, user: string): void {
    const group = this.#groups.get(id)!;
    group.members.delete(user);
    if (group.follows.size > 0) group.excluded.add(user);
    if (group.values.get(user) === 'missing') group.values.delete(user);
  }

  setRole(id: string, user: string, role: Role): void {
    Object.assign(this.#groups.get(id)!.members.get(user)!, { role, hasOwnRole: true });
  }

  keep(id: string, user: string): void {
    if (!this.has(id, user)) this.enter(id, user, 'member');
    this.#groups.get(id)!.members.get(user)!.tie = 'kept';
  }

  follow({
    group_id,
    from,
    role,
    except,
  }: {
    group_id: string;
    from: string;
    role: Role;
    except: readonly string[];
  }): void {
    const group = this.#groups.get(group_id)!;
    const isStart = !group.follows.has(from);
    group.follows.set(from, role);
    for (const user of except) group.excluded.add(user);
    for (const user of group.members.keys()) if (isStart && this.has(from, user)) this.#makeIndirect(group, user);
  }

  unfollow({ group_id, from, stay }: { group_id: string; from: string; stay: boolean }): void {
    const group = this.#groups.get(group_id)!;
    if (!group.follows.delete(from)) return;
    if (from === PROVIDER) group.values.clear();
    for (const [user, member] of group.members)
      if (stay && member.tie === 'indirect' && this.#departmentsOf(group, user).length === 0) member.tie = 'direct';
  }

  reportValue(id: string, user: string, status: 'given' | 'missing' | 'gone'): void {
    const group = this.#groups.get(id);
    if (!group?.follows.has(PROVIDER)) return;
    const hadValue = group.values.has(user);
    const isLast = ![...group.values].some(([other, had]) => other !== user && had === 'given');
    if (status === 'given') group.values.set(user, 'given');
    else if (hadValue && status === 'gone' && !isLast) group.values.delete(user);
    else if (hadValue) group.values.set(user, 'missing');
    if (hadValue && status === 'gone' && isLast) this.reached.add('the last one with a value has stayed');
    if (!hadValue && status === 'given' && group.members.has(user)) this.#makeIndirect(group, user);
  }

  removeGroup(id: string): void {
    for (const group_id of this.#groups.keys()) this.unfollow({ group_id, from: id, stay: true });
    this.#groups.delete(id);
  }

  removeUser(user: string): void {
    this.guests.delete(user);
    for (const { members, excluded, values } of this.#groups.values())
      for (const records of [members, excluded, values]) records.delete(user);
  }

  /** Derives all memberships. @param owners the owner of each group that still exists, which other tests check. */
  settle(owners: ReadonlyMap<string, string>): void {
    for (const [id, group] of this.#groups) {
      if (!owners.has(id)) this.#groups.delete(id);
      for (const from of group.follows.keys()) if (from !== PROVIDER && !owners.has(from)) group.follows.delete(from);
    }
    for (const [id, owner] of owners) {
      const group = this.#groups.get(id)!;
      const member = group.members.get(owner)!;
      if (member.tie === 'indirect') this.reached.add('an indirect member has become the owner');
      Object.assign(member, { role: 'member', tie: member.tie === 'kept' ? 'kept' : 'direct' });
      group.owner = owner;
    }
    // A department that follows the provider comes before its projects.
    const groups = [...this.#groups.values()];
    const followsGroup = ({ follows }: GroupModel) => [...follows.keys()].some((from) => from !== PROVIDER);
    for (const group of groups.sort((a, b) => Number(followsGroup(a)) - Number(followsGroup(b)))) this.#settle(group);
  }

  describe(id: string): { rows: string[]; excluded: string[] } {
    const group = this.#groups.get(id)!;
    const rows = [...group.members].map(
      ([user, { role, tie }]) => `${user} ${role} ${tie === 'indirect' ? this.#departmentsOf(group, user) : ''}`,
    );
    return { rows: rows.sort(), excluded: [...group.excluded].sort() };
  }

  #settle(group: GroupModel): void {
    const fromGroups = [...group.follows.keys()].flatMap((from) => [...(this.#groups.get(from)?.members.keys() ?? [])]);
    for (const user of new Set([...group.members.keys(), ...group.values.keys(), ...fromGroups])) {
      const departments = this.#departmentsOf(group, user);
      const member = group.members.get(user);
      const role = this.#roleOf(group, user);
      if (departments.length > 1) this.reached.add('two departments');
      if (member === undefined) {
        if (departments.length > 0 && !group.excluded.has(user))
          group.members.set(user, { role, tie: 'indirect', hasOwnRole: false });
      } else if (member.tie === 'indirect' && departments.length === 0) {
        group.members.delete(user);
        if (member.role === 'reader' && member.hasOwnRole && group.follows.size > 0) {
          group.excluded.add(user);
          this.reached.add('a reader was excluded');
        }
        this.reached.add(this.guests.has(user) ? 'a new guest was removed' : 'a leaver was removed');
      } else if (member.tie === 'indirect' && !member.hasOwnRole) member.role = role;
    }
  }

  #makeIndirect(group: GroupModel, user: string): void {
    const member = group.members.get(user)!;
    if (member.tie !== 'direct' || group.owner === user || this.#departmentsOf(group, user).length === 0) return;
    member.tie = 'indirect';
    member.hasOwnRole = member.role !== 'member' || this.#roleOf(group, user) !== 'member';
  }

  #departmentsOf({ follows, values }: GroupModel, user: string): string[] {
    if (this.guests.has(user)) return [];
    return [...follows.keys()].filter((from) => (from === PROVIDER ? values.has(user) : this.has(from, user))).sort();
  }

  #roleOf(group: GroupModel, user: string): Role {
    const givesMember = (from: string) =>
      group.follows.get(from) === 'member' && this.#groups.get(from)?.members.get(user)?.role !== 'reader';
    return this.#departmentsOf(group, user).some(givesMember) ? 'member' : 'reader';
  }
}
