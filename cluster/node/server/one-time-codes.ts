// Compares a typed code with an account's app and recovery codes. The log gets only the verdict, and the caller learns
// nothing before the state machine has counted it.

import { hashRecoveryCode, isBlankCode, isRecoveryCode, stepOfCode } from '../../../codec/auth/one-time-code.ts';
import { isMtError, MtError } from '../../../codec/errors.ts';
import { fromHex, toHex } from '../../state/base/bytes.ts';
import type { CodeVerdict } from '../../state/log/payloads.ts';
import type { ServerContext } from './context.ts';

/**
 * Checks a typed code, and returns the log entry's `code` field, which is absent without a code or an authenticator.
 * Call it after a read barrier.
 */
export function codeVerdictField(
  { state, medianClock }: ServerContext,
  userId: string,
  typed: string | undefined,
): { code?: CodeVerdict } {
  const user = state().users.get(userId);
  const app = user && state().factors.authenticatorOf(user);
  if (app === undefined || typed === undefined || isBlankCode(typed)) return {};
  const { version } = app;
  if (!isRecoveryCode(typed)) {
    return { code: { kind: 'app', version, match: stepOfCode(fromHex(app.secret), typed, medianClock.nowMs()) } };
  }
  const position = app.recoveryHashes.indexOf(toHex(hashRecoveryCode(typed)));
  return { code: { kind: 'recovery', version, match: position === -1 ? null : position } };
}

/** Returns a sentence with the time by which codes are checked, for comparison with a phone's clock. */
export function serverTimeSentence({ medianClock }: ServerContext): string {
  return `The server's time is ${new Date(medianClock.nowMs()).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
}

/**
 * Returns a `catch` handler that adds the server's time to the refusal of an app's code. It ignores whether the code
 * matched, which only the state machine may reveal.
 */
export function addServerTime(context: ServerContext, { code }: { code?: CodeVerdict }): (error: unknown) => never {
  return (error) => {
    if (code?.kind !== 'app' || !isMtError(error, 'SECOND_FACTOR_NEEDED')) throw error;
    const message = `${error.message}. ${serverTimeSentence(context)}`;
    throw new MtError(error.code, { ...error.reason, message }, error.advice);
  };
}
