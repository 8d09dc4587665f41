// What a tracker or a daemon does with lines that are typed at its terminal.
import { createInterface } from 'node:readline';
import { isForeground } from '../system/process/processes.ts';

/**
 * Calls `stop` on the line `quit`, and ignores the end of the input. Any other line gets a hint, which
 * does not repeat the line: it may hold a password.
 * @param shell the command that opens the prompt.
 */
export function stopOnQuit(program: string, stop: () => void, shell = 'mt shell'): void {
  if (!isForeground()) return; // reading a terminal from the background would suspend us
  const lines = createInterface({ input: process.stdin }).on('error', () => {});
  // After Ctrl-Z and `bg`, or `fg`. Both calls throw once the input has ended.
  const onContinue = (): void => void (isForeground() ? lines.resume() : lines.pause());
  process.on('SIGCONT', onContinue);
  lines.once('close', () => process.off('SIGCONT', onContinue));
  lines.on('line', (line) => {
    const word = line.trim();
    if (word === 'quit') stop();
    else if (word !== '')
      process.stderr.write(`${program} takes only "quit" here. Type commands in another terminal, after: ${shell}\n`);
  });
}
