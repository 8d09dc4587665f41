// What the cluster key decides about logins at this computer's server: the second factor, login codes, and the first operator.
import { ofOwnTracker } from './registration.ts';
import { runMt } from './run-mt.ts';

/** @throws MtError */
export async function requireSecondFactor(signal: AbortSignal): Promise<void> {
  await runMt(ofOwnTracker('limits', '--second-factor=required'), { signal });
}

/** @throws MtError */
export async function issueLoginCode(userId: string, signal: AbortSignal): Promise<string> {
  return (await runMt<{ login_code: string }>(ofOwnTracker('users', 'login_code', userId), { signal })).login_code;
}

/** Gives the role to the server's only account. @returns null if there are others; else the address for its browser. @throws MtError */
export async function makeFirstOperator(userId: string, signal: AbortSignal): Promise<{ url: string | null } | null> {
  const { users } = await runMt<{ users: unknown[] }>(ofOwnTracker('users', 'list'), { signal });
  return users.length > 1 ? null : await runMt(ofOwnTracker('users', 'operator', userId), { signal });
}
