// Maps the names in a directory to the names of the trees, which are NFC and case-sensitive whatever the disk is.
import { isAscii, join } from '../../core/paths.ts';
import type { Disk } from '../../ports/disk.ts';

/** By the name in the trees, the name on the disk. Of two names with one NFC form, the loser keeps its own spelling as its key. */
export function resolveNames(names: readonly string[]): Map<string, string> {
  const resolved = new Map<string, string>();
  const decomposed: string[] = [];
  for (const name of names) {
    if (isAscii(name) || name === name.normalize()) resolved.set(name, name);
    else decomposed.push(name);
  }
  for (const name of decomposed.sort()) resolved.set(resolved.has(name.normalize()) ? name : name.normalize(), name);
  return resolved;
}

/** Whether `stat` cannot tell if the directory has exactly this name: it may have other spellings, or the disk may ignore case. */
export function needsListing(disk: Disk, directory: string, name: string): boolean {
  if (!isAscii(name)) return true;
  const upper = name.toUpperCase();
  const other = upper === name ? name.toLowerCase() : upper;
  return other !== name && disk.stat(join(directory, other)) !== null;
}
