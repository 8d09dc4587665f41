// Reads for operators, who hold the cluster key. Their answers come in pages, as in queries.ts.

import type { User } from '../model/records.ts';
import type { State } from '../model/state.ts';
import { nextOf, type PageParams } from './queries.ts';

/** For operators: every account, by name. */
export function everyUser(state: State, { after, limit }: PageParams, nowMs: number) {
  const users = nextByName(state.users, after, limit);
  return {
    users: users.map((user) => ({
      user_id: user.id,
      groups: user.ownedGroups,
      memberships: user.groups.size,
      files: user.shareCount,
      metadata_bytes: user.metadataBytes,
      last_seen: user.onlineCount > 0 ? Math.max(state.now, nowMs) : user.seenAt || null,
      ...state.displayNames.field('user', user.id),
    })),
    next: nextOf(users, limit, ({ id }) => id),
  };
}

/** For operators: every group, by name. */
export function everyGroup(state: State, { after, limit }: PageParams) {
  const groups = state.groupsInOrder.page(after, limit);
  return {
    groups: groups.map(({ id, owner, members, counts }) => ({
      group_id: id,
      owner: owner.id,
      members: members.size,
      files: counts.files,
      ...state.displayNames.field('group', id),
    })),
    next: nextOf(groups, limit, ({ id }) => id),
  };
}

/** Sorts them all for each page: operators seldom ask, and nobody else lists users. */
function nextByName(users: ReadonlyMap<string, User>, after: string | null, limit: number): User[] {
  const names = [...users.keys()].filter((id) => after === null || id > after).sort();
  return names.slice(0, limit).map((id) => users.get(id)!);
}
