// The rule for a new password that a person types into a page or a prompt. Scripts may set any password, and existing
// ones keep working.
import { MtError } from '../errors.ts';

const LENGTH_MIN = 8;
/** Any part of these, forwards or backwards, is guessed early. The public list leaves such runs out. */
const RUNS = ['01234567890123456789', 'abcdefghijklmnopqrstuvwxyz', 'qwertyuiopasdfghjklzxcvbnm'];
const REPETITION = /^(.{1,4})\1+$/su;

/**
 * The list of common passwords. It is a separate file of the page, so that it is loaded only to check a new password.
 */
export const COMMON_PASSWORDS_FILE = 'common-passwords.txt';

/**
 * Builds COMMON_PASSWORDS_FILE: a line of credit, then each password that is long enough, in lower case, one per line.
 */
export function commonPasswordsText(credit: string, passwords: readonly string[]): string {
  return `${[credit, ...passwords.filter((password) => !isShort(password)).map(folded)].join('\n')}\n`;
}

/**
 * Checks that a new password is not short, common or the user's name.
 * @param userId the account's name, if it is known.
 * @param readCommon returns the content of COMMON_PASSWORDS_FILE.
 * @returns the error, or null for an acceptable password.
 */
export async function checkNewPassword(
  password: string,
  userId: string | null,
  readCommon: () => string | Promise<string>,
): Promise<MtError | null> {
  if (isShort(password))
    return refusal(
      `A new password needs at least ${LENGTH_MIN} characters`,
      'Choose a longer one, such as a few words.',
    );
  const whole = folded(password);
  // "Password1!" is guessed as soon as "password1".
  const forms = [whole, whole.replace(/[\s!?.*#]{1,3}$/, '')];
  if (userId !== null && forms.includes(folded(userId))) return refusal('A new password must not be your user name');
  const common = await readCommon();
  const isCommon = (form: string): boolean => common.includes(`\n${form}\n`) || isPattern(form);
  return forms.some(isCommon) ? refusal('This password is too common, and would be guessed') : null;
}

/** Returns the error for keeping a generated password, which the operator also knows. */
export function unchangedPasswordError(): MtError {
  return refusal('This is the password that you were given');
}

/** Reports whether the password has too few code points. A letter with its accent counts as one. */
function isShort(password: string): boolean {
  return [...password.normalize('NFC')].length < LENGTH_MIN;
}

function folded(text: string): string {
  return text.normalize('NFC').toLowerCase();
}

function isPattern(text: string): boolean {
  const backwards = [...text].reverse().join('');
  return REPETITION.test(text) || RUNS.some((run) => run.includes(text) || run.includes(backwards));
}

function refusal(message: string, advice = 'Choose another one, such as a few unrelated words.'): MtError {
  return new MtError('INVALID_ARGUMENT', message, advice);
}
