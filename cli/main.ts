// `mt`: wires the arguments, signals and broken pipes to the runner. Does nothing else.

import { EXIT_OF } from '../codec/errors.ts';
import { guardOutput } from '../codec/system/process/output.ts';
import { hasFlag } from './input/arguments.ts';
import { recordCtrlC, reraiseCtrlC } from './input/ctrl-c.ts';
import { runCommandLine } from './run.ts';

// For a caller that runs many commands with one loaded bundle, as the tests do.
export { runCommandLine as runWords };

const interrupt = new AbortController();
process.once('SIGINT', () => {
  recordCtrlC('signal');
  interrupt.abort();
});
// On a signal, cleans up as after Ctrl-C (a progress bar hides the cursor), and then dies of that signal, as its sender
// expects.
let endedBy: NodeJS.Signals | null = null;
for (const signal of ['SIGTERM', 'SIGHUP'] as const) {
  process.once(signal, () => {
    endedBy = signal;
    interrupt.abort();
  });
}
guardOutput();

const words = process.argv.slice(2);
runCommandLine(words, interrupt.signal).then((exit) => {
  process.exitCode = exit;
  // Programs rely on the exit number 130, and on 0 from a command that runs until Ctrl-C, such as `mt mount`.
  const isAttended = process.stderr.isTTY && !hasFlag(words, '--json');
  if (isAttended && exit !== 0) process.once('exit', reraiseCtrlC);

  if (endedBy) process.kill(process.pid, endedBy);
  // Output that a full pipe has not taken would keep the process alive after Ctrl-C.
  else if (exit === EXIT_OF.INTERRUPTED && process.stdout.writableLength > 0) process.exit();
});
