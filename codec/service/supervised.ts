// A program's side of codec/control/supervision.ts.
import { EventEmitter, once } from 'node:events';
import { createInterface } from 'node:readline';
import {
  type ProgramReport,
  SUPERVISED_VARIABLE,
  type SupervisorNotice,
  type SupervisorRequests,
  type SupervisorResponse,
} from '../control/supervision.ts';
import { MtError } from '../errors.ts';

/** Whether `mt server` started this process. */
export const IS_SUPERVISED = process.env[SUPERVISED_VARIABLE] === '1';
// The program's own subprocesses are not supervised.
delete process.env[SUPERVISED_VARIABLE];

export function reportToSupervisor(report: ProgramReport): void {
  if (IS_SUPERVISED) process.stdout.write(`${JSON.stringify(report)}\n`);
}

/** Runs a synchronous step that may take minutes, so that the supervisor does not take it for a hang. */
export function withoutWatchdog<T>(step: () => T): T {
  reportToSupervisor({ is_busy: true });
  try {
    return step();
  } finally {
    reportToSupervisor({});
  }
}

const received = new EventEmitter();
let isReading = false;
let lastRequest: Promise<unknown> = Promise.resolve();

/** Starts to read the supervisor's responses and notices. Until then they wait in the pipe. */
function readStdin(): void {
  if (isReading) return;
  isReading = true;
  createInterface({ input: process.stdin })
    .on('error', () => {})
    .on('line', (line) => {
      const message = JSON.parse(line) as { notice?: SupervisorNotice };
      if (message.notice) received.emit('notice', message.notice);
      else received.emit('response', message);
    });
}

/** Calls `handler` for each notice. Register it before the first request and before `onSupervisorGone`. */
export function onSupervisorNotice(handler: (notice: SupervisorNotice) => void): void {
  received.on('notice', handler);
}

/**
 * Sends a request to this program's supervisor, and returns the result. Requests are queued: a response has no id.
 * @throws MtError the supervisor's error.
 */
export function requestFromSupervisor<Q extends keyof SupervisorRequests>(question: Q): Promise<SupervisorRequests[Q]> {
  const result = lastRequest.then(() => request(question));
  lastRequest = result.catch(() => {});
  return result;
}

async function request<Q extends keyof SupervisorRequests>(question: Q): Promise<SupervisorRequests[Q]> {
  readStdin();
  reportToSupervisor({ question });
  const response = (await once(received, 'response'))[0] as SupervisorResponse<Q>;
  if ('error' in response) throw MtError.fromWire(response.error);
  return response.result;
}

/** Calls `stop` when the supervisor requests a stop, or has died. */
export function onSupervisorGone(stop: () => void): void {
  if (!IS_SUPERVISED) return;
  process.stdin.on('error', stop).on('end', stop);
  readStdin();
}
