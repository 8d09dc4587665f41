// Reads the lines of restic's stderr, and removes the names of files from them. Members choose those names, so `Quotation.pdf` must not
// look like a full disk.
import { orNull } from '../../../codec/or-null.ts';

/** The commands that read or write members' files. */
const NAMING_COMMANDS = ['backup', 'restore', 'check', 'ls', 'prune'];
/** Lines about the storage, in which restic names only its own objects. */
const ABOUT_STORAGE =
  /^(\w+\(<|List\(|subprocess \w+:|rclone:|(Fatal: )*(unable to (open (config|repo)|create lock)|create repository))/;
/** A name is quoted, or it is in a path, or it follows one of these prefixes. */
const BEFORE_NAME = /^(?:(?:error|scan): |[^"/\\]*(?=["/\\]))/;
/** The reasons that restic or the system puts behind a name. */
const REASON =
  /(no space left on device|not enough space on the disk\.?|disk quota exceeded|permission denied|read-only file system|ciphertext verification failed|not found in (repository|index))$/;

/** @param command restic's first argument. @returns the messages of one line. With --json, a file's error has none. */
export function messagesIn(line: string, command: string): string[] {
  const text: unknown = line.startsWith('{') ? orNull(() => JSON.parse(line).message) : line;
  const messages = typeof text === 'string' ? text.split('\n').flatMap((part) => part.trim() || []) : [];
  return NAMING_COMMANDS.includes(command) ? messages.map(withoutNames) : messages;
}

/** A name may contain anything, so nothing behind its start is kept but a known reason at the very end. */
function withoutNames(message: string): string {
  const before = ABOUT_STORAGE.test(message) ? null : BEFORE_NAME.exec(message);
  if (before === null) return message;
  const reason = REASON.exec(message)?.[0];
  return `${before[0]}…${reason ? `: ${reason}` : ''}`;
}
