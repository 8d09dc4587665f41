// The records of following: which departments each group follows, who is excluded from it, and to whom the provider
// gives its value. access/departments.ts draws the conclusions.

import { getOrInsert } from '../../../codec/maps.ts';
import { PROVIDER } from '../../../codec/tracker/following-api.ts';
import type { Requirement } from '../../../codec/tracker/sign-on-api.ts';
import { compareText } from '../base/sorted-list.ts';
import type { RecordStorage, StateRecord } from '../storage/record-storage.ts';
import { type Group, TABLE, type User } from './records.ts';

/** The role that a department gives. */
export type InheritedRole = 'member' | 'reader';

/** A group's following of a department. Invariant: exactly one of `source` and `value` is null. */
export interface Following {
  readonly group: Group;
  readonly source: Group | null;
  readonly value: Requirement | null;
  readonly role: InheritedRole;
}

/** `missing`: the provider has taken the value away, but may only have renamed it. It still counts. */
export type ValueStatus = 'given' | 'missing';

/** Returns the name of a following's department: a group's id, or PROVIDER. */
export function departmentOf({ source }: Pick<Following, 'source'>): string {
  return source?.id ?? PROVIDER;
}

type Stored = StateRecord & Following;
const NONE: readonly never[] = [];

/** All records of following. They end with their groups, so a new group of the same name has none. */
export class Followings {
  readonly #records: RecordStorage;
  /** Sorted by department. */
  readonly #byGroup = new Map<Group, Stored[]>();
  /** Sorted by following group. The key null stands for the provider. */
  readonly #bySource = new Map<Group | null, Stored[]>();
  readonly #exclusions = new Map<Group, Map<User, StateRecord>>();
  readonly #values = new Map<Group, Map<User, StateRecord & { readonly status: ValueStatus }>>();

  constructor(records: RecordStorage) {
    this.#records = records;
  }

  /** Returns what a group follows. */
  of(group: Group): readonly Following[] {
    return this.#byGroup.get(group) ?? NONE;
  }

  /** Returns the followings of a department, or with null those of the provider's values. */
  from(source: Group | null): readonly Following[] {
    return this.#bySource.get(source) ?? NONE;
  }

  find(group: Group, source: Group | null): Following | undefined {
    return this.of(group).find((following) => following.source === source);
  }

  /** Adds a following, in place of the group's earlier one of that department. */
  set(following: Following): void {
    const { group, source, value, role } = following;
    this.#unlist(group, source);
    const fields = [group.id, source?.id ?? '', value?.claim ?? '', value?.value ?? '', role];
    const record = this.#records.insertFixed([TABLE.following, ...fields], following);
    const ofGroup = [...(this.#byGroup.get(group) ?? NONE), record];
    const ofSource = [...(this.#bySource.get(source) ?? NONE), record];
    this.#byGroup.set(
      group,
      ofGroup.sort((a, b) => compareText(departmentOf(a), departmentOf(b))),
    );
    this.#bySource.set(
      source,
      ofSource.sort((a, b) => compareText(a.group.id, b.group.id)),
    );
  }

  delete({ group, source }: Following): void {
    this.#unlist(group, source);
    if (source === null) for (const user of this.peopleWithValue(group)) this.setValue(group, user, null);
  }

  isExcluded(group: Group, user: User): boolean {
    return this.#exclusions.get(group)?.has(user) === true;
  }

  /** Returns the people whom no department adds to the group, by id. */
  excludedFrom(group: Group): User[] {
    return sortedUsers(this.#exclusions.get(group));
  }

  setExcluded(group: Group, user: User, isExcluded: boolean): void {
    this.#forget(this.#exclusions, group, user);
    if (!isExcluded) return;
    const record = this.#records.insertFixed([TABLE.groupExclusion, group.id, user.id]);
    getOrInsert(this.#exclusions, group, () => new Map()).set(user, record);
  }

  /** Returns whether an account has the value that a group follows, or null if it has not. */
  statusOf(group: Group, user: User): ValueStatus | null {
    return this.#values.get(group)?.get(user)?.status ?? null;
  }

  /** Returns the accounts that count as having the group's value, by id. */
  peopleWithValue(group: Group): User[] {
    return sortedUsers(this.#values.get(group));
  }

  setValue(group: Group, user: User, status: ValueStatus | null): void {
    this.#forget(this.#values, group, user);
    if (status === null) return;
    const record = this.#records.insertFixed([TABLE.claimValue, group.id, user.id, status === 'missing'], { status });
    getOrInsert(this.#values, group, () => new Map()).set(user, record);
  }

  removeGroup(group: Group): void {
    for (const following of [...this.of(group), ...this.from(group)]) this.delete(following);
    for (const user of this.excludedFrom(group)) this.setExcluded(group, user, false);
  }

  removeUser(user: User): void {
    for (const group of this.#exclusions.keys()) this.setExcluded(group, user, false);
    for (const group of this.#values.keys()) this.setValue(group, user, null);
  }

  #unlist(group: Group, source: Group | null): void {
    const record = this.#byGroup.get(group)?.find((following) => following.source === source);
    if (record === undefined) return;
    this.#records.delete(record);
    removeFrom(this.#byGroup, group, record);
    removeFrom(this.#bySource, source, record);
  }

  #forget(byGroup: Map<Group, Map<User, StateRecord>>, group: Group, user: User): void {
    const byUser = byGroup.get(group);
    const record = byUser?.get(user);
    if (byUser === undefined || record === undefined) return;
    this.#records.delete(record);
    byUser.delete(user);
    if (byUser.size === 0) byGroup.delete(group);
  }
}

/** Replaces the list instead of changing it, so that a caller may delete followings while it iterates over them. */
function removeFrom<K>(lists: Map<K, Stored[]>, key: K, record: Stored): void {
  const rest = lists.get(key)!.filter((other) => other !== record);
  if (rest.length > 0) lists.set(key, rest);
  else lists.delete(key);
}

function sortedUsers(byUser: ReadonlyMap<User, unknown> | undefined): User[] {
  return [...(byUser?.keys() ?? NONE)].sort((a, b) => compareText(a.id, b.id));
}
