// Scripted cases describe a user's actions and a folder's content as short texts.
import { parentOf } from '../../../codec/group-path.ts';
import type { Desk } from './script.ts';
import { IGNORED_NAME } from './users.ts';

/** Runs shell-like commands: `mv a b`, `mkdir a`, `rm a`, and `put a`, whose text is its path. Parents are created. */
export function sh(desk: Desk, commands: string): void {
  for (const command of commands.split('; ')) exec(desk, ...(command.split(' ') as [string, string, string?]));
}

/** Runs one command of `sh`. Its paths may have spaces, as those of conflict copies do. */
export function exec(desk: Desk, verb: string, path: string, to?: string): void {
  const { fs } = desk.computer;
  const mkdir = (directory: string) => {
    if (directory === '' || fs.find(directory)) return;
    mkdir(parentOf(directory));
    fs.add(directory, fs.newNode('directory', ''));
  };
  mkdir(parentOf(to ?? path));
  if (verb === 'mv') fs.rename(path, to!);
  else if (verb === 'mkdir') mkdir(path);
  else if (verb === 'rm') fs.remove(path);
  else desk.write({ [path]: `${desk.computer.name} ${path}` });
  fs.flushNames();
}

/** Files, and empty directories with a closing slash. */
export function listing(desk: Desk): string {
  const paths = Object.keys(desk.content());
  const leaves = paths.filter((path) => !paths.some((other) => other.startsWith(`${path}/`)));
  const shown = leaves.map((path) => (desk.computer.fs.find(path)!.kind === 'directory' ? `${path}/` : path));
  return shown.sort().join(' ').replaceAll(IGNORED_NAME, '#');
}
