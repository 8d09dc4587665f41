// Quotes a word so that it can be typed in a shell again.
import { escapeBidi } from '../../codec/bidi.ts';
import { shellWord } from '../../codec/system/shell-word.ts';
import { escapeForTerminal } from './escape.ts';

export function quoted(word: string): string {
  return shellWord(escapeForTerminal(escapeBidi(word)));
}
