// Compares the index with a listing of the bucket. Absence from a listing only leads to a request for that content.
import { forEachConcurrently } from '../../base/system/concurrently.ts';
import { type Content, PAGE_ROWS } from '../index/contents.ts';
import { HEADED, SEGMENTED } from '../objects/format.ts';
import { isFamily, type ListedContent } from '../objects/group-objects.ts';
import type { FamilyListing } from '../objects/headed.ts';
import { hasParts, saltOf } from '../objects/part-format.ts';
import { isBucketError, nullIfUnusable } from '../objects/storage.ts';
import { markStored, noteHead, noteMarkers, noteSize } from './marks.ts';
import type { DirectoryContext } from './ports.ts';
import { REQUESTS_AT_ONCE } from './review.ts';
import { rethrowUnlessLoss } from './scrub.ts';

/** The families that are compared at once have at most about this many parts, which are in memory. */
const PAGE_PARTS = 50_000;
const FAMILIES_AT_ONCE = 8;

/**
 * Lists a directory. The first listing builds its index, and must not run beside a deletion.
 * @param onPage is awaited after each full page has reached the index.
 * @throws MtError
 */
export async function listDirectory(context: DirectoryContext, onPage?: () => Promise<void>): Promise<void> {
  const { group, objects, owner, turns, signal, ports } = context;
  const { contents } = group;
  const listing = group.progress.listingCount + 1;
  await owner.requireReading();
  const isEmpty = await turns.ofDirectory(() => readListing(context, listing, onPage), signal);
  if (listing === 1 && !isEmpty) contents.doubtWanted();

  for (const rows of listing === 1 ? [] : contents.pages('all')) {
    const absent = rows.filter((content) => content.state === 'stored' && content.listing < listing);
    await forEachConcurrently(absent, REQUESTS_AT_ONCE, async (content) => {
      try {
        const { head } = await objects.confirm(content, signal);
        if (head) noteHead(context, content, head);
      } catch (error) {
        rethrowUnlessLoss(context, content, error);
      }
    });
    await ports.clock.pause();
  }
  group.save({ listingCount: listing });
}

/**
 * Lists a directory after a restore, and requests by name each head that the index expects and lacks. No sweep runs
 * until that was done after the wait, when every request of another store has arrived.
 * @throws MtError
 */
export async function survey(context: DirectoryContext): Promise<void> {
  const { group, objects, owner, signal } = context;
  const { waitCount, hasWaited } = owner;
  await listDirectory(context);

  const readHead = (content: Content) => objects.headed.head(content, signal).catch(nullIfUnusable);
  for (const page of group.contents.pages('unstored')) {
    const expected = page.filter((content) => content.state !== 'deleting' && objects.isParted(content));
    await forEachConcurrently(expected, REQUESTS_AT_ONCE, async (content) => {
      // One false 404 must not leave a version's parts unprotected.
      const head = (await readHead(content)) ?? (await readHead(content));
      if (!hasParts(head)) return;
      noteHead(context, content, head);
      if (group.contents.get(content.hash)?.state === 'wanted')
        group.contents.update(content, { state: 'unsure', dueAtMs: 0 });
    });
  }
  if (hasWaited) group.save({ surveyedWait: waitCount });
}

/** @returns whether the directory is empty. */
async function readListing(context: DirectoryContext, listing: number, onPage?: () => Promise<void>): Promise<boolean> {
  const { index, objects, signal } = context;
  const contents: ListedContent[] = [];
  const families: FamilyListing[] = [];
  let partCount = 0;
  const flush = async (): Promise<void> => {
    index.transaction(() => {
      for (const listed of contents.splice(0)) noteContent(context, listed, listing);
      for (const family of families) {
        noteMarkers(context, family);
        noteSize(context, family.family, family.parts.values());
      }
    });
    partCount = 0;
    const compared = families.splice(0).filter(() => listing > 1);
    await forEachConcurrently(compared, FAMILIES_AT_ONCE, (family) => compareFamily(context, family, listing));
  };

  let isEmpty = true;
  for await (const listed of objects.list(signal)) {
    isEmpty = false;
    if (isFamily(listed)) {
      families.push(listed);
      partCount += listed.parts.size;
    } else contents.push(listed);
    if (contents.length + families.length < PAGE_ROWS && partCount < PAGE_PARTS) continue;
    await flush();
    await onPage?.();
  }
  await flush();
  return isEmpty;
}

function noteContent(context: DirectoryContext, listed: ListedContent, listing: number): void {
  const { group, owner } = context;
  const { contents } = group;
  const { formats, completeFormats, objectsSize } = listed;
  const known = contents.get(listed.hash);
  const { state = 'wanted', format = null } = known ?? {};

  const isUnstored = state === 'wanted' || state === 'unsure';
  if (listing === 1 && completeFormats !== 0 && isUnstored && !owner.mayBeDeletedByOther(listed)) {
    if (!known) contents.put(listed, { isReviewDue: 1 });
    const found = completeFormats & SEGMENTED ? SEGMENTED : HEADED;
    markStored(context, listed, { format: found, objectsSize, head: null }, listing);
  } else if (state === 'wanted' && (completeFormats !== 0 || formats & HEADED || listing === 1 || !known)) {
    // A later listing may be older than a deletion, so the bucket is asked before anything is claimed.
    contents.put(listed, { state: 'unsure', dueAtMs: 0, isReviewDue: 1 });
  } else if (state === 'stored') {
    contents.update(listed, { objectsSize, ...(completeFormats & format! && { listing }) });
  }
  contents.addFormats(listed, formats);
}

/** Notes the members whose parts are all listed, and requests a sweep if the family has a part that no head names. */
async function compareFamily(
  context: DirectoryContext,
  { family, parts }: FamilyListing,
  listing: number,
): Promise<void> {
  const { group, objects, signal } = context;
  const members = group.families.membersOf(family);
  const unused = new Set(parts.keys());
  const withHead = members.filter(({ needsHead }) => needsHead);
  await forEachConcurrently(withHead, REQUESTS_AT_ONCE / FAMILIES_AT_ONCE, async (member) => {
    // A stored content whose head cannot be read stays absent from this listing, and so gets a proof.
    const head = await objects.headed.head(member, signal).catch((error: unknown) => {
      if (isBucketError(error) && !signal.aborted) return null;
      throw error;
    });
    if (!hasParts(head) || head.family !== family) return;

    noteHead(context, member, head);
    for (const { name } of head.parts) unused.delete(name);
    const isListed = head.parts.every(({ name, objectSize }) => parts.get(name) === objectSize);
    if (isListed && group.contents.get(member.hash)?.format === HEADED) group.contents.update(member, { listing });
  });

  const salts = new Set(members.map(({ salt }) => salt));
  if (unused.values().some((name) => !salts.has(saltOf(name)))) group.families.put(family, { isSweepDue: 1 });
}
