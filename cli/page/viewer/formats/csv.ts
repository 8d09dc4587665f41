// Reads CSV as spreadsheets save it: RFC 4180 with any common delimiter and line end. Values stay text, so no number or
// date is misread.

/** Where two fit equally well, the earlier one wins: between semicolons, a comma is a decimal sign. */
const DELIMITERS = ['\t', ';', ',', '|'];
const SAMPLE_CHARACTERS = 64 * 1024;

/** Parses CSV, detecting the delimiter. @param isCut the text may end within a row, which is then left out. */
export function parseCsv(text: string, isCut: boolean): string[][] {
  // Excel's own way to name the delimiter.
  const named = /^"?sep=(.)"?(?:\r\n?|\n)/i.exec(text);
  const body = text.slice(named?.[0].length ?? 0);
  const delimiter =
    named?.[1] ?? delimiterOf(body.slice(0, SAMPLE_CHARACTERS), isCut || body.length > SAMPLE_CHARACTERS);
  const { rows } = rowsOf(body, delimiter, isCut);
  if (isCut && rows.length > 1) rows.pop();
  while (rows.at(-1)?.every((value) => value === '')) rows.pop();
  return rows;
}

/**
 * Guesses the delimiter: that with the fewest stray quotes, and then the most rows of equal width. So titles and notes
 * around the table do no harm.
 */
function delimiterOf(sample: string, isCut: boolean): string {
  // One column of numbers with decimal commas, below its heading.
  const [heading = '', ...lines] = sample.split(/[\r\n]+/);
  if (!/[\t;,|]/.test(heading) && lines.every((line) => /^-?[\d.]*(,\d*)?$/.test(line))) return ';';
  const fits = DELIMITERS.map((delimiter) => {
    const { rows, quotesLeft } = rowsOf(sample, delimiter, isCut);
    const counts = new Map<number, number>();
    for (const { length } of rows) if (length > 1) counts.set(length, (counts.get(length) ?? 0) + 1);
    const rowCount = Math.max(0, ...counts.values());
    return { delimiter, rowCount, quotesLeft };
  });
  const splitting = fits.filter(({ rowCount }) => rowCount > 0);
  return splitting.sort((a, b) => a.quotesLeft - b.quotesLeft || b.rowCount - a.rowCount)[0]?.delimiter ?? ',';
}

/** Splits text into rows. `quotesLeft` counts the stray quotes in unquoted values. */
function rowsOf(text: string, delimiter: string, isCut: boolean): { rows: string[][]; quotesLeft: number } {
  const rows: string[][] = [];
  let quotesLeft = 0;
  const endsValue = (at: number) => at >= text.length || text[at] === delimiter || '\r\n'.includes(text[at]!);
  const afterSpaces = (from: number) => {
    let at = from;
    while (text[at] === ' ' && delimiter !== ' ') at++;
    return at;
  };

  let row: string[] = [];
  for (let at = 0; at <= text.length; at++) {
    const opening = afterSpaces(at);
    const closing = text[opening] === '"' ? closingQuoteOf(text, opening) : null;
    if (closing === -1 && isCut) return { rows: [...rows, [...row, text.slice(opening + 1)]], quotesLeft };
    // A quote that is never closed, or is followed by more text, is a character of the value.
    if (closing !== null && closing >= 0 && endsValue(afterSpaces(closing + 1))) {
      row.push(text.slice(opening + 1, closing).replaceAll('""', '"'));
      at = afterSpaces(closing + 1);
    } else {
      const first = at;
      for (; !endsValue(at); at++) if (text[at] === '"') quotesLeft++;
      row.push(text.slice(first, at));
    }
    if (text[at] === delimiter) continue;

    rows.push(row);
    row = [];
    // A program that adds its own \r to Windows' line ends writes \r\r\n.
    if (text.startsWith('\r\r\n', at)) at++;
    if (text.startsWith('\r\n', at)) at++;
  }
  return { rows, quotesLeft };
}

/** Returns the index of a value's closing quote, or -1. */
function closingQuoteOf(text: string, opening: number): number {
  let at = text.indexOf('"', opening + 1);
  while (at >= 0 && text[at + 1] === '"') at = text.indexOf('"', at + 2);
  return at;
}
