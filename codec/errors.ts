// The one table of errors: each has a stable code and an exit number, and travels over the wire in both directions.
// Every program throws MtError for a mistake of a user or a peer. A broken invariant of our own is an AssertionError
// and ends the process.
import * as v from 'valibot';

/** Exit number of each code. Codes are stable: programs rely on them. */
export const EXIT_OF = {
  INTERNAL: 1,
  USAGE: 2,
  INVALID_NAME: 2,
  INVALID_ARGUMENT: 2,
  INVALID_TRACKER_INFO: 2,
  DAEMON_UNREACHABLE: 3,
  DAEMON_VERSION: 3,
  NOT_LOGGED_IN: 4,
  INVALID_INVITATION: 4,
  BAD_CREDENTIALS: 4,
  SECOND_FACTOR_NEEDED: 4,
  TOO_MANY_ATTEMPTS: 4,
  ALREADY_LOGGED_IN: 4,
  NOT_MEMBER: 5,
  NOT_OWNER: 5,
  FORBIDDEN: 5,
  UNTRUSTED_CLUSTER: 5,
  LOCKED: 5,
  NO_SUCH_GROUP: 6,
  NO_SUCH_MEMBER: 6,
  NO_SUCH_FILE: 6,
  NO_SUCH_REQUEST: 6,
  NO_SUCH_DOWNLOAD: 6,
  NO_SUCH_SHARE: 6,
  NO_SUCH_SNAPSHOT: 6,
  NO_SUCH_COMPUTER: 6,
  NO_SUCH_LINK: 6,
  PATH_NOT_FOUND: 6,
  TRACKER_UNREACHABLE: 7,
  NO_QUORUM: 7,
  OUTCOME_UNKNOWN: 7,
  NO_SEEDERS: 7,
  TIMEOUT: 7,
  INTEGRITY: 8,
  DISK_FULL: 9,
  DISK_FAILED: 9,
  PERMISSION: 9,
  ADDRESS_IN_USE: 9,
  DATA_DIR_LOCKED: 9,
  NEEDS_ATTENTION: 9,
  VERSION_CONFLICT: 10,
  USER_EXISTS: 10,
  GROUP_EXISTS: 10,
  ALREADY_MEMBER: 10,
  ALREADY_REQUESTED: 10,
  FILE_EXISTS: 10,
  ALREADY_SHARED: 10,
  ALREADY_DOWNLOADED: 10,
  DESTINATION_EXISTS: 10,
  SNAPSHOT_EXISTS: 10,
  INTERRUPTED: 130,
  // Errors between programs. A user sees them only after a serious fault.
  PROTOCOL: 1, // the other side sent something that is not our protocol
  PROTOCOL_VERSION: 3, // no common protocol version
  TOO_LARGE: 2, // beyond a limit of codec/limits.ts
  OVERLOADED: 7, // the receiver's queue is full: try later
  CLIENT_EXPIRED: 7, // the exactly-once client session is gone, so a retried command's outcome is unknown
  CANCELLED: 130, // the caller gave up
  CLOSED: 7, // the connection ended before the reply
} as const;

export type ErrorCode = keyof typeof EXIT_OF;

/**
 * Why something has failed: a sentence for a terminal, and a cause with its arguments for programs
 * (codec/causes/causes.ts).
 */
export interface Reason {
  readonly message: string;
  readonly cause?: string | undefined;
  readonly args?: Readonly<Record<string, string>> | undefined;
}

/** A suggestion that names a command or a flag of `mt`. A page leaves it out. */
export interface Advice {
  readonly text: string;
  readonly command: string;
}

/** Builds advice that contains a command, and records that command separately for clients. */
export function withCommand(before: string, command: string, after = ''): Advice {
  return { text: before + command + after, command };
}

/** The serialised form of an MtError. */
export interface ErrorWire extends Reason {
  code: ErrorCode;
  message: string;
  suggestion?: string | undefined;
  /** The command or flag that `suggestion` names. */
  command?: string | undefined;
}

/**
 * An expected error: what happened to what (`message`), what to do next (`suggestion`), a stable `code` for programs.
 */
export class MtError extends Error {
  /** A newer program may send a code that this one does not know. The message then explains it. */
  readonly code: ErrorCode;
  /** The message with its cause and arguments. `Error.cause` is already the underlying error. */
  readonly reason: Reason;
  readonly suggestion: string | undefined;
  readonly command: string | undefined;

  constructor(code: ErrorCode, reason: string | Reason, advice?: string | Advice, options?: ErrorOptions) {
    super(typeof reason === 'string' ? reason : reason.message, options);
    this.name = 'MtError';
    this.code = code;
    this.reason = typeof reason === 'string' ? { message: reason } : reason;
    this.suggestion = typeof advice === 'object' ? advice.text : advice;
    this.command = typeof advice === 'object' ? advice.command : undefined;
  }

  /** The suggestion with its command, for an error that is made from this one. */
  get advice(): string | Advice | undefined {
    return adviceOf(this);
  }

  get exit(): number {
    return Object.hasOwn(EXIT_OF, this.code) ? EXIT_OF[this.code] : EXIT_OF.INTERNAL;
  }

  toWire(): ErrorWire {
    const { code, message, suggestion, command } = this;
    const { cause, args } = this.reason;
    const wire = { code, message, ...(suggestion !== undefined && { suggestion }) };
    return { ...wire, ...(cause && { cause }), ...(args && { args }), ...(command && { command }) };
  }

  static fromWire(wire: ErrorWire): MtError {
    const { code, message, cause, args } = wire;
    return new MtError(code, { message, ...(cause && { cause }), ...(args && { args }) }, adviceOf(wire));
  }
}

function adviceOf({ suggestion, command }: Pick<ErrorWire, 'suggestion' | 'command'>): string | Advice | undefined {
  return suggestion === undefined || command === undefined ? suggestion : { text: suggestion, command };
}

/** The fields of a reason besides its message. */
export const causeEntries = { cause: v.optional(v.string()), args: v.optional(v.record(v.string(), v.string())) };

/**
 * An error without a cause. The schema is lenient, so that a newer program's unknown codes and fields do not lose the
 * message.
 */
export const bareErrorSchema = v.object({
  code: v.custom<ErrorCode>((code) => typeof code === 'string' && /^[A-Z][A-Z0-9_]{0,63}$/.test(code), 'an error code'),
  message: v.pipe(v.string(), v.maxLength(4096)),
  suggestion: v.optional(v.pipe(v.string(), v.maxLength(4096))),
});
export const errorWireSchema = v.object({
  ...bareErrorSchema.entries,
  ...causeEntries,
  command: v.optional(v.string()),
});

export function isMtError(error: unknown, ...codes: ErrorCode[]): error is MtError {
  return error instanceof MtError && (codes.length === 0 || codes.includes(error.code));
}

/**
 * Returns a `catch` handler that maps expected errors, such as NO_SUCH_FILE, to null and rethrows the rest. Without
 * codes it maps every MtError.
 */
export function nullOn(...codes: ErrorCode[]): (error: unknown) => null {
  return (error) => {
    if (isMtError(error, ...codes)) return null;
    throw error;
  };
}

/** Converts an unexpected error for the other side, without any detail that could contain a secret or a path. */
export function toMtError(error: unknown): MtError {
  if (error instanceof MtError) return error;
  // Resolving any relative path reads the working directory, so this can occur in every program.
  if ((error as { syscall?: string } | null)?.syscall === 'uv_cwd') {
    return new MtError(
      'PATH_NOT_FOUND',
      'The directory that you are in was deleted',
      'Go to another one, then try again.',
    );
  }
  const message = 'Something unexpected went wrong in the program. Its log has the details.';
  return new MtError('INTERNAL', message, undefined, { cause: error });
}

export const HOW_TO_LOG_IN = withCommand(
  'Log in with: ',
  'mt login <user_id>',
  '. If you have no account yet: mt join',
);

export function notLoggedIn(): MtError {
  return new MtError('NOT_LOGGED_IN', 'You are not logged in', HOW_TO_LOG_IN);
}

export function noQuorum(): MtError {
  return new MtError(
    'NO_QUORUM',
    'Too few trackers are running, so nothing can be changed right now',
    withCommand('Nothing was changed. See which trackers are missing with: ', 'mt tracker_status'),
  );
}

/** Like `noQuorum`, for a request that would have changed nothing anyway. */
export function noQuorumToRead(): MtError {
  return new MtError(
    'NO_QUORUM',
    'Too few trackers are running, so they cannot answer right now',
    withCommand('See which trackers are missing with: ', 'mt tracker_status'),
  );
}
