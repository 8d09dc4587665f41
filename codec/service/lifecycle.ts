// How mt-trackerd, mt-peerd and the gateway exit: on a signal, on an unexpected error, or because they cannot start.
import type { Logger } from 'pino';
import { isMtError, toMtError } from '../errors.ts';
import { COMMIT } from '../system/base/build.ts';
import { exitAfterStop, exitWithoutDestructors } from '../system/process/libc.ts';
import { onStopSignal } from '../system/process/signals.ts';
import { notifySystemd } from './notify.ts';
import { onSupervisorGone, onSupervisorNotice, reportToSupervisor } from './supervised.ts';

/** The timeout of a clean stop, which normally takes milliseconds. A hanging disk must not block the exit. */
const STOP_MS_MAX = 5_000;

type OnFatal = (error: unknown) => void;

/** Makes every uncaught error log this message and end the process. @returns the handler. */
export function exitOnUncaught(log: Logger, message: string): OnFatal {
  const onFatal = (error: unknown): void => {
    log.fatal({ err: error, commit: COMMIT }, message);
    if (isMtError(error)) reportToSupervisor({ failure: error.toWire() });
    exitWithoutDestructors(1);
  };
  process.on('uncaughtException', onFatal);
  process.on('unhandledRejection', onFatal);
  return onFatal;
}

/** On a stop signal, runs `close` once and ends the process. @returns a function that does the same. */
export function stopOnSignal(log: Logger, close: () => Promise<unknown>, onFatal: OnFatal): () => void {
  let isStopping = false;
  const stop = (): void => {
    if (isStopping) return;
    isStopping = true;
    setTimeout(() => exitWithoutDestructors(1), STOP_MS_MAX).unref();
    Promise.all([notifySystemd(log, 'STOPPING=1'), close()]).then(() => exitAfterStop(0), onFatal);
  };
  onStopSignal(stop);
  onSupervisorNotice(({ ping }) => ping && reportToSupervisor({}));
  onSupervisorGone(stop);
  return stop;
}

/** Reloads the configuration. A failure is only logged, and the program keeps running. */
export function tryReload(log: Logger, reload: () => void): void {
  try {
    reload();
  } catch (error) {
    const { code, message } = toMtError(error);
    log.error({ code, why: message }, 'the configuration cannot be read: all stays as it was');
  }
}

/** Reports the error, and exits with its number. @param json where to write it as JSON instead of text. */
export function exitWith(error: unknown, program: string, json: NodeJS.WriteStream | null): never {
  const failure = toMtError(error);
  const { message, suggestion, exit, code, cause } = failure;
  if (isMtError(error)) reportToSupervisor({ failure: error.toWire() });
  if (code === 'INTERNAL' && cause) console.error(cause);
  if (json) json.write(`${JSON.stringify({ error: failure.toWire() })}\n`);
  else process.stderr.write(`${program}: ${message}\n${suggestion ? `${suggestion}\n` : ''}`);
  exitWithoutDestructors(exit);
}
