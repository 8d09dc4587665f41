// Converts oclif's parse errors to ours: the code USAGE, one sentence, and a suggestion.

import type { CLIError } from '@oclif/core/errors';
import { MtError } from '../../codec/errors.ts';
import { printable } from '../../codec/ids.ts';
import { BaseCommand, type MtCommandClass } from '../common/base-command.ts';
import { hasFlag } from '../input/arguments.ts';
import { visible } from '../input/definitions.ts';
import { didYouMean } from '../input/did-you-mean.ts';
import { loadActions, type ResolvedLine } from './command-table.ts';

/**
 * Fields by which oclif's parse errors differ: missing arguments are objects, surplus ones strings, unknown flags
 * `flags`.
 */
interface ParseErrorFields {
  args?: readonly (string | { name: string })[];
  flags?: readonly string[];
}

export async function usageError(error: CLIError, { name, command, argv }: ResolvedLine): Promise<MtError> {
  const { args, flags } = error as CLIError & ParseErrorFields;
  const help = `See how to use it with: mt help ${name}`;
  // A surplus word may be part of a password (with a leading dash or a space), so it is not echoed.
  const isSecret = 'password-stdin' in (command.flags ?? {});

  if (flags?.length) {
    const known = Object.keys({ ...BaseCommand.baseFlags, ...visible(command.flags) }).map((flag) => `--${flag}`);
    const near = didYouMean(flags[0]!, known);
    const what = isSecret ? 'such flag' : `flag ${shown(flags)}`;
    const asName = !isSecret && /^-[^-].*\./.test(flags[0]!) ? 'Put -- before a name that begins with a dash. ' : '';
    const owner = await actionWithFlag(name, flags[0]!);
    if (owner) return new MtError('USAGE', `${name} has no ${what}`, `Give it to: mt ${owner}`);
    return new MtError('USAGE', `${name} has no ${what}`, near ? `Did you mean: ${near}` : asName + help);
  }

  if (args?.length) {
    const missing = args.filter((arg) => typeof arg === 'object').map((arg) => `<${arg.name}>`);
    if (missing.length > 0) return new MtError('USAGE', `${name} needs ${missing.join(' ')}`, help);
    const what = isSecret ? 'this many arguments' : shown(args as readonly string[]);
    return new MtError('USAGE', `${name} does not take ${what}`, `A name with spaces needs quotes. ${help}`);
  }

  const lacking = Object.entries(command.flags).find(([flag, { required }]) => required && !hasFlag(argv, `--${flag}`));
  if (lacking) return new MtError('USAGE', `${name} needs --${lacking[0]}`, help);
  const message = error.message.replace(/\nSee more help with --help$/, '').replaceAll(/\s*\n\s*/g, ' ');
  // oclif's "Expected editor to be one of: …" reads as if `editor` were the argument's name.
  const choice = /^Expected (?<typed>.+) to be one of: (?<options>.+)$/.exec(message)?.groups;
  if (choice)
    return new MtError('USAGE', `${name} does not take ${shown([choice.typed!])}`, `Choose one of: ${choice.options}`);
  return new MtError('USAGE', `${name}: ${message}`, help);
}

/** The first action of the same parent that has this flag. */
async function actionWithFlag(name: string, typed: string): Promise<string | undefined> {
  const actions = await loadActions(name.split(' ')[0]!);
  const hasIt = ({ flags }: MtCommandClass): boolean =>
    Object.keys(visible(flags)).some((flag) => hasFlag([typed], `--${flag}`));
  return actions.find(([, action]) => hasIt(action))?.[0];
}

function shown(words: readonly string[]): string {
  return words.map((word) => `"${printable(word)}"`).join(', ');
}
