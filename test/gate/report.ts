// What the gate prints. `.ci/run` reads the lines that start with FAIL, FLAKY or LEFT OUT, the indented lines below
// them, and the last line.
import { stripVTControlCharacters } from 'node:util';
import type { Exit } from './process.ts';
import type { Verdict } from './verdict.ts';

/** Lines of a failure that are shown at once, so that the beginning of a long output says what is wrong. */
const EXCERPT_LINES_MAX = 24;

export interface FileResult extends Verdict, Exit {
  file: string;
  elapsedMs: number;
  /** The result comes from the run that this one resumes. */
  isSaved?: boolean;
}

export function hasFailed({ problems }: FileResult): boolean {
  return problems.length > 0;
}

export function printResult(result: FileResult): void {
  const { file, problems, passed, failed, skips, elapsedMs, cpuSeconds } = result;
  const times = `${(elapsedMs / 1000).toFixed(1).padStart(6)} s ${(cpuSeconds?.toFixed(1) ?? '?').padStart(6)} CPU s`;
  const counts = [`${passed} passed`, failed > 0 && `${failed} failed`, skips.length > 0 && `${skips.length} skipped`];
  const line = `${times}  ${file}  ${counts.filter(Boolean).join(', ')}${result.isSaved ? ' (saved result)' : ''}`;
  console.log(hasFailed(result) ? `FAIL ${line}: ${problems[0]}\n${excerpt(result.output)}` : `ok   ${line}`);
}

/** @param flaky the first results of the files that passed when they ran again. */
export function printLogs(results: readonly FileResult[], flaky: readonly FileResult[]): void {
  for (const { file, problems, output } of results.filter(hasFailed)) {
    console.log(`\n──── ${file}: ${problems.join('; ')}\n${output.trimEnd()}`);
  }
  const skips = results.flatMap(({ file, skips }) => skips.map((skip) => `  ${file}: ${skip}`));
  if (skips.length > 0) console.log(`\nSkipped:\n${skips.join('\n')}`);
  for (const { file, problems, output } of flaky) {
    console.log(`\nFLAKY ${file} passed only when it ran again, alone. Its first run: ${problems.join('; ')}`);
    console.log(quoted(stripVTControlCharacters(output).trimEnd().split('\n')));
  }
}

export function printLeftOut(files: readonly string[], total: number): void {
  if (files.length === 0) return;
  console.log(`\nLEFT OUT ${files.length} of ${total} files, which \`.ci/run --all\` runs`);
  for (const file of files.toSorted()) console.log(`  ${file}`);
}

function quoted(lines: readonly string[]): string {
  return lines.map((text) => `    │ ${text}`.trimEnd()).join('\n');
}

/** The first failing assertion; where uvu printed none, the end of the output. */
function excerpt(output: string): string {
  const lines = stripVTControlCharacters(output)
    .split('\n')
    .filter((text) => text.trim() !== '' && !text.includes('/node_modules/uvu/'));
  const first = lines.findIndex((text) => /^ {3}FAIL {2}/.test(text));
  const end = lines.findIndex((text) => /^ {2}Total: /.test(text));
  const shown =
    first >= 0
      ? lines.slice(first, end < first ? undefined : end).slice(0, EXCERPT_LINES_MAX)
      : lines.slice(-EXCERPT_LINES_MAX);
  return quoted(shown);
}
