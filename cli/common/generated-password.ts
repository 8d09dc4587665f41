// After an interactive login, replaces a password that an operator has generated, and therefore knows. Scripts are not
// prompted.
import { isMtError } from '../../codec/errors.ts';
import { unchangedPasswordError } from '../../codec/text/new-password.ts';
import type { DaemonRpc } from '../client/folders.ts';
import { nullOnFailure } from '../client/null-on-failure.ts';
import { type Password, readPassword, tryPassword } from '../input/passwords.ts';

interface Login {
  readonly user_id: string;
  readonly password: Password;
  readonly signal: AbortSignal;
}

/**
 * Runs a login request like `tryPassword`, and then has the user replace a generated password.
 * @throws MtError INTERRUPTED; the login may then have succeeded, and the next one prompts again.
 */
export function tryLogin<T>(rpc: DaemonRpc, login: Login, request: (password: string) => Promise<T>): Promise<T> {
  return tryPassword(login.password, async (accepted) => {
    const answer = await request(accepted);
    if (login.password.askAgain) await replaceIfGenerated(rpc, login, accepted);
    return answer;
  });
}

async function replaceIfGenerated(rpc: DaemonRpc, login: Login, old_password: string): Promise<void> {
  const status = await rpc('password_status', {}).catch(nullOnFailure);
  if (!status?.is_drawn) return;
  process.stderr.write('This password was given to you. Choose one of your own now.\n');
  await rpc('change_password', { old_password, new_password: await askUntilGood(login, old_password) });
  process.stderr.write('Password changed.\n');
}

async function askUntilGood({ user_id: userId, signal }: Login, generated: string): Promise<string> {
  for (;;) {
    try {
      const source = { fromStdin: false, noInput: false, isNew: true, userId, signal };
      const { text } = await readPassword('New password: ', source);
      if (text === generated) throw unchangedPasswordError();
      return text;
    } catch (error) {
      if (!isMtError(error, 'INVALID_ARGUMENT')) throw error;
      process.stderr.write(`${error.message}.\n`);
    }
  }
}
