// Fits a command's output into a page.

const COLUMNS = 110;
/** A line is not broken at punctuation if less than this would remain on it. */
const CLAUSE_COLUMNS_MIN = 40;
/** With its reply. A test must decline this offer, which a reader would accept. */
const LOGIN_OFFER = /^(\n?The server can start whenever|Start mini-torrent whenever).*--at-login[^\n]*$/gms;

/** Returns the output with `…` in place of what is left out, and with its long lines broken. */
export function layOut(output: string, omits: readonly RegExp[] = []): string {
  let shown = output;
  for (const pattern of [LOGIN_OFFER, ...omits]) shown = shown.replaceAll(pattern, '…');
  return shown
    .replaceAll(/^…(\n+…)+$/gm, '…')
    .split('\n')
    .flatMap(wrap)
    .join('\n');
}

/**
 * Breaks a long line, if possible after punctuation, so that a command in it stays whole. The rest of a table's row
 * or of a numbered step is indented.
 */
function wrap(line: string): string[] {
  if (line.length <= COLUMNS) return [line];

  const indent = /^(\d\. |.{0,40} {2}(?=\S))/.exec(line)?.[0].length ?? 0;
  const afterClause = Math.max(...['. ', ': ', '; '].map((mark) => line.lastIndexOf(mark, COLUMNS - 1))) + 1;
  const end = afterClause >= indent + CLAUSE_COLUMNS_MIN ? afterClause : line.lastIndexOf(' ', COLUMNS);
  if (end <= indent) return [line];
  return [line.slice(0, end).trimEnd(), ...wrap(' '.repeat(indent) + line.slice(end + 1))];
}
