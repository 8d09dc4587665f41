// Records in the index what a response of the bucket has shown about a content.
import { forEachConcurrently } from '../../base/system/concurrently.ts';
import type { Content } from '../index/contents.ts';
import { HEADED, type StoredContent } from '../objects/format.ts';
import type { Placement } from '../objects/group-objects.ts';
import { type FamilyListing, PartError } from '../objects/headed.ts';
import { hasParts, type PartedHead } from '../objects/part-format.ts';
import { REQUESTS_AT_ONCE } from '../objects/requests.ts';
import { isUnusable } from '../objects/storage.ts';
import type { DirectoryContext } from './ports.ts';

/**
 * Records that the bucket has acknowledged or shown all of a content.
 * @param listing the last listing that need not show the content. The next one must, because an object may be lost
 * before then, and a former owner's late head may replace this one and name another family.
 */
export function markStored(
  context: DirectoryContext,
  content: StoredContent,
  { format, objectsSize, head }: Placement,
  listing = context.group.progress.listingCount,
): void {
  const { index, group, objects } = context;
  const { contents, families } = group;
  const cleared = { failure: null, failureCount: 0, dueAtMs: 0, isLost: 0 } as const;
  const stored = { state: 'stored', hasObjects: 1, isClaimDue: 1, listing, format, objectsSize, family: null } as const;
  const mark = (): void => {
    contents.update(content, { ...cleared, ...stored });
    contents.addFormats(content, format);
  };
  if (!objects.isParted(content)) return mark();

  index.transaction(() => {
    mark();
    if (head) noteHead(context, content, head);
    families.endUpload(content);
    families.retryStoppedBy(content);
  });
}

/** Records that a content's head names a family. From then on, no sweep of that family goes without the head. */
export function noteHead(context: DirectoryContext, content: StoredContent, head: PartedHead): void {
  const { contents, families } = context.group;
  // A deletion has finished since the head was read.
  if (!contents.get(content.hash)) return;
  families.join(head.family, content, 1);
  families.updateMember(head.family, content, { needsHead: 1 });
  families.put(head.family, { isCoarse: head.isCoarse ? 1 : 0 });
  contents.update(content, { family: head.family });
  contents.addFormats(content, HEADED);
}

/** Adds the members that a family's markers name. No sweep may have deleted a marker since the listing began. */
export function noteMarkers({ index, group }: DirectoryContext, { family, members }: FamilyListing): void {
  const { contents, families } = group;
  index.transaction(() => {
    families.put(family);
    for (const member of members) {
      families.join(family, member, 1);
      if (!contents.get(member.hash)) contents.put(member, { state: 'unsure', isReviewDue: 1 });
      contents.addFormats(member, HEADED);
    }
  });
}

/** Records a family's size. @param parts the size of each part's object. */
export function noteSize({ group: { families } }: DirectoryContext, family: string, parts: Iterable<number>): void {
  const sizes = [...parts];
  const objectCount = sizes.length + families.membersOf(family).length;
  families.put(family, { size: sizes.reduce((sum, size) => sum + size, 0), objectCount });
}

/** Stops counting a stored content, if the error shows that the bucket has lost or withholds one of its objects. */
export function markAwayIfLoss(context: DirectoryContext, content: StoredContent, error: unknown): boolean {
  if (!isUnusable(error) || context.signal.aborted) return false;
  if (markAway(context, content) && error instanceof PartError) {
    markUsersAway(context, error).catch((err: unknown) => {
      if (!context.signal.aborted) context.ports.log.warn({ err }, 'the versions that use a lost part were not found');
    });
  }
  return true;
}

/** @returns false unless the content was stored. */
function markAway({ group, ports, onAway }: DirectoryContext, content: StoredContent): boolean {
  if (group.contents.get(content.hash)?.state !== 'stored') return false;
  group.contents.update(content, { state: 'away', isClaimDue: 1, isReviewDue: 1, dueAtMs: 0 });
  ports.log.warn({ group: group.progress.identity?.groupId, hash: content.hash }, 'a content in the bucket is damaged');
  onAway();
  return true;
}

/** Marks the other versions away that use a lost part, and those for which that cannot be found out. */
async function markUsersAway(context: DirectoryContext, { family, part }: PartError): Promise<void> {
  const { group, objects, signal } = context;
  const succeeds = (request: Promise<unknown>): Promise<boolean> => request.then(() => true).catch(() => false);
  // One false report must not make the store fetch every version again.
  if (await succeeds(objects.headed.readPart(family, part, signal))) return;
  signal.throwIfAborted();

  const members = group.families.membersOf(family).flatMap(({ hash }): Content | [] => group.contents.get(hash) ?? []);
  const users = members.filter((member) => member.state === 'stored' && member.family === family);
  await forEachConcurrently(users, REQUESTS_AT_ONCE, async (user) => {
    const head = await objects.headed.head(user, signal).catch(() => null);
    signal.throwIfAborted();
    if (!hasParts(head) || head.parts.some(({ name }) => name === part.name)) markAway(context, user);
  });
}
