// `mt help` (the everyday commands), `mt help all` (every command, by task), `mt help <command>` (oclif's command help
// with a section of exit numbers) and `mt help <word>` (an error, or the manual). Loaded only when help is asked for.

import { spawnSync } from 'node:child_process';
import type { Interfaces } from '@oclif/core';
import type { Command } from '@oclif/core/command';
import { CommandHelp } from '@oclif/core/help';
import { MtError } from '../../codec/errors.ts';
import { printable } from '../../codec/ids.ts';
import { CONTENTS_PAGE } from '../../codec/text/manual-topics.ts';
import { VERSION } from '../client/version.ts';
import { BaseCommand, type MtCommandClass } from '../common/base-command.ts';
import { groupByExit } from '../common/error-sets.ts';
import { unknownAction } from '../common/parent-command.ts';
import { nearestAction } from '../input/did-you-mean.ts';
import { columnsOf, print } from '../render/screen.ts';
import { wrap } from '../render/text.ts';
import { mtArguments } from '../server/run-mt.ts';
import { causeHelp, isCauseName } from './cause-guide.ts';
import {
  actionSummaries,
  CORE_COMMANDS,
  commandNamed,
  commandsByTask,
  EVERYDAY_COMMANDS,
  loadCommand,
  summaryOf,
  usageOf,
} from './command-table.ts';
import { errorHelp, isErrorCode } from './error-guide.ts';
import { contentsLines, hasPhrase, manualLines, printLines, readManual } from './manual.ts';
import { OCLIF_CONFIG } from './oclif-config.ts';
import { commandBehind, nearestCommand, unknownCommand } from './unknown-command.ts';

const NAME_COLUMNS = 20;
const OPTIONS: Interfaces.HelpOptions = {
  docopts: false,
  flagSortOrder: 'none',
  maxWidth: Math.min(process.stdout.columns || 80, 100),
};

type Section = ReturnType<CommandHelp['sections']>[number];

class MtCommandHelp extends CommandHelp {
  readonly #class: MtCommandClass;
  readonly #actions: [string, string][];

  constructor(loadable: Command.Loadable, command: MtCommandClass, actions: [string, string][]) {
    super(loadable, OCLIF_CONFIG, OPTIONS);
    this.#class = command;
    this.#actions = actions;
  }

  protected override arg(arg: Command.Arg.Any): string {
    const name = arg.multiple ? `${arg.name}...` : arg.name;
    return arg.required ? `<${name}>` : `[${name}]`;
  }

  protected override args(args: Command.Arg.Any[]): [string, string | undefined][] | undefined {
    return args.length === 0 ? undefined : args.map((arg) => [this.arg(arg), arg.description]);
  }

  /** oclif indents the flags that have no letter, but not the first one in the list. So none is indented. */
  protected override flagHelpLabel(flag: Command.Flag.Any, showOptions?: boolean): string {
    return super.flagHelpLabel(flag, showOptions).trimStart();
  }

  protected override defaultUsage(): string {
    return [this.command.id, ...usageOf(this.#class), '[flags]'].join(' ');
  }

  protected override sections(): Section[] {
    const standard = super.sections();
    const ofOclif = (header: string): Section => standard.find((section) => section.header === header)!;
    const own = (header: string, body: string | [string, string][]): Section => ({
      header,
      generate: () => (body.length > 0 ? [{ header, body }] : undefined),
    });

    // Most readers need only the first paragraph and an example, so the other paragraphs come after the flags.
    const [summary = '', ...details] = (this.command.description ?? '').split('\n\n');
    return [
      ofOclif('USAGE'),
      own('DESCRIPTION', this.wrap(summary)),
      own('ACTIONS', this.#actions),
      ...['EXAMPLES', 'ARGUMENTS', 'FLAGS', 'ALIASES'].map(ofOclif),
      own('DETAILS', this.wrap(details.join('\n\n'))),
      own('EXIT STATUS', this.#actions.length > 0 ? [] : this.#exits()),
    ];
  }

  #exits(): [string, string][] {
    return [
      ['0', 'done'],
      ...groupByExit(this.#class.errors).map(([exit, codes]): [string, string] => [`${exit}`, codes.join(', ')]),
    ];
  }
}

/**
 * Prints to stdout: a list of commands, everything about a command, an action or a daemon, what an error means, or
 * topics of the manual.
 * @throws MtError USAGE when nothing matches
 */
export async function printHelp(words: readonly string[]): Promise<void> {
  const [word, action] = words;
  if (word === undefined || word === 'all') {
    print(process.stdout, await (word === 'all' ? allCommands() : frontPage()));
    return;
  }
  if (word === CONTENTS_PAGE) return printManual(words.slice(1));
  const program = /^(?:mt-)?(peerd|trackerd)$/.exec(word)?.[1];
  if (program) return printProgramHelp(action === undefined ? [program] : [program, action]);
  const name = commandNamed(word);
  if (!name) {
    // In a phrase such as `lost laptop`, the first word is a cause only by chance.
    const isPhrase = words.length > 1 && hasPhrase(readManual(), words);
    const explanation = isPhrase ? '' : explainError(word);
    return explanation ? print(process.stdout, explanation) : printTopics(word, words.slice(1));
  }

  const { actions } = await loadCommand(name);
  if (action === undefined) return printCommandHelp(name);
  if (actions.includes(action)) return printCommandHelp(`${name} ${action}`);

  // A phrase such as `server certificate` or `sync only some folders` is a search, unless it has a mistyped action.
  const isMistyped = actions.some((one) => nearestAction(action, [one]) !== undefined);
  const isCommandLine = word.includes('_') || action.startsWith('-');
  const index = readManual();
  if (!isMistyped && !isCommandLine && hasPhrase(index, words))
    return printLines([...manualLines(index, words)!, '', `A related command: mt help ${name}`]);
  if (actions.length > 0) throw unknownAction(`help ${name}`, actions, action);
  return printCommandHelp(name);
}

/** Explains an error code or a cause; empty for other words. A word such as `locked` gets both explanations. */
function explainError(word: string): string {
  const code = word.toUpperCase();
  const cause = word.toLowerCase();
  const explanations: string[] = [];
  if (isErrorCode(code)) explanations.push(errorHelp(code));
  if (isCauseName(cause)) explanations.push(causeHelp(cause));
  return explanations.join('\n\n');
}

function printManual(words: readonly string[]): void {
  const index = readManual();
  const lines = words.length === 0 ? contentsLines(index) : manualLines(index, words);
  if (lines === null) throw noTopicError(words);
  printLines(lines);
}

/** Prints what the manual has about words that name no command, and the command that the first may stand for. */
function printTopics(word: string, more: readonly string[]): void {
  const index = readManual();
  const isMistyped = more.length === 0 && !hasPhrase(index, [word]);
  const lines = manualLines(index, [word, ...more]);
  if ((lines === null || isMistyped) && nearestCommand(word)) throw unknownCommand(word, { before: 'help ' });
  if (lines === null) throw noTopicError([word, ...more]);
  const command = commandBehind(word);
  printLines(command ? [...lines, '', `A related command: mt help ${command}`] : lines);
}

function noTopicError(words: readonly string[]): MtError {
  return new MtError(
    'USAGE',
    `The help has nothing about "${printable(words.join(' '))}"`,
    'List all commands with mt help all, and the pages of the manual with mt help manual.',
  );
}

/** Runs a daemon with --help. The daemons are separate bundles, so each prints its own. */
function printProgramHelp(words: readonly string[]): void {
  spawnSync(process.execPath, mtArguments([...words, '--help']), {
    stdio: ['ignore', 'inherit', 'inherit'],
    windowsHide: true,
  });
}

async function printCommandHelp(name: string): Promise<void> {
  const command = await loadCommand(name);
  const actions = await actionSummaries(name);
  const loadable = {
    id: name,
    description: command.description,
    aliases: command.aliases,
    args: named(command.args),
    flags: actions.length > 0 ? {} : named({ ...command.flags, ...BaseCommand.baseFlags }),
    examples: command.examples,
  } as unknown as Command.Loadable;
  process.stdout.write(`${new MtCommandHelp(loadable, command, actions).generate()}\n`);
  if (actions.length > 0) print(process.stdout, `\nOne action, with its flags: mt help ${name} <action>`);
  if (isCauseName(name)) print(process.stdout, `\n${causeHelp(name)}`);
}

/** Adds its name to each definition. oclif's help needs that field, which only its manifest would set. */
function named<T extends object>(definitions: Record<string, T>): Record<string, T & { name: string }> {
  return Object.fromEntries(Object.entries(definitions).map(([name, definition]) => [name, { ...definition, name }]));
}

async function frontPage(): Promise<string> {
  const rows = EVERYDAY_COMMANDS.map(async (name) => row(name, summaryOf((await loadCommand(name)).description)));
  return listing([
    'COMMANDS',
    ...(await Promise.all(rows)).flat(),
    '',
    'THE CORE: SINGLE FILES BETWEEN PEERS',
    ...Object.entries(CORE_COMMANDS).flatMap(([subject, names]) => row(subject, names.join(', '))),
    '',
    'If somebody sent you a code: mt join <code>',
    'To start a new team, on a computer that stays on: mt server start',
    'To run a tracker or a daemon yourself: mt help trackerd, mt help peerd',
    '',
    'All commands: mt help all',
  ]);
}

async function allCommands(): Promise<string> {
  const lines = (await commandsByTask()).flatMap(({ title, lines }) => [
    title.toUpperCase(),
    ...lines.flatMap(({ names, summary }) => row(names.join(', '), summary)),
    '',
  ]);
  return listing([...lines, 'The daemon and the tracker: mt help peerd, mt help trackerd']);
}

function listing(body: readonly string[]): string {
  return [
    `mini-torrent ${VERSION}: synced folders and file sharing for teams, on your own computers.`,
    '',
    'USAGE',
    '  $ mt <command> [arguments] [flags]',
    '',
    ...body,
    'Inside a folder, most commands need no <group_id>: mt history',
    'One command, with examples: mt help <command>',
    'What an error means: mt help <ERROR_CODE>',
    'The manual: mt help manual, or search it: mt help <word>',
  ].join('\n');
}

/**
 * Formats names, with their description wrapped in a second column. At a terminal, names that exceed the first column
 * get their own line.
 */
function row(names: string, text: string): string[] {
  const columns = columnsOf(process.stdout);
  const first = `  ${names}  `.padEnd(NAME_COLUMNS + 2);
  if (columns === Number.POSITIVE_INFINITY) return [first + text];
  const indent = ' '.repeat(NAME_COLUMNS + 2);
  const lines = wrap(text, columns - indent.length).map((line) => indent + line);
  return first.length > indent.length
    ? [...wrap(`  ${names}`, columns), ...lines]
    : lines.with(0, first + lines[0]!.trim());
}
