// The error for an unknown command, with the command that was probably meant.
import { MtError } from '../../codec/errors.ts';
import { printable } from '../../codec/ids.ts';
import { nearestCommandWord } from '../input/did-you-mean.ts';
import { COMMAND_NAMES } from './command-table.ts';
import { COMMAND_SYNONYMS, VERB_SYNONYMS } from './synonyms.ts';

/**
 * Returns the USAGE error for an unknown command, with a suggestion.
 * @param before what was typed before it, such as `help `.
 */
export function unknownCommand(word: string, before = ''): MtError {
  const flag = word.startsWith('-');
  const near = flag ? undefined : nearestCommand(word);
  return new MtError(
    'USAGE',
    flag
      ? `"${printable(word)}" is a flag, and a command must come before it`
      : `There is no command "${printable(word)}"`,
    near ? `Did you mean: mt ${before}${before ? near.split(' --')[0] : near}` : 'List all commands with: mt help all',
  );
}

function nearestCommand(word: string): string | undefined {
  const known = [...COMMAND_NAMES, ...COMMAND_SYNONYMS.keys()];
  const [verb = '', ...nouns] = word.toLowerCase().split(/[-_]/);
  const reworded = (nouns.length > 0 ? (VERB_SYNONYMS.get(verb) ?? []) : []).map((other) => other + nouns.join('_'));
  const likely = [word, ...reworded].find((one) => known.includes(one)) ?? nearestCommandWord(word, known);
  return likely === undefined ? undefined : (COMMAND_SYNONYMS.get(likely) ?? likely);
}
