// Guards a subcommand's new name against a guessed action, as cli/input/guessed-actions.ts does for `mt`.
import { createInterface } from 'node:readline/promises';
import { MtError } from '../../codec/errors.ts';
import { intentOf, noActionSentence } from '../../codec/text/action-words.ts';
import { warnOnStderr } from '../../codec/text/warning.ts';

interface NewValue {
  readonly subcommand: string;
  readonly meaning: string;
  /** The command that shows the present state. */
  readonly query: string;
  readonly json: boolean | undefined;
}

/** Asks at a terminal whether an action word is meant as a value, and otherwise warns. @throws MtError CANCELLED */
export async function confirmNewValue(word: string, { subcommand, meaning, query, json }: NewValue): Promise<void> {
  if (intentOf(word) === undefined) return;
  const lines = [noActionSentence(`trackerd ${subcommand}`, word, meaning), `Did you mean: ${query}`];
  if (json || !process.stdin.isTTY || !process.stderr.isTTY) return warnOnStderr(lines.join(' '));

  process.stderr.write(`${lines.join('\n')}\n`);
  using terminal = createInterface({ input: process.stdin, output: process.stderr });
  // Ctrl-C and Ctrl-D reject the question.
  const answer = await terminal.question('Continue as typed? (y/n) [n]: ').catch(() => 'n');
  if (!/^y(es)?$/i.test(answer.trim())) throw new MtError('CANCELLED', 'Nothing was changed');
}
