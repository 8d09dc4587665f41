// The codes of an authenticator app (RFC 6238: SHA-1, six digits, 30 s), and the recovery codes that replace the app.
// This file is stateless: the trackers' state machine refuses a code that was used before.
import { createHash, randomInt } from 'node:crypto';
import { HOTP, Secret, TOTP } from 'otpauth';
import { withAsciiDigits } from '../text/digits.ts';

const STEP_MS = 30_000;
/** The accepted time steps. RFC 6238 §5.2 allows one step back for typing; one step ahead allows for a fast clock. */
const STEP_OFFSETS = [-1, 0, 1];
/** The 160 bits that RFC 4226 §4 recommends. */
const SECRET_SIZE = 20;
/** Crockford's base 32, in which no two characters look alike. */
const RECOVERY_DIGITS = '0123456789abcdefghjkmnpqrstvwxyz';
/** The digits in a recovery code. They hold 80 bits, so a fast hash suffices. */
const RECOVERY_LENGTH = 16;

/**
 * Generates a TOTP secret and its otpauth URI.
 * @param account the label in the authenticator app. Some apps silently replace an entry with the same label.
 */
export function generateTotpSecret(account: string): { secret: string; uri: string } {
  const secret = new Secret({ size: SECRET_SIZE });
  // A colon separates the issuer from the account.
  const label = account.replaceAll(':', '-');
  return { secret: secret.base32, uri: new TOTP({ issuer: 'mini-torrent', label, secret }).toString() };
}

/** Parses a TOTP secret. @returns null unless the text is base 32 (RFC 4648). */
export function parseTotpSecret(typed: string): Uint8Array<ArrayBuffer> | null {
  const text = withoutSeparators(typed).replace(/=+$/, '');
  return /^[a-z2-7]+$/.test(text) ? Uint8Array.from(Secret.fromBase32(text).bytes) : null;
}

/** Returns the time step around `nowMs` that matches a typed code, or null. If two steps match, the later wins. */
export function stepOfCode(secret: Uint8Array, typed: string, nowMs: number): number | null {
  const token = withoutSeparators(typed);
  const key = new Secret({ buffer: Uint8Array.from(secret).buffer });
  const steps = STEP_OFFSETS.map((offset) => Math.floor(nowMs / STEP_MS) + offset);
  // Every step is tried, so that timing does not reveal a match.
  const matching = steps.filter((counter) => HOTP.validate({ token, secret: key, counter, window: 0 }) !== null);
  return matching.at(-1) ?? null;
}

/** Generates a recovery code, such as `7kq2-m9xd-0t4w-hc5e`. */
export function generateRecoveryCode(): string {
  const digits = Array.from({ length: RECOVERY_LENGTH }, () => RECOVERY_DIGITS[randomInt(RECOVERY_DIGITS.length)]);
  return digits.join('').replaceAll(/.{4}(?!$)/g, '$&-');
}

/** Reports whether the text is meant as a recovery code, even a mistyped one. A TOTP code is far shorter. */
export function isRecoveryCode(typed: string): boolean {
  return withoutSeparators(typed).length > RECOVERY_LENGTH / 2;
}

/** Hashes a recovery code. The letter o counts as 0, and i and l as 1, since handwriting confuses them. */
export function hashRecoveryCode(typed: string): Uint8Array<ArrayBuffer> {
  const code = withoutSeparators(typed).replaceAll('o', '0').replaceAll(/[il]/g, '1');
  return Uint8Array.from(createHash('sha256').update(`mini-torrent recovery code ${code}`).digest());
}

/** Reports whether a typed one-time code is empty apart from separators. */
export function isBlankCode(typed: string): boolean {
  return withoutSeparators(typed) === '';
}

/**
 * Normalises a code to lower case and ASCII digits, without spaces, dashes or the invisible characters of pasted text.
 */
function withoutSeparators(typed: string): string {
  return withAsciiDigits(typed.normalize('NFKC'))
    .replaceAll(/[\s\p{Pd}\p{Cf}]/gu, '')
    .toLowerCase();
}
