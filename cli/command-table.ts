// Every command is a file in commands/, named as one types it. Running, help, manual, completion and suggestions all read this list, so
// a new file is a new command. Loading is lazy: a run pays for one command only.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { MtCommandClass, Subject } from './base-command.ts';

/** The command files, which esbuild.config.ts writes into the bundle. When run from source, the directory is read. */
declare const COMMAND_FILES: readonly string[] | undefined;

export const COMMAND_NAMES: readonly string[] = (
  typeof COMMAND_FILES === 'undefined' ? readdirSync(join(import.meta.dirname, 'commands')) : COMMAND_FILES
)
  .map((file) => file.replace(/\.ts$/, ''))
  .sort();

export const ALIASES: Readonly<Record<string, string>> = {
  list_file: 'list_files',
  get: 'download_file',
  put: 'upload_file',
};

/** What `mt help` lists, in this order. `mt help all` lists every command. */
export const EVERYDAY_COMMANDS: readonly string[] = [
  'join',
  'sync',
  'invite',
  'web',
  'create_group',
  'list_files',
  'upload_file',
  'download_file',
  'restore_file',
  'status',
  'doctor',
  'daemon',
];

/** The subjects of `mt help all`, in order, each with the commands that people need first. The others follow by name. */
const FIRST: Readonly<Record<Subject, readonly string[]>> = {
  ACCOUNT: ['join', 'create_user', 'login', 'logout', 'whoami'],
  GROUPS: ['create_group', 'invite', 'join_group', 'leave_group', 'list_groups', 'list_members', 'list_requests'],
  FOLDERS: [
    'sync',
    'wait',
    'ignore',
    'unsync',
    'keep',
    'show_kept',
    'unkeep',
    'watch',
    'unwatch',
    'rewind',
    'snapshot',
    'list_snapshots',
    'download_snapshot',
    'remove_snapshot',
  ],
  FILES: ['upload_file', 'list_files', 'list_seeders', 'show_shares', 'stop_share', 'remove_file'],
  DOWNLOADS: ['download_file', 'show_downloads', 'pause_download', 'resume_download', 'cancel_download'],
  STATE: ['status', 'tracker_status', 'doctor'],
  TERMINAL: ['shell'],
};

/** The command of this name or alias, or undefined. */
export function commandNamed(word: string): string | undefined {
  if (COMMAND_NAMES.includes(word)) return word;
  return Object.hasOwn(ALIASES, word) ? ALIASES[word] : undefined;
}

export async function loadCommand(name: string): Promise<MtCommandClass> {
  const module = (await import(`./commands/${name}.ts`)) as { default: MtCommandClass & { id: string } };
  module.default.id = name;
  return module.default;
}

/** All commands as the help lists them. */
export async function commandsBySubject(): Promise<{ title: string; commands: [string, MtCommandClass][] }[]> {
  const all = await Promise.all(
    COMMAND_NAMES.map(async (name): Promise<[string, MtCommandClass]> => [name, await loadCommand(name)]),
  );
  return Object.entries(FIRST).map(([title, first]) => {
    const place = (name: string) => (first.includes(name) ? first.indexOf(name) : first.length);
    const commands = all.filter(([, { subject }]) => subject === title).sort(([a], [b]) => place(a) - place(b));
    return { title, commands };
  });
}
