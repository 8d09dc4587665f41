// The classic forms of `mt shell`: a trailing `q` ends any command, and `upload_file <group_id> <file_name> <size>`
// shares that file.

import { positionals } from '../help/candidates.ts';
import { commandNamed, resolveLine } from '../help/command-table.ts';

/** Converts a line in a classic form to the form that `mt` takes. */
export async function fromClassicForm(typed: readonly string[], isQuotedAtEnd = false): Promise<readonly string[]> {
  const words = isQuotedAtEnd ? typed : await withoutTrailingQ(typed);
  if (commandNamed(words[0] ?? '') !== 'upload_file') return words;
  const [command, groupId, path, size, ...flags] = words;
  // The typed size is ignored, because the file is measured.
  const isClassic = /^\d/.test(size ?? '') && !groupId!.startsWith('-') && !path!.startsWith('-');
  return isClassic ? [command!, path!, groupId!, ...flags] : words;
}

/** Removes a trailing `q`, unless the command needs it as a required argument, a password, or the value of a flag. */
export async function withoutTrailingQ(words: readonly string[]): Promise<readonly string[]> {
  if (words.length < 2 || words.at(-1) !== 'q') return words;
  const shorter = words.slice(0, -1);
  const name = commandNamed(words[0]!);
  if (!name) return shorter;
  const { command, argv } = await resolveLine(name, words.slice(1), { usesDefault: false });
  if (command.actions.length > 0) return argv[0] === 'q' ? shorter : words;
  const at = positionals(argv.slice(0, -1), command).length;
  const isFlagValue = positionals(argv, command).length === at;
  const [argument, definition] = Object.entries(command.args)[at] ?? [];
  return isFlagValue || definition?.required || argument === 'password' ? words : shorter;
}
