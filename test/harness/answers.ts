// Checks what `mt --json` has printed against the command's declaration in cli/answers/. The harness calls it for each
// run of this checkout's `mt`, so every test of a command also tests docs/reference/json.md.
import { isDeepStrictEqual } from 'node:util';
import * as v from 'valibot';
import { ANSWERS, errorAnswerSchema, formsOf } from '../../cli/answers/answers.ts';

/** Longer output repeats the rows of a shorter one, and checking it would distort a benchmark. */
const CHECKED_LENGTH_MAX = 1_000_000;

/**
 * Throws unless each line is an error or one of the command's answers, without undeclared fields.
 * @param words the command line after `mt`.
 */
export function requireDeclaredAnswer(words: readonly string[], stdout: string): void {
  const flags = words.includes('--') ? words.slice(0, words.indexOf('--')) : words;
  const printsJson = flags.includes('--json') && !flags.includes('--help') && !flags.includes('-h');
  const name = commandOf(words);
  if (!printsJson || name === undefined || stdout.length > CHECKED_LENGTH_MAX) return;

  const schemas = formsOf(ANSWERS[name]!).map(({ schema }) => schema);
  if (schemas.length === 0) return;

  // The text after the last line break is empty, unless the command was killed.
  for (const line of stdout.split('\n').slice(0, -1)) {
    const answer = JSON.parse(line) as object;
    const problems = ('error' in answer ? [errorAnswerSchema] : schemas).map((schema) => problemOf(schema, answer));
    if (!problems.includes(null))
      throw new Error(`mt ${name} printed an undeclared answer (${problems.join('; or ')}): ${line.slice(0, 2_000)}`);
  }
}

/**
 * Returns the command or action of a line; undefined for an alias, an unknown word or another program. The command
 * table would know more, but loading it costs each test file too much.
 */
function commandOf([first = '', ...rest]: readonly string[]): string | undefined {
  const actions = [...rest, 'status'].map((word) => `${first} ${word}`);
  return [first, ...actions].find((name) => Object.hasOwn(ANSWERS, name));
}

function problemOf(schema: v.GenericSchema, answer: object): string | null {
  const { issues, output } = v.safeParse(schema, answer, { abortEarly: true });
  if (issues) return `${v.getDotPath(issues[0])}: ${issues[0].message}`;

  // A lenient schema, such as an error's, drops the fields that it does not know.
  return isDeepStrictEqual(output, answer) ? null : 'an object has an unknown field';
}
