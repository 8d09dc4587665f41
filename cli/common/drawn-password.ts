// After a login at a prompt: replaces a password that an operator has drawn, and therefore knows. Scripts are not asked.
import { isMtError } from '../../codec/errors.ts';
import { unchangedPassword } from '../../codec/text/new-password.ts';
import type { Ask } from '../client/folders.ts';
import { unanswered } from '../client/unanswered.ts';
import { type Password, readPassword } from '../input/passwords.ts';

interface Login {
  readonly userId: string;
  readonly password: Password;
  readonly signal: AbortSignal;
}

/** @throws MtError INTERRUPTED; the login stands then, and the next one asks again. */
export async function replaceDrawnPassword(ask: Ask, login: Login): Promise<void> {
  if (!login.password.isTyped) return;
  const status = await ask('password_status', {}).catch(unanswered);
  if (!status?.is_drawn) return;
  process.stderr.write('This password was given to you. Choose one of your own now.\n');
  await ask('change_password', { old_password: login.password.text, new_password: await askUntilGood(login) });
  process.stderr.write('Password changed.\n');
}

async function askUntilGood({ userId, password, signal }: Login): Promise<string> {
  for (;;) {
    try {
      const source = { fromStdin: false, noInput: false, isNew: true, userId, signal };
      const { text } = await readPassword('New password: ', source);
      if (text === password.text) throw unchangedPassword();
      return text;
    } catch (error) {
      if (!isMtError(error, 'INVALID_ARGUMENT')) throw error;
      process.stderr.write(`${error.message}.\n`);
    }
  }
}
