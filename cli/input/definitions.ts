// What the help, the manual and completion read from a command's definitions of arguments and flags.
import type { Interfaces } from '@oclif/core';

/** Without the hidden ones. */
export function visible<T extends { hidden?: boolean }>(definitions: Readonly<Record<string, T>>): Record<string, T> {
  return Object.fromEntries(Object.entries(definitions).filter(([, { hidden }]) => !hidden));
}

/** For an action that a release let have another action's flags. It still accepts them, and no help shows them. */
export function ignoredFlags(flags: Interfaces.FlagInput): Record<never, never> {
  return hidden(flags);
}

/** The same for arguments. */
export function ignoredArgs(args: Interfaces.ArgInput): Interfaces.ArgInput {
  return hidden(args);
}

function hidden<T extends object>(definitions: Readonly<Record<string, T>>): Record<string, T> {
  return Object.fromEntries(Object.entries(definitions).map(([name, one]) => [name, { ...one, hidden: true }]));
}
