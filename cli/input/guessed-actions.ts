// Detects a guessed action that a command would take as a new name, path or value, as in `mt snapshot list`. An
// argument that must name an existing thing needs no row. test/e2e/cli/guessed-actions.test.ts finds a missing row.

import { printable } from '../../codec/ids.ts';
import { intentOf, noActionSentence } from '../../codec/text/action-words.ts';

interface NewValue {
  readonly command: string;
  /** The argument or flag that takes the value. */
  readonly input: string;
  readonly meaning: string;
  /** The command that shows the present state. GROUP stands for the line's group. */
  readonly query: string;
  /** The command that ends or removes it. */
  readonly end?: string;
  /** Matches the action words that this input understands. */
  readonly understands?: RegExp;
}

// biome-ignore format: a table
const NEW_VALUES: readonly NewValue[] = [
  { command: 'create_group', input: 'group_id', meaning: 'the name of a new group', query: 'list_groups' },
  { command: 'create_user', input: 'user_id', meaning: 'the name of a new account', query: 'whoami' },
  { command: 'daemon stop', input: 'address', meaning: 'an address, which it ignores', query: 'daemon status' },
  { command: 'daemon stop', input: 'tracker_info_file', meaning: 'a file, which it ignores', query: 'daemon status' },
  { command: 'display_name', input: 'text', meaning: 'the new name', query: 'display_name', end: 'display_name --remove' },
  { command: 'download_file', input: 'destination_path', meaning: 'the destination', query: 'show_downloads', end: 'cancel_download GROUP <file_name>' },
  { command: 'download_snapshot', input: 'directory', meaning: 'the destination', query: 'list_snapshots GROUP' },
  { command: 'ignore', input: 'pattern', meaning: 'a new rule', query: 'ignore GROUP', end: 'ignore GROUP --remove <pattern>' },
  { command: 'join', input: 'user_id', meaning: 'your user name', query: 'whoami' },
  { command: 'keep', input: 'directory', meaning: "the folder's directory", query: 'show_kept', end: 'unkeep GROUP' },
  { command: 'mount', input: 'directory', meaning: 'the mount point', query: 'ls GROUP' },
  { command: 'offsite restore', input: 'directory', meaning: 'the destination', query: 'offsite list' },
  { command: 'offsite start', input: 'repository', meaning: 'the repository', query: 'offsite status', end: 'offsite stop' },
  { command: 'proxy', input: 'address', meaning: "the proxy's host", query: 'proxy', end: 'proxy off', understands: /^(off|none)$/i },
  { command: 'server backup', input: 'file', meaning: 'the file to write', query: 'server status' },
  { command: 'server start', input: 'backup', meaning: 'the directory for backups', query: 'server status', end: 'server start --unset backup' },
  { command: 'server start', input: 'store', meaning: "the store's directory", query: 'server status', end: 'server start --store off', understands: /^off$/ },
  { command: 'snapshot', input: 'name', meaning: 'the name of a new snapshot', query: 'list_snapshots GROUP', end: 'remove_snapshot GROUP <name>' },
  { command: 'sync', input: 'directory', meaning: "the folder's directory", query: 'sync GROUP', end: 'unsync GROUP' },
  { command: 'top_folder', input: 'directory', meaning: "the top folder's directory", query: 'top_folder', end: 'top_folder --off' },
];

/** With one of these flags, a command creates nothing. */
const CREATES_NOTHING = ['dry-run', 'check', 'remove'];
/** The inputs in which a flag's name counts as a guessed action. As a name it is plausible: `mt create_group team`. */
const PATH_INPUTS = ['directory', 'destination_path', 'pattern'];

/**
 * Explains a guessed action, and names the commands that were probably meant.
 * @param inputs the parsed arguments and flags.
 * @param flags the names of the command's own flags, which people also type without dashes.
 * @returns no line if there is no such word.
 */
export function guessedActionLines(
  command: string,
  inputs: Readonly<Record<string, unknown>>,
  flags: readonly string[],
): string[] {
  if (CREATES_NOTHING.some((flag) => inputs[flag] === true)) return [];

  for (const row of NEW_VALUES.filter((candidate) => candidate.command === command)) {
    const typed = [inputs[row.input]].flat().filter((value) => typeof value === 'string');
    const isFlag = (value: string): boolean => PATH_INPUTS.includes(row.input) && flags.includes(value);
    const word = typed.find((value) => isFlag(value) || (intentOf(value) && !row.understands?.test(value)));
    if (word === undefined) continue;

    const sentence = noActionSentence(command, word, row.meaning);
    if (isFlag(word)) return [sentence, `Did you mean the flag --${word}? See: mt help ${command}`];

    const intent = intentOf(word);
    const meant = [row.query];
    if (intent === 'end' && row.end) meant.unshift(row.end);
    else if (intent !== 'query') meant.unshift(`help ${command}`);
    const lines = meant.map((line) => `mt ${line.replace('GROUP', () => printable(String(inputs.group_id)))}`);
    return [sentence, `Did you mean: ${lines.join(', or ')}`];
  }
  return [];
}
