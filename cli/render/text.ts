// Measures, truncates and wraps text in terminal columns, not characters. Chinese, Japanese and Korean letters and
// emoji take two columns, and combining accents take none.
import stringWidth from 'string-width';
import { isPlainText } from './escape.ts';

const ELLIPSIS = '…';
/** Created lazily, since it costs a short command a quarter of its CPU time. */
let segmenter: Intl.Segmenter | undefined;

/** Returns the text's width in terminal columns. Colour codes take none. */
export function widthOf(text: string): number {
  return isPlainText(text) ? text.length : stringWidth(text);
}

/**
 * Truncates the text to `columns`, with `…` in place of what is removed.
 * @param where `middle` keeps the ending, which distinguishes files and paths.
 */
export function truncateText(text: string, columns: number, where: 'end' | 'middle' = 'end'): string {
  if (widthOf(text) <= columns) return text;
  const keptColumns = Math.max(0, columns - 1);
  const tailColumns = where === 'middle' ? Math.floor(keptColumns / 2) : 0;
  segmenter ??= new Intl.Segmenter();
  const letters = [...segmenter.segment(text)].map(({ segment }) => segment);
  const tail = asManyAsFit(letters.toReversed(), tailColumns).reverse().join('');
  const head = asManyAsFit(letters, keptColumns - widthOf(tail)).join('');
  return `${head}${ELLIPSIS}${tail}`;
}

function asManyAsFit(letters: readonly string[], columns: number): string[] {
  let used = 0;
  const end = letters.findIndex((letter) => {
    used += widthOf(letter);
    return used > columns;
  });
  return letters.slice(0, end === -1 ? letters.length : end);
}

/**
 * Wraps a line between words, to at most `columns`. Later lines have the first line's indent plus `hang`. A word that
 * is longer than a line is truncated in its middle. A final `sudo` command stays on one line, however long: pasted in
 * parts, it would run as other commands.
 */
export function wrap(line: string, columns: number, hang = 0): string[] {
  if (widthOf(line) <= columns) return [line];
  if (/^ *sudo /.test(line)) return [line.trimStart()];
  const [sentence, command] = line.split(/(?<=:) (?=sudo (?!.*\. )[^:]+$)/);
  if (command) return [...wrap(sentence!, columns, hang), command];
  const [blanks] = /^ */.exec(line)!;
  const indent = ' '.repeat(Math.min(blanks.length + hang, Math.floor(columns / 2)));
  const lines: string[] = [];
  let current = blanks;
  let isEmpty = true;
  for (const word of line.slice(blanks.length).split(' ')) {
    const longer = isEmpty ? current + word : `${current} ${word}`;
    if (widthOf(longer) <= columns) current = longer;
    else {
      if (!isEmpty) lines.push(current);
      const start = lines.length === 0 ? blanks : indent;
      current = start + truncateText(word, columns - start.length, 'middle');
    }
    isEmpty = false;
  }
  return [...lines, current];
}
