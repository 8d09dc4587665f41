// Brings a group's pending contents into the bucket, a bounded number at a time. A row is `unsure` before its first
// request, so that a kill leaves no object that the index does not know, and `stored` only after the last response.
import { backoffMs } from '../../../codec/backoff.ts';
import { isMtError, MtError, toMtError } from '../../../codec/errors.ts';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import { HOUR_MS } from '../../../codec/time.ts';
import { forEachConcurrently } from '../../base/system/concurrently.ts';
import { type Content, type ContentChange, NEVER } from '../index/contents.ts';
import type { StoredContent } from '../objects/format.ts';
import { isBucketError } from '../objects/storage.ts';
import { problemOf } from './health.ts';
import type { Fetch, Fetched, GroupContext } from './ports.ts';
import { probe } from './probe.ts';
import { REQUESTS_AT_ONCE } from './review.ts';
import { writeContent } from './writer.ts';

/** The attempts that run or wait in the fetch service. Small files have enough for its four batches. */
const RUNNING_MAX = { small: 2_000, large: 64 };
/** How many of a path's latest versions in the index are considered as a basis. */
const BASES_MAX = 8;
const RETRY = { minMs: 1_000, maxMs: HOUR_MS };

interface Attempt {
  readonly abort: AbortController;
  readonly ended: PromiseWithResolvers<void>;
  readonly sizeClass: keyof typeof RUNNING_MAX;
}

export class Uploads {
  readonly #context: GroupContext;
  readonly #running = new Map<string, Attempt>();
  /** Why the bucket has refused a content, by its hash. */
  readonly #refusals = new Map<string, string>();

  constructor(context: GroupContext) {
    this.#context = context;
  }

  /** Why a wanted content is not stored. It outlasts other writes, since a full bucket still takes small objects. */
  get refusal(): string | null {
    for (const [hash, refusal] of this.#refusals) {
      const content = this.#context.group.contents.get(hash);
      if (content && content.state !== 'stored' && isWanted(content)) return refusal;
      this.#refusals.delete(hash);
    }
    return null;
  }

  /** Starts what is due, and fetches only if `mayFetch`. @returns the time at which more is due. */
  start(mayFetch: boolean): number {
    const { group, owner, ports, health } = this.#context;
    // The reading shows what a former owner was deleting, and brings the next round.
    if (!owner.hasReading) return NEVER;
    const states = mayFetch
      ? (['unsure', 'away', 'wanted'] as const)
      : health.fails('get')
        ? []
        : (['unsure'] as const);
    let nextMs = NEVER;
    for (const sizeClass of ['small', 'large'] as const) {
      const isLarge = sizeClass === 'large';
      for (const state of states) {
        const running = [...this.#running.values()].filter((attempt) => attempt.sizeClass === sizeClass);
        const room = RUNNING_MAX[sizeClass] - running.length;
        const due = group.contents.next(state, isLarge, ports.clock.monotonicMs(), room);
        if (due.length > 0) this.#begin(due, sizeClass);
        // Without room, the end of an attempt brings the next round.
        const [first] = due.length < room ? group.contents.next(state, isLarge, NEVER, 1) : [];
        nextMs = Math.min(nextMs, first?.dueAtMs ?? NEVER);
      }
    }
    return nextMs;
  }

  /** Stops the content's attempt. @returns whether it has none. */
  cancel({ hash }: StoredContent): boolean {
    this.#running.get(hash)?.abort.abort(new MtError('CANCELLED', 'The content is no longer wanted'));
    return !this.#running.has(hash);
  }

  async close(): Promise<void> {
    const running = [...this.#running];
    for (const [hash] of running) this.cancel({ hash, size: 0 });
    await Promise.all(running.map(([, { ended }]) => ended.promise));
  }

  /** Starts attempts for contents of one state. */
  #begin(due: readonly Content[], sizeClass: Attempt['sizeClass']): void {
    const { index, group, owner, ports } = this.#context;
    const isProbe = due[0]!.state === 'unsure';
    // The end of the wait after a takeover makes these due again.
    const { postponed = [], allowed = [] } = Object.groupBy(due, (content) =>
      owner.mayBeDeletedByOther(content) ? 'postponed' : 'allowed',
    );
    const started = allowed.filter(
      (content) => (isProbe ? content.intent === null : isWanted(content)) && !this.#running.has(content.hash),
    );
    index.durably(() => {
      for (const content of due) group.contents.update(content, { dueAtMs: ports.clock.monotonicMs() + RETRY.maxMs });
      for (const content of postponed) group.contents.update(content, { failure: 'bucket' });
      for (const content of started) {
        const state = content.state === 'away' ? 'away' : 'unsure';
        group.contents.update(content, { state, hasObjects: 1, dueAtMs: NEVER });
      }
    });

    for (const { hash } of started)
      this.#running.set(hash, { abort: new AbortController(), ended: Promise.withResolvers(), sizeClass });
    if (isProbe) void forEachConcurrently(started, REQUESTS_AT_ONCE, (content) => this.#probe(content));
    else
      ports.fetch(
        this.#context,
        started.map((content) => this.#fetchOf(content, sizeClass)),
      );
  }

  async #probe(content: Content): Promise<void> {
    try {
      await probe(this.#context, content, this.#running.get(content.hash)!.abort.signal);
      this.#end(content, null);
    } catch (error) {
      this.#end(content, this.#failure(content, error));
    }
  }

  /** Returns the hashes of the other versions of a content's file, the nearest first. */
  async #findVersions({ hash, path }: Content): Promise<string[]> {
    const { group, trackers } = this.#context;
    // The index has one path for each content, and misses a version that another path has too.
    const pages = await Array.fromAsync(trackers.listVersions([fileNameOfPath(path!)])).catch(() => []);
    const versions = pages.flat().sort((a, b) => a.version - b.version);
    const own = versions.findLast((version) => version.hash === hash)?.version ?? versions.at(-1)?.version ?? 0;
    const listed = versions.sort((a, b) => Math.abs(a.version - own) - Math.abs(b.version - own));
    const retired = group.contents.at(path!, 'retired', BASES_MAX);
    return [...listed, ...retired].map((version) => version.hash).filter((other) => other !== hash);
  }

  #fetchOf(content: Content, sizeClass: Attempt['sizeClass']): Fetch {
    const { group, identity, ports } = this.#context;
    const { signal } = this.#running.get(content.hash)!.abort;
    const path = content.path!;
    const earlier = sizeClass === 'large' && !content.isBundle ? group.contents.at(path, 'retired', BASES_MAX) : [];
    let hasBegun = false;
    return {
      content,
      signal,
      basis: earlier.find(({ state, intent, isBundle }) => state === 'stored' && !intent && !isBundle) ?? null,
      store: ({ manifest, read, ...fetched }: Fetched) => {
        hasBegun = true;
        const versionAtMs = Math.floor(content.versionAtMs ?? ports.clock.wallMs());
        const attributes = attributesOf(content) ??
          fetched.attributes ?? { modifiedAtMs: versionAtMs, isExecutable: false };
        return writeContent(this.#context, {
          content,
          trailer: { manifest, group: identity, path, attributes, versionAtMs },
          read,
          isRepair: group.contents.get(content.hash)?.state === 'away',
          findVersions: () => this.#findVersions(content),
          signal,
        });
      },
      end: (error) => {
        // No release is sent during an attempt, so one that was due is due again.
        const claim = content.isClaimDue ? ({ isClaimDue: 1 } as const) : {};
        // A listing may have shown an object of it meanwhile.
        const hasObjects = group.contents.get(content.hash)?.formats ? 1 : content.hasObjects;
        const before = hasBegun ? {} : { state: content.state, hasObjects, ...claim };
        this.#end(content, error === undefined ? null : { ...before, ...this.#failure(content, error) });
      },
    };
  }

  #failure({ hash, failureCount }: Content, error: unknown): ContentChange {
    const { ports, identity } = this.#context;
    const { code } = toMtError(error);
    const isOwn = isBucketError(error) ? error.kind !== 'source' : isMtError(error, 'NEEDS_ATTENTION');
    const isOther = ['INTEGRITY', 'INTERNAL', 'DISK_FULL', 'DISK_FAILED'].includes(code);
    const failure = isOwn ? 'bucket' : isOther ? 'other' : 'source';
    if (isBucketError(error, 'refused', 'permission')) this.#refusals.set(hash, problemOf(error));
    if (failure === 'other') ports.log.warn({ group: identity.groupId, hash, code }, 'a content could not be stored');
    const dueAtMs = ports.clock.monotonicMs() + backoffMs(RETRY, failureCount);
    return { failure, failureCount: failureCount + 1, dueAtMs, isReviewDue: 1 };
  }

  #end(content: Content, change: ContentChange | null): void {
    const { group, ports, wake } = this.#context;
    try {
      if (change && group.contents.get(content.hash)?.state !== 'stored') group.contents.update(content, change);
    } catch (error) {
      ports.log.error({ err: error }, "the bucket's index cannot be written");
    }
    this.#running.get(content.hash)!.ended.resolve();
    this.#running.delete(content.hash);
    wake();
  }
}

function isWanted({ intent, standing, path }: Content): boolean {
  return intent === null && path !== null && (standing === 'current' || standing === 'retired');
}

/** Returns the attributes that the trackers gave, which are more recent than the trailer's. */
export function attributesOf({ modifiedAtMs, isExecutable }: Content): Fetched['attributes'] {
  return modifiedAtMs === null ? null : { modifiedAtMs, isExecutable: isExecutable === 1 };
}
