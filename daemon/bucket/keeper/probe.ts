// Finds out whether the bucket has all of a content whose row is `unsure`, or whose head was found again.
import type { Content, ContentChange } from '../index/contents.ts';
import { HEADED, SEGMENTED } from '../objects/format.ts';
import { inAnyFormat, type Placement, placementOf } from '../objects/group-objects.ts';
import { PartError } from '../objects/headed.ts';
import { hasParts, type PartedHead } from '../objects/part-format.ts';
import { BucketError, isBucketError, isUnusable } from '../objects/storage.ts';
import { markStored, noteHead } from './marks.ts';
import type { DirectoryContext } from './ports.ts';

/** Marks a content stored after fresh proof, or else away or wanted. @throws MtError if the bucket has not said. */
export async function probe(context: DirectoryContext, content: Content, signal: AbortSignal): Promise<void> {
  try {
    markStored(context, content, await prove(context, content, signal));
  } catch (error) {
    if (!isUnusable(error)) throw error;
    if (context.group.contents.get(content.hash)?.state !== 'unsure') return;
    // A head is written after its parts, so a head without one of them is damage, and no unfinished upload.
    const format = error instanceof PartError ? HEADED : null;
    const state = format !== null || isBucketError(error, 'unreadable') ? 'away' : 'wanted';
    const change: ContentChange = { state, format, isClaimDue: 1, isReviewDue: 1, dueAtMs: 0 };
    context.group.contents.update(content, change);
    if (state === 'away') context.onAway();
  }
}

function prove(context: DirectoryContext, content: Content, signal: AbortSignal): Promise<Placement> {
  const { objects } = context;
  return inAnyFormat({ ...content, format: null }, async (format) => {
    if (format === SEGMENTED) return await objects.confirm({ ...content, format }, signal);
    const head = await objects.headed.head(content, signal);
    if (hasParts(head) && !(await proveFoundHead(context, content, head, signal)))
      throw new BucketError('unavailable', 'A DELETE that the bucket has not answered may still arrive');
    return placementOf(head);
  });
}

/**
 * Proves the parts of a head that the store has found, and not just written. Only then may its content count.
 * @returns false while a DELETE of one of the family's parts may still arrive.
 * @throws PartError, among others.
 */
export function proveFoundHead(
  context: DirectoryContext,
  content: Content,
  head: PartedHead,
  signal: AbortSignal,
): Promise<boolean> {
  const { index, group, objects, turns, ports } = context;
  // A sweep that did not know of this head may be deleting its parts. Every later one knows of it.
  index.durably(() => noteHead(context, content, head));
  const confirm = async (): Promise<boolean> => {
    const isDeleting = (group.families.get(head.family)?.deletesEndAtMs ?? 0) > ports.clock.monotonicMs();
    if (isDeleting) return false;
    await objects.headed.confirmParts(head, signal);
    return true;
  };
  return turns.ofFamily(head.family, confirm, signal);
}
