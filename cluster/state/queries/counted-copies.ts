// The one definition of a copy, for counts, previews, `sending` and `mt wait`. A holder that does not count still
// serves its files.

import { isGuestComputer } from '../access/guest-rights.ts';
import type { Daemon, Group } from '../model/records.ts';
import type { SharerSet } from '../model/sharers.ts';
import { editsInPlace, receiversOf } from '../tree/confirmers.ts';
import { hasMissingCopies, isOnWriteBack } from '../tree/folders.ts';

/** Returns why a daemon's files of the group are no copies; null if they are. */
export function whyUncounted(daemon: Daemon, group: Group): 'guest' | 'missing' | 'write_back' | null {
  if (isGuestComputer(daemon)) return 'guest';
  if (hasMissingCopies(daemon, group)) return 'missing';
  return isOnWriteBack(daemon, group) ? 'write_back' : null;
}

export function isCounted(daemon: Daemon, group: Group): boolean {
  return whyUncounted(daemon, group) === null;
}

/** Returns the holders that count, without the daemon on the store's computer if the store is among them. */
export function countedHolders(holders: readonly Daemon[], group: Group): readonly Daemon[] {
  const counted = holders.filter((holder) => isCounted(holder, group));
  const beside = counted.find(({ user }) => user.isStore)?.user.store?.beside;
  return beside ? counted.filter(({ user, fingerprint }) => user.isStore || fingerprint !== beside) : counted;
}

/**
 * Returns a holder for each copy that users are shown. If none counts, one that can serve stands for a single copy,
 * because clients take 0 to mean that a content cannot be fetched or restored.
 */
export function shownHolders(holders: readonly Daemon[], group: Group): readonly Daemon[] {
  const counted = countedHolders(holders, group);
  return counted.length > 0 ? counted : holders.filter((holder) => !hasMissingCopies(holder, group)).slice(0, 1);
}

/** Returns the holder of the only copy that users are shown; undefined if there are none or several. */
export function soleHolderOf(sharers: SharerSet, group: Group): Daemon | undefined {
  const holders = shownHolders(completeHolders(sharers), group);
  return holders.length === 1 ? holders[0] : undefined;
}

/** Counts the copies that users are shown. */
export function countCopiesOn(sharers: SharerSet, group: Group): number {
  return sharers.completeCount === 0 ? 0 : shownHolders(completeHolders(sharers), group).length;
}

export function completeHolders(sharers: SharerSet): Daemon[] {
  const holders: Daemon[] = [];
  for (const { daemon, complete } of sharers.values()) if (complete) holders.push(daemon);
  return holders;
}

/**
 * Reports whether one edit would destroy a snapshot's content: a single computer has it, and neither at a keeper nor in
 * an archive. With two, the edit of one leaves the other's file, or moves it to the archive.
 * @param holders those that count.
 * @param isCurrent the holder has the content as a current version.
 */
export function isOneEditFromLoss(holders: readonly Daemon[], group: Group, isCurrent: boolean): boolean {
  const [holder] = holders;
  if (holder === undefined || holders.length > 1 || holder.session?.gateway?.kind === 'spool') return false;
  const receivers = receiversOf(holder, group);
  return receivers.length === 0 || (isCurrent && editsInPlace(holder, group));
}
