// Tracks which shares are outdated, and the local copies of earlier versions and removed files. Those copies are served
// to ticket holders, so that an earlier version can be fetched and a removed file restored. `mt show_shares` does not
// list them.

import { isMtError } from '../../../codec/errors.ts';
import { type FileRef, userFileKey } from '../../../codec/ids.ts';
import { VERSION_RETENTION_MS } from '../../../codec/limits.ts';
import type { FileIdentity } from '../../base/system/file-identity.ts';
import { sameBytes } from '../../base/system/same-bytes.ts';
import { resumeChecks } from '../../base/system/ticks.ts';
import type { NamedContent } from '../../storage/database/copy-report-table.ts';
import type { EarlierCopy, EarlierCopyTable } from '../../storage/database/earlier-copy-table.ts';
import { NEVER_COMPARED, type ServableShare, type ShareRecord } from '../../storage/database/share-table.ts';
import type { SpareCopy } from '../../storage/database/spare-copy-table.ts';
import { type CopyState, copyStateOf } from './copy-state.ts';
import type { Shares } from './registry.ts';
import { keyOf } from './reports/marks.ts';
import { findAwaySpare, findIntactSpare, sparesOf } from './spares.ts';

/** No running fetch can be unaware of a replacement that is older than this. */
const FETCH_MS_MAX = 60 * 60_000;

export class ShareVersions {
  readonly #owner: Shares;
  readonly #table: EarlierCopyTable;
  /** By user, file and content. */
  readonly #copies = new Map<string, EarlierCopy>();
  /** The newest version of files of which this daemon shares an earlier one. */
  readonly #newer = new Map<string, number>();
  /** Copies that cannot be read now. */
  readonly #unreadable = new Set<EarlierCopy>();
  #checking: Promise<EarlierCopy[]> | null = null;
  /** The keys of contents that were published without a response, and so may have become the newest version. */
  readonly #publishing = new Set<string>();
  /** The files whose new version waits for the trackers' response. */
  readonly #replacing = new Set<string>();
  /** When versions were replaced from here, on the clock of performance.now(). */
  readonly #replacedAtMs = new Map<string, number>();
  /**
   * Whether the shares were compared with the trackers' listing in this session. Until then a copy may belong to a
   * listed file, and is then a missing share, which stays.
   */
  isCompared = false;
  /** Copies of versions that the trackers just replaced or removed, which belong to no listed file. */
  readonly #fresh = new WeakSet<EarlierCopy>();

  constructor(owner: Shares, table: EarlierCopyTable) {
    this.#owner = owner;
    this.#table = table;
    this.reload();
  }

  /** Reads the copies from the database, at the start and after a transaction has failed. */
  reload(): void {
    this.#copies.clear();
    this.#unreadable.clear();
    for (const copy of this.#table.all()) this.#copies.set(keyOf(copy.userId, copy), copy);
  }

  /** Records the group's current version of a file. */
  note(file: FileRef, version: number, manifestHash: Uint8Array): void {
    const session = this.#owner.session;
    if (!session) return;
    // A local copy has become current: its removed file or earlier version was restored.
    const copy = this.find(file, manifestHash);
    // If an upload of the same content waits for its response, that share stays, because its file was read just now.
    if (copy && !this.#owner.reports.isWithdrawn(copy) && !this.#owner.shareOf(copy)) {
      // Nothing was written, so if both have one path, only a check can tell which is there. A directory can have both.
      if (this.#owner.record(file)?.path === copy.path) this.keepAsEarlier(file, null);
      this.#owner.becomeVersion({ ...copy, comparedAtMs: NEVER_COMPARED }, session.token);
    }
    const record = this.#owner.record(file);
    if (!record || sameBytes(record.manifestHash, manifestHash)) this.forget(session.userId, file);
    else this.#newer.set(userFileKey(session.userId, file), version);
  }

  /** Returns the group's newest version, when the one that is shared from here is an earlier one. */
  newer(file: FileRef): number | null {
    if (this.#newer.size === 0) return null;
    const user = this.#owner.session?.userId;
    return (user !== undefined && this.#newer.get(userFileKey(user, file))) || null;
  }

  /** Records that a version published from here replaces this one. */
  noteReplaced(before: ShareRecord): void {
    const nowMs = performance.now();
    for (const [key, atMs] of this.#replacedAtMs) if (nowMs - atMs > FETCH_MS_MAX) this.#replacedAtMs.delete(key);
    this.#replacedAtMs.set(keyOf(before.userId, before), nowMs);
  }

  /** Reports whether a newer version was published from here while this one was still being fetched. */
  isReplaced(share: ServableShare, seenAtMs = Number.POSITIVE_INFINITY): boolean {
    const user = this.#owner.session?.userId;
    const atMs = user === undefined ? undefined : this.#replacedAtMs.get(keyOf(user, share));
    return atMs !== undefined && seenAtMs < atMs;
  }

  /** Clears the record of a newer version, because the share is now current or has ended. */
  forget(userId: string, file: FileRef): void {
    this.#newer.delete(userFileKey(userId, file));
  }

  find(file: FileRef, manifestHash: Uint8Array): ServableShare | null {
    const copy = this.#record(file, manifestHash);
    const manifest = copy && this.#table.manifest(copy);
    return manifest && { ...copy, manifest };
  }

  /**
   * Keeps the current share as an earlier copy before another content takes its name, unless the content is the same.
   * If its path was overwritten, a spare copy stands in. The check before its report finds out which one is intact.
   */
  keepAsEarlier(file: FileRef, next: Pick<ServableShare, 'path' | 'manifestHash'> | null): void {
    const record = this.#owner.record(file);
    if (!record?.published || (next && sameBytes(record.manifestHash, next.manifestHash))) return;
    const isOverwritten = record.path === next?.path;
    const place = isOverwritten ? sparesOf(this.#owner, record).find(({ corrupt }) => !corrupt) : record;
    const before = place && this.#owner.copyOf(file);
    if (before) this.add({ ...before, ...place });
  }

  /**
   * Turns the earlier copy of a content that has become the share into a spare copy of that share. The earlier copy,
   * and its withdrawal by `stop_share`, last until the trackers accept the share, so that a refusal changes nothing.
   */
  absorb(share: ShareRecord): void {
    const copy = this.isEmpty ? null : this.#record(share, share.manifestHash);
    if (copy && copy.path !== share.path) this.#keepAsSpare(copy);
    if (!share.published) return;
    this.#owner.reports.readmit(share);
    this.#delete(copy);
  }

  #keepAsSpare(copy: EarlierCopy): void {
    this.#owner.spares.add({ ...copy, corrupt: null, scrubbedAtMs: NEVER_COMPARED });
  }

  /** Returns the state of a copy at its last check, or null if there is no such copy. */
  conditionOf(content: NamedContent): 'readable' | 'unreadable' | null {
    const copy = this.#record(content, content.manifestHash);
    return copy && (this.#unreadable.has(copy) ? 'unreadable' : 'readable');
  }

  /** Returns the copies under one name. */
  named({ groupId, fileName }: FileRef): NamedContent[] {
    const user = this.#owner.session?.userId;
    if (user === undefined || this.isEmpty) return [];
    return this.#table
      .hashesOf(user, { groupId, fileName })
      .map((manifestHash) => ({ groupId, fileName, manifestHash }));
  }

  add(share: ServableShare, isUnanswered = false): void {
    const { manifest, tree = null, groupId, fileName, path } = share;
    const { manifestHash, inode, sizeBytes, mtimeNs } = share;
    const { userId } = this.#owner.session!;
    const identity = { path, manifestHash, inode, sizeBytes, mtimeNs, tree };
    const copy: EarlierCopy = { userId, groupId, fileName, ...identity, addedAtMs: Date.now(), isUnanswered };
    const replaced = this.#record(copy, manifestHash);
    if (replaced) this.#publishing.delete(keyOf(userId, copy));
    this.#table.put(copy, manifest);
    if (replaced) this.#unreadable.delete(replaced);
    if (replaced && replaced.path !== path) this.#keepAsSpare(replaced);
    this.#copies.set(keyOf(userId, copy), copy);
    this.#fresh.add(copy);
    resumeChecks();
  }

  /**
   * Publishes a new version, recording the intent first. If the response is lost or the daemon exits, a later listing
   * shows whether it became the newest version (`note`).
   */
  async whilePublishing<T>(share: ServableShare, publish: () => Promise<T>): Promise<T> {
    const isNoted = this.#record(share, share.manifestHash) !== null;
    const key = keyOf(this.#owner.session!.userId, share);
    this.#publishing.add(key);
    this.#replacing.add(userFileKey('', share));
    try {
      // The flush may take a while, since the disk may still be writing the file that was just saved.
      if (!isNoted) await this.#table.durably(() => this.add(share, true));
      return await publish();
    } catch (error) {
      if (isMtError(error, 'OUTCOME_UNKNOWN', 'CANCELLED', 'CLOSED')) throw error;
      this.#publishing.delete(key);
      if (!isNoted) this.release(share, share.manifestHash);
      throw error;
    } finally {
      this.#replacing.delete(userFileKey('', share));
    }
  }

  isReplacing(file: FileRef): boolean {
    return this.#replacing.has(userFileKey('', file));
  }

  /**
   * Checks every copy. Those that are changed, deleted or expired are forgotten and released.
   * @param nowMs a lower bound on the current time, in Unix ms.
   * @returns the copies whose inode changed. Only their content can show whether they are the same.
   */
  check(nowMs: number): Promise<EarlierCopy[]> {
    // Concurrent callers share one run, since every failed peer request triggers one.
    this.#checking ??= this.#check(nowMs).finally(() => {
      this.#checking = null;
    });
    return this.#checking;
  }

  async #check(nowMs: number): Promise<EarlierCopy[]> {
    const renumbered: EarlierCopy[] = [];
    for (const copy of this.#own()) if ((await this.#checkCopy(copy, nowMs)) === 'renumbered') renumbered.push(copy);
    return renumbered;
  }

  /** Checks one copy, if it exists. */
  async checkOne(content: NamedContent): Promise<void> {
    const copy = this.#record(content, content.manifestHash);
    if (copy) await this.#checkCopy(copy, 0);
  }

  /** @returns null if the copy has another path by now. */
  async #checkCopy(copy: EarlierCopy, nowMs: number): Promise<CopyState | null> {
    const { reports } = this.#owner;
    const state = await copyStateOf(copy);
    const spare = state === 'intact' ? null : await findIntactSpare(sparesOf(this.#owner, copy));
    const away = state === 'changed' || state === 'absent' ? await findAwaySpare(this.#owner, copy) : null;
    // Moved during the check.
    if (this.#record(copy, copy.manifestHash) !== copy) return null;
    if (spare && !spare.corrupt) {
      this.fallBack(copy, spare);
      return null;
    }

    if (away) {
      this.#unreadable.add(this.#change(copy, away));
      reports.mark([copy]);
      return null;
    }

    if (this.#isOver(copy, state, nowMs)) {
      reports.mark([copy]);
      this.#delete(copy);
      return state;
    }
    if (state === 'intact') this.#unreadable.delete(copy);
    else this.#unreadable.add(copy);
    reports.observe(copy, state === 'intact');
    return state;
  }

  /** Serves a copy from a spare. The old path stays a spare, because its disk may return. */
  fallBack(copy: EarlierCopy, spare: SpareCopy): void {
    if (this.#record(copy, copy.manifestHash) !== copy) return;
    this.#keepAsSpare(copy);
    this.#change(copy, spare);
  }

  #isOver(copy: EarlierCopy, state: CopyState, nowMs: number): boolean {
    const isUnderWay = this.#publishing.has(keyOf(copy.userId, copy));
    if (!(this.isCompared || this.#fresh.has(copy)) || isUnderWay) return false;
    return state === 'changed' || state === 'absent' || nowMs - copy.addedAtMs > VERSION_RETENTION_MS;
  }

  /** Returns, for heartbeats, the removed files that this daemon cannot serve now. */
  shortfalls(
    isWanted: (copy: EarlierCopy) => boolean,
    isInFolder: (copy: EarlierCopy) => boolean = () => false,
  ): { group_id: string; file_name: string; pieces: number }[] {
    if (this.#unreadable.size === 0) return [];
    const copies = this.#own().filter((copy) => !this.#owner.record(copy) && isWanted(copy));
    const isReadable = (copy: EarlierCopy): boolean => !this.#unreadable.has(copy) || isInFolder(copy);
    const readable = new Set(copies.filter(isReadable).map((copy) => userFileKey('', copy)));
    const lacking = new Map(copies.map((copy) => [userFileKey('', copy), copy]));
    return [...lacking]
      .filter(([key]) => !readable.has(key))
      .map(([, { groupId, fileName }]) => ({ group_id: groupId, file_name: fileName, pieces: 0 }));
  }

  get isEmpty(): boolean {
    return this.#copies.size === 0;
  }

  /** Returns the groups of the logged-in user's copies. */
  groups(): string[] {
    return this.#own().map(({ groupId }) => groupId);
  }

  /** Returns the logged-in user's copies in this group. */
  of(groupId: string): EarlierCopy[] {
    return this.#own().filter((copy) => copy.groupId === groupId);
  }

  /** Returns the versions of this file that were recorded at this path. */
  at(file: FileRef, path: string): ServableShare[] {
    const copies = this.#own().filter((copy) => copy.path === path && userFileKey('', copy) === userFileKey('', file));
    return copies.flatMap((copy) => this.find(copy, copy.manifestHash) ?? []);
  }

  /** Records a copy's new path, or the identity of another file with the same content. */
  recordMove(copy: EarlierCopy, path: string, identity: FileIdentity = copy): void {
    const { inode, sizeBytes, mtimeNs } = identity;
    this.#change(copy, { path, inode, sizeBytes, mtimeNs });
  }

  #change(copy: EarlierCopy, change: Partial<EarlierCopy>): EarlierCopy {
    const manifest = this.#table.manifest(copy);
    if (!manifest) return copy;
    const next = { ...copy, ...change };
    this.#table.put(next, manifest);
    this.#copies.set(keyOf(copy.userId, copy), next);
    this.#unreadable.delete(copy);
    return next;
  }

  /** Forgets a copy whose loss the trackers already know. */
  release(file: FileRef, manifestHash: Uint8Array): void {
    this.#delete(this.#record(file, manifestHash));
  }

  /** Forgets the copies of a group that the user has left. */
  dropGroup(groupId: string): void {
    for (const copy of this.#own()) if (copy.groupId === groupId) this.#delete(copy);
  }

  #own(): EarlierCopy[] {
    const user = this.#owner.session?.userId;
    return [...this.#copies.values()].filter(({ userId }) => userId === user);
  }

  #record({ groupId, fileName }: FileRef, manifestHash: Uint8Array): EarlierCopy | null {
    const user = this.#owner.session?.userId;
    return (user !== undefined && this.#copies.get(keyOf(user, { groupId, fileName, manifestHash }))) || null;
  }

  #delete(copy: EarlierCopy | null): void {
    if (!copy) return;
    const key = keyOf(copy.userId, copy);
    this.#owner.reports.markIfTracked(copy);
    this.#table.delete(copy);
    this.#unreadable.delete(copy);
    this.#copies.delete(key);
    this.#publishing.delete(key);
  }
}
