// The part of a release's surface that `mini-torrent/client` declares. Releases before 0.9.0 have no client.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Bins } from '../harness/program.ts';

/** Lists the exports, error codes and methods with their fields, as in `client changes.result.cursor`. */
export function listClientFields({ mt }: Bins): string[] {
  const file = join(mt, '../../../dist/client/index.d.ts');
  if (!existsSync(file)) return [];

  const [head = '', methods = ''] = readFileSync(file, 'utf8').split('export interface Methods');
  const codes = [...head.matchAll(/^ {2}\| '(\w+)'/gm)].map(([, code]) => `client error ${code}`);
  return [...listExports(head), ...codes, ...listMethodFields(methods)];
}

function listExports(declarations: string): string[] {
  return declarations
    .split(/^export (?:declare )?\w+ /m)
    .slice(1)
    .flatMap((declaration) => {
      const line = `client export ${/\w+/.exec(declaration)![0]}`;
      const members = [...declaration.matchAll(/^ {2}(?:readonly )?(\w+)[?:(<]/gm)];
      return [line, ...members.map(([, member]) => `${line}.${member}`)];
    });
}

function listMethodFields(methods: string): string[] {
  let path: string[] = [];
  return [...methods.matchAll(/^ {2}( *)(\w+)\??:/gm)].map(([, indent, name]) => {
    path = [...path.slice(0, indent!.length / 2), name!];
    return `client ${path.join('.')}`;
  });
}
