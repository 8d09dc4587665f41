// Paths of the local disk, for completion in `mt shell`.
import { readdirSync } from 'node:fs';
import { basename, dirname, sep } from 'node:path';
import { orNull } from '../../codec/or-null.ts';

/**
 * Returns the paths that begin with `current`, directories with a trailing slash; none if the directory cannot be read.
 */
export function localPaths(current: string): string[] {
  const inside = current.endsWith('/') || current.endsWith(sep) || current === '';
  const folder = inside ? current || '.' : dirname(current);
  const start = inside ? '' : basename(current);
  const prefix = current.slice(0, current.length - start.length);
  return (orNull(() => readdirSync(folder, { withFileTypes: true })) ?? [])
    .filter((entry) => entry.name.startsWith(start) && (start.startsWith('.') || !entry.name.startsWith('.')))
    .map((entry) => `${prefix}${entry.name}${entry.isDirectory() ? '/' : ''}`);
}
