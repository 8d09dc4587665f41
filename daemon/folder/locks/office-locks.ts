// Automatic locks: in a team group, a document is locked while LibreOffice (`.~lock.NAME#`) or Microsoft Office
// (`~$NAME`) has a lock file beside it. The lock is short and is renewed, so it also expires when this computer goes
// offline.

import { hostname, userInfo } from 'node:os';
import type { Logger } from 'pino';
import { nullOn } from '../../../codec/errors.ts';
import { leafName } from '../../../codec/group-path.ts';
import { orNull } from '../../../codec/or-null.ts';
import { DAY_MS, HOUR_MS } from '../../../codec/time.ts';
import { LOCK_HOURS_DEFAULT } from '../../../codec/tracker/lock-api.ts';
import { diskAnswers } from '../../base/system/network-disks.ts';
import type { TrackerClient } from '../../network/trackers/client.ts';
import { mtimeMsOf } from '../core/entries.ts';
import { dayOfLock, isLockFile, isLockOf } from '../core/office-names.ts';
import type { Engine, OfficeDocument } from '../engine/engine.ts';
import { fileEntry, type Stat } from '../ports/disk.ts';
import { publishFile } from './sync-file.ts';

const TTL_MS = 15 * 60_000;
const RENEW_MS = TTL_MS / 3;
/** The pause between two searches for a process that has the document open. */
const PROBE_MS = 4_000;
/** After a lock file appears, this many searches are made without that pause. */
const FIRST_PROBES = 10;
/**
 * Consecutive searches without a process, after which a lock file counts as abandoned. A program may close a document
 * for a moment while it saves.
 */
const MISSES_MAX = 2;
/** If no process is ever seen with the document, its lock file counts for this long after the last change of either. */
const UNSEEN_MS_MAX = LOCK_HOURS_DEFAULT * HOUR_MS;
/** A lock file that is this old when it is first seen does not even delay its document's updates. */
const LEFTOVER_AGE_MS = 30 * DAY_MS;
const LOCK_FILE_BYTES_MAX = 1_024;
const PUBLISH_MS_MAX = 10_000;
/** The pause between two attempts to determine which of several documents a lock file belongs to. */
const RESOLVE_MS = 1_000;

export class OfficeLocks {
  readonly #engine: Engine;
  readonly #client: TrackerClient;
  readonly #log: Logger;
  readonly #lockFiles = new Set<string>();
  readonly #probes = new Map<string, { atMs: number; misses: number }>();
  readonly #resolved = new Map<string, { stamp: string; paths: string[]; atMs: number }>();
  #isRunning = false;

  constructor(engine: Engine, { client, log }: { client: TrackerClient; log: Logger }) {
    this.#engine = engine;
    this.#client = client;
    this.#log = log;
  }

  /** Whether a document may be open, so that `check` has work. */
  get isWatching(): boolean {
    return this.#lockFiles.size + (this.#engine.view.progress.documents?.length ?? 0) > 0;
  }

  onEvent(diskPath: string): void {
    if (this.#isEnabled() && isLockFile(leafName(diskPath))) this.#lockFiles.add(diskPath.normalize());
  }

  /** Takes, renews and releases locks in the background. A failure is tried again at the next call. */
  check(): void {
    const { view, isMoving, signal } = this.#engine;
    if (this.#isRunning || view.failure || isMoving || signal.aborted) return;
    if (this.#isEnabled()) for (const path of this.#engine.lockFiles.takeSeenLockFiles()) this.#lockFiles.add(path);
    if (!this.isWatching || !this.#client.tracker) return;
    this.#isRunning = true;
    this.#run()
      .catch((err: unknown) => this.#log.debug({ err }, 'automatic locks were not updated'))
      .finally(() => {
        this.#isRunning = false;
      });
  }

  #isEnabled(): boolean {
    const { record, view } = this.#engine;
    return record.isActive && record.mode === 'two-way' && view.progress.settings?.team === true;
  }

  async #run(): Promise<void> {
    if (!(await diskAnswers(this.#engine.record.path))) return;
    const before = this.#engine.view.progress.documents ?? [];
    const open = this.#findOpen(before);
    const closed = before.filter(({ path }) => !open.some((other) => other.path === path));
    const orUnchanged = (document: OfficeDocument) => (err: unknown) => {
      this.#log.debug({ err }, 'an automatic lock was not updated');
      return document;
    };
    const results = await Promise.all([
      ...open.map((document) =>
        (document.isAbandoned ? this.#release(document) : this.#hold(document)).catch(orUnchanged(document)),
      ),
      ...closed.map((document) => this.#release(document).then(() => null, orUnchanged(document))),
    ]);
    const documents = results.filter((document) => document !== null);
    if (JSON.stringify(documents) === JSON.stringify(before)) return;
    await this.#engine.store({ documents });
  }

  /** Returns the group's files that have a lock file here. */
  #findOpen(known: readonly OfficeDocument[]): OfficeDocument[] {
    const trees = this.#engine.view.rows;
    const found = new Map<string, OfficeDocument>();
    for (const { lockFile, stat } of this.#statLockFiles(known)) {
      const stamp = `${stat.inode} ${stat.mtime}`;
      const before = known.flatMap((document) =>
        document.lockFile === lockFile && document.stamp === stamp ? document.path : [],
      );
      for (const path of new Set([...before, ...this.#resolve(lockFile, stamp)])) {
        const { remote, state } = trees.get(path);
        if (remote?.kind !== 'file' || state === 'ignored' || found.has(path)) continue;
        const earlier = known.find((document) => document.path === path);
        const fresh = { path, lockFile, stamp, lockedAtMs: earlier?.lockedAtMs ?? 0 };
        if (earlier?.stamp !== stamp) this.#probes.delete(path);
        if (!earlier && this.#isLeftover(fresh, stat)) found.set(path, { ...fresh, wasOpen: true, isAbandoned: true });
        else found.set(path, this.#probe(earlier?.stamp === stamp ? earlier : fresh, stat));
      }
    }
    for (const path of this.#probes.keys()) if (!found.has(path)) this.#probes.delete(path);
    return [...found.values()];
  }

  /** Returns the lock files that still exist, newest first, since the newest of a document's lock files decides. */
  #statLockFiles(known: readonly OfficeDocument[]): { lockFile: string; stat: Stat }[] {
    const { view } = this.#engine;
    const paths = new Set([...known.map((document) => document.lockFile), ...this.#lockFiles]);
    const existing = [...paths].flatMap((lockFile) => {
      // A lock file that syncs may be another computer's.
      const isSignal = this.#isEnabled() && view.policy.ignoredBy(lockFile, false) !== null;
      const stat = isSignal ? view.stat(lockFile) : null;
      if (stat?.kind === 'file') return { lockFile, stat };
      this.#lockFiles.delete(lockFile);
      this.#resolved.delete(lockFile);
      return [];
    });
    return existing.sort((a, b) => Number(BigInt(b.stat.mtime) - BigInt(a.stat.mtime)));
  }

  /** Reports whether a lock file that is seen for the first time has no program: it is old, or was copied in. */
  #isLeftover({ path, lockFile }: OfficeDocument, stat: Stat): boolean {
    const { view } = this.#engine;
    const day = dayOfLock(this.#textOf(lockFile));
    const timesMs = [mtimeMsOf(fileEntry(stat, '')), ...(day ? [Date.parse(day)] : [])];
    const isOld = timesMs.some((atMs) => Date.now() - atMs > LEFTOVER_AGE_MS);
    return (isOld || this.#engine.lockFiles.isCopiedLock(lockFile, path)) && !view.isOpen(path);
  }

  #textOf(lockFile: string): string {
    return orNull(() => Buffer.from(this.#engine.view.readHead(lockFile, LOCK_FILE_BYTES_MAX)).toString()) ?? '';
  }

  #resolve(lockFile: string, stamp: string): string[] {
    const last = this.#resolved.get(lockFile);
    if (last?.stamp === stamp && performance.now() - last.atMs < RESOLVE_MS) return last.paths;
    const paths = this.#engine.view.openDocuments(lockFile);
    this.#resolved.set(lockFile, { stamp, paths, atMs: performance.now() });
    return paths;
  }

  /** Finds out whether a crash has left the lock file behind. */
  #probe(document: OfficeDocument, lockFile: Stat): OfficeDocument {
    const { view } = this.#engine;
    const last = this.#probes.get(document.path);
    // A program that is still loading the document may not have it open yet.
    const isStarting = !document.wasOpen && (last?.misses ?? 0) < FIRST_PROBES;
    if (document.isAbandoned || (!isStarting && performance.now() - (last?.atMs ?? 0) < PROBE_MS)) return document;
    const isOpen = view.isOpen(document.path);
    const misses = isOpen ? 0 : (last?.misses ?? 0) + 1;
    this.#probes.set(document.path, { atMs: performance.now(), misses });
    if (isOpen) return { ...document, wasOpen: true };
    // The program may have been killed before any search, or just after a save, which renews the lock file.
    if (isOpen === false && !document.wasOpen && this.#isOwn(document.lockFile)) {
      this.#probes.set(document.path, { atMs: performance.now(), misses: 1 });
      return { ...document, wasOpen: true };
    }
    const { local } = view.rows.get(document.path);
    const savedAtMs = document.lockedAtMs > 0 && local?.kind === 'file' ? mtimeMsOf(local) : 0;
    const isOld = Date.now() - Math.max(mtimeMsOf(fileEntry(lockFile, '')), savedAtMs) > UNSEEN_MS_MAX;
    const isAbandoned = document.wasOpen ? misses >= MISSES_MAX : isOld && local?.kind !== 'unsettled';
    return isAbandoned ? { ...document, isAbandoned } : document;
  }

  /**
   * Reports whether this account on this computer wrote the lock file. The handles of another user, or of a program
   * that comes through Samba, may be hidden.
   */
  #isOwn(lockFile: string): boolean {
    const isOwn = (): boolean =>
      isLockOf(leafName(lockFile), this.#textOf(lockFile), { account: userInfo().username, host: hostname() });
    return orNull(isOwn) ?? false;
  }

  async #hold(document: OfficeDocument): Promise<OfficeDocument> {
    const { view, record, signal } = this.#engine;
    const { path, lockedAtMs } = document;
    const { remote } = view.rows.get(path);
    const ageMs = Math.abs(Date.now() - lockedAtMs);
    if (ageMs < RENEW_MS || !remote || !view.policy.mayEdit(remote)) return document;
    const group_id = record.groupId;
    if (ageMs < TTL_MS) {
      // A lock that is gone before its expiry was released by a person, so it is not taken again.
      const locks = await this.#client.listAll('list_locks', { group_id }, { signal });
      const isHeld = locks.some((lock) => lock.path === path && lock.user_id === record.userId);
      if (!isHeld) return { ...document, lockedAtMs: 0, isAbandoned: true };
    }
    const nowMs = Date.now();
    await this.#client.command('lock', { group_id, path, life_ms: TTL_MS, automatic: true }, { signal });
    return { ...document, lockedAtMs: nowMs };
  }

  async #release(document: OfficeDocument): Promise<OfficeDocument> {
    const { record, signal } = this.#engine;
    const { path, lockedAtMs } = document;
    if (Math.abs(Date.now() - lockedAtMs) < TTL_MS) {
      await publishFile([this.#engine], path, AbortSignal.timeout(PUBLISH_MS_MAX));
      await this.#client
        .command('unlock', { group_id: record.groupId, path, force: false, automatic: true }, { signal })
        .catch(nullOn('LOCKED', 'NO_SUCH_FILE', 'INVALID_ARGUMENT', 'FORBIDDEN', 'NOT_MEMBER', 'NO_SUCH_GROUP'));
    }
    return { ...document, lockedAtMs: 0 };
  }
}
