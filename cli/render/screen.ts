// Fits text to the terminal's width. Without a terminal, lines are never truncated or wrapped.
import { widthOf, wrap } from './text.ts';

type Stream = NodeJS.WriteStream;

/** The narrowest width that output is fitted to. A narrower terminal wraps lines itself. */
const COLUMNS_MIN = 20;

let isWhole = false;

/** Applies --full: long names, paths and hashes are not truncated, and the terminal does the wrapping. */
export function setFullOutput(whole: boolean): void {
  isWhole = whole;
}

/** Reports whether truncation is off: with --full, or when stdout is not a terminal. */
export function isFullOutput(): boolean {
  return isWhole || !process.stdout.isTTY;
}

/** Returns the width of a stream's terminal; Infinity without a terminal, or with --full. */
export function columnsOf(stream: Stream): number {
  return stream.isTTY && stream.columns > 0 && !isWhole
    ? Math.max(COLUMNS_MIN, stream.columns)
    : Number.POSITIVE_INFINITY;
}

/** Returns the terminal's width regardless of --full, because redrawing in place must know how lines wrap. */
export function terminalWidthOf(stream: Stream): number {
  return stream.columns > 0 ? Math.max(COLUMNS_MIN, stream.columns) : Number.POSITIVE_INFINITY;
}

/** Prints lines, each wrapped between words where the terminal is too narrow. */
export function print(stream: Stream, text: string): void {
  const columns = columnsOf(stream);
  const lines =
    columns === Number.POSITIVE_INFINITY ? [text] : text.split('\n').flatMap((line) => fitLine(line, columns));
  stream.write(`${lines.join('\n')}\n`);
}

/** Wraps a line that is too long. A command at its end gets its own line, so that users can copy it. */
function fitLine(line: string, columns: number): string[] {
  const [sentence, command] = widthOf(line) > columns ? line.split(/(?<=:) (?=mt [^:]+$)/) : [line];
  const isWhole = command !== undefined && widthOf(command) <= columns;
  return isWhole ? [...wrap(sentence!, columns), command] : wrap(line, columns);
}
