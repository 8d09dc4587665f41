// Decides which of a directory's names stands for each name of the trees, which are NFC whatever the disk is.
import { isAscii } from '../../../codec/group-path.ts';

/**
 * Maps each name in the trees to its name on the disk. Of two names with one NFC form, the loser keeps its own spelling
 * as its key.
 */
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
