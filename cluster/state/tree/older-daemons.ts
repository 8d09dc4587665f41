// A field of `add_member`'s reply. Replies are stored and hashed, so a log replays only if this stays as it is.

import { OLDER_COMPUTERS_MAX } from '../../../codec/tracker/people-api.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import type { Daemon, User } from '../model/records.ts';
import type { State } from '../model/state.ts';

/** Returns the field of an addition's result that names the user's older computers. */
export function olderComputersOf(state: State, user: User): { older_computers?: string[] } {
  if (state.version < RULES_SINCE.forgottenFolders) return {};
  const names = [...user.daemons.items()].filter(isOlderDaemon).map(({ name }) => name);
  return names.length > 0 ? { older_computers: names.sort().slice(0, OLDER_COMPUTERS_MAX) } : {};
}

/** Reports whether a daemon precedes 0.8.0. Daemons report their name since 0.4.0, and their release since 0.7.0. */
function isOlderDaemon({ name, version }: Daemon): boolean {
  return name !== '' && (version === '' || version.startsWith('0.7.'));
}
