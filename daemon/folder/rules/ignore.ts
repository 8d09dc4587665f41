// Ignore rules: the fixed ones, the defaults, the group's and this computer's, in that order. Later rules override earlier ones as in
// .gitignore, except that nothing overrides a fixed rule.
import ignore, { type Ignore } from 'ignore';
import type { IgnoreRule } from '../../../codec/folder-api.ts';
import { isBelow } from '../../../codec/group-path.ts';
import { MESSAGES } from '../core/messages.ts';
import type { Mode } from '../core/steps.ts';

/** The folder's private directory. It holds a marker, a staging area and an archive for each group. */
export const PRIVATE_DIRECTORY = '.mt-kept';
export const GIT_EXCLUSION = `${PRIVATE_DIRECTORY}/.gitignore`;
/** Temporary files of a move to another file system. */
export const TEMPORARY_PREFIX = '.mt-tmp-';

const FIXED = ['.git', PRIVATE_DIRECTORY, `${TEMPORARY_PREFIX}*`, MESSAGES.outsideLinkRule, MESSAGES.specialRule];
/** Matches the fixed names under every spelling that some disk takes for them: other case, trailing dots, NTFS short names. */
const FIXED_NAME = /(?:^|\/)(?:(\.git|git~\d)|(\.mt-kept|mt-kep~\d)|\.mt-tmp-[^/]*)[. ]*(?::[^/]*)?(?:\/|$)/iu;
/** HFS+ skips these code points when it compares names. */
const INVISIBLE = /[\u200c-\u200f\u202a-\u202e\u206a-\u206f\ufeff]/g;

/** SQLite's sidecar files. A directory such as `lab-journal` is none. */
const SIDECARS = ['*-wal', '*-shm', '*-journal', '!*-wal/', '!*-shm/', '!*-journal/'];
const UNFINISHED = ['part', 'partial', 'crdownload', 'download', 'tmp', 'TMP', 'temp', 'swp', 'swx'].map(
  (end) => `*.${end}`,
);
const EDITORS = ['*~', '\\#*#', '.#*', '.goutputstream-*', '~$*', '.~lock.*#'];
const DESKTOPS = ['.DS_Store', '._*', 'Thumbs.db', 'desktop.ini', '.Trash-*', '.fuse_hidden*', '.nfs0*'];
/** The matcher caches every path that it has seen. */
const CACHED_PATHS_MAX = 10_000;

export interface RuleSources {
  readonly mode: Mode;
  readonly isTeam: boolean;
  readonly group: readonly string[];
  readonly local: readonly string[];
  /** Subdirectories that are folders of their own. */
  readonly nested: readonly string[];
  /** False: a watch with --no-subdirectories. */
  readonly isDeep: boolean;
}

export class IgnoreRules {
  readonly rules: readonly IgnoreRule[];
  readonly #sources: RuleSources;
  /** Matches every path that a default rule may concern. One expression is much faster than the matcher's thirty. */
  readonly #mayMatchDefault: RegExp;
  readonly #all: Matcher;
  readonly #custom: Matcher;

  constructor(sources: RuleSources) {
    const from = (source: IgnoreRule['source'], patterns: readonly string[]): IgnoreRule[] =>
      patterns.map((pattern) => ({ pattern, source }));
    this.#sources = sources;
    this.rules = [
      ...from('fixed', FIXED),
      ...from('default', defaultsOf(sources)),
      ...from('group', sources.group),
      ...from('local', sources.local),
    ];
    const [defaults, custom] = [defaultsOf(sources), [...sources.group, ...sources.local]];
    this.#mayMatchDefault = new RegExp(defaults.map(expressionOf).join('|') || '(?!)');
    this.#all = new Matcher([...defaults, ...custom]);
    this.#custom = new Matcher(custom);
  }

  /** The rule that excludes the path or one of its ancestors. */
  ignoredBy(path: string, isDirectory: boolean): string | null {
    const fixed = fixedRuleOf(path);
    if (fixed) return fixed;
    const { isDeep, nested } = this.#sources;
    if (!isDeep && (isDirectory || path.includes('/'))) return '--no-subdirectories';
    if (nested.some((root) => root === path || isBelow(path, root))) return 'another synced, kept or watched directory';
    return (this.#mayMatchDefault.test(path) ? this.#all : this.#custom).ruleOf(isDirectory ? `${path}/` : path);
  }
}

/** Tests paths against one pattern alone. */
export function patternMatcher(pattern: string): (path: string, isDirectory: boolean) => boolean {
  const matcher = new Matcher([pattern]);
  return (path, isDirectory) => matcher.ruleOf(isDirectory ? `${path}/` : path) !== null;
}

class Matcher {
  readonly #patterns: readonly string[];
  #ignore: Ignore | null = null;
  #cachedCount = 0;

  constructor(patterns: readonly string[]) {
    this.#patterns = patterns;
  }

  ruleOf(path: string): string | null {
    if (this.#patterns.length === 0) return null;
    if (!this.#ignore || this.#cachedCount++ === CACHED_PATHS_MAX) {
      this.#cachedCount = 0;
      // A name such as `...` looks like a relative path to the library's own check.
      this.#ignore = ignore({ ignorecase: false, allowRelativePaths: true }).add(this.#patterns);
    }
    const { ignored, rule } = this.#ignore.test(path);
    return ignored ? (rule?.pattern ?? '*') : null;
  }
}

/** Matches every path in which some name fits the last name of a default pattern. */
function expressionOf(pattern: string): string {
  const name = pattern
    .replace(/^[!\\]/, '')
    .replace(/\/$/, '')
    .split('/')
    .at(-1)!;
  const parts = name.split('*').map((part) => part.replaceAll(/[.$]/g, '\\$&'));
  return name.startsWith('*') ? `${parts.slice(1).join('[^/]*')}(?:/|$)` : `(?:^|/)${parts.join('[^/]*')}(?:/|$)`;
}

/** The fixed rule that excludes the path or one of its ancestors. */
export function fixedRuleOf(path: string): string | null {
  const fixed = FIXED_NAME.exec(path.replaceAll(INVISIBLE, ''));
  return fixed && (fixed[1] ? '.git' : fixed[2] ? PRIVATE_DIRECTORY : `${TEMPORARY_PREFIX}*`);
}

/** A keeper holds whatever members shared on purpose, such as `notes.tmp`, but takes no hidden directory outside a team group. */
function defaultsOf({ mode, isTeam }: RuleSources): string[] {
  if (mode === 'receive') return isTeam ? [] : ['.*/', '*/**/.*'];
  return [...SIDECARS, ...UNFINISHED, ...EDITORS, ...DESKTOPS, ...(isTeam ? [] : ['.*'])];
}

export function markerPath(groupId: string, folderId: string): string {
  return `${PRIVATE_DIRECTORY}/${groupId}/.folder-${folderId}`;
}
