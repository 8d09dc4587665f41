// Reads contents back from the bucket, which finds what a listing cannot.
import { forEachConcurrently } from '../../base/system/concurrently.ts';
import type { Content } from '../index/contents.ts';
import { BOTH_FORMATS } from '../objects/format.ts';
import { markAwayIfLoss, markStored } from './marks.ts';
import type { DirectoryContext } from './ports.ts';

/** Each has an object, or a few parts, in memory. */
const READS_AT_ONCE = 4;

/** Reads contents back. One that does not decrypt is marked away, and an away one that does counts again. */
export async function readBack(
  context: DirectoryContext,
  all: readonly Content[],
  onRead: (content: Content) => void = () => {},
): Promise<void> {
  const { group, objects, owner, signal, readParts } = context;
  await forEachConcurrently(all, READS_AT_ONCE, async (content) => {
    try {
      // An away content may be whole in its other format, and no earlier reading of its parts counts.
      const placement = await (content.state === 'away'
        ? objects.readBack({ ...content, format: content.formats === BOTH_FORMATS ? null : content.format }, signal)
        : objects.readBack(content, signal, readParts));
      const now = group.contents.get(content.hash);
      const isBack = content.state === 'away' && now?.state === 'away' && now.id === content.id;
      if (isBack && !owner.mayBeDeletedByOther(content)) markStored(context, content, placement);
    } catch (error) {
      rethrowUnlessLoss(context, content, error);
    }
    onRead(content);
  });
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
