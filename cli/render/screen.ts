// Fits text to the terminal's width. Without a terminal, lines are never truncated or wrapped.
import { widthOf, wrap } from './text.ts';

type Stream = NodeJS.WriteStream;

/** Narrower, and lines may be cut by the terminal itself. */
const COLUMNS_MIN = 20;

let isWhole = false;

/** --full: long names, paths and hashes are shown whole, and the terminal wraps them as it likes. */
export function showWhole(whole: boolean): void {
  isWhole = whole;
}

/** With --full, and whenever the answer goes to a file or a program. */
export function showsWhole(): boolean {
  return isWhole || !process.stdout.isTTY;
}

/** Columns of the terminal behind a stream; Infinity when there is none, or with --full. */
export function columnsOf(stream: Stream): number {
  return stream.isTTY && stream.columns > 0 && !isWhole
    ? Math.max(COLUMNS_MIN, stream.columns)
    : Number.POSITIVE_INFINITY;
}

/** The same regardless of --full, since redrawing in place must know how lines wrap. */
export function rowLength(stream: Stream): number {
  return stream.columns > 0 ? Math.max(COLUMNS_MIN, stream.columns) : Number.POSITIVE_INFINITY;
}

/** Prints lines, each wrapped between words where the terminal is too narrow. */
export function print(stream: Stream, text: string): void {
  const columns = columnsOf(stream);
  const lines =
    columns === Number.POSITIVE_INFINITY ? [text] : text.split('\n').flatMap((line) => fitting(line, columns));
  stream.write(`${lines.join('\n')}\n`);
}

/** If a line is too long, a command at its end gets its own line, so that users can copy it. */
function fitting(line: string, columns: number): string[] {
  const [sentence, command] = widthOf(line) > columns ? line.split(/(?<=:) (?=mt [^:]+$)/) : [line];
  const isWhole = command !== undefined && widthOf(command) <= columns;
  return isWhole ? [...wrap(sentence!, columns), command] : wrap(line, columns);
}
