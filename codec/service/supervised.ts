// A program's side of codec/control/supervision.ts.
import { once } from 'node:events';
import { createInterface, type Interface } from 'node:readline';
import { type Answer, type Questions, type Report, SUPERVISED_VARIABLE } from '../control/supervision.ts';
import { MtError } from '../errors.ts';

export const IS_SUPERVISED = process.env[SUPERVISED_VARIABLE] === '1';
// The program's own subprocesses are not supervised.
delete process.env[SUPERVISED_VARIABLE];

export function tellSupervisor(report: Report): void {
  if (IS_SUPERVISED) process.stdout.write(`${JSON.stringify(report)}\n`);
}

let answers: Interface | undefined;

/**
 * Sends a request to this program's supervisor, and returns the result. Only one request may be outstanding.
 * @throws MtError the supervisor's error.
 */
export async function askOwnSupervisor<Q extends keyof Questions>(question: Q): Promise<Questions[Q]> {
  answers ??= createInterface({ input: process.stdin });
  tellSupervisor({ question });
  const answer = JSON.parse((await once(answers, 'line'))[0]) as Answer<Q>;
  if ('error' in answer) throw MtError.fromWire(answer.error);
  return answer.result;
}

/** Calls `stop` when the supervisor requests a stop, or has died. */
export function onSupervisorGone(stop: () => void): void {
  if (IS_SUPERVISED) process.stdin.on('error', stop).on('end', stop).resume();
}
