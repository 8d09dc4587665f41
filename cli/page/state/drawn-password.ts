// Whether the user has logged in on this page with a password that an operator has drawn.
import { signal } from '@preact/signals';
import { AnswerError, ask } from '../api/server.ts';
import { userId } from './store.ts';

/** Holds the user's name, so that reloading the page does not skip the change. A computer that a script has logged in is not asked. */
const STORAGE_KEY = 'mini-torrent drawn password';

interface DrawnPassword {
  readonly userId: string;
  /** In memory only. */
  readonly given?: string;
}

/** It concerns only the user whom it names. */
export const drawnPassword = signal<DrawnPassword | null>(null);

export function setDrawnPassword(drawn: DrawnPassword | null): void {
  drawnPassword.value = drawn;
  if (drawn === null) localStorage.removeItem(STORAGE_KEY);
  else localStorage.setItem(STORAGE_KEY, drawn.userId);
}

/** After a login. A server that does not answer, or is older, demands no change. */
export async function checkDrawnPassword(login: DrawnPassword): Promise<void> {
  try {
    setDrawnPassword((await ask('password_status', {})).is_drawn ? login : null);
  } catch (error) {
    if (!(error instanceof AnswerError)) throw error;
  }
}

/** Resumes an unfinished change. */
export function followDrawnPassword(): void {
  userId.subscribe((user) => {
    const isDue = user !== null && drawnPassword.peek() === null && localStorage.getItem(STORAGE_KEY) === user;
    if (isDue) void checkDrawnPassword({ userId: user });
  });
}
