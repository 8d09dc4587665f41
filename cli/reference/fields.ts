// Lists a schema's fields with their types and meanings, as the reference pages show them.
import type * as v from 'valibot';
import { meaningOf } from './meanings.ts';
import { alternativesOf, type Shape, shapeOf, union } from './shape.ts';

export interface Field {
  /** As in jq, without the first dot: `groups[].owner`. */
  readonly path: string;
  /** In Markdown. */
  readonly type: string;
  readonly isOptional: boolean;
  /** In Markdown; empty if the name explains the field. */
  readonly meaning: string;
}

/** Objects that a page describes once, each with the Markdown link that replaces its fields elsewhere. */
export type SharedObjects = ReadonlyMap<v.GenericSchema, string>;

/**
 * Lists all fields, each followed by those inside it. The fields of a union's objects are merged.
 * @param owner the name of the command or method, which selects among the meanings of a name.
 */
export function fieldsOf(owner: string, schema: v.GenericSchema, shared: SharedObjects = new Map()): Field[] {
  const below = (shape: Shape, parent: string): Field[] => {
    const alternatives = alternativesOf(shape);
    const items = alternatives.flatMap((member) => (member.kind === 'array' ? member.item : []));
    const objects = alternatives
      .filter((member) => member.kind === 'object')
      .filter((object) => parent === '' || !shared.has(object.schema));

    const properties = objects.flatMap((object) => object.properties);
    const fields = [...Map.groupBy(properties, ({ name }) => name)].flatMap(([name, variants]) => {
      const path = parent === '' ? name : `${parent}.${name}`;
      const merged = union(variants.map((variant) => variant.shape));
      const isOptional = variants.length < objects.length || variants.some((variant) => variant.isOptional);
      const field = { path, type: typeText(merged, shared), isOptional, meaning: meaningOf(owner, path) };
      return [field, ...below(merged, path)];
    });
    return items.length === 0 ? fields : [...fields, ...below(union(items), `${parent}[]`)];
  };
  return below(shapeOf(schema), '');
}

/** Renders fields as a Markdown table. A question mark follows a field that may be absent. */
export function fieldTable(fields: readonly Field[]): string {
  if (fields.length === 0) return 'No fields: `{}`.';
  const rows = fields.map(
    ({ path, type, isOptional, meaning }) => `| \`${path}\`${isOptional ? '?' : ''} | ${type} | ${meaning} |`,
  );
  return ['| field | type | meaning |', '|---|---|---|', ...rows].join('\n');
}

function typeText(shape: Shape, shared: SharedObjects): string {
  switch (shape.kind) {
    case 'scalar':
      return /^["\d]|^(true|false)$/.test(shape.name) ? `\`${shape.name}\`` : shape.name;
    case 'object':
      return shared.get(shape.schema) ?? 'object';
    case 'array':
    case 'record': {
      const item = typeText(shape.item, shared);
      const operand = item.includes(' or ') ? `(${item})` : item;
      return shape.kind === 'array' ? `array of ${operand}` : `map of ${operand}`;
    }
    case 'tuple':
      return `[${shape.members.map((member) => typeText(member, shared)).join(', ')}]`;
    case 'union': {
      const texts = new Set(shape.members.map((member) => typeText(member, shared)));
      return new Intl.ListFormat('en-GB', { type: 'disjunction' }).format(texts);
    }
  }
}
