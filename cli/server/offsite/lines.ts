// Reads a child's output by lines. node:readline would also split at U+2028, which a file name may contain.
import type { Readable } from 'node:stream';

export async function forEachLine(stream: Readable, onLine: (line: string) => void): Promise<void> {
  let unfinished = '';
  for await (const chunk of stream.setEncoding('utf8')) {
    const lines = (unfinished + chunk).split('\n');
    unfinished = lines.pop()!;
    for (const line of lines) onLine(line);
  }
  if (unfinished !== '') onLine(unfinished);
}
