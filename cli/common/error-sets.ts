// The errors that many commands have in common. The help lists them with their exit numbers.
import { type ErrorCode, EXIT_OF } from '../../codec/errors.ts';

/** The errors of any command that calls the daemon. */
export const DAEMON_ERRORS: readonly ErrorCode[] = ['USAGE', 'DAEMON_UNREACHABLE', 'DAEMON_VERSION', 'INTERRUPTED'];
/** The errors of commands that read from the trackers as the logged-in user. */
export const READ_ERRORS: readonly ErrorCode[] = [
  ...DAEMON_ERRORS,
  'NOT_LOGGED_IN',
  'TRACKER_UNREACHABLE',
  'NO_QUORUM',
  'TIMEOUT',
];
/** The errors of commands that change the trackers' state as the logged-in user. */
export const CHANGE_ERRORS: readonly ErrorCode[] = [
  ...DAEMON_ERRORS,
  'NOT_LOGGED_IN',
  'TRACKER_UNREACHABLE',
  'NO_QUORUM',
  'OUTCOME_UNKNOWN',
];

/** The errors of `mt lock` and `mt unlock`. */
export const LOCK_ERRORS: readonly ErrorCode[] = [
  ...CHANGE_ERRORS,
  'TIMEOUT',
  'INVALID_NAME',
  'INVALID_ARGUMENT',
  'NO_SUCH_GROUP',
  'NO_SUCH_FILE',
  'NOT_MEMBER',
  'FORBIDDEN',
  'LOCKED',
  'NEEDS_ATTENTION',
];
/** The errors of commands that attach a local directory to a group. */
export const DIRECTORY_ERRORS: readonly ErrorCode[] = [
  ...CHANGE_ERRORS,
  'INVALID_NAME',
  'INVALID_ARGUMENT',
  'NO_SUCH_GROUP',
  'NOT_MEMBER',
  'PATH_NOT_FOUND',
  'PERMISSION',
];

/** Groups distinct error codes by exit number, in ascending order. */
export function groupByExit(codes: readonly ErrorCode[]): [number, ErrorCode[]][] {
  return [...Map.groupBy(new Set(codes), (code) => EXIT_OF[code] as number)].sort(([a], [b]) => a - b);
}
