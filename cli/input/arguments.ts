// The arguments that many commands take, each described once. `ignoreStdin`: oclif would read a missing argument from a
// pipe.
import { existsSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Interfaces } from '@oclif/core';
import * as Args from '@oclif/core/args';
import * as v from 'valibot';
import { MtError } from '../../codec/errors.ts';
import { idSchema, requireId } from '../../codec/ids.ts';
import { homeDir } from '../../codec/system/base/default-paths.ts';
import { quoteForShell } from '../render/quoted.ts';

/**
 * Detects swapped arguments in a command that takes the path before the group, unlike download_file.
 * @throws MtError PATH_NOT_FOUND with the line that was probably meant.
 */
export function requirePathBeforeGroup(command: string, [path, groupId]: readonly [string, string]): void {
  // A dot is rare in a group's name, and a folder may be called like one.
  const isLikely = !path.includes('.') && v.is(idSchema, path);
  if (!isLikely || existsSync(path) || !existsSync(groupId)) return;
  throw new MtError(
    'PATH_NOT_FOUND',
    `There is no file ${path} in the current directory`,
    `Did you mean: mt ${command} ${quoteForShell(groupId)} ${path}`,
  );
}

/**
 * Refuses to share the home directory or the root.
 * @returns the path with its symlinks resolved.
 * @throws MtError INVALID_ARGUMENT
 */
export async function requireNotHomeOrRoot(path: string): Promise<string> {
  const real = await realpath(path).catch(() => path);
  const home = homeDir(process.env);
  if (real !== (await realpath(home).catch(() => home)) && real !== dirname(real)) return real;
  throw new MtError('INVALID_ARGUMENT', `Everything in ${real} would be shared`, 'Name a directory in it.');
}

interface ArgOptions {
  readonly options?: string[];
  readonly multiple?: boolean;
}

/** The value of an argument: a list if it is `multiple`. */
type ValueOf<O extends ArgOptions> = O['multiple'] extends true ? string[] : string;

export function requiredArg<const O extends ArgOptions>(description: string, options?: O): Interfaces.Arg<ValueOf<O>> {
  return Args.string({ required: true, ignoreStdin: true, description, ...(options as object) }) as never;
}

export function optionalArg<const O extends ArgOptions>(
  description: string,
  options?: O,
): Interfaces.Arg<ValueOf<O> | undefined> {
  return Args.string({ ignoreStdin: true, description, ...(options as object) }) as never;
}

/** A first argument that users may leave out. `BaseCommand.parseLine` then supplies it. */
export const groupArg = requiredArg('The group. You can leave it out inside its folder, or if you have only one');
/**
 * A group that is never inferred: the command ends a membership, destroys data, or is about a group that is not yours.
 */
export const explicitGroupArg = requiredArg('The group');
export const userArg = requiredArg('The user');
/** A path in a group, as typed. `BaseCommand.readPath` reads it. */
export const pathArg = requiredArg('Its path in the group, or on this disk');
export const passwordArg = optionalArg(
  'Better left out: mt then asks for it, and no other program and no shell history sees it',
);

/** Checks the values of `groupArg`, `explicitGroupArg` and `userArg`. @throws MtError INVALID_NAME */
export function requireIdArguments(definitions: Interfaces.ArgInput, values: Readonly<Record<string, unknown>>): void {
  for (const [name, definition] of Object.entries(definitions)) {
    if (definition === groupArg || definition === explicitGroupArg) requireId('group', values[name] as string);
    if (definition === userArg) requireId('user', values[name] as string);
  }
}

/** The names of arguments that are paths in a group, or patterns for them, when they follow the group. */
export const GROUP_PATH_ARGUMENTS: ReadonlySet<string> = new Set(['file_name', 'path', 'pattern']);

/** The words that are neither flags nor the values of flags. */
export function positionalsOf(words: readonly string[], flags: Interfaces.FlagInput): string[] {
  return positionalIndexes(words, flags).map((at) => words[at]!);
}

/** Returns the indexes of the positional arguments. */
export function positionalIndexes(words: readonly string[], flags: Interfaces.FlagInput): number[] {
  const found: number[] = [];
  for (let at = 0; at < words.length; at++) {
    const word = words[at]!;
    if (word === '--') return [...found, ...[...words.keys()].slice(at + 1)];
    if (!word.startsWith('-')) found.push(at);
    else if (flags[word.replace(/^--/, '')]?.type === 'option') at++;
  }
  return found;
}

/** Whether a flag occurs before `--`, alone or as `--flag=value`. */
export function hasFlag(words: readonly string[], flag: string): boolean {
  const end = words.indexOf('--');
  return (end === -1 ? words : words.slice(0, end)).some((word) => word === flag || word.startsWith(`${flag}=`));
}
