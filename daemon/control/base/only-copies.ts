// Collects a listing of the files that only some computers have. A gateway lists the first files and counts the rest,
// so that its memory does not grow with a group.

import type { OnlyCopy } from '../../../codec/tracker/computer-rpc.ts';
import type { Also } from '../../../codec/tracker/following-api.ts';
import type { Losses } from '../../../codec/tracker/losses.ts';

/** The files that exist only on certain computers, and that the group would lose with them. */
export interface OnlyCopies {
  only_copies: OnlyCopy[];
  /** The number of further files that are not listed. */
  unnamed?: number;
  losses?: Losses;
  also?: Also;
}

interface Page {
  readonly files: OnlyCopy[];
  readonly losses?: Losses | undefined;
  readonly unnamed?: number | undefined;
  readonly also?: Also | undefined;
}

/** Appends a paged listing of files without another copy to `copies`, only counting those beyond `namedMax`. */
export async function collectOnlyCopies(
  pages: AsyncIterable<Page> | Iterable<Page>,
  namedMax = Infinity,
  copies: OnlyCopies = { only_copies: [] },
): Promise<OnlyCopies> {
  for await (const { files, losses, unnamed, also } of pages) {
    if (losses) copies.losses = losses;
    if (also) copies.also = also;
    if (unnamed) copies.unnamed = (copies.unnamed ?? 0) + unnamed;
    const named = files.slice(0, namedMax - copies.only_copies.length);
    copies.only_copies.push(...named);
    if (named.length < files.length) copies.unnamed = (copies.unnamed ?? 0) + files.length - named.length;
  }
  return copies;
}
