// Reads the lines of restic's stderr, and removes the names of files from them. Members choose those names, so
// `Quotation.pdf` must not look like a full disk.
import { orNull } from '../../../codec/or-null.ts';

/** The commands that read or write members' files. */
const NAMING_COMMANDS = ['backup', 'restore', 'check', 'ls', 'prune'];
/** Lines about the storage, in which restic names only its own objects. */
const ABOUT_STORAGE =
  /^(\w+\(<|List\(|subprocess \w+:|rclone:|(Fatal: )*(unable to (open (config|repo)|create lock)|create repository))/;
/** Matches the text before a file name. A name is quoted, or is in a path, or follows one of these prefixes. */
const BEFORE_NAME = /^(?:(?:error|scan): |[^"/\\]*(?=["/\\]))/;
/** The reasons that restic or the system puts after a name. */
const REASON =
  /(no space left on device|not enough space on the disk\.?|disk quota exceeded|permission denied|read-only file system|ciphertext verification failed|not found in (repository|index))$/;

/**
 * Returns the messages in one line of stderr. With --json, a single file's error has none.
 * @param command restic's first argument.
 */
export function messagesIn(line: string, command: string): string[] {
  const text: unknown = line.startsWith('{') ? orNull(() => JSON.parse(line).message) : line;
  const messages = typeof text === 'string' ? text.split('\n').flatMap((part) => part.trim() || []) : [];
  return NAMING_COMMANDS.includes(command) ? messages.map(withoutNames) : messages;
}

/**
 * Removes file names from a message. A name may contain anything, so nothing after its start is kept except a known
 * reason at the very end.
 */
function withoutNames(message: string): string {
  const before = ABOUT_STORAGE.test(message) ? null : BEFORE_NAME.exec(message);
  if (before === null) return message;
  const reason = REASON.exec(message)?.[0];
  return `${before[0]}…${reason ? `: ${reason}` : ''}`;
}
