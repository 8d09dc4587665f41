// What tests look at in a state's tables.

import { byNameAndAge } from '../../../cluster/state/model/entries.ts';
import type { File } from '../../../cluster/state/model/entry.ts';
import { BEFORE_ALL_EVENTS } from '../../../cluster/state/model/events.ts';
import type { State } from '../../../cluster/state/model/state.ts';
import { filesOf } from '../../../cluster/state/queries/queries.ts';

export const listedIn = (state: State, groupId = 'g'): File[] => [...filesOf(state, state.groups.get(groupId)!)];

/** The versions of all groups that are not current. */
export const retiredOf = (state: State): File[] =>
  (state.entries.select(null, 'stage = 2') as File[]).sort(byNameAndAge);

/** The manifest hash of every version, once each. */
export const contentsOf = (state: State): string[] =>
  [...new Set(state.entries.table.select(null, 'kind = 0').map(({ hash }) => hash))].sort();

export const shareCountOf = ({ users }: State): number =>
  [...users.values()].flatMap(({ daemons }) => daemons.items()).reduce((sum, { shareCount }) => sum + shareCount, 0);

export const eventsIn = (state: State, groupId = 'g') => [
  ...state.events.after(state.groups.get(groupId)!, BEFORE_ALL_EVENTS),
];
