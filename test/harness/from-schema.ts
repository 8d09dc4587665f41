// Generates values that a valibot schema accepts. Texts, numbers and bytes come from a list of candidates, so that a
// value often names something that exists, and a field takes each boundary that the list has.
import * as v from 'valibot';
import { fc } from './fast-check.ts';

// biome-ignore lint/suspicious/noExplicitAny: it reads the insides of any schema
type Node = any;

/** @param likely the values that a field of this name has most of the time, if any. */
export function fromSchema(
  schema: Node,
  candidates: readonly unknown[],
  likely: (field: string) => readonly unknown[] | undefined,
  field = '',
): fc.Arbitrary<unknown> {
  const of = (part: Node, name = field) => fromSchema(part, candidates, likely, name);
  const { type, entries, wrapped, item, items, options } = schema;
  if (type === 'optional') return fc.option(of(wrapped), { nil: undefined, freq: 2 });
  if (type === 'nullable') return fc.option(of(wrapped), { freq: 3 });
  if (type === 'literal') return fc.constant(schema.literal);
  if (type === 'boolean') return fc.boolean();
  // A later release's value, which the trackers' lenient reading lets through.
  if (type === 'picklist') return fc.constantFrom(...options, ...options, 'of_a_later_release');
  if (options) return fc.oneof(...options.map((option: Node) => of(option)));
  if (items) return fc.tuple(...items.map((part: Node) => of(part)));
  if (item) return fc.array(of(item), { maxLength: 3 });
  if (entries)
    return fc.record(Object.fromEntries(Object.keys(entries).map((name) => [name, of(entries[name], name)])));
  const usual = (likely(field) ?? []).filter((value) => v.is(schema, value));
  const any = [...usual, ...candidates.filter((value) => v.is(schema, value))];
  if (any.length === 0) throw new Error(`no candidate fits the field "${field}"`);
  if (usual.length === 0) return fc.constantFrom(...any);
  return fc.oneof(
    { weight: 12, arbitrary: fc.constantFrom(...usual) },
    { weight: 1, arbitrary: fc.constantFrom(...any) },
  );
}

/**
 * Returns one value that the schema accepts, without optional fields and with one item in each list.
 * @param fields the values of fields with these names, where they fit. Any other takes null or the first candidate.
 */
export function exampleOf(
  schema: Node,
  fields: Readonly<Record<string, unknown>>,
  candidates: readonly unknown[],
  field = '',
): unknown {
  const of = (part: Node, name = field) => exampleOf(part, fields, candidates, name);
  const { type, entries, item, items, options } = schema;
  if (field in fields && v.is(schema, fields[field])) return fields[field];
  if (type === 'optional') return undefined;
  if (type === 'literal') return schema.literal;
  if (options) return type === 'picklist' ? options[0] : of(options[0]);
  if (items) return items.map((part: Node) => of(part));
  if (item) return [of(item)];
  if (entries) {
    const pairs = Object.keys(entries).map((name) => [name, of(entries[name], name)]);
    return Object.fromEntries(pairs.filter(([, value]) => value !== undefined));
  }

  const fitting = [null, ...candidates].find((value) => v.is(schema, value));
  if (fitting === undefined) throw new Error(`no candidate fits the field "${field}"`);
  return fitting;
}
