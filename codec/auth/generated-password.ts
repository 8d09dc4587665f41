import { randomBytes } from 'node:crypto';

/** A password that an operator hands over: 16 letters and digits, which nobody guesses, and which can be read out on the phone. */
export function generatePassword(): string {
  return randomBytes(8).toString('hex');
}
