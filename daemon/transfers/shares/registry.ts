// The registry of single shares. They are stored in SQLite per user, and announced to the trackers in each session. A
// file is served only while its user is logged in and the file is unchanged.

import { isMtError, notLoggedIn } from '../../../codec/errors.ts';
import type { FileRef } from '../../../codec/ids.ts';
import { SHORTFALLS_MAX } from '../../../codec/limits.ts';
import { untilDiskAnswers } from '../../base/system/network-disks.ts';
import { sameBytes } from '../../base/system/same-bytes.ts';
import type { SharePort, VersionStatus } from '../../network/flow/ports.ts';
import type { Delivery, OutboxOwner, OutboxPayload } from '../../network/trackers/outbox.ts';
import type { NamedContent } from '../../storage/database/copy-report-table.ts';
import { withoutFsync } from '../../storage/database/database.ts';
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
import { type SpareCopy, SpareCopyTable } from '../../storage/database/spare-copy-table.ts';
import {
  FILE_IS_GONE,
  notSharedHere,
  unrecordedDownloadWarning,
  unreportedStopError,
  uploadEndedError,
} from './errors.ts';
import { type FileCheck, type FileProblem, ShareFiles } from './files.ts';
import { type FolderPort, NO_FOLDERS } from './folder-port.ts';
import { isEarlierCopy, newShareRecord, relocationChangeOf, ShareRecords, type VerifiedCopy } from './records.ts';
import type { Mark } from './reports/marks.ts';
import { CopyReporter } from './reports/reporter.ts';
import type { SenderDeps } from './reports/sender.ts';
import { singleCopiesOf } from './single-copies.ts';
import { findIntactSpare, sparesOf, sparesOutsideFolders } from './spares.ts';
import { ShareVersions } from './versions.ts';

/** How long a finished download waits for the trackers before it is reported with a warning instead. */
export const RECORD_MS_MAX = 5_000;

export interface SharesDeps extends SenderDeps {
  readonly table: ShareTable;
  /** Ends the file's uploads, except those of the content whose manifest hash is `but`. */
  readonly onStopped: (file: FileRef, but?: Uint8Array) => void;
}

/** The registry of files and directories that are shared singly, outside synced folders. */
export class Shares implements SharePort, OutboxOwner {
  readonly #deps: SharesDeps;
  readonly #records: ShareRecords;
  /** The state of each share's file. */
  readonly files: ShareFiles;
  /** Earlier versions, and copies of removed files. */
  readonly versions: ShareVersions;
  readonly spares: SpareCopyTable;
  /** Keeps the trackers' record of the shares and earlier copies right. */
  readonly reports: CopyReporter;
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
    this.reports = new CopyReporter(singleCopiesOf(this), deps);
  }

  /** Returns the logged-in user's share of that name, unless its file is known to be missing or changed. */
  find(file: FileRef, manifestHash?: Uint8Array): ServableShare | null {
    const record = this.record(file);
    if (manifestHash && !(record && sameBytes(record.manifestHash, manifestHash))) {
      const isReadable = this.versions.conditionOf({ ...file, manifestHash }) === 'readable';
      return isReadable ? this.versions.find(file, manifestHash) : null;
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

  /** Returns the groups of the logged-in user's shares and earlier copies. */
  groups(): Set<string> {
    return new Set([...this.records().map(({ groupId }) => groupId), ...this.versions.groups()]);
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

  /** Returns the share of that name if it has this content. */
  shareOf(content: NamedContent): ShareRecord | null {
    const record = this.record(content);
    return record && sameBytes(record.manifestHash, content.manifestHash) ? record : null;
  }

  /** Returns the share and the earlier copies under one name. */
  contentsOf(file: FileRef): NamedContent[] {
    const record = this.record(file);
    return [...(record ? [record] : []), ...this.versions.named(file)];
  }

  /** Reports whether a check may skip `checkFile` if the share's stamp is unchanged. */
  isUntroubled(record: ShareRecord): boolean {
    return this.files.problemOf(record) === null && !this.reports.awaitsReturn(record);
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
      const spare = problem ? await findIntactSpare(sparesOf(this, checked)) : null;
      // A silent disk's copy is probably intact, which a corrupt spare is not.
      const isWorse = problem === 'silent' && spare?.corrupt;
      if (spare && !isWorse && current() === checked) this.#move(checked, spare);
    }
    if (record && problem && problem !== 'silent' && !before && this.record(record)) {
      this.reportChanged(record, problem);
      this.#deps.onStopped(record);
    }
    if (record?.published && this.record(record) === record) this.reports.observe(record, problem === null);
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

  /**
   * Records the result of a scrub, repair or search. Uploads restart if the servable pieces changed.
   * @returns null if the share has ended meanwhile, or another version has taken its name.
   */
  change(record: ShareRecord, change: ShareChange): ShareRecord | null {
    const known = this.#records.get(record.userId, record);
    if (!known || !sameBytes(known.manifestHash, record.manifestHash)) return null;
    const next = this.#deps.table.change(known, change);
    this.#records.set(next);
    const isOther = change.path !== undefined || change.corrupt !== undefined;
    if (isOther && this.record(next)) this.#deps.onStopped(next);
    return next;
  }

  /**
   * Returns, for heartbeats, the shares and removed files that cannot be served completely, with their servable piece
   * counts. A row names no version, so a file that is being replaced is left out: the trackers would apply the row to
   * the new version. So is a share that the log has as away, since its row would apply to the earlier copies.
   * So is a content that a folder has, also if only in its version archive, since the row would hide that copy.
   * @param options.includesAway for a count of the troubled shares, which leaves out neither of the last two kinds.
   */
  shortfalls({ includesAway = false } = {}): ReturnType<ShareFiles['shortfalls']> {
    const isReported = (file: FileRef): boolean => !this.folders.has(file) && !this.versions.isReplacing(file);
    const isWanted = (content: NamedContent): boolean => includesAway || !this.reports.isAway(content);
    const isInFolder = ({ groupId, manifestHash }: NamedContent): boolean =>
      !includesAway && this.folders.holds(groupId, manifestHash);
    const ofShares = this.files.shortfalls(this.records(), (share) => isWanted(share) && !isInFolder(share));
    return [...ofShares, ...this.versions.shortfalls(isWanted, isInFolder)]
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
   * @returns whether the group had no such file.
   * @throws MtError as the trackers decided, or NO_SUCH_SHARE if the share ended meanwhile; then it is no share.
   */
  async publish(share: ServableShare, timeoutMs?: number): Promise<{ newFile: boolean }> {
    const { userId } = this.#requireSession();
    const record = newShareRecord(share, { userId, published: false, announced: null });
    // The outbox flushes before it sends anything.
    const row = this.#write([share], () => {
      // Trackers record the first content under a name from `share_file` alone.
      if (this.#put(record, share).length > 0) this.reports.mark([share]);
      else this.reports.markIfTracked(share);
      return this.#enqueue('share_file', share, null);
    });
    try {
      const answer = await this.#deps.outbox.wait(row, { timeoutMs, withdrawable: true });
      // The outbox sends nothing for a share that has ended.
      const { new_file } = answer as { new_file?: boolean };
      if (new_file === undefined) throw uploadEndedError(share);
      return { newFile: new_file };
    } catch (error) {
      if (isMtError(error, 'ALREADY_SHARED')) return { newFile: false };
      throw error;
    }
  }

  /**
   * Makes this version the share under its name, after the trackers accepted it.
   * @returns the marks of the copies under that name.
   */
  becomeVersion(share: ServableShare, session: string): Mark[] {
    const { userId } = this.#requireSession();
    const record = newShareRecord(share, { userId, published: true, announced: session });
    // No fsync: after a power loss, the record from before publishing restores it.
    const marks = this.#write([share], () => [...this.#put(record, share), ...this.reports.mark([share])]);
    this.#deps.onStopped(share, share.manifestHash); // others may be fetching it already
    this.folders.onShared(share.groupId, share.path);
    return marks;
  }

  async addDownloaded(share: ServableShare, standing?: VersionStatus, isAwaited = true): Promise<string | null> {
    // An earlier version is recorded beside the current share, and does not replace it.
    const isBeside =
      isEarlierCopy(share, this.record(share), standing) || this.versions.isReplaced(share, standing?.seenAtMs);
    const marks = isBeside ? this.#addBeside(share) : this.addAll([share]);
    const error = isAwaited ? await this.reports.wait(marks, AbortSignal.timeout(RECORD_MS_MAX)) : null;
    this.folders.onShared(share.groupId, share.path);
    return error && unrecordedDownloadWarning(error);
  }

  /** Stores downloaded files as shares, in one transaction. @returns the marks of their reports. */
  addAll(downloaded: readonly ServableShare[]): Mark[] {
    const { userId, token } = this.#requireSession();
    const add = (share: ServableShare): Mark[] => {
      const known = this.shareOf(share);
      // The trackers count one copy for each daemon, so another path of the same content needs no report.
      if (known?.announced === token && known.path !== share.path && this.isUntroubled(known)) {
        this.#move(known, relocationChangeOf(share));
        this.folders.onShared(share.groupId, share.path);
        return [];
      }
      this.#put(newShareRecord(share, { userId, published: true, announced: null }), share);
      return this.reports.announce([share]);
    };
    return this.#write(downloaded, () => downloaded.flatMap(add));
  }

  #addBeside(copy: ServableShare): Mark[] {
    return this.#write([copy], () => {
      // It may have overwritten another version on disk.
      this.reports.markUnlessWithdrawn(this.contentsOf(copy));
      this.reports.readmit(copy);
      this.versions.add(copy);
      return this.reports.mark([copy]);
    });
  }

  /**
   * Makes a content the share under its name. The previous share becomes an earlier or a spare copy, unless it was
   * overwritten.
   * @returns the marks of the name's other contents. All are reported again: any of them may have been overwritten, and
   * the trackers guess that until this daemon's first report.
   */
  #put(record: ShareRecord, share: ServableShare): Mark[] {
    const others = this.contentsOf(share).filter(({ manifestHash }) => !sameBytes(manifestHash, share.manifestHash));
    const marks = this.reports.markUnlessWithdrawn(others);
    const same = this.shareOf(share);
    if (same && same.path !== share.path) this.spares.add(same);
    this.versions.keepAsEarlier(share, share);

    this.#deps.table.put(record, share.manifest);
    this.#records.set(record);
    this.versions.absorb(record);
    this.versions.forget(record.userId, record);
    this.files.forget(record);
    return marks;
  }

  /** Changes the copies of these names in one transaction, without an fsync. If it fails, memory is rolled back too. */
  #write<T>(files: readonly FileRef[], work: () => T): T {
    const before = files.flatMap((file) => this.record(file) ?? []);
    try {
      return withoutFsync(this.#deps.db, this.#deps.db.transaction(work));
    } catch (error) {
      for (const record of files.flatMap((file) => this.record(file) ?? [])) this.#records.delete(record);
      for (const record of before) this.#records.set(record);
      this.versions.reload();
      throw error;
    }
  }

  /** As `markAnnounced`, in one transaction. It needs no fsync, since announcing again is harmless. */
  markAllAnnounced(records: readonly ShareRecord[], session: string): void {
    this.#write(records, () => {
      for (const record of records) if (record.announced !== session) this.markAnnounced(record, session);
    });
  }

  /** Notifies the trackers that this daemon is no source of these contents, except those that it has as copies. */
  async retractPartials(contents: readonly { file: FileRef; manifestHash: Uint8Array }[]): Promise<void> {
    const ended = this.session ? contents.filter((content) => !this.isSharedAgain(content)) : [];
    const last = ended.map(({ file, manifestHash }) => this.#retract(file, manifestHash)).at(-1);
    // After a timeout the outbox keeps trying.
    if (last) await this.#deps.outbox.wait(last, { timeoutMs: RECORD_MS_MAX, withdrawable: false }).catch(() => {});
  }

  /** Serves the share from a new path, or with new stat data, after its content was verified. */
  relocate(file: LocalVersion, copy: VerifiedCopy): void {
    const record = this.shareOf(file);
    // Another version may have taken the name during the verification.
    if (!record) return;
    this.#move(record, relocationChangeOf(copy));
    // A verified path is no disk that comes and goes, so it counts at once.
    if (this.reports.isAway(record)) this.reports.mark([record]);
    this.folders.onShared(file.groupId, copy.path);
  }

  /** Serves the share from another copy. Even a missing one stays a spare, because its disk may return. */
  #move(record: ShareRecord, copy: ShareChange): void {
    if (copy.path !== record.path) this.spares.add(record);
    this.files.forget(record);
    this.change(record, copy);
    if (this.record(record)?.userId === record.userId) this.reports.observe(record, true);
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
      this.reports.withdraw(this.versions.named(file));
      // With a folder, the trackers may count the content under other names too.
      if (record && this.folders.hasAny(file.groupId)) this.reports.mark([record]);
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
    if (this.session && !this.isSharedAgain({ file, manifestHash })) this.#retract(file, manifestHash);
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
      this.versions.keepAsEarlier(record, null);
      this.#deps.table.delete(record.userId, record);
    });
    this.#forget(record);
  }

  /**
   * Returns the manifest of a share or an earlier copy; null if the registry no longer has that content under its name.
   */
  contentOf(single: ShareRecord | EarlierCopy): Uint8Array | null {
    const record = this.shareOf(single);
    if (record) return this.manifestOf(record);
    return this.versions.find(single, single.manifestHash)?.manifest ?? null;
  }

  /** As `handOver`, for files inside a folder. One with an intact copy elsewhere goes on being served from there. */
  async handOverInside(singles: readonly (ShareRecord | EarlierCopy)[], signal: AbortSignal): Promise<void> {
    const spares: (SpareCopy | null)[] = [];
    for (const single of singles) spares.push(await findIntactSpare(sparesOutsideFolders(this, single)));
    signal.throwIfAborted();
    this.#deps.db.transaction(() => {
      for (const [index, single] of singles.entries()) {
        const spare = spares[index];
        if (!spare || spare.corrupt) continue;
        // A restored share still has the fields of the earlier copy that it was.
        if (!('published' in single)) this.versions.fallBack(single, spare);
        else if (this.shareOf(single)?.path === single.path) this.#move(single, spare);
      }
      // It skips those that have another path now.
      this.handOver(singles);
    })();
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
        const record = this.shareOf(single);
        if (record?.path !== path) continue;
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
      this.reports.dropGroup(groupId);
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
    const accepted = { ...known, published: true, announced: session };
    this.#records.set(accepted);
    // Another user's share is announced again at that user's next login.
    if (known.userId === this.session?.userId) this.versions.absorb(accepted);
    this.folders.onShared(known.groupId, known.path);
  }

  /** Returns the names of the group's files that have a command in the outbox. */
  queuedNames(groupId: string): Set<string> {
    return this.#deps.outbox.pendingNames(groupId);
  }

  payload(row: OutboxRow): OutboxPayload | null {
    const record = row.file && this.#records.get(row.userId, row.file);
    const manifest = record && this.manifestOf(record);
    if (!manifest) return null;
    return { manifest, manifestHash: record.manifestHash as Uint8Array<ArrayBuffer>, groupMadeAt: record.groupMadeAt };
  }

  delivered(row: OutboxRow, delivery: Delivery, isAwaited: boolean): void {
    // Reports on the same name have waited for this command.
    this.reports.kick();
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

  #enqueue(method: OutboxRow['method'], { groupId, fileName }: FileRef, manifestHash: Uint8Array | null): OutboxRow {
    const { token, userId } = this.#requireSession();
    return this.#deps.outbox.add({ session: token, method, userId, file: { groupId, fileName }, manifestHash });
  }

  /** Ends this daemon's record as a partial source of a content. */
  #retract(file: FileRef, manifestHash: Uint8Array): OutboxRow {
    const row = this.#enqueue('drop_copy', file, manifestHash);
    this.#deps.outbox.kick();
    return row;
  }

  /** Forgets a share whose end the trackers already know. */
  release(record: ShareRecord): void {
    this.#deps.table.delete(record.userId, record);
    this.#forget(record);
  }

  #remove(record: ShareRecord): void {
    if (record.userId === this.session?.userId) this.reports.markIfTracked(record);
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
