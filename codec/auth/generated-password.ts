import { randomBytes } from 'node:crypto';

/** Generates a password for an operator to hand over: 16 random hex digits, which can be read out on the phone. */
export function generatePassword(): string {
  return randomBytes(8).toString('hex');
}
