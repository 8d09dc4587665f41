// The arguments that many commands take, each described once. `ignoreStdin`: oclif would read a missing argument from a pipe.
import { existsSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { dirname, isAbsolute } from 'node:path';
import * as Args from '@oclif/core/args';
import * as v from 'valibot';
import { unescapeBidi } from '../codec/bidi.ts';
import { MtError } from '../codec/errors.ts';
import { fileNameOfPath, pathProblem } from '../codec/group-path.ts';
import { idSchema } from '../codec/ids.ts';
import { homeDir } from '../codec/system/places.ts';
import { expandPath } from '../codec/system/typed-path.ts';
import { quoted } from './render/quoted.ts';

/**
 * Here the path comes first, and in download_file the group does.
 * @param words as typed. @throws MtError PATH_NOT_FOUND with the line that was probably meant.
 */
export function requireOrder(command: string, [path, groupId]: readonly [string, string]): void {
  // A dot is rare in a group's name, and a folder may be called like one.
  const isLikely = !path.includes('.') && v.is(idSchema, path);
  if (!isLikely || existsSync(path) || !existsSync(groupId)) return;
  throw new MtError(
    'PATH_NOT_FOUND',
    `${path} does not exist here`,
    `Did you mean: mt ${command} ${quoted(groupId)} ${path}`,
  );
}

/**
 * @returns the path with its links resolved.
 * @throws MtError INVALID_ARGUMENT if it is the home directory or the root.
 */
export async function requireNotEverything(path: string): Promise<string> {
  const real = await realpath(path).catch(() => path);
  if (real !== homeDir(process.env) && real !== dirname(real)) return real;
  throw new MtError('INVALID_ARGUMENT', `Everything in ${real} would be shared`, 'Name a directory in it.');
}

const required = { required: true, ignoreStdin: true } as const;

export const groupArg = Args.string({ ...required, description: 'The group' });
export const userArg = Args.string({ ...required, description: 'The user' });
/**
 * Converts a typed `notes/plan.txt` to the flat name `notes∕plan.txt`. An invalid name is returned as typed, and
 * refused later.
 */
export function nameInGroup(typed: string): string {
  // Listings show a trailing slash after a directory.
  const path = unescapeBidi(typed).replace(/(?<=[^/])\/$/, '');
  return pathProblem(path.normalize()) === null ? fileNameOfPath(path.normalize()) : path;
}

/** Whether an argument is written as a path on this disk, not as a name in a group. */
export function isDiskPath(typed: string): boolean {
  if (/^\.\.[/\\]/.test(typed)) return existsSync(typed);
  return /^\.[/\\]./.test(typed) || (/[/\\]./.test(typed) && isAbsolute(expandPath(typed, process.env)));
}

/** `BaseCommand.parseLine` translates a path on disk: only the daemon knows the folders. */
const parse = async (typed: string) => (isDiskPath(typed) ? typed : nameInGroup(typed));
const ofFile = { ...required, description: "The file's name in the group" } as const;
export const fileArg = Args.string({ ...ofFile, parse });
/** As typed. */
export const fileOrDirectoryArg = Args.string({ ...required, description: 'Its path in the group, or on this disk' });
export const optionalFileArg = (description: string) => Args.string({ ignoreStdin: true, parse, description });
export const passwordArg = Args.string({
  ignoreStdin: true,
  description: 'Better left out: mt then asks for it, and no other program and no shell history sees it',
});
