// The persistent record of one download and its state transitions. download.ts decides when they happen.

import type { Logger } from 'pino';
import { decodeManifest, type Manifest } from '../../../codec/content/manifest.ts';
import type { MtError } from '../../../codec/errors.ts';
import { bootId } from '../../../codec/system/process/boot.ts';
import { isDiskFull } from '../../base/system/disk-error.ts';
import type { VersionStatus } from '../../network/flow/ports.ts';
import type {
  DownloadChange,
  DownloadRecord,
  DownloadTable,
  NewContent,
} from '../../storage/database/download-table.ts';
import type { PieceFile } from '../../storage/disk/piece-file.ts';
import { isDirectory } from '../fetch/swarm/packed-tree.ts';

/** The error codes for a file that is no longer available. */
export const WITHDRAWN_CODES = ['NO_SUCH_FILE', 'NO_SUCH_GROUP', 'NOT_MEMBER'] as const;

/** Stored in place of a boot id: as after a reboot, what was not durable may be lost. */
const FAILED_FLUSH = 'failed flush';

export class DownloadState {
  /** This run has set the finished directory aside after a failed flush. */
  wasSetAside = false;
  /** Where the replaced content was kept for lack of proof. A tree's run reports that by itself. */
  lastCopy: string | null = null;
  readonly #table: DownloadTable;
  readonly #log: Logger;
  readonly #beganMs = performance.now();
  #record: DownloadRecord;
  #manifest: Manifest | null = null;
  #oldCopyWarning: string | null = null;
  /** Resolves when the row, with the part file's identity, is durable. */
  #noted: Promise<void> = Promise.resolve();

  constructor({ table, log }: { readonly table: DownloadTable; readonly log: Logger }, record: DownloadRecord) {
    this.#table = table;
    this.#log = log;
    this.#record = record;
  }

  get record(): DownloadRecord {
    return this.#record;
  }

  /** The decoded manifest. Not available for a download that became durable in an earlier run. */
  get manifest(): Manifest {
    this.#manifest ??= decodeManifest(this.#record.manifest);
    return this.#manifest;
  }

  /** Whether it has neither completed nor failed. */
  get isActive(): boolean {
    return this.#record.phase !== 'complete' && this.#record.phase !== 'failed';
  }

  /** Paused by a possibly transient error, not by the user. */
  get isHalted(): boolean {
    return this.#record.phase === 'paused' && this.#record.reasonCode !== null;
  }

  /** The file left the group, or the user did. Either may return, so the fetched pieces are kept. */
  get isWithdrawn(): boolean {
    return this.isHalted && (WITHDRAWN_CODES as readonly (string | null)[]).includes(this.#record.reasonCode);
  }

  /** The version's current standing. The file may have been removed while its last pieces were written. */
  get standing(): VersionStatus {
    const { isEarlier, isRemoved, reasonCode } = this.#record;
    const isGone = isRemoved || (this.isHalted && reasonCode === 'NO_SUCH_FILE');
    return { isEarlier, isRemoved: isGone, seenAtMs: this.#beganMs };
  }

  get isPausedByUser(): boolean {
    return this.#record.phase === 'paused' && this.#record.reasonCode === null;
  }

  change(change: DownloadChange): void {
    try {
      this.#record = this.#table.change(this.#record, change);
    } catch (error) {
      // The next change writes the whole row. After a crash before that, this step is repeated.
      if (!isDiskFull(error)) throw error;
      this.#log.warn({ err: error }, 'the state of a download could not be stored');
      this.#record = { ...this.#record, ...change };
    }
  }

  /** Reverts a finished download to finishing if the disk was too full to record its share. @returns its warnings. */
  async awaitShareRecorded(recorded: Promise<string | null>): Promise<string | null> {
    const warning = await recorded.catch((error: unknown) => {
      this.change({ phase: 'finishing' });
      throw error;
    });
    return [this.#oldCopyWarning, warning].filter(Boolean).join(' ') || null;
  }

  /** Records the path at which the replaced copy was kept, because it differed from its version. */
  noteOldCopy(path: string, { isHiddenEdit, isOpen }: { isHiddenEdit: boolean; isOpen: boolean }): void {
    const { groupId, fileName, destination } = this.#record;
    const how = isHiddenEdit ? ' without a new modification time' : '';
    const why = isOpen ? 'was open for writing' : `had been changed${how}`;
    this.#oldCopyWarning = `"${destination}" ${why}. It is kept as "${path}".`;
    this.#log.warn({ group: groupId, file: fileName, kept: path }, 'the replaced copy differed from its version');
  }

  noteLastCopy(path: string): void {
    const { groupId, fileName, placement } = this.#record;
    if (!placement.root) this.lastCopy = path;
    this.#log.warn({ group: groupId, file: fileName, kept: path }, 'no other copy of the replaced one was confirmed');
  }

  /** Clears the reason for a pause. */
  clearPause(): void {
    if (this.#record.phase !== 'downloading') this.change({ phase: 'downloading', reasonCode: null, reason: null });
  }

  /** Retargets the record to a newer version. */
  changeContent(content: NewContent): void {
    this.#record = this.#table.changeContent(this.#record, content);
    this.#manifest = null;
  }

  /** Counts bytes received from peers. */
  noteFetched(bytes: number): void {
    if (bytes > 0) this.change({ bytesFetched: this.#record.bytesFetched + bytes });
  }

  /**
   * Records the part file's identity durably, long before the rename, so that after a power loss a renamed file is
   * recognised as finished. The fsync runs in the background. A directory's identity is recorded when it is unpacked.
   */
  async noteFile(file: PieceFile): Promise<void> {
    if (!isDirectory(this.#record)) {
      const { ino } = await file.stat();
      this.change({ inode: ino, bootId: bootId().toString('hex') });
    }
    this.#sync();
  }

  /** Like `noteFile`, for a directory that is being unpacked. */
  noteDirectory(inode: bigint): void {
    this.change({ inode, bootId: bootId().toString('hex') });
    this.#sync();
  }

  /**
   * Records that the finished file's last flush has failed. That holds until `noteFile` or `noteDirectory` begins
   * another attempt.
   */
  noteFailedFlush(): void {
    this.change({ bootId: FAILED_FLUSH });
  }

  get hasFailedFlush(): boolean {
    return this.#record.bootId === FAILED_FLUSH;
  }

  #sync(): void {
    this.#noted = this.#table.sync();
    this.#noted.catch((error: unknown) => this.#log.warn({ err: error }, 'a download is not synced'));
  }

  logError(error: MtError): void {
    const { groupId, fileName } = this.#record;
    this.#log.warn({ group: groupId, file: fileName, code: error.code }, error.message);
  }

  /** Resolves when the recorded identity is durable. */
  async whenDurable(): Promise<void> {
    await this.#noted.catch(() => this.#table.sync());
  }
}
