// The part of a release's surface that `mini-torrent/client` declares. Releases before 0.9.0 have no client.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Bins } from '../harness/program.ts';

/** Lists the public methods and their fields, as in `client changes.result.cursor`. */
export function listClientFields({ mt }: Bins): string[] {
  const file = join(mt, '../../../dist/client/index.d.ts');
  if (!existsSync(file)) return [];

  const methods = readFileSync(file, 'utf8').split('export interface Methods')[1]!;
  let path: string[] = [];
  return [...methods.matchAll(/^ {2}( *)(\w+)\??:/gm)].map(([, indent, name]) => {
    path = [...path.slice(0, indent!.length / 2), name!];
    return `client ${path.join('.')}`;
  });
}
