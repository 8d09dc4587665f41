// Removes content from this disk that the group still needs: deselected files, and what the archive no longer keeps. The trackers confirm
// another copy first, in their log, so two computers never drop the last copies together.
import { BATCH_ITEMS_MAX } from '../../../../codec/tree-rpc.ts';
import { isSame, mtimeMsOf } from '../../core/entries.ts';
import { chooseEvicted, retain } from '../../core/retention.ts';
import { hashBytesOf } from '../../ports/trackers.ts';
import { type Committer, NO_STEPS } from '../apply/committer.ts';
import type { Archived } from '../store/archive-store.ts';
import type { Workspace } from '../workspace.ts';
import type { Archive } from './archive.ts';

export interface Eviction {
  readonly hash: string;
  /** How many other daemons must have it. */
  readonly others: number;
}

export class Evictor {
  readonly #space: Workspace;
  readonly #committer: Committer;
  readonly #archive: Archive;

  constructor(space: Workspace, committer: Committer, archive: Archive) {
    this.#space = space;
    this.#committer = committer;
    this.#archive = archive;
  }

  /** @returns the hashes that may now be deleted. Whatever stays after all is declared again by the next commit. @throws MtError */
  async release(evictions: readonly Eviction[]): Promise<Set<string>> {
    const { contents } = this.#space;
    const evict = evictions.map(({ hash, others }) => ({ hash: hashBytesOf(hash), others }));
    // Claimed before, for a crash, and after, because the commit consumes the claims.
    for (const { hash } of evictions) contents.claim(hash);
    const result = await this.#committer.send({ ...NO_STEPS, evict });
    if (result.outcome !== 'applied') return new Set();
    const kept = new Set(result.kept);
    const released = new Set(evictions.filter((_, index) => !kept.has(index)).map(({ hash }) => hash));
    for (const hash of released) contents.claim(hash);
    return released;
  }

  /**
   * Applies the retention rules to the archive.
   * @param nowMs by a clock that is surely not ahead. @param isKeeper as in `retain`. @throws MtError
   */
  async collect(nowMs: number, isKeeper: boolean, limitBytes: number): Promise<void> {
    const space = this.#space;
    const expired: Archived[] = [];
    const optional: Archived[] = [];
    let keptBytes = 0;
    for (const files of space.archived.pages(BATCH_ITEMS_MAX)) {
      space.disk.release();
      const { retired_at: retired, pinned } = await space.trackers.checkContents(
        files.map(({ local }) => hashBytesOf(local.content)),
      );
      const evictable: Archived[] = [];
      this.#archive.check(files);
      for (const [index, file] of files.entries()) {
        const retiredAtMs = retired[index] ?? null;
        const hash = file.local.content;
        const isInFolder = space.trees
          .holding(hash)
          .some((row) => row.state === 'synced' && isSame(row.local, file.local));
        const isExempt = file.fate === 'exempt' || file.fate === 'orphan';
        const facts = { archivedAtMs: file.archivedAtMs, isExempt, retiredAtMs, isInFolder, isPinned: pinned[index]! };
        const verdict = retain(facts, nowMs, isKeeper);
        if (verdict === 'keep') keptBytes += file.local.size;
        if (verdict === 'keep' && retiredAtMs && !facts.isPinned && !isExempt && !isKeeper) optional.push(file);
        if (verdict === 'discard' && retiredAtMs) expired.push(file);
        else if (verdict === 'discard') this.#archive.discard(file);
        else if (verdict === 'evict' && !space.trees.isBehind()) evictable.push(file);
        else if (isExempt) space.archived.setFate(file, retiredAtMs === 0 ? 'orphan' : 'exempt');
      }
      await this.#evict(evictable, 1);
    }
    const versions = optional.map((file) => {
      return { file, sizeBytes: file.local.size, fromMs: mtimeMsOf(file.local), untilMs: file.archivedAtMs };
    });
    const excess = chooseEvicted(versions, keptBytes - limitBytes, nowMs).map(({ file }) => file);
    await this.#evict([...expired, ...excess], 0);
  }

  /** Through the log even if no other copy is required, because a rewind or a snapshot may need a version by now. */
  async #evict(files: readonly Archived[], others: number): Promise<void> {
    for (let start = 0; start < files.length; start += BATCH_ITEMS_MAX) {
      const batch = files.slice(start, start + BATCH_ITEMS_MAX);
      const released = await this.release(batch.map(({ local }) => ({ hash: local.content, others })));
      for (const file of batch) if (released.has(file.local.content)) this.#archive.discard(file);
    }
  }
}
