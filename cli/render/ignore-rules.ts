// Normalises and explains ignore rules as people type them, for `mt ignore` and the page. It is pure.
import type { ControlParams, ControlResult } from '../../codec/control/control-api.ts';
import { plural } from './numbers.ts';

/**
 * Converts Windows separators to slashes. A backslash before a letter or digit, or at the end, escapes nothing, so it
 * can only be a separator.
 */
export function normalizeRuleSeparators(pattern: string): string {
  const hasSeparator = [...pattern.matchAll(/\\(.?)/gsu)].some(([, next]) => /^[\p{L}\p{N}_]?$/u.test(next!));
  return hasSeparator ? pattern.replaceAll('\\', '/') : pattern;
}

/** Returns the rule that matches exactly this path from the folder's root. */
export function anchoredRule(path: string): string {
  return `/${path.replaceAll(/[*?[\]\\]| $/g, '\\$&')}`;
}

/** Describes what a change of the rules would publish. Empty if that is nothing. */
export function uncoveringLines(groupId: string, preview: ControlResult<'preview_ignore'>): string[] {
  const { paths, more, overridden_defaults: defaults } = preview;
  const lines: string[] = [];
  if (paths.length > 0) {
    const count = plural(paths.length + more, 'ignored path');
    lines.push(`This publishes ${count} from this computer to ${groupId}.`, ...pathLines(paths, more));
  }
  if (defaults.length > 0)
    lines.push(`Every member's computer will publish the files that match ${defaults.join(' or ')}, without asking.`);
  return lines;
}

/** The parameters that let a change of the rules publish files. */
export type Consent = Pick<ControlParams<'ignore'>, 'yes' | 'listed'>;

/** Returns the consent to publish what a preview has listed, and no file that appears later. */
export function consentTo({ digest }: ControlResult<'preview_ignore'>): Consent {
  return digest === undefined ? {} : { yes: true, listed: digest };
}

/** Lists what a change of the rules has published. */
export function publishedLines({ published = [], more_published: more = 0 }: ControlResult<'ignore'>): string[] {
  if (published.length === 0) return [];
  return [`Publishing ${plural(published.length + more, 'path')}:`, ...pathLines(published, more)];
}

function pathLines(paths: readonly string[], more: number): string[] {
  const lines = paths.map((path) => `  ${path}`);
  return more > 0 ? [...lines, `  and ${more} more`] : lines;
}

/** What becomes of the other members' files when a rule of the group is removed or negated. */
export const OTHERS_WAIT =
  "On other computers, the files that have been ignored wait for their users' confirmation. Temporary and system files do not wait if only a default rule has covered them.";

/** Returns the suffix that counts the paths that an ignore rule matches, or '' if there are none. */
export function matchesText(count: number | null): string {
  return count ? ` (matches ${plural(count, 'path')})` : '';
}

/** Returns the warning for a rule that matches no path, with the likely cause. */
export function noMatchText(pattern: string): string {
  const cause = CAUSES.find(([sign]) => sign.test(pattern.replace(/^!/, '')))?.[1];
  const usual = 'A rule is case-sensitive, and one with a slash inside counts from the top of the folder.';
  return `The rule ${pattern} matches nothing now. ${cause ?? usual}`;
}

const CAUSES: readonly (readonly [sign: RegExp, cause: string])[] = [
  [
    /^(~\w*\/|\$\{?HOME|%\w+%|[a-z]:\/|file:|\/(home|Users|mnt|media|srv|tmp|var)\/.+\/)/i,
    'It looks like a place on this disk, but no folder of the group is there. Write the path from the top of the folder, such as /private.',
  ],
  [/^(['"‘“]).*['"’”]$/, 'Its quotation marks count as part of the name.'],
  [/\{.*,.*\}/, 'Braces list no alternatives here: give one rule for each.'],
  [/[,;|]/, 'A comma, semicolon or bar does not separate rules: give each rule by itself.'],
  [/\\/, 'A backslash escapes the next character. Separate directories with a slash.'],
  [/^\^|\$$|\.[*+]./, 'A rule is not a regular expression: * stands for any text, as in *.log.'],
  [/\s/, 'A space is part of the name, and does not separate rules.'],
  [/^\.\w{1,5}$/, 'For every file with this ending, put * before it.'],
];
