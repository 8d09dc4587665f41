// Finds entries that were added to a shared directory after it was hashed. The share ignores them, but replacing the
// directory must not delete them.
import { readdir } from 'node:fs/promises';
import { join, relative, sep } from 'node:path';
import { decodeTree } from '../../../../codec/content/tree.ts';
import { osMetadataVerdict } from '../../../../codec/os-metadata.ts';
import { isOsMetadata } from './metadata.ts';
import type { TreeIndex } from './tree-index.ts';

/** Returns the first entry below `root` that is not in the index; null if there is none. */
export async function findAddedEntry(root: string, { document }: TreeIndex): Promise<string | null> {
  const known = new Set(decodeTree(document).entries.map(({ path }) => path));
  let parent = root;
  let within = '';
  for (const { parentPath, name } of await readdir(root, { recursive: true, withFileTypes: true })) {
    // Computed once per directory, which may hold thousands of files.
    if (parentPath !== parent) [parent, within] = [parentPath, `${relative(root, parentPath).replaceAll(sep, '/')}/`];
    if (known.has(`${within}${name}`.normalize('NFC'))) continue;
    if (!isOsMetadata(parent, name) && osMetadataVerdict(within, true) === 'no') return join(within, name);
  }
  return null;
}
