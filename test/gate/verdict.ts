// Decides whether a finished test file has passed.
//
// uvu alone exits 0 when a before hook throws, a suite is never run, a `.only` is left or nothing matches, and hangs on
// a leaked socket. So a file passes only when it exits 0 in time, ended every suite, ran at least one test, passed all
// of them, gave a reason for each skip, and left no process behind.
import type { Exit } from './process.ts';

export interface Verdict {
  /** Why the file failed. Empty if it passed. */
  problems: string[];
  passed: number;
  failed: number;
  skips: string[];
}

interface Demands {
  source: string;
  limitMs: number;
  /** The option that makes a skip a failure, or null. */
  skipsForbiddenBy: string | null;
}

/** A call of `.run()`, or of a helper that defines a suite and runs it. */
const RUNS_SUITE = /^\s*[\w.]+\.run\(\);?$|^(runSideBySide|testTranscripts|await runWithBucketStores)\(/gm;

export function judge(exit: Exit, demands: Demands): Verdict {
  const verdict = readTotals(exit, demands);
  if (exit.isUnsafe) verdict.problems.unshift('an assertion of loss, leak or access failed');
  if (exit.left.length > 0 && !exit.timedOut) verdict.problems.push(`left running: ${exit.left.join(', ')}`);
  if (verdict.problems.length > 0 && verdict.failed === 0) verdict.failed = 1;
  return verdict;
}

/** Reports whether a file that was stopped early had already failed a case, for which uvu prints a cross. */
export function hasFailedSoFar({ isUnsafe, output }: Exit): boolean {
  return isUnsafe || output.includes('✘');
}

function readTotals(exit: Exit, { source, limitMs, skipsForbiddenBy }: Demands): Verdict {
  const problems = sourceProblems(source);
  if (exit.timedOut) problems.push(`still running after ${limitMs / 1000} s`);
  else if (exit.signal) problems.push(`killed by ${exit.signal}`);
  else if (exit.code !== 0) problems.push(`exit code ${exit.code}`);

  const skips = exit.events.filter((event) => event.type === 'skip').map(({ name, reason }) => `${name}: ${reason}`);
  const queued = exit.events.filter((event) => event.type === 'suite-queued');
  const ended = exit.events.filter((event) => event.type === 'suite-ended');
  if (ended.length !== queued.length) {
    problems.push(`${ended.length} of ${queued.length} suites ended`);
    return { problems, passed: 0, failed: 1, skips };
  }

  const total = ended.reduce((sum, suite) => sum + suite.total, 0);
  const passed = ended.reduce((sum, suite) => sum + suite.passed, 0);
  const skipped = ended.reduce((sum, suite) => sum + suite.skipped, 0);
  if (total === 0 && skipped === 0) problems.push('no test was executed');
  if (passed !== total) problems.push(`${total - passed} of ${total} tests did not pass`);
  if (skipped !== skips.length)
    problems.push(`${skipped} skipped, but ${skips.length} reasons (a .only counts as skips)`);
  if (skipsForbiddenBy && skipped > 0) {
    problems.push(`${skipsForbiddenBy}, but tests were skipped`);
  }
  return { problems, passed, failed: total - passed, skips };
}

/** What the source alone shows: a forgotten `.run()`, which leaves a whole suite out in silence, or a left `.only`. */
function sourceProblems(source: string): string[] {
  const problems: string[] = [];
  const suites = [...source.matchAll(/= suite(?:<[^\n]*>)?\(/g)].length;
  const runs = [...source.matchAll(RUNS_SUITE)].length;
  if (runs < Math.max(1, suites)) problems.push(`${suites} suites, but ${runs} are run: .run() is missing`);
  if (/^\s*\w+\.only\(/m.test(source)) problems.push('a .only is left');
  return problems;
}
