import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import { MtError } from '../../codec/errors.ts';
import { printable, requireId } from '../../codec/ids.ts';
import { IGNORE_RULE_LENGTH_MAX, IGNORE_RULES_MAX } from '../../codec/tree-rpc.ts';
import { groupArg } from '../arguments.ts';
import { BaseCommand } from '../base-command.ts';
import { CHANGE_ERRORS } from '../error-sets.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { table } from '../render/table.ts';

export default class Ignore extends BaseCommand {
  static override description = `Lists or changes the rules for paths that do not sync.

Rules use .gitignore syntax. Quote them, so that your shell does not expand them. Ignoring a path never deletes it, here or in the group.

A rule has one of four sources. fixed: always applies (.git, our own files, links that leave the folder, sockets, devices). default: hidden files (except in a --team group), temporary and lock files of editors and databases; --remove or a rule that begins with ! overrides it. group: set by the owner, applies to every member. local: set with --local, applies to this computer.`;
  static override examples = [
    { description: 'List the rules:', command: 'mt ignore lab' },
    { description: 'For every member:', command: "mt ignore lab node_modules/ '*.o'" },
    { description: 'On this computer only:', command: 'mt ignore lab scratch/ --local' },
    { description: 'Find the rule that ignores a path:', command: 'mt ignore lab --why build/main.o' },
  ];
  static override args = {
    group_id: groupArg,
    pattern: Args.string({ ignoreStdin: true, multiple: true, description: 'Rules to add or remove' }),
  };
  static override flags = {
    remove: Flags.boolean({ description: 'Remove the rules instead of adding them' }),
    local: Flags.boolean({ description: "Change this computer's rules, not the group's" }),
    why: Flags.string({ description: 'Say whether this path is ignored, and by which rule', helpValue: 'PATH' }),
  };
  static override errors = [
    ...CHANGE_ERRORS,
    'INVALID_NAME',
    'INVALID_ARGUMENT',
    'TOO_LARGE',
    'NO_SUCH_GROUP',
    'NO_SUCH_SHARE',
    'NOT_MEMBER',
    'NOT_OWNER',
  ] as const;
  static override subject = 'FOLDERS' as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Ignore);
    const group_id = requireId('group', args.group_id);
    const patterns = requirePatterns(args.pattern ?? []);
    const { remove, local, why } = flags;
    if (why !== undefined) {
      if (patterns.length === 0 && !remove) return await this.#explain(group_id, why);
      throw new MtError('USAGE', '--why cannot be combined with a change of rules');
    }
    if (remove && patterns.length === 0) {
      throw new MtError('USAGE', '--remove needs a rule', `List them: mt ignore ${group_id}`);
    }
    const change = remove ? { add: [], remove: patterns } : { add: patterns, remove: [] };
    const { rules } = await this.ask('ignore', { group_id, ...change, local });
    if (patterns.length === 0) {
      const rows = rules.map(({ pattern, source }) => [pattern, source]);
      return this.answer({ rules }, () => table(['pattern', { left: 'source', whole: true }], rows));
    }
    const scope = local ? 'on this computer' : 'for every member';
    this.done(
      { rules },
      `${remove ? 'Removed' : 'Added'} in ${group_id}, ${scope}: ${escapeForTerminal(patterns.join(' '))}`,
    );
  }

  async #explain(group: string, typed: string): Promise<void> {
    const { path } = await this.readPath(group, typed, { outsideCode: 'INVALID_ARGUMENT' });
    const answer = await this.ask('explain_ignore', { group_id: group, path });
    const verdict = `${answer.path} is ${answer.ignored ? 'ignored' : 'not ignored'}`;
    this.answer(answer, () =>
      escapeForTerminal(answer.rule === null ? `${verdict}.` : `${verdict}, by the rule: ${answer.rule}`),
    );
  }
}

function requirePatterns(typed: readonly string[]): string[] {
  if (typed.length > IGNORE_RULES_MAX) {
    throw new MtError('TOO_LARGE', `A group has at most ${IGNORE_RULES_MAX} rules`, "Quote wildcards: '*.o'");
  }
  const patterns = typed.map((pattern) => pattern.normalize('NFC'));
  for (const pattern of patterns) {
    const problem = patternProblem(pattern);
    if (problem !== null) throw new MtError('INVALID_ARGUMENT', `"${printable(pattern)}" is not a rule`, problem);
  }
  return [...new Set(patterns)];
}

function patternProblem(pattern: string): string | null {
  if (/^!?\s*$/.test(pattern)) return 'A rule cannot be empty.';
  if (pattern.length > IGNORE_RULE_LENGTH_MAX) return `A rule has at most ${IGNORE_RULE_LENGTH_MAX} characters.`;
  if (/\p{Cc}/u.test(pattern)) return 'A rule is one line without control characters.';
  if (pattern.startsWith('#'))
    return 'In .gitignore syntax, # begins a comment. Write \\# for a name that begins with it.';
  if (/^!?\.\.?\//.test(pattern))
    return 'Write /build for build at the top of the folder, or build for it at any depth.';
  return null;
}
