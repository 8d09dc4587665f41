// npm run -s trace [-- DIRECTORY] < REPORT: replaces the bundle positions in a stack trace or a log with source
// positions. DIRECTORY is a release's extracted source maps. Default: this checkout's build.
import { existsSync, readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

/** A file below dist/, or a bundle of the single executable, which has no directory. A JSON log doubles backslashes. */
const POSITION = /(?<=[\s(])(?:[^\s()]*dist[\\/]+(\w+)[\\/]+)?([\w-]+\.cjs):(\d+):(\d+)/g;

/** Replaces the bundle positions in a stack trace with source positions, using the source maps in `directory`. */
export function resolveTrace(trace: string, directory: string): string {
  const maps = new Map<string, SourceMap>();
  return trace.replaceAll(
    POSITION,
    (position, folder: string | undefined, file: string, line: string, column: string) => {
      const path = join(directory, folder ? join('dist', folder) : '', `${file}.map`);
      if (!existsSync(path)) return position;
      if (!maps.has(path)) maps.set(path, new SourceMap(JSON.parse(readFileSync(path, 'utf8'))));
      const entry = maps.get(path)!.findEntry(Number(line) - 1, Number(column) - 1);
      if (!('originalSource' in entry)) return position;
      return `${entry.originalSource.replace(/^(\.\.\/)+/, '')}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
    },
  );
}

if (import.meta.main) {
  const directory = process.argv[2] ?? join(import.meta.dirname, '..', '..');
  const trace = await text(process.stdin);
  const resolved = resolveTrace(trace, directory);
  process.stdout.write(resolved);
  if (resolved === trace) {
    console.error(
      `${directory} has no source map for this trace. Extract the release's maps, and name their directory.`,
    );
    process.exitCode = 1;
  }
}
