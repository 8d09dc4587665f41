// Keeps one group in the bucket. Its rounds run one at a time. Uploads, reads, sweeps and scrubs run beside them.
//
//   feed ──▶ first listing ──▶ claims ──▶ review ──▶ uploads begin ──▶ deletions ──▶ claims and report
import { MtError } from '../../../codec/errors.ts';
import { DAY_MS, HOUR_MS } from '../../../codec/time.ts';
import { forEachConcurrently } from '../../base/system/concurrently.ts';
import { hexOf } from '../../base/system/hex.ts';
import { type Content, NEVER } from '../index/contents.ts';
import type { GroupIdentity } from '../objects/format.ts';
import { destroyDoomed } from './destroyer.ts';
import { readFeed } from './feed.ts';
import { listDirectory } from './listing.ts';
import { Loop } from './loop.ts';
import { markAwayIfLoss } from './marks.ts';
import type { DirectoryContext, GroupContext } from './ports.ts';
import { Reporter } from './reporter.ts';
import { type Proven, READING_MS_MAX, ReusedParts } from './reused-parts.ts';
import { REQUESTS_AT_ONCE, review, reviewAll } from './review.ts';
import { sweepDue } from './sweeps.ts';
import { Uploads } from './uploads.ts';

/** The pause between two reviews of the whole group, which no event requests. */
const REVIEW_PAUSE = { minMs: HOUR_MS, msPerContent: 100, maxMs: DAY_MS };
/** The pause after the contents without a source were tried again. */
const SOURCES_PAUSE = { minMs: 500, msPerContent: 5 };

export class GroupKeeper {
  readonly context: GroupContext;
  readonly reporter: Reporter;
  readonly uploads: Uploads;
  readonly #closing = new AbortController();
  readonly #loop: Loop;
  readonly #sweeps: Loop;
  readonly #reusedParts: ReusedParts;
  #isFeedDue = true;
  #hasNewSources = false;
  #sourcesDueAtMs = 0;

  constructor(directory: DirectoryContext, identity: GroupIdentity) {
    const { ports, group } = directory;
    const { signal } = this.#closing;
    const trackers = ports.trackersOf(identity.groupId, signal);
    const wake = (): void => this.#loop.wake();
    const onAway = (): void => {
      directory.onAway();
      wake();
    };
    this.context = { ...directory, identity, trackers, signal, wake, onAway, onChange: wake };
    this.reporter = new Reporter(this.context);
    this.uploads = new Uploads(this.context);
    this.#loop = new Loop(ports, signal, () => this.#round());
    this.#sweeps = new Loop(ports, signal, () => sweepDue(this.context));
    this.#reusedParts = new ReusedParts(this.context, (content, error) => this.onReadError(content, error));

    group.save({ identity });
    trackers.watch(({ sources }) => {
      this.#isFeedDue = true;
      this.#hasNewSources ||= sources;
      this.#loop.wake();
    });
    this.#loop.wake();
  }

  async close(): Promise<void> {
    this.#closing.abort(new MtError('CANCELLED', 'The store has stopped keeping the group'));
    await this.#loop.between(() => this.uploads.close());
    await this.#sweeps.between(async () => {});
  }

  /** Returns a content that may be served. Of one that is away, the readable pieces are. */
  find(hash: string): Content | null {
    const content = this.context.signal.aborted ? undefined : this.context.group.contents.get(hash);
    return content?.intent === null && (content.state === 'stored' || content.state === 'away') ? content : null;
  }

  onReadError(content: Content, error: unknown): void {
    if (markAwayIfLoss(this.context, content, error)) return this.#loop.wake();
    const { ports, identity, signal } = this.context;
    const fields = { group: identity.groupId, hash: content.hash, err: error };
    if (!signal.aborted) ports.log.warn(fields, 'a content could not be read from the bucket');
  }

  /**
   * Gives fresh proof. Only the bucket's settled owner justifies a deletion, but any store can show what it serves.
   * @returns the hashes of the contents that the bucket has now, and that the store will keep.
   */
  async confirm(hashes: readonly string[], { isForReading = false } = {}): Promise<Set<string>> {
    const { owner, objects, signal, ports } = this.context;
    const readUntilMs = ports.clock.monotonicMs() + READING_MS_MAX;
    const isKept = (hash: string): boolean => this.find(hash)?.state === 'stored';
    const mayConfirm = async (): Promise<boolean> =>
      isForReading || (!owner.isTakeRecent && (await owner.check().catch(() => false)) && !owner.isTakeRecent);
    const asked = [...new Set(hashes)].flatMap((hash) => (isKept(hash) ? this.find(hash)! : []));
    if (asked.length === 0 || !(await mayConfirm())) return new Set();

    const restorable = isForReading ? asked : await this.#restorableOf(asked).catch(() => []);
    const found: Proven[] = [];
    // After any other error than a loss, the rest is not tried.
    await forEachConcurrently(restorable, 2 * REQUESTS_AT_ONCE, async (content) => {
      try {
        const { head } = await objects.confirm(content, signal);
        found.push({ content, head });
      } catch (error) {
        this.onReadError(content, error);
        if (isKept(content.hash)) throw error;
      }
    }).catch(() => {});
    const intact = isForReading
      ? found.map(({ content }) => content)
      : await this.#reusedParts.filterIntact(found, readUntilMs);
    return new Set((await mayConfirm()) ? intact.map(({ hash }) => hash).filter(isKept) : []);
  }

  /** Runs a round now, after `prepare`, with what the trackers have at this moment. @throws MtError */
  runRound(prepare: () => void = () => {}): Promise<void> {
    return this.#loop.between(async () => {
      this.context.signal.throwIfAborted();
      this.#isFeedDue = true;
      prepare();
      await this.#round().finally(() => this.#loop.wake());
    });
  }

  /** Runs the sweeps that are due now, and then the round that removes their rows. @throws MtError */
  async runSweeps(): Promise<void> {
    await this.#sweeps.between(() => sweepDue(this.context));
    await this.runRound();
  }

  /** Returns the contents that a server which is restored from the bucket would list. @throws MtError */
  async #restorableOf(contents: readonly Content[]): Promise<readonly Content[]> {
    const { archive, trackers, signal } = this.context;
    const isCaughtUp = await archive.catchUp(signal);
    const since = archive.archivedIndex;
    if (!(await archive.isRestorable(signal))) return [];
    if (isCaughtUp) return contents;

    // While the bucket takes no segment, as at its quota, it still has what was current before.
    const { changes, next, horizon, joined } = await trackers.changes({ since, after: null });
    if (next !== null || Math.max(horizon, joined) > since) return [];
    const changed = new Set(changes.flatMap(({ hash }) => (hash ? hexOf(hash) : [])));
    return contents.filter(
      ({ hash, standing, revision }) => standing === 'current' && revision <= since && !changed.has(hash),
    );
  }

  async #round(): Promise<number> {
    const { group, owner, health } = this.context;
    try {
      await this.#readFeed();
      await this.#declare();
      await this.#review();

      const retryAtMs = this.#retrySourceless();
      const mayFetch = group.progress.isDeclared && owner.isOwner === true && !health.fails('put', 'get', 'owner');
      const uploadAtMs = this.uploads.start(mayFetch);
      const deleteAtMs = await this.#destroy().finally(() => this.reporter.flush());
      // Only a round that has read the feed knows whether the trackers went back in time.
      this.#sweeps.wake();
      return Math.min(retryAtMs, uploadAtMs, deleteAtMs);
    } catch (error) {
      // A refused commit may be the only sign of a restore.
      this.#isFeedDue = true;
      throw error;
    }
  }

  async #readFeed(): Promise<void> {
    if (!this.#isFeedDue) return;
    this.#isFeedDue = false;
    await readFeed(this.context);
  }

  /** Claims what the bucket has, before anything slower begins. */
  async #declare(): Promise<void> {
    const { group } = this.context;
    if (!group.progress.isDeclared) await this.reporter.flush();
    if (group.progress.listingCount === 0) await listDirectory(this.context, () => this.reporter.flush());
    if (group.progress.isDeclared) return;

    await this.reporter.flush();
    const isSure = !group.contents.hasUntriedUnsure() && !group.contents.has('unclaimed');
    if (isSure) group.save({ isDeclared: true });
  }

  async #review(): Promise<void> {
    const { group, ports } = this.context;
    const { reviewedAtMs } = group.progress;
    const { count } = group.contents.totals(['stored']);
    const pauseMs = Math.min(REVIEW_PAUSE.maxMs, REVIEW_PAUSE.minMs + count * REVIEW_PAUSE.msPerContent);
    if (reviewedAtMs === null || Math.abs(ports.clock.wallMs() - reviewedAtMs) >= pauseMs)
      await reviewAll(this.context);
    for (const page of group.contents.pages('unreviewed')) await review(this.context, page);
  }

  /** Tries the contents without a source again, if a computer has come. @returns when that is next allowed. */
  #retrySourceless(): number {
    const { group, ports } = this.context;
    const nowMs = ports.clock.monotonicMs();
    if (!this.#hasNewSources) return NEVER;
    if (nowMs < this.#sourcesDueAtMs) return this.#sourcesDueAtMs;
    this.#hasNewSources = false;
    this.#sourcesDueAtMs = nowMs + SOURCES_PAUSE.minMs + group.contents.retrySourceless() * SOURCES_PAUSE.msPerContent;
    return NEVER;
  }

  #destroy(): Promise<number> {
    const { contents } = this.context.group;
    return destroyDoomed(this.context, {
      isReady: (content) => this.uploads.cancel(content),
      release: async (candidates) => {
        await review(this.context, candidates);
        const doomed = candidates.map(({ hash }) => contents.get(hash)!).filter(({ intent }) => intent !== null);
        const evicted = doomed.length > 0 ? await this.reporter.evict(doomed) : [];
        for (const content of doomed)
          if (!evicted.includes(content)) contents.update(content, { intent: null, isClaimDue: 1, isReviewDue: 1 });
        return evicted;
      },
    });
  }
}
