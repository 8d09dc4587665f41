// The only code that deletes parts and markers. A sweep deletes what no staying member of a family needs, and rewrites
// nothing. A member departs once the destroyer has made its row `deleting`.
//
//   listing ──▶ the heads that stay ──▶ DELETE the departing heads ──▶ the unused parts ──▶ the departing markers
//
// So a head never outlasts its parts or its marker, and every step can be repeated.
import { backoffMs } from '../../../codec/backoff.ts';
import { DAY_MS } from '../../../codec/time.ts';
import { forEachConcurrently } from '../../base/system/concurrently.ts';
import { type Content, NEVER, PAGE_ROWS } from '../index/contents.ts';
import type { Family, Member } from '../index/families.ts';
import { HEADED, SEGMENTED } from '../objects/format.ts';
import { hasParts, saltOf } from '../objects/part-format.ts';
import { deleteEach, REQUESTS_AT_ONCE } from '../objects/requests.ts';
import { BucketError, isUnusable, mayStillArrive, nullIfUnusable } from '../objects/storage.ts';
import { survey } from './listing.ts';
import { markAwayIfLoss, noteHead, noteMarkers, noteSize } from './marks.ts';
import { SETTLE_MS } from './ownership.ts';
import type { DirectoryContext } from './ports.ts';

const FAMILIES_AT_ONCE = 4;
const RETRY = { minMs: 1_000, maxMs: SETTLE_MS };
/** Expiry sweeps a family at most once a day if its heads are larger than this, since each sweep reads them all. */
const DAILY_HEADS_SIZE = 16 * 2 ** 20;

/** A member with its row. */
interface Version extends Member {
  readonly content: Content | undefined;
}

/** Runs the sweeps that are due. Call it for one directory at a time. @returns the time of the next. @throws MtError */
export async function sweepDue(context: DirectoryContext): Promise<number> {
  const { group, owner, turns, ports, signal } = context;
  returnWanted(context);
  // A change of the owner, and the end of its wait, bring the next call.
  if (owner.isOwner !== true || !owner.isSettled) return NEVER;
  const due = (): Family[] => group.families.due(ports.clock.monotonicMs());
  if (due().length === 0) return group.families.nextDueMs();
  if (group.progress.surveyedWait !== owner.waitCount) await survey(context);

  let renewal: Promise<boolean> | undefined;
  const renew = (): Promise<boolean> => (renewal ??= owner.renew());
  const attempt = (family: Family): Promise<void> =>
    turns.ofFamily(family.name, () => new Sweep(context, family.name, renew).attempt(), signal);
  await turns.ofDirectory(() => forEachConcurrently(due(), FAMILIES_AT_ONCE, attempt), signal);
  return group.families.nextDueMs();
}

/** Takes the contents back that were published again while they waited for a sweep, so that no sweep delays them. */
function returnWanted({ group: { contents }, ports, onChange }: DirectoryContext): void {
  for (const content of contents.wantedAwaitingSweep(PAGE_ROWS)) {
    // While a DELETE may still arrive, the head is not written. The destroyer hands the row over again afterwards.
    if (content.isUnsettled)
      contents.update(content, { isUnsettled: 0, dueAtMs: ports.clock.monotonicMs() + SETTLE_MS });
    else contents.update(content, { state: 'unsure', format: null, failure: null, dueAtMs: 0 });
    onChange();
  }
}

class Sweep {
  readonly #context: DirectoryContext;
  readonly #family: string;
  readonly #renewOwner: () => Promise<boolean>;

  constructor(context: DirectoryContext, family: string, renewOwner: () => Promise<boolean>) {
    this.#context = context;
    this.#family = family;
    this.#renewOwner = renewOwner;
  }

  /** Sweeps the family, or records when to try again. Call it in the family's turn. */
  async attempt(): Promise<void> {
    const { group, ports, signal } = this.#context;
    const family = group.families.get(this.#family)!;
    // An upload may have been interrupted while this sweep waited for its turn.
    if (family.putsEndAtMs > ports.clock.monotonicMs()) return;
    const pauseMs = this.#pauseMsOf(family);
    if (pauseMs > 0) return group.families.put(family.name, { dueAtMs: ports.clock.monotonicMs() + pauseMs });

    try {
      await this.#run(family);
    } catch (error) {
      signal.throwIfAborted();
      ports.log.debug({ err: error }, 'a sweep has failed');
      const dueAtMs = ports.clock.monotonicMs() + backoffMs(RETRY, family.failureCount);
      group.families.put(family.name, { dueAtMs, failureCount: family.failureCount + 1 });
    }
  }

  #pauseMsOf({ sweptAtMs }: Family): number {
    const contents = this.#versions().flatMap(({ content }) => content ?? []);
    const isRequested = contents.some(({ intent }) => intent === 'purged' || intent === 'forgotten');
    const headsSize = contents.reduce((sum, { objectsSize }) => sum + objectsSize, 0);
    if (isRequested || headsSize <= DAILY_HEADS_SIZE) return 0;
    return DAY_MS - Math.abs(this.#context.ports.clock.wallMs() - sweptAtMs);
  }

  async #run({ stoppedBy }: Family): Promise<void> {
    const { group, objects, signal } = this.#context;
    const staysNow = (version: Version): boolean => version.content?.state !== 'deleting';
    // While the head that has stopped the last sweep is unreadable, an attempt costs one request.
    await this.#partsNeededBy(this.#versions().filter((version) => version.hash === stoppedBy && staysNow(version)));

    const listing = await objects.headed.listFamily(this.#family, signal);
    noteMarkers(this.#context, listing);
    const versions = this.#versions();
    const staying = versions.filter(staysNow);
    const departing = versions.filter((version) => !staysNow(version));
    const needed = await this.#partsNeededBy(staying);
    group.families.put(this.#family, { stoppedBy: null });

    const salts = new Set(staying.map(({ salt }) => salt));
    const known = new Set([...listing.parts.keys(), ...(await this.#partsNamedBy(departing))]);
    const unused = [...known].filter((name) => !needed.has(name) && !salts.has(saltOf(name)));
    if (departing.length + unused.length > 0) await this.#delete(departing, unused);
    for (const name of unused) listing.parts.delete(name);
    this.#finish(departing, listing.parts);
  }

  #versions(): Version[] {
    const { contents, families } = this.#context.group;
    return families.membersOf(this.#family).map((member) => ({ ...member, content: contents.get(member.hash) }));
  }

  /** Returns the parts that staying members name. @throws if one head cannot be read, since it may name any part. */
  async #partsNeededBy(staying: readonly Version[]): Promise<Set<string>> {
    const { group, objects, signal } = this.#context;
    const needed = new Set<string>();
    const withHead = staying.filter(({ needsHead }) => needsHead);
    await forEachConcurrently(withHead, REQUESTS_AT_ONCE, async (version) => {
      try {
        const head = await objects.headed.head(version, signal);
        if (hasParts(head)) for (const { name } of head.parts) needed.add(name);
      } catch (error) {
        if (!isUnusable(error)) throw error;
        // The copy that counts has format 1, and needs no part.
        if (version.content?.format === SEGMENTED) return;
        group.families.put(this.#family, { stoppedBy: version.hash });
        markAwayIfLoss(this.#context, version, error);
        throw error;
      }
    });
    return needed;
  }

  /** Returns the parts that departing members name, which a listing may have omitted. */
  async #partsNamedBy(departing: readonly Version[]): Promise<Set<string>> {
    const { group, objects, signal } = this.#context;
    const named = new Set<string>();
    await forEachConcurrently(departing, REQUESTS_AT_ONCE, async (version) => {
      const head = await objects.headed.head(version, signal).catch(nullIfUnusable);
      if (!hasParts(head)) return;
      if (head.family === this.#family) for (const { name } of head.parts) named.add(name);
      else {
        noteHead(this.#context, version, head);
        group.families.put(head.family, { isSweepDue: 1 });
      }
    });
    return named;
  }

  async #delete(departing: readonly Version[], unused: readonly string[]): Promise<void> {
    const { index, group, objects, ports } = this.#context;
    const { contents, families } = group;
    const { headed } = objects;
    const family = this.#family;
    await this.#renewOwner();
    const earlierEndMs = families.get(family)!.deletesEndAtMs;
    index.durably(() => {
      families.put(family, { deletesEndAtMs: NEVER });
      for (const version of departing) families.endUpload(version);
    });

    let isUnanswered = false;
    const remove = async (key: string): Promise<void> => {
      await this.#requireMayDelete();
      await objects.deleteObject(key, this.#context.signal).catch((error: unknown) => {
        isUnanswered ||= mayStillArrive(error);
        throw error;
      });
    };
    try {
      await deleteEach(departing, async (version) => {
        await remove(headed.headKeyOf(version));
        families.updateMember(family, version, { needsHead: 0 });
      });
      await deleteEach(unused, (name) => remove(headed.partKeyOf(family, name)));
      await deleteEach(departing, (version) => remove(headed.markerKeyOf(family, version)));
    } finally {
      const nowMs = ports.clock.monotonicMs();
      const pendingEndMs = earlierEndMs > nowMs ? earlierEndMs : 0;
      families.put(family, { deletesEndAtMs: isUnanswered ? nowMs + SETTLE_MS : pendingEndMs });
      if (isUnanswered) for (const version of departing) contents.update(version, { isUnsettled: 1, dueAtMs: NEVER });
    }
  }

  async #requireMayDelete(): Promise<void> {
    const { owner, archive, signal } = this.#context;
    await archive.requireListing(signal);
    await owner.require();
    if (!owner.isSettled)
      throw new BucketError('unavailable', 'No part is deleted in the first minutes after a restore');
  }

  /** Hands the departed contents back to the destroyer, which deletes any objects of format 1 and their rows. */
  #finish(departed: readonly Version[], parts: ReadonlyMap<string, number>): void {
    const { index, group, ports, onChange } = this.#context;
    const { contents, families } = group;
    index.transaction(() => {
      for (const version of departed) {
        families.leave(this.#family, version);
        const content = contents.get(version.hash);
        if (content?.dueAtMs !== NEVER || families.membershipsOf(version).length > 0) continue;
        const formats = content.isUnsettled ? content.formats : content.formats & ~HEADED;
        contents.update(content, { formats, failure: null, dueAtMs: 0 });
      }

      // A member may have begun to depart during this sweep.
      const remaining = this.#versions();
      const isSweepDue = remaining.some(({ content }) => content?.state === 'deleting') ? 1 : 0;
      families.put(this.#family, {
        isSweepDue,
        dueAtMs: 0,
        failureCount: 0,
        putsEndAtMs: 0,
        sweptAtMs: ports.clock.wallMs(),
      });
      noteSize(this.#context, this.#family, parts.values());
      const isQuiet = families.get(this.#family)!.deletesEndAtMs === 0;
      if (remaining.length === 0 && isQuiet) families.remove(this.#family);
    });
    onChange();
  }
}
