// The one place that tells the trackers which single copies this daemon has (codec/tracker/copy-reports.ts). A change
// only marks a copy. What to report is decided when the report is sent, so no report can be out of date or out of
// order, and repeating one is harmless. sender.ts sends them.

import { once } from 'node:events';
import type { MtError } from '../../../../codec/errors.ts';
import { scheduleNowMs } from '../../../base/system/ticks.ts';
import { CopyReportTable, type NamedContent } from '../../../storage/database/copy-report-table.ts';
import { decide, type Verdict } from './decide.ts';
import { keyOf, type Mark, Marks } from './marks.ts';
import type { SingleCopies } from './ports.ts';
import { ReportSender, type SenderDeps } from './sender.ts';

/** How long only heartbeats report a missing share, so that a disk that comes and goes does not fill the log. */
const AWAY_DELAY_MS = 10 * 60_000;
/** How often a copy's return is reported within AWAY_DELAY_MS. After that it stays away, which is the safe error. */
const RETURNS_MAX = 3;
/** How long a logout or a shutdown waits for its last check, and then for its last reports. */
const LAST_CHECK_MS_MAX = 500;
const LAST_REPORT_MS_MAX = 1_000;

export class CopyReporter {
  readonly #copies: SingleCopies;
  readonly #marks: Marks;
  readonly #sender: ReportSender;
  /** The number of reported returns of each copy, since `sinceMs`. */
  #returns = { sinceMs: 0, counts: new Map<string, number>() };
  /** The running calls of `beforeOffline`. A logout and a shutdown may overlap. */
  #leavingCount = 0;

  constructor(copies: SingleCopies, deps: SenderDeps) {
    this.#copies = copies;
    this.#marks = new Marks(new CopyReportTable(deps.db));
    this.#sender = new ReportSender({
      ...deps,
      copies,
      marks: this.#marks,
      verdictOf: (mark) => this.#verdictOf(mark),
    });
  }

  /** The number of the logged-in user's reports that wait for the trackers. */
  get pendingCount(): number {
    return this.#pending().length;
  }

  /** Marks copies that are about to change, durably. Call it before the change, so that no crash can separate them. */
  mark(contents: readonly NamedContent[]): Mark[] {
    const marks = this.#renew(contents);
    this.#marks.save(marks);
    return marks;
  }

  /** As `mark`, without the withdrawn copies. Their report would end a record that `stop_share` has left. */
  markUnlessWithdrawn(contents: readonly NamedContent[]): Mark[] {
    return this.mark(contents.filter((content) => !this.isWithdrawn(content)));
  }

  /** Marks a copy whose row is ending, if its record may depend on that row. */
  markIfTracked(content: NamedContent): void {
    if (this.#markOf(content)) this.#marks.save(this.#setDue([content]));
  }

  /**
   * Marks shares that are new, or new to this session. The marks are not stored, because each share records whether it
   * was announced.
   */
  announce(shares: readonly NamedContent[]): Mark[] {
    const marks = this.#renew(shares);
    for (const mark of marks) mark.isAnnouncement = true;
    return marks;
  }

  /** Records that `stop_share` has withdrawn these copies. They are not reported as held until `readmit`. */
  withdraw(copies: readonly NamedContent[]): void {
    const marks = copies.map((copy) => this.#marks.ensure(this.#userId, copy));
    for (const mark of marks) {
      mark.exclusion = 'withdrawn';
      mark.revision++;
    }
    this.#marks.save(marks);
  }

  /** Ends a withdrawal, because the user shares that content again, or the trackers still record it. */
  readmit(content: NamedContent): void {
    const mark = this.#markOf(content);
    if (!mark || !mayBeWithdrawn(mark)) return;
    mark.exclusion = null;
    if (!mark.isDue) this.#marks.settle(mark);
    this.#marks.save([mark]);
  }

  isWithdrawn(content: NamedContent): boolean {
    return this.#markOf(content)?.exclusion === 'withdrawn';
  }

  /** Reports whether the trackers have recorded the copy as away. */
  isAway(content: NamedContent): boolean {
    return this.#markOf(content)?.isAway === true;
  }

  /** Reports whether `observe` must learn when the copy is readable. */
  awaitsReturn(content: NamedContent): boolean {
    const mark = this.#markOf(content);
    return mark !== undefined && (mark.isAway || mark.unreadableSinceMs !== null);
  }

  /** Takes the result of a check on disk. It stores nothing, because a later process checks again. */
  observe(content: NamedContent, isReadable: boolean): void {
    if (!this.#copies.session()) return;
    if (!isReadable) this.#onUnreadable(this.#marks.ensure(this.#userId, content));
    else if (this.awaitsReturn(content)) this.#onReturn(this.#markOf(content)!);
  }

  /**
   * Marks a copy if the trackers' record of it differs from its state here.
   * @returns false if that cannot be decided yet.
   */
  compare(content: NamedContent, recorded: 'hold' | 'away' | null): boolean {
    const known = this.#markOf(content);
    if (known?.isDue) return true;
    const verdict = this.#decide(content);
    const isMissing = verdict === 'hold' && recorded !== 'hold' && known?.exclusion !== 'refused';
    const isExtra = (verdict === 'away' && recorded === 'hold') || (verdict === 'release' && recorded !== null);
    if (isMissing || isExtra) {
      this.#marks.ensure(this.#userId, content).isAway = recorded === 'away';
      this.mark([content]);
    }
    return verdict !== 'postpone';
  }

  /** Returns a test for the copies that may be withdrawn now, and have not changed by the time of the test. */
  withdrawnNow(): (content: NamedContent) => boolean {
    const withdrawn = this.#marks.of(this.#userId).filter((mark) => mayBeWithdrawn(mark) && !mark.isDue);
    const revisions = new Map(withdrawn.map((mark) => [mark, mark.revision]));
    return (content) => {
      const mark = this.#markOf(content);
      return mark !== undefined && revisions.get(mark) === mark.revision;
    };
  }

  /** Forgets the marks of a group that the user has left. */
  dropGroup(groupId: string): void {
    const marks = this.#marks.of(this.#userId).filter((mark) => mark.groupId === groupId);
    for (const mark of marks) this.#marks.clear(mark);
    this.#marks.save(marks);
  }

  /** Sends the due reports at once, as `wait` does. Otherwise they are gathered for a second. */
  kick(): void {
    this.#sender.kick({ isUrgent: true });
  }

  /**
   * Waits for the reports of these marks. One that is not sent by then is sent later.
   * @returns why one of them is not recorded, or null.
   */
  wait(marks: readonly Mark[], signal: AbortSignal): Promise<MtError | null> {
    return this.#sender.wait(marks, signal);
  }

  /** Waits for all reports that are due now. */
  async flush(signal: AbortSignal): Promise<void> {
    await this.wait(this.#pending(), signal);
  }

  /** Checks the copies, and reports what only heartbeats have said so far. Call it before a logout or a shutdown. */
  async beforeOffline(): Promise<void> {
    if (!this.#copies.session()) return;
    const checking = AbortSignal.timeout(LAST_CHECK_MS_MAX);
    // A silent disk would hold up the check, and a full one may fail it.
    await Promise.race([this.#copies.checkAll(checking).catch(() => {}), once(checking, 'abort')]);

    const unreadable = this.#marks.of(this.#userId).filter((mark) => mark.unreadableSinceMs !== null);
    const damaged = this.#copies.damaged();
    this.#leavingCount++;
    try {
      this.#setDue([...unreadable, ...damaged].filter((content) => !this.isAway(content)));
      await this.flush(AbortSignal.timeout(LAST_REPORT_MS_MAX));
    } finally {
      this.#leavingCount--;
    }
  }

  close(): Promise<void> {
    return this.#sender.close();
  }

  /** Whether the daemon is about to go offline, where its heartbeats end. */
  get #isLeaving(): boolean {
    return this.#leavingCount > 0;
  }

  get #userId(): string {
    return this.#copies.session()?.userId ?? '';
  }

  #markOf(content: NamedContent): Mark | undefined {
    return this.#marks.get(this.#userId, content);
  }

  #pending(): Mark[] {
    return [...this.#marks.due].filter(({ userId, isPostponed }) => userId === this.#userId && !isPostponed);
  }

  #setDue(contents: readonly NamedContent[]): Mark[] {
    if (!this.#copies.session()) return [];
    const marks = contents.map((content) => this.#marks.ensure(this.#userId, content));
    for (const mark of marks) this.#marks.setDue(mark);
    if (marks.length > 0) this.#sender.kick({ isUrgent: false });
    return marks;
  }

  /** As `#setDue`, for copies whose name or content is new, so that the trackers may accept what they refused. */
  #renew(contents: readonly NamedContent[]): Mark[] {
    const marks = this.#setDue(contents);
    for (const mark of marks) {
      mark.error = null;
      if (mark.exclusion === 'refused') mark.exclusion = null;
    }
    return marks;
  }

  #onUnreadable(mark: Mark): void {
    mark.unreadableSinceMs ??= scheduleNowMs();
    if (!mark.isAway && !mark.isDue && this.#verdictOf(mark) === 'away') this.#setDue([mark]);
  }

  #onReturn(mark: Mark): void {
    mark.unreadableSinceMs = null;
    if (mark.isDue || (mark.isAway && !this.#mayReturn(mark))) return;
    if (this.#copies.isUnannounced(mark)) this.announce([mark]);
    else if (mark.isAway) this.#setDue([mark]);
    else this.#marks.settle(mark);
  }

  /** Counts a return, unless the copy has returned too often. */
  #mayReturn(mark: Mark): boolean {
    const nowMs = scheduleNowMs();
    if (nowMs - this.#returns.sinceMs > AWAY_DELAY_MS) this.#returns = { sinceMs: nowMs, counts: new Map() };
    const key = keyOf(mark.userId, mark);
    const count = this.#returns.counts.get(key) ?? 0;
    this.#returns.counts.set(key, count + 1);
    return count < RETURNS_MAX;
  }

  /** Returns what to send for a mark now. */
  #verdictOf(mark: Mark): Verdict {
    const verdict = this.#decide(mark);
    if (verdict === 'hold' && mark.exclusion === 'refused' && !mark.isAway) return 'none';
    if (verdict !== 'away') return verdict;
    return mark.isAway || this.#isLeftToHeartbeats(mark) ? 'none' : 'away';
  }

  #decide(content: NamedContent): Verdict {
    // Heartbeats offer the intact pieces of a damaged share. Without them, it would count as a whole copy.
    const facts = this.#copies.factsOf(content, { needsAllPieces: this.#isLeaving });
    const verdict = decide(facts);
    return verdict === 'hold' && this.#markOf(content)?.exclusion === 'unverified' ? 'none' : verdict;
  }

  /** Reports whether an unreadable copy needs no log entry yet. */
  #isLeftToHeartbeats(mark: Mark): boolean {
    const nowMs = scheduleNowMs();
    const isRecent = nowMs - (mark.unreadableSinceMs ?? nowMs) < AWAY_DELAY_MS;
    return isRecent && !this.#isLeaving && this.#copies.fitsHeartbeats(mark);
  }
}

function mayBeWithdrawn({ exclusion }: Mark): boolean {
  return exclusion === 'withdrawn' || exclusion === 'unverified';
}
