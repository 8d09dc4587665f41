// The rules of style that tidy.test.ts checks. Each has an example that it must find.

/** Words that only this project would use, each with the field's term. */
const PRIVATE_WORDS: Record<string, string> = {
  news: 'event, notification',
  shelf: 'folder root, archive',
  'upkeep|take stock': 'reconcile, maintenance',
  'doors?': 'listener',
  'mend(s|ed|ing)?': 'repair',
  rotten: 'corrupt',
  'seats?': 'store member',
  'heirs?': 'transferee, next owner',
  'speakers?': 'requester',
  'standstills?': 'stall',
  litter: 'OS metadata',
  'forgive[ns]?': 'reset',
  'owe[ds]?': 'pending',
  'fates?': 'outcome',
  'in doubt': 'unconfirmed',
  patience: 'timeout',
  'patrol|agenda': 'periodic check, scheduler',
  glance: 'scan, stat',
  whereabouts: 'addresses',
  'inlet|outlet|intake': 'reader, writer, receiver',
  'hear[ds]?': 'receive',
  told: 'notified, reported',
  'passed over': 'ignored',
  'gives? way': 'yield, conflict copy',
  'so many': 'this many',
  'sign of life': 'keepalive',
  '(?<!half )life (ms|s)': 'TTL',
};

/** Private words that a release stores or sends as a key, by the file that must spell them. */
const RELEASED_KEYS: Record<string, string> = {
  'cluster/node/channel-server.ts': 'heard',
  'cluster/node/presence/calls.ts': 'heard',
  'codec/cluster/tracker-channel.ts': 'heard',
  'daemon/network/trackers/known-tunnels.ts': 'told',
  'daemon/storage/database/settings-table.ts': 'told',
  'daemon/storage/database/share-table.ts': 'rotten',
};

const COLUMNS_MAX = 120;
const SQL = /\b(SELECT|INSERT INTO|UPDATE|(CREATE|ALTER) TABLE|AND)\b|^`\w+ = '|^`(\w+,\s+){3,}\w+`$/;
const COMMENT_OR_STRING =
  /\/\*[\s\S]*?\*\/|(?<![:\\])\/\/.*|'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\.|[^`\\])*`/g;

/**
 * Returns the private words in a file's names and comments, each with its replacement. Strings, snake_case fields and
 * the file's released key are exempt.
 */
export function privateWordsIn(source: string, file = ''): string[] {
  const words = source
    .replace(COMMENT_OR_STRING, (text) => (text.startsWith('/') ? text.replace(/`[^`\n]*`/g, '') : ''))
    .replace(/\b[a-z]+(_[a-z\d]+)*\b/g, (name) => (name.includes('_') || name === RELEASED_KEYS[file] ? '' : name))
    .replace(/(?<=[a-z])(?=[A-Z])|_/g, ' ')
    .toLowerCase();
  return adviceFor(words);
}

/**
 * Returns the private words in a file's help texts, messages and log lines, each with its replacement. A string without
 * a space is a key, and SQL names columns: both may be stored, so they are exempt.
 */
export function privateWordsInMessages(source: string): string[] {
  const isMessage = (text: string): boolean => !text.startsWith('/') && text.includes(' ') && !SQL.test(text);
  const messages = source.match(COMMENT_OR_STRING)?.filter(isMessage) ?? [];
  return adviceFor(messages.join('\n').toLowerCase());
}

/**
 * Returns the titles in a file of tests, without their placeholders. A title is the first string that is passed to a
 * test, a suite or a function of the file that takes a `name` or `title`. So is the name of a case in a table.
 */
export function titlesIn(source: string): string[] {
  const wrappers = source.match(/(?<=\b(function|const) )\w+(?=( = )?\(\s*(\w+: \w+, )?(name|title)\b)/g) ?? [];
  const callees = [String.raw`\w*(?:[tT]est|[sS]uite)\w*`, 'runSideBySide', ...wrappers].join('|');
  const call = String.raw`(?<![.\w])(?:${callees})(?:<.*>)?\(\s*(?:[\w ]+,\s*)?`;
  const caseName = String.raw`\b(?:name|title|what)(?::| =)\s*`;
  const title = new RegExp(String.raw`(?:${call}|${caseName})(['"\x60])((?:\\.|(?!\1)[^\\\n])*)\1`, 'g');
  return [...source.matchAll(title)].map((match) => match[2]!.replace(/\$\{[^'}]*\}/g, ''));
}

/** Returns the private words in a test's title, each with its replacement. */
export function privateWordsInTitle(title: string): string[] {
  return adviceFor(title.toLowerCase());
}

function adviceFor(words: string): string[] {
  return Object.entries(PRIVATE_WORDS).flatMap(([pattern, term]) => {
    const found = new RegExp(`\\b(${pattern})\\b`).exec(words);
    return found ? `"${found[0]}": write ${term}` : [];
  });
}

interface StyleRule {
  readonly name: string;
  readonly forbidden: RegExp;
  readonly example: string;
  readonly except?: string;
}

export const STYLE_RULES: readonly StyleRule[] = [
  {
    name: `comments are within ${COLUMNS_MAX} columns`,
    forbidden: new RegExp(String.raw`^(?=.{${COLUMNS_MAX + 1}})( *(//|\{?/?\*)|.*[;,{)] // ).*`, 'gm'),
    example: `run(); // ${'x'.repeat(COLUMNS_MAX)}`,
  },
  {
    name: 'no declaration unpacks an array literal',
    forbidden: /^ *(export )?(const|let) \[[\w, ]+\] = \[(?!\.\.\.|[^;]*\) as \[)[^;]*\]( as const)?;$/gm,
    example: 'const [a, b] = [x, y];',
  },
  {
    name: 'no object literal is spread',
    forbidden: /\.{3}\{\s(?!readonly ).*/g,
    example: '({ ...{ a, b }, c })',
    except: 'test/style.ts',
  },
  {
    name: "generated code quotes a module's path with JSON.stringify, since the clone's path may contain a quote",
    forbidden: /\b(import|require)\('\$\{.*/g,
    example: `import('\${url}')`,
  },
  {
    name: 'units of time are defined in codec/time.ts',
    forbidden: /^ *(export )?const (SECOND|MINUTE|HOUR|DAY)_MS\b.*/gm,
    example: 'const DAY_MS = 86_400_000;',
    except: 'codec/time.ts',
  },
  {
    name: 'the version of each feature is defined in codec/versions.ts',
    forbidden: /^(export )?const \w+_(SINCE|PROTOCOL) = \d.*/gm,
    example: 'export const TREE_SINCE = 3;',
  },
];
