// Assertions of loss, leak and access. The gate never reruns a file in which one failed, because a fault of this kind
// that shows only sometimes is still a fault.
import { writeSync } from 'node:fs';
import * as assert from 'uvu/assert';
import { type ErrorCode, EXIT_OF } from '../../codec/errors.ts';
import { reportToGate } from '../gate/events.ts';

/** Data was lost or leaked, or somebody got access without the right. */
export class SafetyError extends Error {
  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'SafetyError';
    // Reported at once, because the test's clean-up may hang, or throw another error in place of this one.
    reportToGate({ type: 'safety-failure' });
    writeSync(1, `\nSAFETY FAILURE: ${message.split('\n')[0]!.slice(0, 200)}\n`);
  }
}

function asSafetyError(error: unknown): SafetyError {
  if (error instanceof SafetyError) return error;
  const { message, stack, details } = error as assert.Assertion;
  return Object.assign(new SafetyError(`${message}${details ? `\n${details}` : ''}`, { cause: error }), { stack });
}

/** Wraps an assertion, and those that are its properties, such as `is.not`. */
function guarded<T extends object>(assertions: T): T {
  return new Proxy(assertions, {
    get(target, name) {
      const member = Reflect.get(target, name);
      return typeof member === 'function' ? guarded(member) : member;
    },
    apply(target, self, args) {
      try {
        return Reflect.apply(target as () => void, self, args);
      } catch (error) {
        throw asSafetyError(error);
      }
    },
  });
}

/** uvu's assertions, which fail with a `SafetyError`: `safety.is(bob.read('.env'), null)`. */
export const safety: typeof assert = guarded({ ...assert });

/** Whether a refusal guards access or data, so that a success in its place is a `SafetyError`. */
export function isSafeguard(code: ErrorCode): boolean {
  return (['NOT_LOGGED_IN', 'FORBIDDEN', 'INTEGRITY', 'FILE_EXISTS'] as const).some(
    (kind) => EXIT_OF[kind] === EXIT_OF[code],
  );
}

/** For a wait or a command whose failure means a loss, a leak or access without the right. */
export function forSafety<T>(outcome: Promise<T>): Promise<T> {
  return outcome.catch((error) => {
    throw asSafetyError(error);
  });
}
