// Quotes an argument for display, so that it can be pasted into a shell.

import { shellWord } from '../../codec/system/base/shell-word.ts';
import { escapeBidi } from '../../codec/text/bidi.ts';
import { escapeForTerminal } from './escape.ts';

export function quoteForShell(word: string): string {
  return shellWord(escapeForTerminal(escapeBidi(word)));
}
