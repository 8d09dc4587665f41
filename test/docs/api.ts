// The generated part of docs/reference/api.md.
import { fieldsOf, fieldTable } from '../../cli/reference/fields.ts';
import { METHOD_SUMMARIES, ownerOf, PARTS } from '../../cli/reference/method-meanings.ts';
import { type PublicMethod, publicApi } from '../../codec/control/public-api.ts';
import type { Method } from '../../codec/wire/rpc.ts';

const TITLES = { params: 'Parameters', event: 'Events', result: 'Result' };

export function publicMethods(): string {
  const names = Object.keys(publicApi) as PublicMethod[];
  const index = names.map((name) => `[\`${name}\`](#${name})`).join(',\n');
  return [`${index}.`, ...names.map(section)].join('\n\n');
}

function section(name: PublicMethod): string {
  const method: Method = publicApi[name];
  const parts = PARTS.flatMap((part) => {
    const schema = method[part];
    if (!schema) return [];
    // The page describes it once, since every method has it.
    const fields = fieldsOf(ownerOf(name, part), schema).filter(({ path }) => path !== 'timeout_ms');
    return `**${TITLES[part]}:**${fields.length === 0 ? ' `{}`' : `\n\n${fieldTable(fields)}`}`;
  });
  return [`### ${name}`, METHOD_SUMMARIES[name], ...parts].join('\n\n');
}
