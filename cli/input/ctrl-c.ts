// Passes Ctrl-C on to the script that runs `mt`. bash stops a script only if it has received SIGINT itself, and its
// child has died of that signal. After any exit number, even 130, it runs the next command.
import { SYSTEM } from '../../codec/system/base/kind.ts';
import { isForeground } from '../../codec/system/process/processes.ts';

/** For kill(2), every process of the caller's process group. */
const OWN_PROCESS_GROUP = 0;

/** How Ctrl-C has arrived. A prompt puts the terminal in raw mode, where it is a key and no process gets a signal. */
type Arrival = 'signal' | 'key';

let arrival: Arrival | null = null;

export function recordCtrlC(how: Arrival): void {
  arrival = how;
}

export function hasPressedCtrlC(): boolean {
  return arrival !== null;
}

/** Ends the process by SIGINT if the user has pressed Ctrl-C. */
export function reraiseCtrlC(): void {
  // Windows has no such death, and would report exit 1.
  if (arrival === null || SYSTEM === 'windows') return;

  // For a key, signal the processes that the terminal would have signalled.
  const target = arrival === 'key' && isForeground() ? OWN_PROCESS_GROUP : process.pid;
  process.removeAllListeners('SIGINT');
  process.kill(target, 'SIGINT');
}
