// The error for a word that is no command, with the one that was probably meant.
import { MtError } from '../../codec/errors.ts';
import { printable } from '../../codec/ids.ts';
import { didYouMean } from '../input/did-you-mean.ts';
import { COMMAND_NAMES } from './command-table.ts';
import { LIKELY_WORDS } from './likely-words.ts';

/** @param before what was typed before it, such as `help `. @returns USAGE for a word that is no command, with the one it probably was. */
export function unknownCommand(word: string, before = ''): MtError {
  const flag = word.startsWith('-');
  const near = flag ? undefined : nearestCommand(word);
  return new MtError(
    'USAGE',
    flag
      ? `"${printable(word)}" is a flag, and a command must come before it`
      : `There is no command "${printable(word)}"`,
    near ? `Did you mean: mt ${before}${before ? near.split(' ')[0] : near}` : 'List all commands with: mt help all',
  );
}

function nearestCommand(word: string): string | undefined {
  const likely = didYouMean(word, [...COMMAND_NAMES, ...LIKELY_WORDS.keys()]);
  return likely === undefined ? undefined : (LIKELY_WORDS.get(likely) ?? likely);
}
