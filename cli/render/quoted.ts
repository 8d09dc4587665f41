// Quotes a word so that it can be typed in a shell again.
import { escapeBidi } from '../../codec/bidi.ts';
import { shellWord } from '../../codec/system/shell-word.ts';
import { harmless } from './harmless.ts';

export function quoted(word: string): string {
  return shellWord(harmless(escapeBidi(word)));
}
