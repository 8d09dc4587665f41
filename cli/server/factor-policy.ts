// The second factor of this computer's server, as far as the cluster key decides it.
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
