// Parses the `--range` of `mt cat`, which is inclusive, as in HTTP.

import type { ByteRange, FileNode } from '../../codec/content/file-tree.ts';
import { MtError } from '../../codec/errors.ts';
import { printable } from '../../codec/ids.ts';

/** A range as the user typed it. Without `first`, `last` is the number of bytes at the end. */
export interface TypedRange {
  readonly first: number | null;
  readonly last: number | null;
}

/** Parses `FIRST-LAST`, `FIRST-` or `-N`. @throws MtError INVALID_ARGUMENT */
export function parseRange(typed: string): TypedRange {
  const [, from, to] = /^(?:bytes=)?(\d{0,15}) ?[-–] ?(\d{0,15})$/.exec(typed.trim()) ?? [];
  const first = from ? Number(from) : null;
  const last = to ? Number(to) : null;
  const shown = `--range ${printable(typed)}`;
  if (first === null && !last) {
    const forms = 'Write FIRST-LAST in bytes, as in 0-1023. FIRST- reads to the end, and -N the last N bytes.';
    throw new MtError('INVALID_ARGUMENT', `${shown} is not a range`, forms);
  }
  if (first !== null && last !== null && last < first) {
    throw new MtError(
      'INVALID_ARGUMENT',
      `${shown} ends before it begins`,
      'Write the first and the last byte, not a length.',
    );
  }
  return { first, last };
}

/** Clamps a range to the file. It may end beyond the file, but must begin in it. @throws MtError INVALID_ARGUMENT */
export function clampRangeToFile({ path, size }: FileNode, { first, last }: TypedRange): ByteRange {
  if (first === null) return { first: Math.max(0, size - last!), length: Math.min(size, last!) };
  if (first > 0 && first >= size) {
    const message = `The range begins at byte ${first}, outside "${path}", which has ${size} bytes`;
    throw new MtError('INVALID_ARGUMENT', message, size > 0 ? `Its bytes are 0-${size - 1}.` : undefined);
  }
  return { first, length: Math.min(size, (last ?? size) + 1) - first };
}
