// Splits a line of `mt shell` into words, by the plain rules of a POSIX shell: blanks separate words, '…' takes
// everything literally, and in "…" and outside a backslash takes the next character literally (not on Windows, where it
// stands in paths). On Windows a doubled quote and a backtick escape instead, as `shellWord` writes them. There are no
// variables, globs or pipes.
import { MtError } from '../../codec/errors.ts';
import { ESCAPE } from '../../codec/system/base/shell-word.ts';
import { expandHome } from '../../codec/system/base/typed-path.ts';

interface SplitLine {
  words: string[];
  /** The unfinished word at the end of the line, and where it starts; null after a blank or at the beginning. */
  open: { text: string; start: number } | null;
  /** The quote that is still open at the end. */
  quote: '"' | "'" | null;
}

/** Splits a line, and tolerates an unclosed quote, because completion sees unfinished lines. */
export function splitLine(line: string, escapeCharacter = ESCAPE): SplitLine {
  const words: string[] = [];
  let text = '';
  let start = -1;
  let isFromHome = false;
  let quote: '"' | "'" | null = null;
  const end = () => words.push(isFromHome ? expandHome(text, process.env) : text);

  for (let at = 0; at < line.length; at++) {
    const character = line[at]!;
    if (quote === null && (character === ' ' || character === '\t')) {
      if (start >= 0) end();
      text = '';
      start = -1;
      continue;
    }

    if (start < 0) {
      start = at;
      isFromHome = character === '~';
    }
    if (escapeCharacter === null && isWindowsEscape(line.slice(at, at + 2), quote)) text += line[++at]!;
    else if (character === quote) quote = null;
    else if (quote === null && (character === '"' || character === "'")) quote = character;
    else if (character === escapeCharacter && quote !== "'" && at + 1 < line.length) text += line[++at]!;
    else text += character;
  }

  if (start >= 0) end();
  return { words, open: start >= 0 ? { text, start } : null, quote };
}

function isWindowsEscape(pair: string, quote: '"' | "'" | null): boolean {
  return quote === '"' ? /^(""|`[$`“”„])$/.test(pair) : quote === "'" && /^(['‘’‚‛])\1$/.test(pair);
}

/**
 * Quotes the prefix of a word so that `splitLine` reads it back: inside a quote that stays open, or with backslashes.
 */
export function quotePartialWord(text: string, quote: '"' | "'" | null): string {
  if (quote === "'") return `'${text.replaceAll("'", ESCAPE === null ? "''" : `'\\''`)}`;
  if (ESCAPE === null) return quote === null && !/[\s"']/.test(text) ? text : `"${text}`;
  if (quote === '"') return `"${text.replaceAll(/["\\]/g, '\\$&')}`;
  return text.replaceAll(/[\s"'\\]/g, '\\$&');
}

/** Splits a complete line into words. @throws MtError USAGE if a quote is not closed. */
export function splitWords(line: string): string[] {
  const { words, quote } = splitLine(line);
  if (quote !== null) throw new MtError('USAGE', `A quote (${quote}) is not closed`);
  return words;
}
