// A program's side of codec/control/supervision.ts.
import { once } from 'node:events';
import { createInterface, type Interface } from 'node:readline';
import {
  type ProgramReport,
  SUPERVISED_VARIABLE,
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

let responses: Interface | undefined;

/**
 * Sends a request to this program's supervisor, and returns the result. Only one request may be outstanding.
 * @throws MtError the supervisor's error.
 */
export async function requestFromSupervisor<Q extends keyof SupervisorRequests>(
  question: Q,
): Promise<SupervisorRequests[Q]> {
  responses ??= createInterface({ input: process.stdin });
  reportToSupervisor({ question });
  const response = JSON.parse((await once(responses, 'line'))[0]) as SupervisorResponse<Q>;
  if ('error' in response) throw MtError.fromWire(response.error);
  return response.result;
}

/** Calls `stop` when the supervisor requests a stop, or has died. */
export function onSupervisorGone(stop: () => void): void {
  if (IS_SUPERVISED) process.stdin.on('error', stop).on('end', stop).resume();
}
