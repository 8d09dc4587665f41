// The reads of codec/tracker/people-rpc.ts.

import { GROUP_ROWS_MAX, type NameSubject, type OwnGroup } from '../../../codec/tracker/people-api.ts';
import { archivedField } from '../access/archived.ts';
import { isRetiredFrom, requireGroup, requireSession } from '../access/guards.ts';
import { guestField, requireVisibleGroup, seesPerson } from '../access/guest-rights.ts';
import { inheritingReader, nextOwnerOf } from '../access/next-owner.ts';
import { isOperatorSession } from '../access/operator.ts';
import { hasAcceptedGroup, noSuchAccount, requireSubjectExists } from '../access/people.ts';
import { compareText } from '../base/sorted-list.ts';
import type { Actor } from '../log/types.ts';
import type { State } from '../model/state.ts';
import { additionOf, type GroupParams, nextPageKey, type PageParams, requireGroupAsManager } from './queries.ts';

/** Returns one page of the groups that the caller is a member of and can use from this computer. */
export function listOwnGroups(state: State, actor: Actor, { after, limit: requested }: PageParams) {
  const limit = Math.min(requested, GROUP_ROWS_MAX);
  const { daemon } = requireSession(state, actor);
  const { user } = daemon;
  const usable = [...user.groups].filter((group) => group.id > (after ?? '') && !isRetiredFrom(group, daemon));
  const groups = usable.sort((a, b) => compareText(a.id, b.id)).slice(0, limit);
  return {
    groups: groups.map(
      (group): OwnGroup => ({
        group_id: group.id,
        created_at: group.createdAt,
        team: group.tree?.team === true,
        ...archivedField(group),
        display_name: state.displayNames.get({ kind: 'group', id: group.id }),
        added: null,
        ...additionOf(state, group.members.get(user.id)),
        arrives_unasked: hasAcceptedGroup(state, group, user),
      }),
    ),
    next: nextPageKey(groups, limit, ({ id }) => id),
  };
}

/** Returns a page of the users who share a group with the caller. It reveals nobody whom `list_members` would not. */
export function listColleagues(state: State, actor: Actor, { after, limit }: PageParams) {
  const { daemon } = requireSession(state, actor);
  const found = new Set(daemon.user.id > (after ?? '') ? [daemon.user.id] : []);
  for (const group of daemon.user.groups) {
    if (!isRetiredFrom(group, daemon)) for (const { user } of group.members.page(after, limit)) found.add(user.id);
  }
  const ids = [...found].sort(compareText).slice(0, limit);
  return {
    colleagues: ids.map((id) => ({
      user_id: id,
      display_name: state.displayNames.get({ kind: 'user', id }),
      ...guestField(state.users.get(id)!),
    })),
    next: nextPageKey(ids, limit, (id) => id),
  };
}

export function findNextOwner(state: State, actor: Actor, { group_id }: GroupParams) {
  const group = requireGroupAsManager(state, actor, group_id);
  const nextOwner = inheritingReader(state, group, group.owner) ? null : nextOwnerOf(state, group);
  return { user_id: nextOwner?.id ?? null };
}

export function findDisplayName(state: State, actor: Actor, { of }: { readonly of: NameSubject }) {
  const { user } = requireSession(state, actor).daemon;
  if (of.kind === 'group') requireVisibleGroup(state, user, of.id);
  if (of.kind === 'user' && !seesPerson(user, of.id)) throw noSuchAccount(of.id);
  requireSubjectExists(state, of);
  return { display_name: state.displayNames.get(of) };
}

/** Reports whether a guest could create a full account, for somebody who may admit one. */
export function previewGuest(state: State, actor: Actor, { group_id }: GroupParams) {
  if (isOperatorSession(state, requireSession(state, actor))) requireGroup(state, group_id);
  else requireGroupAsManager(state, actor, group_id);
  return { deleted_files: 0, is_partial: false, open_registration: !state.policy.byInvitation };
}
