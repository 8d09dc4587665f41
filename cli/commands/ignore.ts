import { existsSync } from 'node:fs';
import { join } from 'node:path';
import * as Flags from '@oclif/core/flags';
import { MtError } from '../../codec/errors.ts';
import { printable } from '../../codec/ids.ts';
import { resolveTypedPath } from '../../codec/system/base/typed-path.ts';
import { stripBom } from '../../codec/text/typed-text.ts';
import { IGNORE_RULE_LENGTH_MAX, IGNORE_RULES_MAX } from '../../codec/tracker/tree-rpc.ts';
import type { Answer } from '../answers/answer-types.ts';
import type { ControlParams, ControlResult } from '../client/control-client.ts';
import { outerGitignoreWarning } from '../client/folders.ts';
import { BaseCommand } from '../common/base-command.ts';
import { MEMBER_CHANGE_ERRORS } from '../common/error-sets.ts';
import { groupArg, optionalArg } from '../input/arguments.ts';
import { isDiskPath, pathBelow } from '../input/group-paths.ts';
import { escapeForTerminal } from '../render/escape.ts';
import {
  anchoredRule,
  type Consent,
  consentTo,
  matchesText,
  noMatchText,
  normalizeRuleSeparators,
  OTHERS_WAIT,
  publishedLines,
  uncoveringLines,
} from '../render/ignore-rules.ts';
import { table } from '../render/table.ts';

export default class Ignore extends BaseCommand<'ignore'> {
  static override description = `Lists or changes the rules for paths that do not sync.

Rules use the syntax of .gitignore. Put them in quotes, so that your shell does not expand them. You can also give the path of a file or directory inside the folder, which becomes the rule for that path. The command says how many paths a new rule matches, and warns if it matches none. Ignoring a path never deletes it, here or in the group.

Removing or negating a rule can publish files. So the command first lists the files that this computer would then publish, and asks. On other computers, such files wait until their users confirm them.

The list shows the source of each rule:

fixed: These rules always apply. They cover .git, mini-torrent's own files and data, sockets, devices, and links that leave the folder.

default: These cover the temporary and lock files of editors and databases, and system files. Except in a --team group, they also cover hidden files. To override one, use --remove, or add a ! rule with the same pattern or with a file's name.

gitignore: These are the lines of the folder's .gitignore files. They apply after --gitignore on. Until then, they apply only to new names that begin with a dot, such as .env.

group: The owner or an admin sets these, and they apply to every member.

local: You set these with --local, and they apply to this computer.`;
  static override examples = [
    { description: 'List the rules:', command: 'mt ignore lab' },
    { description: 'For every member:', command: "mt ignore lab node_modules/ '*.o'" },
    { description: 'On this computer only:', command: 'mt ignore lab scratch/ --local' },
    { description: 'Leave out what git leaves out:', command: 'mt ignore lab --gitignore on' },
    { description: 'Find the rule that ignores a path:', command: 'mt ignore lab --why build/main.o' },
  ];
  static override args = {
    group_id: groupArg,
    pattern: optionalArg('Rules to add or remove', { multiple: true }),
  };
  static override flags = {
    remove: Flags.boolean({ description: 'Remove the rules instead of adding them' }),
    local: Flags.boolean({ description: "Change this computer's rules, not the group's" }),
    gitignore: Flags.option({
      description: "Whether the folder's .gitignore files count as rules, for every member",
      options: ['on', 'off'] as const,
    })(),
    yes: Flags.boolean({ description: 'Do not ask before publishing the files that lose their rule' }),
    why: Flags.string({ description: 'Say whether this path is ignored, and by which rule', helpValue: 'PATH' }),
  };
  static override errors = [
    ...MEMBER_CHANGE_ERRORS,
    'INVALID_ARGUMENT',
    'TOO_LARGE',
    'NO_SUCH_SHARE',
    'NOT_OWNER',
    'NEEDS_ATTENTION',
  ] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Ignore);
    const { group_id } = args;
    const typed = args.pattern ?? [];
    const { remove, local, why } = flags;

    if (flags.gitignore) {
      const on = flags.gitignore === 'on';
      if (typed.length === 0 && !remove && !(local && on) && why === undefined)
        return await (on ? this.#turnGitignoreOn(group_id) : this.#turnGitignoreOff(group_id, flags));
      throw new MtError(
        'USAGE',
        '--gitignore takes only the group',
        `For example: mt ignore ${group_id} --gitignore on`,
      );
    }
    if (why !== undefined) {
      if (typed.length === 0 && !remove) return await this.#explain(group_id, why);
      throw new MtError('USAGE', '--why cannot be combined with a change of rules');
    }
    if (remove && typed.length === 0) {
      throw new MtError('USAGE', '--remove needs a rule', `List them: mt ignore ${group_id}`);
    }

    const patterns = await this.#rulesOf(group_id, typed, remove);
    const change = { group_id, add: remove ? [] : patterns, remove: remove ? patterns : [], local };
    if (patterns.length === 0) return await this.#printRules(group_id, await this.rpc('ignore', change));

    // Removing a rule and adding a negation both let ignored files be published.
    const mayUncover = patterns.some((rule) => rule.startsWith('!') === !remove);
    const consent = mayUncover ? await this.#askToPublish(change, flags.yes) : {};
    const answer = await this.rpc('ignore', { ...change, ...consent }, { unbounded: mayUncover });
    const { gitignore: _, ...changed } = answer;
    const scope = local ? 'on this computer' : 'for every member';
    const effects = [...publishedLines(answer), ...(mayUncover && !local ? [OTHERS_WAIT] : [])];
    if (remove) return this.#report(changed, [`Removed in ${group_id}, ${scope}: ${patterns.join(' ')}`, ...effects]);

    // The rules are in force already, so a count that fails is only left out.
    const counted = await this.rpc('count_matches', { group_id, patterns }, { unbounded: true }).catch(() => null);
    const matches = patterns.map((pattern, at) => ({ pattern, paths: counted?.counts[at] ?? null }));
    const added = matches.map(({ pattern, paths }) => pattern + matchesText(paths)).join(', ');
    this.#report({ ...changed, matches }, [`Added in ${group_id}, ${scope}: ${added}`, ...effects]);
    for (const { pattern, paths } of matches) if (paths === 0) this.warning(escapeForTerminal(noMatchText(pattern)));
  }

  /** Lists what a change would publish, and asks. */
  async #askToPublish(change: ControlParams<'preview_ignore'>, isConfirmed: boolean): Promise<Consent> {
    if (isConfirmed) return { yes: true };
    const preview = await this.rpc('preview_ignore', change, { unbounded: true });
    await this.confirm(uncoveringLines(change.group_id, preview).map(escapeForTerminal), 'Change the rules?');
    return consentTo(preview);
  }

  #report(answer: Answer<'ignore'>, lines: readonly string[]): void {
    this.done(answer, lines.map(escapeForTerminal).join('\n'));
  }

  async #printRules(group_id: string, listing: ControlResult<'ignore'>): Promise<void> {
    const rows = listing.rules.map(({ pattern, source }) => [pattern, source]);
    if (listing.gitignore) this.note(`The .gitignore files in the folders of ${group_id} count as rules.`);
    this.printResult(listing, () => table(['pattern', { left: 'source', whole: true }], rows));
    if (listing.gitignore) await this.#warnOfOuterGitignore(group_id);
  }

  async #turnGitignoreOn(group_id: string): Promise<void> {
    const { rules } = await this.rpc('use_gitignore', { group_id, on: true });
    this.done(
      { rules, gitignore: true },
      `The .gitignore files of ${group_id} count as rules now, for every member. What is in the group already stays there.`,
    );
    await this.#warnOfOuterGitignore(group_id);
  }

  /** @param local turns off only the setting that this computer has kept across a restore. */
  async #turnGitignoreOff(group_id: string, { local, yes }: { local: boolean; yes: boolean }): Promise<void> {
    const consent = await this.#askToPublish({ group_id, add: [], remove: [], local, turns_gitignore_off: true }, yes);
    const request = { group_id, on: false, ...(local && { local }), ...consent };
    const answer = await this.rpc('use_gitignore', request, { unbounded: true });
    if (local && answer.gitignore) {
      throw new MtError(
        'INVALID_ARGUMENT',
        `The .gitignore files of ${group_id} count as rules for every member`,
        `Its owner can change that: mt ignore ${group_id} --gitignore off`,
      );
    }

    const effect = local ? 'do not count as rules on this computer' : 'no longer count as rules';
    const lines = [
      `The .gitignore files of ${group_id} ${effect}. They still hold back new names that begin with a dot.`,
      ...publishedLines(answer),
    ];
    if (!local) lines.push(OTHERS_WAIT);
    this.#report({ ...answer, gitignore: false }, lines);
  }

  async #warnOfOuterGitignore(group_id: string): Promise<void> {
    const warning = await outerGitignoreWarning(this.rpc, group_id, null);
    if (warning) this.warning(escapeForTerminal(warning));
  }

  async #rulesOf(group_id: string, typed: readonly string[], isRemoval: boolean): Promise<string[]> {
    if (typed.length > IGNORE_RULES_MAX) {
      throw new MtError('TOO_LARGE', `A group has at most ${IGNORE_RULES_MAX} rules`, "Quote wildcards: '*.o'");
    }
    if (typed.length === 0) return [];
    const roots = await this.rootsOf(group_id);
    // A rule that exists is removed as it is written, however it would be read today.
    const listed = isRemoval ? (await this.rpc('ignore', { group_id, add: [], remove: [], local: false })).rules : [];
    const rules: string[] = [];
    for (const text of typed) {
      const isListed = listed.some(({ pattern }) => pattern === text.normalize('NFC'));
      const rule = (isListed ? text : ruleOf(text, roots)).normalize('NFC');
      const problem = patternProblem(rule);
      if (problem !== null) throw new MtError('INVALID_ARGUMENT', `"${printable(rule)}" is not a rule`, problem);
      rules.push(isListed ? rule : await this.#withMeantBackslashes(group_id, rule));
    }
    return [...new Set(rules)];
  }

  /**
   * Converts a rule's backslashes to slashes if only that reading matches any path. In `keys\*.pem`, the backslash is
   * also a valid escape.
   */
  async #withMeantBackslashes(group_id: string, rule: string): Promise<string> {
    if (!rule.includes('\\')) return rule;
    const patterns = [rule, rule.replaceAll('\\', '/')];
    const [escaped, separated] = (await this.rpc('count_matches', { group_id, patterns }, { unbounded: true })).counts;
    return !escaped && separated ? patterns[1]! : rule;
  }

  async #explain(group: string, typed: string): Promise<void> {
    const { path } = await this.readPath(group, typed, { outsideCode: 'INVALID_ARGUMENT' });
    const answer = await this.rpc('explain_ignore', { group_id: group, path });
    const verdict = `${answer.path} is ${answer.ignored ? 'ignored' : 'not ignored'}`;
    this.printResult(answer, () =>
      escapeForTerminal(answer.rule === null ? `${verdict}.` : `${verdict}, by the rule: ${answer.rule}`),
    );
    if (!answer.ignored) await this.#warnOfOuterGitignore(group);
  }
}

/**
 * Converts a typed pattern to a rule. It stays as typed, unless it can only be a path on this disk or has Windows'
 * separators.
 */
function ruleOf(typed: string, roots: readonly string[]): string {
  const [, negation, text] = /^(!?)(.*?)\r?$/s.exec(stripBom(typed))!;
  const pattern = normalizeRuleSeparators(text!);
  const isFromTop = !/^\.\.?(\/|$)/.test(pattern) && roots.some((root) => existsSync(join(root, pattern)));
  // `sub/x`, typed in the directory that has it.
  const isFromHere = /\/./.test(pattern) && existsSync(pattern);
  const place = !isFromTop && (isDiskPath(pattern) || isFromHere) ? resolveTypedPath(pattern, process.env) : null;
  const path = place === null ? null : pathBelow(roots, place);
  if (path === null) return negation + pattern;
  if (path === '') {
    throw new MtError('INVALID_ARGUMENT', `"${printable(typed)}" is the whole folder`, 'Name a path inside it.');
  }
  return `${negation}${existsSync(place!) ? anchoredRule(path) : `/${path}`}${pattern.endsWith('/') ? '/' : ''}`;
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
