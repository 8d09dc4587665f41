// A command that only groups actions, such as `mt server`. Each action is a command of its own, in the directory of the
// parent's name: commands/server/start.ts. The runner chooses it (command-table.ts), so the parent runs only if the
// line has none.
import { MtError } from '../../codec/errors.ts';
import { printable } from '../../codec/ids.ts';
import { nearestAction } from '../input/did-you-mean.ts';
import { BaseCommand, type MtCommandClass } from './base-command.ts';

/** A command that only groups subcommands. Run by itself, it fails with a usage error. */
export abstract class ParentCommand extends BaseCommand<never> {
  /** Throws the usage error. `argv[0]`, if present, is the unknown action. */
  override async run(): Promise<never> {
    const { actions } = this.constructor as unknown as MtCommandClass;
    throw unknownAction(this.id!, actions, this.argv[0]);
  }
}

/**
 * Returns the error for a missing or unknown action.
 * @param name as typed after `mt`, such as `server` or `help server`.
 */
export function unknownAction(name: string, actions: readonly string[], word: string | undefined): MtError {
  const near = word === undefined ? undefined : nearestAction(word, actions);
  return new MtError(
    'USAGE',
    word === undefined ? `${name} needs an action` : `${name} has no action "${printable(word)}"`,
    near ? `Did you mean: mt ${name} ${near}` : `Choose one of: ${actions.join(', ')}`,
  );
}
