// Whether the user has logged in on this page with a password that an operator has generated.
import { signal } from '@preact/signals';
import type { Id } from '../../../codec/ids.ts';
import { RequestError, rpc } from '../api/server.ts';
import { userId } from './page-state.ts';

/**
 * Holds the user's name, so that reloading the page does not skip the change. After a script's login there is no
 * prompt.
 */
const STORAGE_KEY = 'mini-torrent drawn password';

interface GeneratedPassword {
  readonly userId: Id;
  /** The generated password, kept in memory only. */
  readonly given?: string;
}

/** The pending password change. It applies only to the user whom it names. */
export const generatedPassword = signal<GeneratedPassword | null>(null);

/** Records that the user must replace a generated password; null clears that. Only the user id is persisted. */
export function setGeneratedPassword(generated: GeneratedPassword | null): void {
  generatedPassword.value = generated;
  if (generated === null) localStorage.removeItem(STORAGE_KEY);
  else localStorage.setItem(STORAGE_KEY, generated.userId);
}

/** Checks after a login whether the password must be replaced. An unresponsive server requires no change. */
export async function checkGeneratedPassword(login: GeneratedPassword): Promise<void> {
  try {
    setGeneratedPassword((await rpc('password_status', {})).is_drawn ? login : null);
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
  }
}

/** Resumes an unfinished change. */
export function followGeneratedPassword(): void {
  userId.subscribe((user) => {
    const isDue = user !== null && generatedPassword.peek() === null && localStorage.getItem(STORAGE_KEY) === user;
    if (isDue) void checkGeneratedPassword({ userId: user });
  });
}
