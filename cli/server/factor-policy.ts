// Login administration with the cluster key, at this computer's server: the second factor, login codes, and the first
// operator.
import { ownTrackerCommand } from './registration.ts';
import { runMt } from './run-mt.ts';

/** Sets the policy that logins need a second factor. @throws MtError */
export async function requireSecondFactor(signal: AbortSignal): Promise<void> {
  await runMt(ownTrackerCommand('limits', '--second-factor=required'), { signal });
}

/** Creates a login code for a user. @throws MtError */
export async function issueLoginCode(userId: string, signal: AbortSignal): Promise<string> {
  return (await runMt<{ login_code: string }>(ownTrackerCommand('users', 'login_code', userId), { signal })).login_code;
}

/**
 * Makes the server's only account an operator.
 * @returns the URL for its browser, or null if there are other accounts.
 * @throws MtError
 */
export async function makeFirstOperator(userId: string, signal: AbortSignal): Promise<{ url: string | null } | null> {
  const { users } = await runMt<{ users: unknown[] }>(ownTrackerCommand('users', 'list'), { signal });
  return users.length > 1 ? null : await runMt(ownTrackerCommand('users', 'operator', userId), { signal });
}
