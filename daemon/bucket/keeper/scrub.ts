// Reads contents back from the bucket, which finds what a listing cannot.
import { forEachConcurrently } from '../../base/system/concurrently.ts';
import type { Content } from '../index/contents.ts';
import { BOTH_FORMATS } from '../objects/format.ts';
import type { Placement } from '../objects/group-objects.ts';
import { markAwayIfLoss, markStored } from './marks.ts';
import type { DirectoryContext } from './ports.ts';
import { proveFoundHead } from './probe.ts';

/** Each has an object, or a few parts, in memory. */
const READS_AT_ONCE = 4;

/** Reads contents back. One that does not decrypt is marked away, and an away one that does counts again. */
export async function readBack(
  context: DirectoryContext,
  all: readonly Content[],
  onRead: (content: Content) => void = () => {},
): Promise<void> {
  const { objects, signal, readParts } = context;
  await forEachConcurrently(all, READS_AT_ONCE, async (content) => {
    try {
      // An away content may be whole in its other format, and no earlier reading of its parts counts.
      const placement = await (content.state === 'away'
        ? objects.readBack({ ...content, format: content.formats === BOTH_FORMATS ? null : content.format }, signal)
        : objects.readBack(content, signal, readParts));
      if (content.state === 'away') await countAgain(context, content, placement);
    } catch (error) {
      rethrowUnlessLoss(context, content, error);
    }
    onRead(content);
  });
}

/** Marks an away content stored after it was read back, unless a DELETE may still remove one of its objects. */
async function countAgain(context: DirectoryContext, content: Content, placement: Placement): Promise<void> {
  const { group, owner, signal } = context;
  const mayCount = (): boolean => {
    const now = group.contents.get(content.hash);
    return now?.state === 'away' && now.id === content.id && !owner.mayBeDeletedByOther(content);
  };
  if (!mayCount()) return;
  if (placement.head && !(await proveFoundHead(context, content, placement.head, signal))) return;
  if (mayCount()) markStored(context, content, placement);
}

/** Reads the contents that follow the last sample, until either limit is reached. @throws MtError */
export async function readSample(
  context: DirectoryContext,
  limit: { count: number; size: number },
  onRead: (content: Content) => void,
): Promise<void> {
  const { group } = context;
  const left = { ...limit };
  const fits = ({ state, size }: Content): boolean => {
    if (state !== 'stored' || left.count <= 0 || left.size <= 0) return false;
    left.count--;
    left.size -= size;
    return true;
  };
  const { scrubbedId } = group.progress;
  for (const [afterId, lastId] of [
    [scrubbedId, Number.POSITIVE_INFINITY],
    [0, scrubbedId],
  ] as const) {
    for (const page of group.contents.pages('all', afterId)) {
      const sample = page.filter((content) => content.id <= lastId && fits(content));
      await readBack(context, sample, onRead);
      if (sample.length > 0) group.save({ scrubbedId: sample.at(-1)!.id });
      if (left.count <= 0 || left.size <= 0) return;
    }
  }
}

/** Marks a content away after a loss. Any other error ends the scrub, unless it tolerates that. */
export function rethrowUnlessLoss(context: DirectoryContext, content: Content, error: unknown): void {
  if (markAwayIfLoss(context, content, error)) return;
  if (!context.tolerates?.(error)) throw error;
  const fields = { group: context.group.progress.identity?.groupId, hash: content.hash, err: error };
  context.ports.log.warn(fields, 'a content in the bucket could not be checked');
}
