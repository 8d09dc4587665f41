// Whom a program of `mt server` admits. While the server is closed, those are only its own programs, known by their
// keys. Addresses do not count, because a proxy or the tunnel makes every member look local.
import { AWAITS_ENTRY_VARIABLE, type Entry } from '../control/supervision.ts';
import { IS_SUPERVISED, onSupervisorNotice } from './supervised.ts';

/** Whether a supervisor decides whom this program admits. Until its first notice, that is nobody. */
export const AWAITS_ENTRY = IS_SUPERVISED && process.env[AWAITS_ENTRY_VARIABLE] === '1';

let entry: Entry = { is_closed: AWAITS_ENTRY, own_keys: [], archives: AWAITS_ENTRY ? 'starting' : 'open' };
const followers = new Set<(entry: Entry) => void>();
const closeListeners = new Set<() => void>();

onSupervisorNotice((notice) => notice.entry && setEntry(notice.entry));

/** Applies the supervisor's decision to this process. */
export function setEntry(next: Entry): void {
  const isClosing = next.is_closed && !entry.is_closed;
  entry = next;
  for (const follower of followers) follower(entry);
  if (isClosing) for (const listener of closeListeners) listener();
}

/** Calls `follower` now, and after each decision. @returns a function that ends the calls. */
export function followEntry(follower: (entry: Entry) => void): () => void {
  followers.add(follower);
  follower(entry);
  return () => void followers.delete(follower);
}

export function isServerClosed(): boolean {
  return entry.is_closed;
}

/**
 * Reports whether the tracker's log may lack changes that its archive has: at a start, and while the archive is ahead.
 * A later snapshot or rewind may need any version, so the server's programs then delete nothing and give no proof.
 */
export function isLogUnconfirmed(): boolean {
  return (entry.archives ?? 'open') !== 'open';
}

/** Reports whether the server is closed to the daemon with this key. */
export function isShutOut(fingerprint: string): boolean {
  return entry.is_closed && !entry.own_keys.includes(fingerprint);
}

/** Calls `listener` whenever the open server closes. @returns a function that ends the calls. */
export function onServerClosed(listener: () => void): () => void {
  closeListeners.add(listener);
  return () => void closeListeners.delete(listener);
}
