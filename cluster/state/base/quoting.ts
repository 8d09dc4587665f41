// Errors whose suggestion names a file. A tracker quotes the name for a POSIX shell, and the daemon for its own
// platform's (daemon/network/trackers/suggestions.ts).
import type { FileCommand } from '../../../codec/causes/cause.ts';
import { suggestionOf } from '../../../codec/causes/causes.ts';
import { type ErrorCode, MtError, type Reason } from '../../../codec/errors.ts';

export function fileRefusal(code: ErrorCode, reason: Reason): MtError {
  return new MtError(code, reason, suggestionOf(reason, posixCommand));
}

const posixCommand: FileCommand = (start, name, { operand, flags } = {}) =>
  ['mt', start, quotedName(name), operand, flags].filter((word) => word !== undefined).join(' ');

function quotedName(name: string): string {
  return /^[\w.@%+=:,/-]+$/.test(name) && !name.startsWith('-') ? name : `'${name.replaceAll("'", `'\\''`)}'`;
}
