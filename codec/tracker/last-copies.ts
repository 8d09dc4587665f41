// The condition of `remove_member` and `leave_group`: the last copies that the caller has listed. The trackers refuse
// the command if the member has others by now.
import * as v from 'valibot';
import { countSchema } from '../ids.ts';

/**
 * The most files that are compared individually, since the command reads each. Above it, only their number is compared.
 */
const COMPARED_MAX = 1_000;

/** The `pathChecksum` of each file, or the number of files. */
export const lastCopiesSchema = v.union([v.pipe(v.array(countSchema), v.maxLength(COMPARED_MAX)), countSchema]);
/** The last copies that a caller accepts losing. The trackers refuse a member's removal if there are others. */
export type LastCopies = v.InferOutput<typeof lastCopiesSchema>;

/** Builds the condition from a listing of last copies. @param unnamedCount how many files the listing omitted. */
export function lastCopiesCondition(files: readonly { readonly path: string }[], unnamedCount = 0): LastCopies {
  const isComparable = unnamedCount === 0 && files.length <= COMPARED_MAX;
  return isComparable ? files.map(({ path }) => pathChecksum(path)) : files.length + unnamedCount;
}

/**
 * Returns a path's 32-bit FNV-1a over its UTF-16 code units. Logs contain the results, so the function must never
 * change.
 */
export function pathChecksum(path: string): number {
  let hash = 0x811c9dc5;
  for (let index = 0; index < path.length; index++) hash = Math.imul(hash ^ path.charCodeAt(index), 0x01000193);
  return hash >>> 0;
}
