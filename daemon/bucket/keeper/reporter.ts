// Sends a group's commits. To the trackers the store is a receiving folder that holds contents.
// A claim is decided from the index when it is sent, and stays due until it was applied, so any commit can be repeated.
import { fileNameOfPath } from '../../../codec/group-path.ts';
import { REPORTED_COPIES_MAX } from '../../../codec/tracker/copy-reports.ts';
import type { Commit, CommitResult } from '../../../codec/tracker/tree-rpc.ts';
import { hashBytesOf } from '../../folder/ports/trackers.ts';
import type { Content } from '../index/contents.ts';
import { type Report, reportOf } from '../plan/report.ts';
import type { GroupContext } from './ports.ts';

/** A store has one such folder in each group. */
const FOLDER_ID = 'b'.repeat(32);

type Body = Partial<Pick<Commit, 'hold' | 'release' | 'evict' | 'proof'>>;
type Outcome = Exclude<CommitResult, { outcome: 'other_token' }>;

export class Reporter {
  readonly #context: GroupContext;
  #token = 0;
  #reported: Report | null = null;
  /** Whether the last report was held back by the log archive. */
  awaitsArchive = false;

  constructor(context: GroupContext) {
    this.#context = context;
  }

  get isBehind(): boolean {
    return this.#reported?.state !== 'up_to_date';
  }

  /** Sends the claims that are due, and then the report if it has changed. @throws MtError */
  async flush(): Promise<void> {
    const { group, index } = this.#context;
    const { contents } = group;
    for (const page of contents.pages('unclaimed')) {
      const held = page.filter(({ state, intent }) => state === 'stored' && intent === null);
      const absent = page.filter(({ state }) => state === 'away' || state === 'wanted');
      // An away copy keeps its versions known. The release then ends the claims under any further names.
      await this.#reportCopies('away', absent);
      if (held.length + absent.length > 0) await this.#commit({ hold: hashesOf(held), release: hashesOf(absent) });
      index.transaction(() => {
        for (const sent of page) {
          const now = contents.get(sent.hash);
          if (now?.state === sent.state && now.intent === sent.intent) contents.update(sent, { isClaimDue: 0 });
        }
      });
    }

    const { applied, state } = this.#report();
    if (applied !== this.#reported?.applied || state !== this.#reported.state) await this.#commit({}, true);
  }

  /** Gives contents up, except those that the group needs. @returns the ones that the log has let go. */
  async evict(contents: readonly Content[]): Promise<Content[]> {
    // With a proof that names nobody, the log refuses whatever is in a snapshot, or was current after the cursor.
    const evict = hashesOf(contents).map((hash) => ({ hash, others: 0 }));
    const result = await this.#commit({ evict, proof: { asked_at: 0, confirmers: [] } });
    const evicted = contents.filter((_, index) => result.outcome === 'applied' && !result.kept.includes(index));
    await this.#reportCopies(
      'release',
      evicted.filter(({ state }) => state !== 'stored'),
    );
    return evicted;
  }

  /**
   * Sends one commit. Call it only within the group's round.
   * @param isClaimed every claim that the report relies on was applied. Otherwise the last report is repeated.
   * @throws MtError
   */
  async #commit(body: Body, isClaimed = false): Promise<Outcome> {
    const { group, trackers, identity, ports } = this.#context;
    for (;;) {
      const { epoch, cursor, applied, isDeclared } = group.progress;
      const repeated = (isDeclared && this.#reported) || { applied, state: 'syncing' as const };
      const report = isClaimed ? this.#report() : repeated;
      const previous = this.#token;
      this.#reported = null;
      const result = await trackers.commit({
        steps: [],
        hold: [],
        release: [],
        evict: [],
        ...body,
        epoch: epoch!,
        created_at: identity.createdAtMs,
        folder: { id: FOLDER_ID, mode: 'receive', name: ports.computerName, previous, next: previous + 1, ...report },
        ...(cursor && { cursor }),
      });
      // The token only keeps a delayed commit from overtaking a later one.
      if (result.outcome === 'other_token') {
        this.#token = result.token;
        continue;
      }
      if (result.outcome === 'refused') return result;

      this.#token = previous + 1;
      this.#reported = report;
      group.save({ applied: report.applied });
      return result;
    }
  }

  #report(): Report {
    const { group, owner, health, archive } = this.#context;
    const { contents, progress } = group;
    const isPurging = owner.isOwner !== false && contents.hasUndeleted('purged');
    const isUnreported = contents.hasUnreviewedChange() || contents.has('unclaimed');
    const situation = {
      ...progress,
      pendingRevision: contents.firstPendingRevision(),
      isUnfinished: progress.reviewedAtMs === null || isUnreported || isPurging,
      isBlocked: owner.isOwner === false || health.problem !== null || contents.hasLostCurrent(),
    };

    // A restored store archives nothing until it takes the bucket. Its first revision came from the restore.
    const stored = reportOf(situation);
    const isRestored = owner.isOwner === false && progress.applied === 0;
    const archived = isRestored ? stored.applied : Math.max(archive.archivedIndex, progress.applied);
    this.awaitsArchive = stored.applied > archived;
    if (!this.awaitsArchive) return stored;
    archive.flush(stored.applied);
    return { applied: archived, state: situation.isBlocked || archive.isBlocked ? 'attention' : 'syncing' };
  }

  async #reportCopies(kind: 'away' | 'release', contents: readonly Content[]): Promise<void> {
    // A folder's report covers a content's other names too, so one whose path is unknown needs none.
    const copies = contents.map(({ path, hash }) => ({
      file_name: fileNameOfPath(path ?? hash),
      manifest_hash: hashBytesOf(hash),
    }));
    for (let start = 0; start < copies.length; start += REPORTED_COPIES_MAX) {
      const batch = copies.slice(start, start + REPORTED_COPIES_MAX);
      await this.#context.trackers.reportCopies({ hold: [], away: [], release: [], [kind]: batch });
    }
  }
}

export function hashesOf(contents: readonly Content[]): Uint8Array<ArrayBuffer>[] {
  return contents.map(({ hash }) => hashBytesOf(hash));
}
