// Which computers receive a group's files, and which of them stay on.

import { DAY_MS } from '../../../codec/time.ts';
import type { Daemon, Group } from '../model/records.ts';
import type { State } from '../model/state.ts';

/** A computer that has been offline for longer is not expected to fetch uploads. */
const ABSENT_MS_MAX = 30 * DAY_MS;

/** Whether the daemon of this session has said that it runs on the server. */
export type IsServer = (session: string) => boolean;

/** The ids of the groups that some computer syncs or keeps. */
export function syncedGroups(state: State): string[] {
  const ids = new Set<string>();
  for (const { daemon, online } of state.sessions.values()) {
    for (const { group, mode, seenAt } of daemon.folders) {
      if (receives(mode) && (online || state.now - seenAt < ABSENT_MS_MAX)) ids.add(group.id);
    }
  }
  return [...ids];
}

/** Nobody edits a keeper's files, so a replaced version always reaches its archive. */
export function isKeeper({ folders }: Daemon, group: Group): boolean {
  return folders.some((folder) => folder.group === group && folder.mode === 'receive');
}

/** Whether a holder keeps a file available when members switch their computers off. A spool gives its copy up to the first receiver. */
export function makeStaysOn(group: Group, isServer: IsServer): (holder: Daemon) => boolean {
  const staysOn = (daemon: Daemon): boolean =>
    daemon.session?.online === true && (isKeeper(daemon, group) || isServer(daemon.session.id));
  const receivers = group
    .membersAndStore()
    .flatMap(({ user }) => user.daemons.items())
    .filter(({ folders }) => folders.some((folder) => folder.group === group && receives(folder.mode)));
  const isSpoolEnough = receivers.length === 0 || receivers.some(staysOn);
  return (holder) => (holder.session?.gateway?.kind === 'spool' ? isSpoolEnough : staysOn(holder));
}

function receives(mode: Daemon['folders'][number]['mode']): boolean {
  return mode === 'two-way' || mode === 'receive';
}
