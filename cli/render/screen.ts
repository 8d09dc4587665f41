// How wide the terminal is, and text that fits it. Off a terminal nothing is ever cut or wrapped: programs and files get whole lines.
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

/** The same, whatever --full says: what is drawn again in place must know its rows. */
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

/** A command at the end of a line that is too long gets a line of its own where it fits one: people copy it. */
function fitting(line: string, columns: number): string[] {
  const [sentence, command] = widthOf(line) > columns ? line.split(/(?<=:) (?=mt [^:]+$)/) : [line];
  const isWhole = command !== undefined && widthOf(command) <= columns;
  return isWhole ? [...wrap(sentence!, columns), command] : wrap(line, columns);
}
