// Sends commits so that their outcome is always known. Each commit replaces the folder's token at the trackers, and its effect on the base is
// stored first. After a crash or a lost answer the token tells whether it was applied, so that the folder never mistakes its own change for
// somebody else's.

import { BATCH_ITEMS_MAX, type Commit, type CommitResult, type FolderMode } from '../../../../codec/tree-rpc.ts';
import type { RowState } from '../../core/entries.ts';
import { hashBytesOf } from '../../ports/trackers.ts';
import { FolderCloned } from '../../rules/failures.ts';
import type { Holdings } from '../holdings.ts';
import type { Scanner } from '../scan/scanner.ts';
import type { Effect } from '../store/folder-db.ts';
import type { Workspace } from '../workspace.ts';
import { rebase } from './rebase.ts';

export interface Batch extends Pick<Commit, 'steps' | 'evict'> {
  readonly effects: readonly Effect[];
}

const UNDECIDED: readonly RowState[] = ['dirty', 'removing', 'publishing', 'unsettled'];

export const NO_STEPS: Batch = { steps: [], evict: [], effects: [] };

export class Committer {
  /** False from the start of a commit until the feed has been read after it. */
  isFeedCurrent = false;
  readonly #space: Workspace;
  readonly #holdings: Holdings;
  readonly #scanner: Scanner;
  /** One foreign token is a restored data directory. A second one means that its owner is still running. */
  #hasTakenOver = false;

  constructor(space: Workspace, holdings: Holdings, scanner: Scanner) {
    this.#space = space;
    this.#holdings = holdings;
    this.#scanner = scanner;
  }

  /** Whether the trackers lack a claim, the mode or the applied revision. */
  get hasUnreported(): boolean {
    const { db, contents } = this.#space;
    if (db.progress.reported !== this.#report()) return true;
    const [first] = contents.claims(1);
    if (first === undefined) return false;
    if (this.#holds(first)) return true;
    const { held, released } = this.#claims();
    return held.length + released.length > 0;
  }

  /** Sends a batch, and with it some claims. @throws MtError; then `settle` must run before the next commit. */
  async send(batch: Batch): Promise<CommitResult> {
    const space = this.#space;
    const { db, contents, trees } = space;
    const { held, released } = this.#claims();
    const next = 2 * space.ports.newToken();
    db.progress.intent = { next, effects: batch.effects };
    // A backup from before this commit must not pass for the state after it. Advancing the marker also proves the root once more.
    if (batch.effects.length > 0) trees.isBaseChanged = true;
    await space.checkpoint();
    if (batch.steps.length > 0) this.isFeedCurrent = false;
    const report = this.#report();
    const [hold, release] = [held.map(hashBytesOf), released.map(hashBytesOf)];
    const result = await this.#commit(next, { steps: batch.steps, evict: batch.evict, hold, release });
    if (result.outcome === 'applied') {
      db.progress.reported = report;
      for (const [index, hash] of [...held, ...released].entries()) {
        contents.unclaim(hash);
        if (!this.#holdings.has(hash)) contents.delete(hash);
        else if (!contents.setClaimed(hash, index < held.length)) this.#rehash(hash);
      }
      if (contents.claims(1).length === 0) delete db.progress.isIgnoring;
      this.#apply(batch.effects, result.revision);
    } else if (result.outcome === 'other_token') {
      this.#takeOver(result.token);
    }
    db.progress.intent = null;
    return result;
  }

  /** Learns the outcome of a commit that got no answer. An empty commit takes the token, so the old one can no longer arrive late. */
  async settle(): Promise<void> {
    const { db } = this.#space;
    const { intent } = db.progress;
    if (!intent) return;
    this.isFeedCurrent = false;
    const fence = intent.next + 1;
    const result = await this.#commit(fence, { steps: [], evict: [], hold: [], release: [] });
    if (result.outcome === 'other_token') {
      if (result.token === intent.next) this.#apply(intent.effects, result.revision);
      if (result.token === intent.next || result.token === fence) db.progress.token = result.token;
      else this.#takeOver(result.token);
    }
    db.progress.intent = null;
    db.progress.reported = '';
    this.#space.trees.wake(['publishing']);
  }

  async #commit(next: number, body: Pick<Commit, 'steps' | 'evict' | 'hold' | 'release'>): Promise<CommitResult> {
    const { db, contents, disk, trackers, record, ports } = this.#space;
    const { epoch, settings, token: previous, applied } = db.progress;
    disk.release();
    const folder = { id: record.id, mode: this.#mode(), name: ports.computerName, previous, next, applied };
    const ignored = db.progress.isIgnoring && { ignored: true as const };
    const result = await trackers.commit({
      epoch: epoch!,
      created_at: settings!.created_at,
      folder,
      ...body,
      ...ignored,
    });
    if (result.outcome !== 'applied') return result;
    db.progress.token = next;
    // The membership has ended in between, and with it everything that the trackers knew of this folder.
    if (result.is_new && previous !== 0) contents.claimAll();
    return result;
  }

  /**
   * Releasing the last copy makes the trackers go back to an earlier version. So nothing is released while a row that may have the content
   * is still to be scanned, judged or published.
   */
  #claims(): { held: string[]; released: string[] } {
    const { contents, trees, db } = this.#space;
    const { held = [], released = [] } = Object.groupBy(contents.claims(BATCH_ITEMS_MAX), (hash) =>
      this.#holds(hash) ? 'held' : 'released',
    );
    const mayRelease =
      released.length > 0 && db.progress.firstScan === null && !UNDECIDED.some((state) => trees.has(state));
    return { held, released: mayRelease || db.progress.isWithdrawn ? released : [] };
  }

  #takeOver(token: number): void {
    const { progress } = this.#space.db;
    // Token 0 follows a new epoch, in which any token is ours from before the backup.
    if (progress.token !== 0 && this.#hasTakenOver) throw new FolderCloned();
    if (progress.token !== 0) this.#hasTakenOver = true;
    progress.token = token;
    this.#space.contents.claimAll();
  }

  #apply(effects: readonly Effect[], revision: number): void {
    const { trees, db } = this.#space;
    // Entries that this commit has replaced must not pass for changes of others that were never pulled. The feed brings the new ones.
    const isFeedOlder = db.progress.revision < revision;
    for (const effect of effects) {
      if ('from' in effect) {
        rebase(trees, effect.from, effect.path, isFeedOlder);
        continue;
      }
      const { path, base, isNewVersion } = effect;
      const applied = base && isNewVersion ? { ...base, remote: { ...base.remote, began: revision } } : base;
      const { spelling } = trees.get(path).marks;
      trees.update(path, {
        base: applied,
        ...(isFeedOlder && { remote: applied?.remote ?? null }),
        marks: { spelling },
        problem: null,
        state: 'dirty',
      });
    }
  }

  /** Whether this folder, or anything else in the daemon, has the content. */
  #holds(hash: string): boolean {
    return this.#holdings.counts(hash) || this.#space.ports.isHeldElsewhere(hash);
  }

  /** The folder has a content whose manifest was deleted, so it cannot be served. Without its stamp, the next scan hashes a file again. */
  #rehash(hash: string): void {
    const { trees } = this.#space;
    const row = trees.holding(hash).find(({ local }) => local?.kind === 'file' && local.content === hash);
    if (!row) return;
    const base = { ...row.base!, local: { ...row.base!.local, ctime: '' } };
    trees.update(row.path, { local: { ...row.local!, ctime: '' }, base });
    this.#scanner.request(row.path);
  }

  #mode(): FolderMode {
    const { isActive, mode } = this.#space.record;
    return isActive ? mode : 'off';
  }

  #report(): string {
    return `${this.#mode()} ${this.#space.db.progress.applied}`;
  }
}
