// The groups that people leave together with a department, and the files that those groups lose.

import type { Also } from '../../../codec/tracker/following-api.ts';
import { leavesWith } from '../access/departments.ts';
import type { Group, User } from '../model/records.ts';
import type { State } from '../model/state.ts';

/** A following group, with those of a department's leavers who leave it too. */
export interface Affected {
  readonly group: Group;
  readonly leavers: readonly User[];
  readonly stayedCount: number;
}

/** Returns the following groups in which any of these people is a member, by id. */
export function affectedByLeaving(state: State, source: Group, people: readonly User[]): Affected[] {
  return state.followings.from(source).flatMap(({ group }) => {
    const members = [...new Set(people)].filter(({ id }) => group.members.has(id));
    const leavers = members.filter(({ id }) => leavesWith(state, group.members.get(id), source));
    return members.length === 0 ? [] : { group, leavers, stayedCount: members.length - leavers.length };
  });
}

/** Returns the field `also` of a departure. @param lostCounts the number of lost files, by group. */
export function alsoOf(affected: readonly Affected[], lostCounts: ReadonlyMap<Group, number>): { also?: Also } {
  const also = affected.map(({ group, leavers, stayedCount }) => ({
    group_id: group.id,
    joined: 0,
    left: leavers.length,
    stayed: stayedCount,
    lost_files: lostCounts.get(group) ?? 0,
  }));
  return also.length > 0 ? { also } : {};
}
