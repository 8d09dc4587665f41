// The flag --otp, which takes the code of an authenticator app or a recovery code.
import * as Flags from '@oclif/core/flags';
import { MtError } from '../../codec/errors.ts';
import { withAsciiDigits } from '../../codec/text/digits.ts';
import { TYPED_CODE_LENGTH_MAX } from '../../codec/tracker/factor-rpc.ts';

/** Apps show a code as `123 456`, and a recovery code has four groups. */
const GROUPED = [
  { count: 2, pattern: /^\d{3} \d{3}$/ },
  { count: 4, pattern: /^\w{4} \w{4} \w{4} \w{4}$/ },
];

export function otpFlag(description: string) {
  return Flags.string({ description, helpValue: 'CODE' });
}

/**
 * Makes one word of a code that was typed with spaces and without quotes. Its end would be taken for a name or a
 * password.
 */
export function joinOtpWords(argv: readonly string[]): string[] {
  const flagAt = argv.findIndex((word) => word === '--otp' || word.startsWith('--otp='));
  if (flagAt === -1) return [...argv];
  const first = argv[flagAt] === '--otp' ? flagAt + 1 : flagAt;
  for (const { count, pattern } of GROUPED) {
    const joined = argv.slice(first, first + count).join(' ');
    if (pattern.test(withAsciiDigits(joined).replace('--otp=', ''))) return argv.toSpliced(first, count, joined);
  }
  return [...argv];
}

/** Checks the length of a typed code or secret. @throws MtError INVALID_ARGUMENT, which does not repeat the text. */
export function requireCodeLength<T extends string | undefined>(typed: T): T {
  if (typed === undefined || typed.length <= TYPED_CODE_LENGTH_MAX) return typed;
  throw new MtError('INVALID_ARGUMENT', "This text is too long for a code or for an app's secret");
}
