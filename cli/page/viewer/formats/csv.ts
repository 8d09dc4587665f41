// Reads CSV as spreadsheets save it. Values stay text, so no number or date is misread.
import Papa from 'papaparse';

/** Where two fit equally well, the earlier one wins: between other delimiters, a comma is a decimal sign. */
const DELIMITERS = ['\t', ';', '|', ','];
const SAMPLE_ROWS = 1_000;
/** The most characters in a cell of Excel. An open quote that is followed by more is not merely cut off. */
const VALUE_LENGTH_MAX = 32_767;

/** A table's rows, or the number of the first row whose quotes are unbalanced, and would swallow the rows after it. */
export type Csv = { readonly rows: string[][] } | { readonly badRow: number };

/** Parses CSV. @param isCut the text may end within a row, which is then left out. */
export function parseCsv(text: string, isCut: boolean): Csv {
  // Excel's own way to name the delimiter.
  const named = /^"?sep=(.)"?(?:\r\n?|\n)/i.exec(text);
  const whole = text.slice(named?.[0].length ?? 0).replaceAll(/\r{0,2}\n|\r/g, '\n');
  const body = isCut ? whole.slice(0, whole.lastIndexOf('\n') + 1) || whole : whole;
  const { data: rows, errors } = Papa.parse<string[]>(body, { delimiter: named?.[1] ?? delimiterOf(body) });

  const endsInValue = isCut && (rows.at(-1)?.at(-1)?.length ?? 0) <= VALUE_LENGTH_MAX;
  const error = errors.find(({ code }) => !endsInValue || code !== 'MissingQuotes');
  if (error) return { badRow: (error.row ?? 0) + 1 };
  if (isCut && rows.length > 1) rows.pop();
  while (rows.at(-1)?.every((value) => value === '')) rows.pop();
  return { rows };
}

/**
 * Returns the delimiter that gives the most rows of equal width, less the rows in whose values it leaves a quote. So
 * one odd value costs one row. Papa's own guess splits decimal commas, and finds none below a title.
 */
function delimiterOf(text: string): string {
  // One column of numbers with decimal commas, below its heading.
  const [heading = '', ...lines] = text.split('\n', SAMPLE_ROWS);
  if (!/[\t;,|]/.test(heading) && lines.every((line) => /^-?[\d.]*(,\d*)?$/.test(line))) return ';';

  const fits = DELIMITERS.map((delimiter) => {
    const rows = sampleOf(text, delimiter);
    const counts = new Map<number, number>();
    for (const { length } of rows) if (length > 1) counts.set(length, (counts.get(length) ?? 0) + 1);
    const rowCount = Math.max(0, ...counts.values());
    const score = rowCount - rows.filter((row) => row.join().includes('"')).length;
    // In `1,red|blue,7`, the bar is within a value, and it is the commas that separate.
    const hidesCommas = delimiter === '|' && rows.every((row) => row.length < 2 || row.some(hasSeparatingComma));
    return { delimiter, rowCount, score, hidesCommas, quoteCount: rows.join().split('"').length - 1 };
  });
  const splitting = fits.filter(({ rowCount }) => rowCount > 0);
  splitting.sort(
    (a, b) => b.score - a.score || a.quoteCount - b.quoteCount || Number(a.hidesCommas) - Number(b.hidesCommas),
  );
  return splitting[0]?.delimiter ?? ',';
}

/** Reports whether a value has a comma that is neither a decimal sign nor followed by a space, as one in prose is. */
function hasSeparatingComma(value: string): boolean {
  return /,(?! )/.test(value) && !/^\W*[\d.]*,\d+\W*$/.test(value.trim());
}

/**
 * Returns the first rows as this delimiter splits them. A stray quote would swallow the rows after it, and only for the
 * right delimiter, so the lines of such a text are read one by one.
 */
function sampleOf(text: string, delimiter: string): string[][] {
  const whole = Papa.parse<string[]>(text, { delimiter, preview: SAMPLE_ROWS });
  if (whole.errors.length === 0) return whole.data;
  return text.split('\n', SAMPLE_ROWS).flatMap((line) => {
    const { data, errors } = Papa.parse<string[]>(line, { delimiter });
    return errors.length === 0 ? data : [line.split(delimiter)];
  });
}
