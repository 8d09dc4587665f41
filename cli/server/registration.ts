// The registration policy and accounts of this computer's server. The policy is in the tracker's log, and is changed
// with the cluster key.
import { existsSync, readdirSync } from 'node:fs';
import type { Registration } from '../../codec/cluster/admin-api.ts';
import { isMtError } from '../../codec/errors.ts';
import { orNull } from '../../codec/or-null.ts';
import { defaultTrackerInfoPath, ownTrackerDir } from '../../codec/system/base/default-paths.ts';
import type { NameSubject } from '../../codec/tracker/people-api.ts';
import { hasDocument, readDocument, removeDocument, writeDocument } from './files.ts';
import { runMt } from './run-mt.ts';

/** Reports whether the next start founds a cluster. A script may have made the directory, or mounted a disk there. */
export function isFounding(): boolean {
  const directory = ownTrackerDir(process.env);
  return !existsSync(directory) || orNull(() => readdirSync(directory).every((name) => name === 'lost+found')) === true;
}

/**
 * Stores the policy for the tracker's next start, which a service manager may make.
 * @returns false on a full disk: a container repeats its flags at each start, and must still start.
 * @throws MtError
 */
export function requestRegistration(registration: Registration): boolean {
  try {
    writeDocument('registration-due', { registration });
    return true;
  } catch (error) {
    if (isMtError(error, 'DISK_FULL') && hasDocument('last-start') && !isFounding()) return false;
    throw error;
  }
}

/** Returns the tracker's `--registration` flag if a change of that policy is pending. */
export function registrationFlags(): string[] {
  const due = readDocument('registration-due');
  return due ? [`--registration=${due.registration}`] : [];
}

/**
 * Drops a pending `open` policy. After a failed start, the next start may still close registration, but never opens it.
 * A cluster is founded open, so a server that has never started gets the default instead.
 */
export function abandonRegistration(): void {
  if (readDocument('registration-due')?.registration !== 'open') return;
  if (hasDocument('last-start')) removeDocument('registration-due');
  else orNull(() => requestRegistration('invited'));
}

/** Sets the policy on a running server. @returns the message for the user. @throws MtError */
export async function setRegistration(registration: Registration, signal: AbortSignal): Promise<string> {
  await runMt(ownTrackerCommand('limits', `--registration=${registration}`), { signal });
  return registration === 'open' ? 'Anybody who reaches it can create an account.' : 'New accounts need an invitation.';
}

/** Creates an account with the cluster key, which needs no invitation. @throws MtError */
export async function addAccount(
  { user_id, password }: { user_id: string; password: string },
  signal: AbortSignal,
): Promise<void> {
  await runMt(ownTrackerCommand('users', 'add', user_id, '--password-stdin'), { input: password, signal });
}

/** Sets a display name with the cluster key. @param name null removes it. @throws MtError */
export async function assignDisplayName(of: NameSubject, name: string | null, signal: AbortSignal): Promise<void> {
  const subject = of.kind === 'server' ? '--server' : `--${of.kind}=${of.id}`;
  await runMt(ownTrackerCommand('display_name', subject, name === null ? '--remove' : `--set=${name}`), { signal });
}

/** Returns the accounts that are in no group. @throws MtError */
export async function accountsWithoutGroup(): Promise<string[]> {
  const { users } = await runMt<{ users: { user_id: string; memberships?: number }[] }>(
    ownTrackerCommand('users', 'list'),
  );
  // A sole account is the founder's, which exists before the first group.
  return users.length === 1 ? [] : users.filter(({ memberships }) => memberships === 0).map(({ user_id }) => user_id);
}

/**
 * Returns the arguments of an `mt trackerd` command for this server's tracker. By default, a tracker file in the
 * working directory would take precedence.
 */
export function ownTrackerCommand(...words: string[]): string[] {
  return ['trackerd', ...words, `--tracker-info=${defaultTrackerInfoPath(process.env)}`];
}
