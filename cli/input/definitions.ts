// What the help, the manual and completion read from a command's definitions of arguments and flags.
import type { Interfaces } from '@oclif/core';

/** Returns the definitions that are not hidden. */
export function visible<T extends { hidden?: boolean }>(definitions: Readonly<Record<string, T>>): Record<string, T> {
  return Object.fromEntries(Object.entries(definitions).filter(([, { hidden }]) => !hidden));
}

/** Returns hidden copies of another action's flags, for an action that must still accept them because a release did. */
export function ignoredFlags(flags: Interfaces.FlagInput): Record<never, never> {
  return hidden(flags);
}

/** Like `ignoredFlags`, for arguments. */
export function ignoredArgs(args: Interfaces.ArgInput): Interfaces.ArgInput {
  return hidden(args);
}

function hidden<T extends object>(definitions: Readonly<Record<string, T>>): Record<string, T> {
  return Object.fromEntries(Object.entries(definitions).map(([name, one]) => [name, { ...one, hidden: true }]));
}
