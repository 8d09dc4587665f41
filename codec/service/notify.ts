// Reports the state of a Type=notify service to systemd (NOTIFY_SOCKET; see sd_notify(3)). Node has no datagram Unix
// sockets, so systemd-notify sends the line. It waits until systemd has read it, and the unit needs NotifyAccess=all.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Logger } from 'pino';
import { systemProgram } from '../system/base/tools.ts';

const NOTIFY_MS_MAX = 5_000;
const run = promisify(execFile);

/**
 * Sends state lines to systemd. Does nothing without systemd, and only logs a failure.
 * @param state such as READY=1, STOPPING=1, STATUS=…
 */
export async function notifySystemd(log: Logger, ...state: string[]): Promise<void> {
  if (!process.env.NOTIFY_SOCKET) return;
  try {
    await run(systemProgram('systemd-notify'), [`--pid=${process.pid}`, ...state], { timeout: NOTIFY_MS_MAX });
  } catch (error) {
    log.warn({ err: error }, 'systemd could not be notified of the service state');
  }
}
