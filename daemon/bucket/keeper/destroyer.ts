// The only code that decides to delete a content from the bucket.
//
//   intent ──▶ a listing of the log archive ──▶ a new token in `owner` ──▶ the reason again ──▶ eviction in the log
//          ──▶ deleting ──▶ a sweep, if it is in a family ──▶ DELETE ──▶ no row
//
// Until the row is `deleting`, the content is whole, and any step can spare it.
import { backoffMs } from '../../../codec/backoff.ts';
import { forEachConcurrently } from '../../base/system/concurrently.ts';
import { type Content, NEVER, PAGE_ROWS } from '../index/contents.ts';
import { BOTH_FORMATS, HEADED } from '../objects/format.ts';
import { hasParts } from '../objects/part-format.ts';
import { mayStillArrive, nullIfUnusable } from '../objects/storage.ts';
import { noteHead } from './marks.ts';
import { SETTLE_MS } from './ownership.ts';
import type { DirectoryContext } from './ports.ts';
import { REQUESTS_AT_ONCE } from './review.ts';

const RETRY = { minMs: 1_000, maxMs: SETTLE_MS };
const NOT_IN_BUCKET = { state: 'wanted', hasObjects: 0, formats: 0, format: null, family: null } as const;

/** The steps that a group's state decides. */
export interface Consent {
  /** Stops any upload of the content. @returns false while its deletion has to wait. */
  isReady(content: Content): boolean;
  /** Checks the reasons again, and evicts. @returns the contents that may be deleted. */
  release(contents: readonly Content[]): Promise<readonly Content[]>;
}

/** Deletes the contents that have an intent. @returns the time of the next attempt. @throws MtError */
export async function destroyDoomed(context: DirectoryContext, consent: Consent): Promise<number> {
  const { index, group, owner, archive, ports, signal } = context;
  const { contents } = group;
  for (const page of contents.pages('doomed')) {
    const ready = page.filter((content) => content.state !== 'deleting' && consent.isReady(content));
    ports.dropCached(ready);
    const inBucket = ready.filter(({ hasObjects }) => hasObjects);
    index.transaction(() => {
      for (const content of ready) if (!content.hasObjects) contents.remove(content);
    });
    if (inBucket.length === 0) continue;

    using _ = owner.announceDeletion(inBucket);
    if (owner.isOwner !== false) await archive.requireListing(signal);
    if (owner.isOwner === false || !(await owner.renew())) {
      // Another store's contents are served as long as they exist, unless they were purged.
      for (const content of inBucket)
        if (content.intent !== 'purged') contents.update(content, { intent: null, isClaimDue: 1 });
      continue;
    }
    const released = await consent.release(inBucket);
    index.durably(() => {
      for (const content of released) {
        // An upload that was not acknowledged may still arrive.
        const isUnsettled = content.state === 'stored' ? 0 : 1;
        contents.update(content, { state: 'deleting', isUnsettled, dueAtMs: 0, failure: null, failureCount: 0 });
        if (content.formats === 0) contents.addFormats(content, BOTH_FORMATS);
      }
    });
    await deleteAll(context, released);
  }

  const next = (untilMs: number, limit: number): Content[] =>
    [false, true].flatMap((isLarge) => contents.next('deleting', isLarge, untilMs, limit));
  const due = owner.isOwner === false ? [] : next(ports.clock.monotonicMs(), PAGE_ROWS);
  if (due.length > 0 && (await owner.renew())) await deleteAll(context, due);
  return owner.isOwner === false ? NEVER : Math.min(NEVER, ...next(NEVER, 1).map(({ dueAtMs }) => dueAtMs));
}

async function deleteAll(context: DirectoryContext, all: readonly Content[]): Promise<void> {
  const { group, objects, owner, archive, ports, signal } = context;
  const { contents } = group;
  await forEachConcurrently(all, REQUESTS_AT_ONCE, async ({ hash }) => {
    const content = contents.get(hash)!;
    try {
      if (await leaveToSweeps(context, content)) return;
      await archive.requireListing(signal);
      await owner.require();
      await objects.delete(content, content.formats, signal);
    } catch (error) {
      signal.throwIfAborted();
      const isUnsettled = mayStillArrive(error) ? 1 : content.isUnsettled;
      const dueAtMs = ports.clock.monotonicMs() + backoffMs(RETRY, content.failureCount);
      contents.update(content, { isUnsettled, dueAtMs, failure: 'bucket', failureCount: content.failureCount + 1 });
      return;
    }

    // While a request may still arrive, the name is not written. It is deleted once more after that time.
    const cleared = { isUnsettled: 0, failure: null, failureCount: 0 } as const;
    if (content.isUnsettled) contents.update(content, { ...cleared, dueAtMs: ports.clock.monotonicMs() + SETTLE_MS });
    else if (content.intent === null) contents.update(content, { ...cleared, ...NOT_IN_BUCKET });
    else contents.remove(content);
  });
}

/** Requests a sweep of each family that has the content. @returns false if none has. @throws MtError */
async function leaveToSweeps(context: DirectoryContext, content: Content): Promise<boolean> {
  const { index, group, objects, signal } = context;
  const { contents, families } = group;
  // A listing may have shown its head, and omitted its marker.
  if (content.formats & HEADED && objects.isParted(content) && families.membershipsOf(content).length === 0) {
    const head = await objects.headed.head(content, signal).catch(nullIfUnusable);
    if (hasParts(head)) noteHead(context, content, head);
  }

  const memberships = families.membershipsOf(content);
  if (memberships.length === 0) return false;
  index.transaction(() => {
    for (const { family } of memberships) families.put(family, { isSweepDue: 1, dueAtMs: 0 });
    // With a failure, a purge of the content counts as pending.
    contents.update(content, { dueAtMs: NEVER, failure: 'bucket' });
  });
  return true;
}
