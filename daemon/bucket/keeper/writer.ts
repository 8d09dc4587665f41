// Chooses a content's format and family, and uploads it. The index has the family before the first request, so that no
// kill leaves a part or a head that a sweep does not know of.
import { type Content, NEVER } from '../index/contents.ts';
import { isCompressible } from '../objects/cutter.ts';
import { HEADED, SEGMENTED, type StoredContent } from '../objects/format.ts';
import { type Placement, placementOf, segmentedPlacementOf } from '../objects/group-objects.ts';
import { FAMILY_SIZE, type Place, SALT_SIZE } from '../objects/part-format.ts';
import type { Upload } from '../objects/upload.ts';
import { markStored, noteSize } from './marks.ts';
import { SETTLE_MS } from './ownership.ts';
import type { DirectoryContext } from './ports.ts';

export interface WriteRequest extends Upload {
  readonly content: StoredContent;
  /** Returns the hashes of the file's other versions, the nearest first. */
  findVersions(): Promise<readonly string[]>;
  readonly signal: AbortSignal;
}

/** Uploads a content, and marks it stored. One that may get parts must have a row in the index. @throws MtError */
export async function writeContent(context: DirectoryContext, request: WriteRequest): Promise<void> {
  const { group, objects, owner, turns } = context;
  const { content, trailer, signal } = request;
  const finish = async (placement: Placement): Promise<void> => {
    // A policy that refuses to send an object also refuses its replacement.
    if (request.isRepair) await objects.confirm({ ...content, format: placement.format }, signal);
    markStored(context, content, placement);
  };
  await owner.require();
  signal.throwIfAborted();

  // Nothing is converted, so a repair and an interrupted upload stay in format 1.
  const { format, formats } = group.contents.get(content.hash) ?? {};
  if ((format ?? formats) === SEGMENTED || content.size > objects.geometry.partedMax)
    return await finish(await writeSegmented(context, request));
  if (!objects.isParted(content))
    return await finish(placementOf(await objects.headed.putInline(content, withLease(context, request), signal)));

  const writeVersion = async (): Promise<void> => {
    const others = (await request.findVersions()).flatMap((hash) => group.contents.get(hash) ?? []);
    const stored = others.filter(({ state, intent }) => state === 'stored' && intent === null);
    const place = await choosePlace(context, request, stored);
    if (place === null) return await finish(await writeSegmented(context, request));

    const write = async (): Promise<void> =>
      await finish(await writeParts(context, request, place, earlierOf(context, request, place, stored)));
    await turns.ofFamily(place.family, write, signal);
  };
  await turns.ofPath(trailer.path, writeVersion, signal);
}

/**
 * @param versions the file's stored versions, the nearest first.
 * @returns null if the content is to have format 1.
 */
async function choosePlace(
  { group: { contents, families }, objects: { geometry }, owner, ports }: DirectoryContext,
  { content, read, isRepair }: WriteRequest,
  versions: readonly Content[],
): Promise<Place | null> {
  const unfinished = families.membershipsOf(content).find(({ salt }) => salt !== null);
  if (unfinished) {
    const { family, salt } = unfinished;
    return { family, isCoarse: families.get(family)!.isCoarse === 1, salt: salt! };
  }

  const salt = ports.randomHex(SALT_SIZE);
  const mustBeCoarse = content.size > geometry.fineMax;
  const relative = isRepair ? contents.get(content.hash) : versions.find(({ family }) => family !== null);
  // While the store waits after a restore, another store may still be sweeping the existing families.
  const family = relative?.family && owner.isSettled ? families.get(relative.family) : undefined;
  const hasRoom = family && family.objectCount < geometry.familyObjectsMax && (family.isCoarse || !mustBeCoarse);
  if (family && (hasRoom || isRepair)) return { family: family.name, isCoarse: family.isCoarse === 1, salt };

  const isCoarse = mustBeCoarse || !(await isCompressible(content.size, read));
  const isLone = versions.length === 0 && !isRepair && content.size <= geometry.loneMax;
  return isCoarse && isLone ? null : { family: ports.randomHex(FAMILY_SIZE), isCoarse, salt };
}

/**
 * Returns the content whose head names the parts that an upload reuses or, in a repair, overwrites. No DELETE of such a
 * part may be on its way. Call it in the family's turn.
 */
function earlierOf(
  { group, ports }: DirectoryContext,
  { content, isRepair }: WriteRequest,
  place: Place,
  versions: readonly Content[],
): StoredContent | null {
  // A sweep may pass over the head of a content that counts in format 1.
  if (!isRepair) return versions.find(({ family, format }) => family === place.family && format === HEADED) ?? null;
  // The head may have been unknown to the last sweep.
  const deletesEndAtMs = group.families.get(place.family)?.deletesEndAtMs ?? 0;
  return deletesEndAtMs > ports.clock.monotonicMs() ? null : content;
}

async function writeSegmented(context: DirectoryContext, request: WriteRequest): Promise<Placement> {
  const { content, trailer, signal } = request;
  context.group.contents.addFormats(content, SEGMENTED);
  await context.objects.segmented.put(content, withLease(context, request), signal);
  return segmentedPlacementOf(content, trailer);
}

/** Call it in the family's turn. */
async function writeParts(
  context: DirectoryContext,
  request: WriteRequest,
  place: Place,
  earlier: StoredContent | null,
): Promise<Placement> {
  const { index, group, objects, owner, ports } = context;
  const { contents, families } = group;
  const { content, signal } = request;
  const { family, salt } = place;
  const before = families.get(family);
  index.durably(() => {
    families.join(family, content, 0);
    families.updateMember(family, content, { salt });
    families.put(family, { isCoarse: place.isCoarse ? 1 : 0, putsEndAtMs: NEVER });
    contents.addFormats(content, HEADED);
  });

  let isInterrupted = false;
  try {
    const upload = {
      ...request,
      ...place,
      earlier,
      mayHaveParts: before !== undefined,
      requireOwner: () => owner.require(),
      // A head that has arrived may name parts of other versions, so a sweep must read it even if it was not answered.
      beforeHead: () => index.durably(() => families.updateMember(family, content, { needsHead: 1 })),
      onUnanswered: () => {
        isInterrupted = true;
      },
    };
    const { head, listing } = await objects.headed.putParts(content, upload, signal);
    noteSize(context, family, listing.parts.values());
    return placementOf(head);
  } finally {
    const nowMs = ports.clock.monotonicMs();
    const earlierEndMs = before && before.putsEndAtMs > nowMs ? before.putsEndAtMs : 0;
    families.put(family, { putsEndAtMs: isInterrupted ? nowMs + SETTLE_MS : earlierEndMs });
  }
}

/** Checks the bucket's owner after each read, because a large upload outlasts the lease. */
function withLease({ owner }: DirectoryContext, upload: Upload): Upload {
  const read: Upload['read'] = async (into, position) => {
    await upload.read(into, position);
    await owner.require();
  };
  return { ...upload, read };
}
