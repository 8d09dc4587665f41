// The signals that stop a daemon, and the signal that reloads its settings.
import { SYSTEM } from '../base/kind.ts';

/** Windows sends SIGHUP when the window is closed, and SIGBREAK for Ctrl-Break. */
const STOP: readonly NodeJS.Signals[] = SYSTEM === 'windows' ? ['SIGINT', 'SIGBREAK', 'SIGHUP'] : ['SIGTERM', 'SIGINT'];

export function onStopSignal(stop: () => void): void {
  for (const signal of STOP) process.on(signal, stop);
}

/** Calls `reload` on SIGHUP. Windows has no reload signal, so changed settings apply from the next start. */
export function onReloadSignal(reload: () => void): void {
  if (SYSTEM !== 'windows') process.on('SIGHUP', reload);
}
