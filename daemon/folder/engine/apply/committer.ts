// Sends commits so that their outcome is always known. Each commit replaces the folder's token at the trackers, and its
// effect on the base is stored first. After a crash or a lost response the token shows whether it was applied, so that
// the folder never mistakes its own change for somebody else's.

import { printable } from '../../../../codec/ids.ts';
import {
  BATCH_ITEMS_MAX,
  type Commit,
  type CommitResult,
  type FolderState,
} from '../../../../codec/tracker/tree-rpc.ts';
import { heldContentOf } from '../../core/copies.ts';
import { assumedRemote, lastingMarks } from '../../core/entries.ts';
import { hashBytesOf } from '../../ports/trackers.ts';
import { FolderCloned } from '../../rules/failures.ts';
import { hasWatchRules, isReceiver } from '../../rules/settings.ts';
import type { Holdings } from '../archive/holdings.ts';
import type { Effect } from '../database/progress.ts';
import type { Scanner } from '../scan/scanner.ts';
import { isFullStore, ownStateOf } from '../workspace/own-state.ts';
import { stopSharing } from '../workspace/stop-sharing.ts';
import type { Workspace } from '../workspace/workspace.ts';
import { anchorSelection } from './anchors.ts';
import { recordMove } from './rebase.ts';

/** The steps and evictions of one commit, with the changes to the base if it is applied. */
export interface Batch extends Pick<Commit, 'steps' | 'evict' | 'proof' | 'merged'> {
  readonly effects: readonly Effect[];
}

type Body = Pick<Commit, 'steps' | 'evict' | 'proof' | 'hold' | 'release' | 'ignored' | 'replaced' | 'merged'>;
type Report = Pick<Commit['folder'], 'mode' | 'applied' | 'state' | 'versions' | 'write_back' | 'full' | 'watch_rules'>;

interface Claims {
  readonly held: readonly string[];
  readonly released: readonly string[];
  readonly isWithheld: boolean;
  /** No row and no archived file has a released content. */
  readonly isGone: boolean;
}

const NO_CLAIMS: Claims = { held: [], released: [], isWithheld: false, isGone: false };

/** A folder that has reported `up_to_date` reports nothing else for a change that takes less than this. */
const BRIEF_MS = 5_000;

/** The batch of a commit that changes no entry and evicts nothing. */
export const NO_STEPS: Batch = { steps: [], evict: [], effects: [] };

export class Committer {
  /** False from the start of a commit until the feed has been read after it. */
  isFeedCurrent = false;
  readonly #workspace: Workspace;
  readonly #holdings: Holdings;
  readonly #scanner: Scanner;
  /**
   * A foreign token was already taken over. The first means a restored data directory; a second means that the other
   * copy is still running.
   */
  #hasTakenOver = false;
  #syncingSinceMs: number | null = null;
  /** The report of this run's last applied commit. */
  #lastReport: Report | null = null;

  constructor(workspace: Workspace, holdings: Holdings, scanner: Scanner) {
    this.#workspace = workspace;
    this.#holdings = holdings;
    this.#scanner = scanner;
  }

  /** Whether the trackers lack the mode, the applied revision or the state. */
  get isReportDue(): boolean {
    const { db, clock, fullScanCount } = this.#workspace;
    const state = this.#state();
    // Until the startup scan ends, the folder may have unseen changes from while its daemon was off.
    const isBrief =
      state === 'syncing' && fullScanCount > 0 && db.progress.reported === reportKey(this.#report('up_to_date'));
    this.#syncingSinceMs = isBrief ? (this.#syncingSinceMs ?? clock.monotonicMs()) : null;
    if (isBrief && clock.monotonicMs() - this.#syncingSinceMs! < BRIEF_MS) return false;
    return db.progress.reported !== reportKey(this.#report(state));
  }

  /** Whether the trackers lack a report or a claim. */
  get hasUnreported(): boolean {
    const { contents, db } = this.#workspace;
    if (this.isReportDue || (db.progress.replaced && this.#mayPublish())) return true;
    const [first] = contents.claims(1);
    if (first === undefined || !this.#mayClaim()) return false;
    if (this.#holds(first) || this.#holdings.mayRelease()) return true;
    return this.#claims().held.length > 0;
  }

  /**
   * Reports whether the trackers only underrate this folder: it has applied more, and holds at most `heldMax` further
   * contents. A release, a trouble or a new mode is never such a report.
   */
  isOnlyProgress(heldMax: number): boolean {
    const { db, contents } = this.#workspace;
    const last = this.#lastReport;
    if (!last || db.progress.replaced || contents.hasMoreClaimsThan(heldMax)) return false;
    const report = this.#report();
    const isHealthy = [last, report].every(({ state }) => state === 'up_to_date' || state === 'syncing');
    const isSame = db.progress.reported === reportKey({ ...report, applied: last.applied, state: last.state! });
    return isHealthy && isSame && report.applied >= last.applied && this.#claims().released.length === 0;
  }

  /** Sends a batch, and with it some claims. @throws MtError; then `settle` must run before the next commit. */
  async send(batch: Batch): Promise<CommitResult> {
    const hasSteps = batch.steps.length > 0;
    if (hasSteps && this.#workspace.record.isArrived) this.#workspace.db.progress.hasPublished = true;
    // No step may overtake the report of a replaced entry.
    while (hasSteps && (this.#workspace.db.progress.replaced?.length ?? 0) > BATCH_ITEMS_MAX) {
      const early = await this.#send(NO_STEPS, { isPublishing: true });
      if (early.outcome !== 'applied') return early;
    }
    return await this.#send(batch, { isPublishing: hasSteps });
  }

  /**
   * Stores the intent, sends one commit and records its outcome.
   * @param isPublishing this commit has steps, or is sent ahead of one that has.
   */
  async #send(batch: Batch, { isPublishing }: { isPublishing: boolean }): Promise<CommitResult> {
    const workspace = this.#workspace;
    const { db, contents, trees } = workspace;
    const replaced = isPublishing || this.#mayPublish() ? db.progress.replaced?.slice(0, BATCH_ITEMS_MAX) : undefined;
    // In the middle of a large deletion nearly all claims are releases, which have to wait for its end.
    const isDeleting = batch.steps.length > 0 && batch.steps.every(({ op }) => op === 'remove');
    // A `put` makes this daemon a holder under one name. With `hold` in the same commit it is one under every name, and
    // needs no claim.
    const put = contentsPut(batch.effects);
    const claims = isDeleting ? NO_CLAIMS : this.#claims(BATCH_ITEMS_MAX - put.size);
    const { held, released, isWithheld } = claims;
    for (const hash of released) put.delete(hash);

    // The intent is durable before the commit is sent. Tokens advance by even steps, which leaves `next + 1` for
    // `settle`.
    const next = db.progress.token + 2 * workspace.ports.newToken();
    db.progress.intent = { next, effects: batch.effects };
    // A backup from before this commit must not be mistaken for the state after it. Advancing the marker also proves
    // the root once more.
    if (batch.effects.length > 0) trees.isBaseChanged = true;
    await workspace.checkpoint();

    if (batch.steps.length > 0) this.isFeedCurrent = false;
    const report = this.#report();
    const hold = [...new Set([...held, ...put])].map(hashBytesOf);
    const release = released.map(hashBytesOf);
    const { effects: _, ...body } = batch;
    const result = await this.#commit(next, report, {
      ...body,
      hold,
      release,
      ...(isWithheld && { ignored: true }),
      ...(replaced && { replaced }),
    });

    if (result.outcome === 'applied') {
      db.progress.reported = reportKey(report);
      this.#lastReport = report;
      // The trackers ignore a reader's report, and a revision that the feed has not brought may have made this user
      // one.
      if (isPublishing || result.revision === db.progress.revision)
        db.progress.replaced?.splice(0, replaced?.length ?? 0);
      else if (replaced) this.isFeedCurrent = false;
      if (db.progress.replaced?.length === 0) delete db.progress.replaced;

      this.#recordClaims(claims);
      if (db.progress.isCorrectingClaims && !db.progress.hasStaleClaims && contents.claims(1).length === 0)
        delete db.progress.isCorrectingClaims;
      contents.withDeclared(put, () => this.#apply(batch.effects, result.revision));
      this.#recordPut(put, batch.effects);
    } else if (result.outcome === 'other_token') {
      this.#takeOver(result.token);
    }
    db.progress.intent = null;
    return result;
  }

  /**
   * Checks that the trackers still have the last commit. If a query does not confirm that, an empty commit resolves the
   * difference.
   */
  async checkToken(): Promise<void> {
    const { db, disk, trackers, record, ports } = this.#workspace;
    disk.release();
    const known = await trackers.checkFolder(record.id);
    if (known?.token === db.progress.token && known.name === printable(ports.computerName))
      db.progress.reported = reportKey(known);
    else await this.send(NO_STEPS);
  }

  /**
   * Determines the outcome of a commit that got no response. An empty commit replaces the token, which fences off the
   * old commit.
   */
  async settle(): Promise<void> {
    const { db } = this.#workspace;
    const { intent } = db.progress;
    if (!intent) return;
    this.isFeedCurrent = false;
    const fence = intent.next + 1;
    const result = await this.#commit(fence, this.#report(), { steps: [], evict: [], hold: [], release: [] });

    // The trackers have `intent.next` if the commit was applied, and `fence` if an earlier call's response was lost.
    if (result.outcome === 'other_token') {
      if (result.token === intent.next) {
        this.#apply(intent.effects, result.revision);
        for (const path of intent.stopped ?? []) stopSharing(this.#workspace, path);
      }
      if (result.token === intent.next || result.token === fence) db.progress.token = result.token;
      else this.#takeOver(result.token);
    }

    db.progress.intent = null;
    db.progress.reported = '';
    this.#workspace.trees.wake(['publishing']);
  }

  async #commit(next: number, report: Report, body: Body): Promise<CommitResult> {
    const { db, disk, trackers, record, ports } = this.#workspace;
    const { epoch, settings, token: previous, cursor } = db.progress;
    disk.release();
    const folder = { id: record.id, name: ports.computerName, previous, next, ...report };
    const result = await trackers.commit({
      epoch: epoch!,
      created_at: settings!.created_at,
      folder,
      ...body,
      ...(cursor && { cursor }),
    });
    if (result.outcome !== 'applied') return result;
    db.progress.token = next;
    if (result.is_new && previous !== 0) this.#onForgotten();
    return result;
  }

  /** Returns the claims for one commit, whose releases all have one reason (core/copies.ts). */
  #claims(limit = BATCH_ITEMS_MAX): Claims {
    const { contents, trees, db } = this.#workspace;
    const claims = this.#mayClaim() ? contents.claims(limit) : [];
    const inRows = trees.knownHeld(db.progress.isWithdrawn ? [] : claims);
    const absent = trees.knownAbsent(claims.filter((hash) => !inRows.has(hash)));
    const isHeld = (hash: string): boolean =>
      absent.has(hash) ? this.#workspace.ports.isHeldElsewhere(hash) : inRows.has(hash) || this.#holds(hash);
    const { held = [], lacking = [] } = Object.groupBy(claims, (hash) => (isHeld(hash) ? 'held' : 'lacking'));
    if (lacking.length === 0 || !this.#holdings.mayRelease()) return { ...NO_CLAIMS, held };
    const { withheld = [], gone = [] } = Object.groupBy(lacking, (hash) =>
      !absent.has(hash) && this.#holdings.withholds(hash) ? 'withheld' : 'gone',
    );
    const isWithheld = this.#holdings.isReconciled() && (gone.length === 0 || db.progress.isCorrectingClaims === true);
    const isGone = gone.length > 0 && !db.progress.isWithdrawn;
    return { held, released: gone.length > 0 ? gone : withheld, isWithheld, isGone };
  }

  /**
   * Records the claims that the trackers have applied. Nearly all are for contents that a row has, and those are
   * recorded in one statement.
   */
  #recordClaims({ held, released, isGone }: Claims): void {
    const { contents, trees } = this.#workspace;
    const hashes = [...held, ...released];
    contents.unclaim(hashes, BATCH_ITEMS_MAX);
    const inRows = trees.knownHeld(held);
    const haveManifests = contents.setClaimed([...inRows], true);
    const deleted = contents.deleteUnlessBundles(isGone ? released : []);
    for (const [index, hash] of hashes.entries()) {
      if (deleted.has(hash) || (haveManifests && inRows.has(hash))) continue;
      if ((isGone && index >= held.length) || (!this.#holdings.has(hash) && !this.#holdings.withholds(hash)))
        this.#holdings.deleteManifest(hash);
      else if (!contents.setClaimed([hash], index < held.length)) this.#rehash(hash);
    }
  }

  /**
   * Records that the trackers count the newly published contents. A content that has lost its row or its manifest still
   * gets a claim.
   */
  #recordPut(put: ReadonlySet<string>, effects: readonly Effect[]): void {
    if (put.size === 0) return;
    const { contents, trees } = this.#workspace;
    const held = new Set(effects.map(({ path }) => heldContentOf(trees.get(path))));
    const haveManifests = contents.setClaimed([...put], true);
    for (const hash of put) if (!haveManifests || !held.has(hash)) contents.claim(hash);
  }

  /**
   * Reports whether this folder may publish. Entries that a reader or keeper has replaced on its disk affect no public
   * link until it publishes.
   */
  #mayPublish(): boolean {
    const { db, record } = this.#workspace;
    return record.mode !== 'receive' && !db.progress.settings?.reader;
  }

  /** Reports whether claims may be sent. A failed folder has no current knowledge of its files. */
  #mayClaim(): boolean {
    return !this.#workspace.isDetached || this.#workspace.db.progress.isWithdrawn === true;
  }

  /**
   * Adopts the token that the trackers have. Tokens only increase, so a lower one means that the trackers were restored
   * to an earlier state.
   */
  #takeOver(token: number): void {
    const { progress } = this.#workspace.db;
    // Token 0 follows a new epoch, in which any token is ours from before the backup.
    if (token < progress.token) this.#onForgotten();
    else if (progress.token !== 0 && this.#hasTakenOver) throw new FolderCloned();
    else if (progress.token !== 0) this.#hasTakenOver = true;
    this.#workspace.db.updateProgress({ token, hasStaleClaims: true });
    this.#workspace.contents.claimAll();
  }

  #onForgotten(): void {
    this.#workspace.db.progress.isForgotten = true;
    this.isFeedCurrent = false;
  }

  #apply(effects: readonly Effect[], revision: number): void {
    const { trees, db } = this.#workspace;
    // Entries that this commit has replaced must not be mistaken for changes of others that were never pulled. The feed
    // brings the new ones.
    const isFeedOlder = db.progress.revision < revision;
    if (isFeedOlder && effects.length > 0) anchorSelection(this.#workspace);

    for (const effect of effects) {
      if ('from' in effect) {
        recordMove(this.#workspace, { from: effect.from, to: effect.path, revision }, isFeedOlder);
        continue;
      }
      if (isFeedOlder) delete db.progress.isRemoteExact;
      const { path, base, isNewVersion } = effect;
      const applied =
        base && isNewVersion ? { ...base, remote: { ...base.remote, began: revision, fallbackTo: undefined } } : base;
      const { marks } = trees.get(path);
      // After a removal, these marks belong to the local entry that has taken the name.
      const successor = !base && { wasIn: marks.wasIn, withheld: marks.withheld };
      trees.update(path, {
        base: applied,
        ...(isFeedOlder && { remote: applied?.remote ?? null }),
        marks: { ...lastingMarks(marks), ...successor },
        problem: null,
        state: 'dirty',
      });
    }

    // The trackers have also created the missing ancestors of the new entries.
    for (const { path, local } of effects.flatMap(({ parents = [] }) => parents)) {
      const base = { local, remote: { ...assumedRemote(local), began: revision } };
      // The base of a directory that the group had removed would make this one look like another member's.
      const { base: before, marks } = trees.get(path);
      if (!before) trees.update(path, { base, state: 'dirty' });
      else if (before.local.kind === 'directory')
        trees.update(path, { base, marks: { ...marks, revived: true }, state: 'dirty' });
    }
  }

  /** Reports whether this folder, or anything else in the daemon, has the content. */
  #holds(hash: string): boolean {
    return this.#holdings.counts(hash) || this.#workspace.ports.isHeldElsewhere(hash);
  }

  /**
   * Schedules the rehashing of a content whose manifest was deleted, and which therefore cannot be served. Clearing the
   * stamp makes the next scan hash the file.
   */
  #rehash(hash: string): void {
    const { trees } = this.#workspace;
    const rows = trees.holding(hash).flatMap((held) => [held, ...this.#holdings.renamedFrom(held)]);
    const row = rows.find(({ local }) => local?.kind === 'file' && local.content === hash);
    if (!row) return;
    const base = row.base && { ...row.base, local: { ...row.base.local, ctime: '' } };
    trees.update(row.path, { local: { ...row.local!, ctime: '' }, base });
    this.#scanner.request(row.path);
  }

  /** Returns the state to report. A folder that announces itself has a full scan ahead, which has not begun yet. */
  #state(): FolderState {
    // A private file that waits concerns no other computer, unless it blocks one of the group's files.
    const state = ownStateOf(this.#workspace, 'blocking');
    const isStarting = this.#workspace.db.progress.applied === 0 && this.#scanner.isFullScanPending;
    if (state !== 'up_to_date') return state;
    // Its copies count only once they are claimed, and `mt wait --everyone` waits for that.
    return isStarting || this.#workspace.contents.hasMoreClaimsThan(BATCH_ITEMS_MAX) ? 'syncing' : state;
  }

  #report(state = this.#state()): Report {
    const { record, db, disk } = this.#workspace;
    const mode = record.isActive ? record.mode : 'off';
    const applied = state === 'missing' ? 0 : db.progress.applied;
    // A folder that has not read the feed yet has no state to report.
    if (!db.progress.cursor) return { mode, applied };
    const { versions } = record.keep;
    const report: Report = {
      mode,
      applied,
      state,
      ...(versions > 0 && { versions }),
      ...(disk.writeBackProgram && isReceiver(record) && { write_back: true }),
      ...(isFullStore(this.#workspace) && { full: true }),
      ...(!isReceiver(record) && { watch_rules: this.#holdsBackInWatch() }),
    };
    const starting = { ...report, applied: 0, state: 'syncing' } as const;
    return this.#isDeclaring(starting) ? starting : report;
  }

  /**
   * Reports whether the folder is a watch that keeps files private in a way that a reinstall would forget.
   * @returns `group` if a reinstall would forget them only once the group's rules have changed.
   */
  #holdsBackInWatch(): boolean | 'group' {
    const { record, confirmations, exclusions } = this.#workspace;
    if (hasWatchRules(record) || (record.mode === 'send' && confirmations.hasWaiting)) return true;
    return record.mode === 'send' && !exclusions.privateFiles.table.isEmpty && 'group';
  }

  /**
   * Reports whether a new store has more claims than one commit takes. It repeats its first report until the last of
   * them, because any other lets the trackers call the remaining contents lost.
   */
  #isDeclaring(starting: Report): boolean {
    const { settings, record, failure, db, contents } = this.#workspace;
    if (!settings.isStore || failure || record.isPaused) return false;
    return db.progress.reported === reportKey(starting) && contents.hasMoreClaimsThan(BATCH_ITEMS_MAX);
  }
}

function contentsPut(effects: readonly Effect[]): Set<string> {
  const locals = effects.flatMap((effect) => ('base' in effect && effect.isNewVersion && effect.base?.local) || []);
  return new Set(locals.filter(({ kind }) => kind === 'file').map(({ content }) => content));
}

function reportKey({ mode, applied, state, versions, write_back, full, watch_rules }: Report): string {
  const words: unknown[] = [mode, applied, state, versions];
  if (write_back) words.push('write-back');
  if (full) words.push('full');
  if (watch_rules !== undefined) words.push(`rules:${watch_rules}`);
  return words.join(' ');
}
