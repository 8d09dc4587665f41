// Describes what a payload's schema accepts under a version of the log rules: one line for each field.
import * as v from 'valibot';
import { rulesNeeded } from '../../../codec/tracker/since.ts';

// biome-ignore lint/suspicious/noExplicitAny: it reads the insides of any schema
type Node = any;

const long = (length: number): string => 'a'.repeat(length);
/**
 * Values that tell apart what the description of a schema cannot show: its `check` functions, and marks on single
 * values.
 */
const PROBES: readonly unknown[] = [
  ...['', 'a', 'A b', '.', '..', '.a', 'a.', 'a/b', '/a', 'a/', 'a//b', 'a/../b', 'a\\b', 'a\u2215b', 'a\u2215', 'a:b'],
  ...['a\n', 'a\0', 'a\u0085', '\ud800', 'e\u0301', '\u00e9', '\ufeffa', '.mt-kept', '.git/a', 'CON', '0'.repeat(32)],
  ...[long(64), long(65), long(255), long(256), '\u00e9'.repeat(128), `${long(200)}\u2215${long(200)}`],
  ...[32, 64, 65, 128, 129, 256, 257].map((depth) => Array(depth).fill('a').join('/')),
  ...[4, 5, 16, 17].map((depth) => Array(depth).fill(long(254)).join('/')),
  ...[-1, 0, 1, 0.5, 2 ** 53 - 1, 2 ** 53, true, false],
  ...[0, 15, 16, 20, 32, 64, 65].map((length) => new Uint8Array(length)),
  ...[[], ['a'], ['a\n'], ['\ud800']],
];

export function accepted(path: string, schema: Node, rules: number): string[] {
  const { type, entries, wrapped, item, options, marks = [] } = schema;
  const isLater = marks.some((mark: Node) => mark.rules > rules && !mark.isNew);
  if (isLater) return [];
  const takes = (value: unknown): boolean => v.is(schema, value) && rulesNeeded(schema, value) <= rules;
  const actions = (function flat(node: Node): string[] {
    if (!node.pipe) return [];
    const own = node.pipe.slice(1).map(({ type, requirement }: Node) => {
      return typeof requirement === 'function' ? type : `${type}(${requirement})`;
    });
    return [...flat(node.pipe[0]), ...own];
  })(schema);
  const below = (suffix: string, part: Node): string[] => accepted(path + suffix, part, rules);
  if (wrapped) {
    const inner = below(type === 'optional' ? '?' : '|null', {
      ...wrapped,
      marks: [...marks, ...(wrapped.marks ?? [])],
    });
    return actions.length > 0 ? [`${path} ${actions.join(' ')}`, ...inner] : inner;
  }
  if (type === 'picklist') return [`${path} one of ${options.filter(takes).join(' ')}`];
  if (type === 'literal') return [`${path} is ${schema.literal}`];
  const head = [path, type, ...actions].join(' ');
  if (entries) return [head, ...Object.keys(entries).flatMap((name) => below(`.${name}`, entries[name]))];
  if (options)
    return options.flatMap((part: Node) => below(`<${part.entries?.[schema.key]?.literal ?? part.type}>`, part));
  const bits = PROBES.map((probe) => (takes(probe) ? '1' : '0')).join('');
  return [`${head} #${BigInt(`0b${bits}`).toString(36)}`, ...(item ? below('[]', item) : [])];
}

/** The lines of all commands, in a fixed order. */
export function acceptedBy(payloads: object, rules: number): string[] {
  return Object.entries(payloads)
    .flatMap(([type, schema]) => accepted(type, schema, rules))
    .sort();
}
