// Makes one argument of an invitation that was pasted after `mt join` without quotes, and that the shell split into
// words.

import { decodeInvitation } from '../../codec/auth/invitation.ts';
import { MtError } from '../../codec/errors.ts';
import { orNull } from '../../codec/or-null.ts';

/** The arguments that may follow the code: a name and a password. */
const ARGUMENTS_AFTER_CODE_MAX = 2;
/** The code may follow these in a pasted command line. */
const OF_COMMAND: ReadonlySet<string> = new Set(['$', 'npx', 'mt', 'join']);

/**
 * Joins the words of a pasted invitation into one argument.
 * @throws MtError USAGE if the end of a sentence could be taken for a name and a password.
 */
export function joinCodeWords(argv: readonly string[]): string[] {
  const flagsAt = argv.findIndex((word) => /^--\w/.test(word));
  const words = flagsAt === -1 ? argv : argv.slice(0, flagsAt);
  if (!hasCode(words)) return [...argv];
  const end = words.findIndex((_, at) => hasCode(words.slice(0, at + 1))) + 1;
  const start = words.slice(0, end).findLastIndex((_, at) => hasCode(words.slice(at, end)));
  const flags = argv.slice(words.length);
  const after = words.slice(end);
  const isSentence = words.slice(0, start).some((word) => !OF_COMMAND.has(word));
  if (isSentence && after.length > ARGUMENTS_AFTER_CODE_MAX) return [words.join(' '), ...flags];
  if (isSentence && after.length > 0 && !flags.includes('--password-stdin')) {
    throw new MtError(
      'USAGE',
      'The words after the invitation code may be the end of a sentence, or your name and password',
      'Put the pasted text in quotes, or give only the code: mt join <code> [user_id]',
    );
  }
  return [words.slice(start, end).join(' '), ...after, ...flags];
}

function hasCode(words: readonly string[]): boolean {
  return orNull(() => decodeInvitation(words.join(' '))) !== null;
}
