// The registry of single shares. They are stored in SQLite per user, and announced to the trackers in each session. A
// file is served only while its user is logged in and the file is unchanged.
import type { Logger } from 'pino';
import { isMtError, notLoggedIn } from '../../../codec/errors.ts';
import type { FileRef } from '../../../codec/ids.ts';
import { SHORTFALLS_MAX } from '../../../codec/limits.ts';
import type { FileIdentity } from '../../base/system/file-identity.ts';
import { untilDiskAnswers } from '../../base/system/network-disks.ts';
import { sameBytes } from '../../base/system/same-bytes.ts';
import type { SharePort, VersionStatus } from '../../network/flow/ports.ts';
import type { Delivery, Outbox, OutboxOwner, OutboxPayload } from '../../network/trackers/outbox.ts';
import { type Sqlite, withoutFsync } from '../../storage/database/database.ts';
import { type EarlierCopy, EarlierCopyTable } from '../../storage/database/earlier-copy-table.ts';
import type { OutboxRow } from '../../storage/database/outbox-table.ts';
import type { StoredSession } from '../../storage/database/settings-table.ts';
import type {
  LocalVersion,
  ServableShare,
  ShareChange,
  ShareRecord,
  ShareTable,
} from '../../storage/database/share-table.ts';
import { SpareCopyTable } from '../../storage/database/spare-copy-table.ts';
import { FILE_IS_GONE, notSharedHere, unrecordedDownloadWarning, unreportedStopError } from './errors.ts';
import { type FileCheck, type FileProblem, ShareFiles } from './files.ts';
import { type FolderPort, NO_FOLDERS } from './folder-port.ts';
import { isEarlierCopy, newShareRecord, relocationChangeOf, ShareRecords, verifiedScrubState } from './records.ts';
import { findIntactSpare } from './spares.ts';
import { ShareVersions, type VersionsOwner } from './versions.ts';

/** How long a finished download waits for the trackers before it is reported with a warning instead. */
export const RECORD_MS_MAX = 5_000;

export interface SharesDeps {
  readonly db: Sqlite;
  readonly table: ShareTable;
  readonly outbox: Outbox;
  readonly log: Logger;
  /** Ends the file's uploads, except those of the content whose manifest hash is `but`. */
  readonly onStopped: (file: FileRef, but?: Uint8Array) => void;
}

/** The registry of files and directories that are shared singly, outside synced folders. */
export class Shares implements SharePort, OutboxOwner, VersionsOwner {
  readonly #deps: SharesDeps;
  readonly #records: ShareRecords;
  /** The state of each share's file. */
  readonly files: ShareFiles;
  /** Earlier versions, and copies of removed files. */
  readonly versions: ShareVersions;
  readonly spares: SpareCopyTable;
  /** The current session. With null, nothing is served. */
  session: StoredSession | null = null;
  /** Set once the folders exist, which need the registry. */
  folders: FolderPort = NO_FOLDERS;

  constructor(deps: SharesDeps) {
    this.#deps = deps;
    this.files = new ShareFiles((record) => deps.table.manifest(record.userId, record));
    this.versions = new ShareVersions(this, new EarlierCopyTable(deps.db));
    this.spares = new SpareCopyTable(deps.db);
    this.#records = new ShareRecords(deps.table.all());
  }

  /** Returns the logged-in user's share of that name, unless its file is known to be missing or changed. */
  find(file: FileRef, manifestHash?: Uint8Array): ServableShare | null {
    const record = this.record(file);
    if (manifestHash && !(record && sameBytes(record.manifestHash, manifestHash))) {
      return this.versions.find(file, manifestHash);
    }
    return record && this.files.isServable(record) ? this.copyOf(file) : null;
  }

  copyOf(file: FileRef): ServableShare | null {
    const record = this.record(file);
    const manifest = record && this.manifestOf(record);
    return manifest && { ...record, manifest };
  }

  /** Returns the names in this group under which this daemon has, or had, that content. */
  namesOf(groupId: string, manifestHash: Uint8Array): string[] {
    const userId = this.session?.userId ?? '';
    // This runs for every file that a folder sends or fetches, and most groups with a folder have no single share.
    if (!this.#records.hasAnyIn(userId, groupId) && this.versions.isEmpty) return [];
    return this.#deps.table.namesOf(userId, groupId, manifestHash);
  }

  /** Returns the group's directories among the shares and earlier copies. */
  bundles(groupId: string): LocalVersion[] {
    const own = [...this.#records.bundles].filter(({ userId }) => userId === this.session?.userId);
    return [...own, ...this.versions.of(groupId)].filter((copy) => copy.tree && copy.groupId === groupId);
  }

  copiesAt(file: FileRef, path: string): ServableShare[] {
    const share = this.copyOf(file);
    return [...(share?.path === path ? [share] : []), ...this.versions.at(file, path)];
  }

  /** Returns the logged-in user's share of that name, whatever the state of its file. */
  record(file: FileRef): ShareRecord | null {
    const user = this.session?.userId;
    return (user !== undefined && this.#records.get(user, file)) || null;
  }

  newerVersion(file: FileRef): number | null {
    return this.versions.newer(file);
  }

  reportChanged(file: FileRef, state: FileProblem, manifestHash?: Uint8Array): void {
    const record = this.record(file);
    const isCopy = manifestHash && !(record && sameBytes(record.manifestHash, manifestHash));
    // The periodic check distinguishes a deleted copy from an unmounted disk.
    if (isCopy) this.versions.check(0).catch(() => {});
    if (isCopy || !record) return;
    this.files.setProblem(record, state);
    this.#deps.log.warn({ group: file.groupId, file: file.fileName, state }, 'a shared file is no longer served');
  }

  /** Returns the shares of the logged-in user. */
  records(): readonly ShareRecord[] {
    return this.session ? this.#records.of(this.session.userId) : [];
  }

  /**
   * Stats a share's file. A missing or changed one falls back to a spare copy, or is no longer served. It waits for no
   * silent disk: a share there falls back too, or stays as it is.
   */
  async checkFile({ userId, ...file }: ShareRecord): Promise<FileCheck> {
    const current = () => this.#records.get(userId, file);
    let record = current();
    let problem: FileCheck = null;
    let before: FileProblem | null = null;
    // If it was moved or repaired during the check, the result is about the old file.
    for (let seen: ShareRecord | null = null; record && record !== seen; record = current()) {
      const checked: ShareRecord = record;
      seen = checked;
      before = this.files.problemOf(checked);
      problem = await this.files.checkFile(checked, () => current() === checked);
      const spare = problem ? await findIntactSpare(this, checked) : null;
      // A silent disk's copy is probably intact, which a corrupt spare is not.
      const isWorse = problem === 'silent' && spare?.corrupt;
      if (spare && !isWorse && current() === checked) this.#move(checked, spare);
    }
    if (record && problem && problem !== 'silent' && !before && this.record(record)) {
      this.reportChanged(record, problem);
      this.#deps.onStopped(record);
    }
    return problem;
  }

  /**
   * Reports whether the share is intact at this record's path, once its disk answers. After a fallback, that path may
   * hold an edit.
   */
  async isIntactAt(record: ShareRecord): Promise<boolean> {
    await untilDiskAnswers(record.path);
    return (await this.checkFile(record)) === null && this.#records.get(record.userId, record)?.path === record.path;
  }

  /** Stops serving the file and ignores its timestamps until the returned function is called. */
  hold(record: ShareRecord): () => void {
    this.files.hold(record);
    this.#deps.onStopped(record);
    return () => this.files.release(record);
  }

  /** Records the result of a scrub, repair or search. Uploads restart if the servable pieces changed. */
  change(record: ShareRecord, change: ShareChange): ShareRecord | null {
    const known = this.#records.get(record.userId, record);
    if (!known) return null;
    const next = this.#deps.table.change(known, change);
    this.#records.set(next);
    const isOther = change.path !== undefined || change.corrupt !== undefined;
    if (isOther && this.record(next)) this.#deps.onStopped(next);
    return next;
  }

  /**
   * Returns, for heartbeats, the shares and removed files that cannot be served completely, with their servable piece
   * counts. A row names no version, so a file that is being replaced is left out: the trackers would apply the row to
   * the new version.
   */
  shortfalls(): ReturnType<ShareFiles['shortfalls']> {
    const isReported = (file: FileRef): boolean => !this.folders.has(file) && !this.versions.isReplacing(file);
    return [...this.files.shortfalls(this.records()), ...this.versions.shortfalls()]
      .filter(({ group_id, file_name }) => isReported({ groupId: group_id, fileName: file_name }))
      .slice(0, SHORTFALLS_MAX);
  }

  /** Returns the shares of all users of this daemon. */
  everyRecord(): readonly ShareRecord[] {
    return this.#records.all();
  }

  /**
   * Registers an uploaded file as a share. It is stored first, so that trackers and daemon agree after a crash at any
   * point.
   * @returns whether the group had no such file. @throws MtError as the trackers decided; then it is no share.
   */
  async publish(share: ServableShare, timeoutMs?: number): Promise<{ newFile: boolean }> {
    const row = this.#add(share, 'share_file');
    try {
      const answer = await this.#deps.outbox.wait(row, { timeoutMs, withdrawable: true });
      return { newFile: (answer as { new_file: boolean }).new_file };
    } catch (error) {
      if (isMtError(error, 'ALREADY_SHARED')) return { newFile: false };
      throw error;
    }
  }

  /** Makes this version the share under its name, after the trackers accepted it. */
  becomeVersion(share: ServableShare, session: string): void {
    const record = newShareRecord(share, {
      userId: this.#requireSession().userId,
      published: true,
      announced: session,
    });
    const overwritten = this.overwrittenOutOfOrder(share);
    const before = this.versions.keepAsEarlier(share, share);
    if (before) this.notifyTrackers('record_share', before, before.manifestHash);
    // No fsync: after a power loss, the record from before publishing restores it.
    withoutFsync(this.#deps.db, () => {
      this.#deps.table.put(record, share.manifest, Date.now());
      this.#records.set(record);
      this.versions.release(share, share.manifestHash);
    });
    this.versions.forget(record.userId, record);
    this.files.forget(record);
    this.#deps.onStopped(share, share.manifestHash); // others may be fetching it already
    this.folders.onShared(share.groupId, share.path);
    if (overwritten && !this.isSharedAgain(overwritten)) this.reportLost(share, overwritten.manifestHash);
  }

  /**
   * Returns the content that `next` overwrites, if a later version may be among the local copies. The trackers
   * drop only a daemon's latest earlier version, so this one must be reported.
   */
  overwrittenOutOfOrder(next: LocalVersion): { file: FileRef; manifestHash: Uint8Array } | null {
    const known = this.record(next);
    if (known?.path !== next.path || this.versions.isEmpty) return null;
    return this.#deps.table.hasCopyAfter(known, next.manifestHash)
      ? { file: known, manifestHash: known.manifestHash }
      : null;
  }

  prepare(): void {
    this.#deps.outbox.prepare();
  }

  async addDownloaded(share: ServableShare, standing?: VersionStatus): Promise<string | null> {
    const known = this.record(share);
    const isSame = known !== null && sameBytes(known.manifestHash, share.manifestHash);
    // The same content at another path. Announcing it again would make the trackers forget the local earlier versions.
    if (isSame && known.path !== share.path && known.announced === this.session?.token) {
      this.#move(known, relocationChangeOf(share));
      this.folders.onShared(share.groupId, share.path);
      return null;
    }

    if (isSame && known.path !== share.path) this.spares.add(known);

    // An earlier version is recorded beside the current share, and does not replace it.
    const isBeside = isEarlierCopy(share, known, standing) || this.versions.isReplaced(share, standing?.seenAtMs);
    if (isBeside) this.versions.add(share);
    // It may have overwritten the newest version on disk.
    if (isBeside && known?.path === share.path) await this.checkFile(known);

    const overwritten = isBeside ? null : this.overwrittenOutOfOrder(share);
    const before = isBeside ? null : this.versions.keepAsEarlier(share, share);
    // An earlier version counts as added before every copy, since any of them may be a later one.
    const addedAtMs = standing?.isEarlier ? 0 : Date.now();
    const row = isBeside
      ? this.notifyTrackers('record_share', share, share.manifestHash)
      : this.#add(share, 'record_share', addedAtMs);
    // Sent after the newest version, whose record clears this daemon's earlier ones at the trackers.
    if (before) this.notifyTrackers('record_share', before, before.manifestHash);
    if (overwritten && !this.isSharedAgain(overwritten)) this.reportLost(share, overwritten.manifestHash);

    try {
      await this.#deps.outbox.wait(row, { timeoutMs: RECORD_MS_MAX, withdrawable: false });
      return null;
    } catch (error) {
      return isMtError(error, 'ALREADY_SHARED') ? null : unrecordedDownloadWarning(this.record(share) !== null, error);
    } finally {
      this.folders.onShared(share.groupId, share.path);
    }
  }

  /** Returns the names of the group's files that have a command in the outbox. */
  pendingNames(groupId: string): Set<string> {
    return this.#deps.outbox.pendingNames(groupId);
  }

  /** Stores downloaded files as shares, in one transaction. The caller announces them, or else the next start does. */
  addUnannounced(downloaded: readonly ServableShare[]): StoredSession {
    const session = this.#requireSession();
    const records = downloaded.map((share) =>
      newShareRecord(share, { userId: session.userId, published: true, announced: null }),
    );
    this.#deps.db.transaction(() => {
      for (const [index, record] of records.entries())
        this.#deps.table.put(record, downloaded[index]!.manifest, Date.now());
    })();
    for (const record of records) {
      this.#records.set(record);
      this.versions.forget(record.userId, record);
      this.files.forget(record);
    }
    return session;
  }

  /** As `markAnnounced`, in one transaction. It needs no fsync, since announcing again is harmless. */
  markAllAnnounced(files: readonly FileRef[], { userId, token }: StoredSession): void {
    const mark = this.#deps.db.transaction(() => {
      for (const { groupId, fileName } of files) this.markAnnounced({ userId, groupId, fileName }, token);
    });
    withoutFsync(this.#deps.db, mark);
  }

  /** Notifies the trackers that this daemon is no source of these contents, except those that it has as copies. */
  async retractPartials(contents: readonly { file: FileRef; manifestHash: Uint8Array }[]): Promise<void> {
    const ended = this.session ? contents.filter((content) => !this.isSharedAgain(content)) : [];
    const last = ended.map(({ file, manifestHash }) => this.notifyTrackers('drop_copy', file, manifestHash)).at(-1);
    // After a timeout the outbox keeps trying.
    if (last) await this.#deps.outbox.wait(last, { timeoutMs: RECORD_MS_MAX, withdrawable: false }).catch(() => {});
  }

  /** Serves the share from a new path, or with new stat data, after its content was verified. */
  relocate(file: LocalVersion, path: string, identity: FileIdentity, tree: Uint8Array | null = null): void {
    const record = this.record(file);
    // Another version may have taken the name during the verification.
    if (!record || !sameBytes(record.manifestHash, file.manifestHash)) return;
    this.#move(record, { path, ...identity, tree, ...verifiedScrubState() });
    this.folders.onShared(file.groupId, path);
  }

  /** Serves the share from another copy. Even a missing one stays a spare, because its disk may return. */
  #move(record: ShareRecord, copy: ShareChange): void {
    if (copy.path !== record.path) this.spares.add(record);
    this.files.forget(record);
    this.change(record, copy);
  }

  /**
   * Stops a share at once and durably (`mt stop_share`). The trackers are notified as soon as they are reachable.
   * @param wasInFolder a folder has just stopped sharing it.
   * @throws MtError NO_SUCH_SHARE; or why the trackers could not be notified within `timeoutMs`.
   */
  async stop(file: FileRef, timeoutMs?: number, wasInFolder = false): Promise<void> {
    this.#requireSession();
    const record = this.record(file);
    if (!record && !wasInFolder) throw notSharedHere(file);
    const row = this.#deps.db.transaction(() => {
      if (record) this.#deps.table.delete(record.userId, record);
      return this.#enqueue('stop_share', file, null);
    })();
    if (record) this.#forget(record);
    else this.#deps.onStopped(file);
    await this.#deps.outbox.wait(row, { timeoutMs, withdrawable: false }).catch((caught: unknown) => {
      if (isMtError(caught, 'NO_SUCH_SHARE', 'NO_SUCH_FILE', 'NO_SUCH_GROUP', 'NOT_MEMBER', 'NOT_LOGGED_IN')) return;
      throw unreportedStopError(caught);
    });
  }

  /** Withdraws only this content. `stop_share` would also withdraw the local copies of the file's other versions. */
  reportCancelled(file: FileRef, manifestHash: Uint8Array): void {
    if (this.session && !this.isSharedAgain({ file, manifestHash }))
      this.notifyTrackers('drop_copy', file, manifestHash);
  }

  reportLost(file: FileRef, manifestHash: Uint8Array): void {
    if (this.folders.holds(file.groupId, manifestHash)) return;
    this.notifyTrackers('drop_copy', file, manifestHash);
    this.folders.onLost(file.groupId, manifestHash);
  }

  /** Reports whether the content is a share again, even if its disk is unmounted. */
  isSharedAgain({ file, manifestHash }: Pick<OutboxRow, 'file' | 'manifestHash'>): boolean {
    const record = file && this.record(file);
    if (!file || !manifestHash) return record !== null;
    const isShared = record !== null && sameBytes(record.manifestHash, manifestHash);
    const isCopy = this.versions.find(file, manifestHash) !== null;
    return isShared || isCopy || this.folders.holds(file.groupId, manifestHash);
  }

  /** Ends a share whose file was removed from the group. The file can be restored while the copy exists. */
  drop(file: FileRef): void {
    const record = this.record(file);
    if (!record) return;
    // No fsync: there may be 10,000 at once, and the trackers repeat the event after a power loss.
    withoutFsync(this.#deps.db, () => {
      if (record.published) this.versions.keepAsEarlier(record, null);
      this.#deps.table.delete(record.userId, record);
    });
    this.#forget(record);
  }

  /**
   * Returns the manifest of a share or an earlier copy; null if the registry no longer has that content under its name.
   */
  contentOf(single: ShareRecord | EarlierCopy): Uint8Array | null {
    const record = this.record(single);
    if (record && sameBytes(record.manifestHash, single.manifestHash)) return this.manifestOf(record);
    return this.versions.find(single, single.manifestHash)?.manifest ?? null;
  }

  /**
   * Forgets shares and earlier copies that a folder serves from now on. The trackers are not notified, and uploads
   * continue.
   */
  handOver(singles: readonly (ShareRecord | EarlierCopy)[]): void {
    this.#deps.db.transaction(() => {
      for (const single of singles) {
        const { manifestHash, path } = single;
        if (this.versions.find(single, manifestHash)?.path === path) this.versions.release(single, manifestHash);
        const record = this.record(single);
        if (record?.path !== path || !sameBytes(record.manifestHash, manifestHash)) continue;
        this.#deps.table.delete(record.userId, record);
        this.#remove(record);
      }
    })();
  }

  /** Forgets the shares and earlier copies of a group that the user has left. */
  dropGroup(groupId: string): void {
    withoutFsync(this.#deps.db, () => {
      for (const record of this.records()) if (record.groupId === groupId) this.release(record);
      this.versions.dropGroup(groupId);
    });
  }

  manifestOf(record: ShareRecord): Uint8Array<ArrayBuffer> | null {
    return this.#deps.table.manifest(record.userId, record) as Uint8Array<ArrayBuffer> | null;
  }

  /** Records that the share was announced in this session. */
  markAnnounced(record: FileRef & { userId: string }, session: string): void {
    const known = this.#records.get(record.userId, record);
    if (!known) return;
    this.#deps.table.markAnnounced(record.userId, record, session);
    this.#records.set({ ...known, published: true, announced: session });
    this.folders.onShared(known.groupId, known.path);
  }

  payload(row: OutboxRow): OutboxPayload | null {
    const record = row.file && this.#records.get(row.userId, row.file);
    const manifest = record && this.manifestOf(record);
    if (!manifest) return null;
    return { manifest, manifestHash: record.manifestHash as Uint8Array<ArrayBuffer>, groupMadeAt: record.groupMadeAt };
  }

  delivered(row: OutboxRow, delivery: Delivery, isAwaited: boolean): void {
    // A response about an earlier version needs no bookkeeping, whether or not the trackers still know it.
    if (!row.file || row.manifestHash || (row.method !== 'share_file' && row.method !== 'record_share')) return;
    const record = this.#records.get(row.userId, row.file);
    const isSessionGone = !isAwaited && 'error' in delivery && isMtError(delivery.error, 'NOT_LOGGED_IN');
    if (!record || isSessionGone) return; // the next login shares it again
    if (!('error' in delivery) || isMtError(delivery.error, 'ALREADY_SHARED')) {
      this.markAnnounced(record, row.session);
    } else if (!record.published || isMtError(delivery.error, ...FILE_IS_GONE)) {
      // For example, the file was removed during its download.
      if (record.published && isMtError(delivery.error, 'NO_SUCH_FILE')) this.drop(record);
      else this.release(record);
    }
  }

  #add(share: ServableShare, method: 'share_file' | 'record_share', addedAtMs = Date.now()): OutboxRow {
    const { userId } = this.#requireSession();
    const record = newShareRecord(share, { userId, published: method === 'record_share', announced: null });
    const remember = this.#deps.db.transaction(() => {
      this.#deps.table.put(record, share.manifest, addedAtMs);
      return this.#enqueue(method, share, null);
    });
    // The outbox flushes before it sends anything.
    const row = withoutFsync(this.#deps.db, remember);
    this.#records.set(record);
    this.versions.forget(record.userId, record);
    this.files.forget(record);
    return row;
  }

  #enqueue(method: OutboxRow['method'], { groupId, fileName }: FileRef, manifestHash: Uint8Array | null): OutboxRow {
    const { token, userId } = this.#requireSession();
    return this.#deps.outbox.add({ session: token, method, userId, file: { groupId, fileName }, manifestHash });
  }

  notifyTrackers(
    method: 'record_share' | 'drop_copy' | 'stop_share',
    file: FileRef,
    manifestHash: Uint8Array | null,
  ): OutboxRow {
    const row = this.#enqueue(method, file, manifestHash);
    this.#deps.outbox.kick();
    return row;
  }

  /** Forgets a share whose end the trackers already know. */
  release(record: ShareRecord): void {
    this.#deps.table.delete(record.userId, record);
    this.#forget(record);
  }

  #remove(record: ShareRecord): void {
    this.#records.delete(record);
    this.versions.forget(record.userId, record);
    this.files.forget(record);
  }

  #forget(record: ShareRecord): void {
    this.#remove(record);
    if (record.userId === this.session?.userId) this.#deps.onStopped(record);
  }

  #requireSession(): StoredSession {
    if (!this.session) throw notLoggedIn();
    return this.session;
  }
}
