// Writes a bucket's contents as a store's directory, by the listing of a backup. It only reads the bucket. A later run
// brings the directory up to date, and deletes nothing that it has not written itself.
import {
  chmodSync,
  createReadStream,
  existsSync,
  lstatSync,
  mkdirSync,
  renameSync,
  rmdirSync,
  rmSync,
  symlinkSync,
  utimesSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import type { ExportCounts } from '../../../codec/control/bucket.ts';
import type { InventoryEntry, InventoryGroup, InventoryLine } from '../../../codec/control/inventory.ts';
import { type RevivedTest, revivedTestOf } from '../../../codec/control/revived.ts';
import { MtError } from '../../../codec/errors.ts';
import { orNull } from '../../../codec/or-null.ts';
import { errnoOf } from '../../../codec/system/base/errno.ts';
import { fileError } from '../../../codec/system/files/file-error.ts';
import { EXPORT_STATE, tagStoredDirectory } from '../../../codec/system/files/top-folder.ts';
import { syncRecursively } from '../../../codec/system/process/syncfs.ts';
import { forEachConcurrently } from '../../base/system/concurrently.ts';
import type { Bucket } from '../objects/bucket.ts';
import { HEADED, OBJECT_SIZE, type StoredContent } from '../objects/format.ts';
import { isFamily } from '../objects/group-objects.ts';
import { isLoss } from '../objects/storage.ts';
import { download } from './download.ts';
import {
  archivePathOf,
  groupDirectoryOf,
  isWritablePath,
  UNLISTED_DIRECTORY,
  unlistedPathOf,
} from './export-layout.ts';
import { type ExportItem, ExportLedger, type Written } from './export-ledger.ts';

/** A batch is flushed and recorded together. An interruption loses one. */
const BATCH = { files: 2_000, bytes: 2 ** 30 };
const AT_ONCE = { small: 32, large: 2 };
const SMALL_SIZE_MAX = OBJECT_SIZE / 8;
/** The errors with which a disk refuses one name. */
const NAME_ERRORS = ['ENAMETOOLONG', 'EINVAL', 'EILSEQ', 'EEXIST', 'ENOTDIR'];

/**
 * @param inventoryFile has the lines of `mt trackerd inventory`.
 * @param isUnlistedOnly writes only the unlisted contents, and leaves the rest of an earlier export as it is.
 * @param isRevived selects the earlier versions that are also written as unlisted contents.
 * @throws MtError
 */
export async function exportContents(
  bucket: Bucket,
  directory: string,
  inventoryFile: string,
  { isUnlistedOnly = false, isRevived = revivedTestOf() } = {},
): Promise<ExportCounts> {
  try {
    // With a wrong key, every content would seem to be missing.
    await bucket.readOwner();
    mkdirSync(join(directory, EXPORT_STATE, 'pool'), { recursive: true, mode: 0o700 });
    using ledger = new ExportLedger(join(directory, EXPORT_STATE, 'ledger.sqlite'));
    return await new Export(bucket, directory, ledger, isRevived).run(inventoryFile, isUnlistedOnly);
  } catch (error) {
    throw fileError(error, `${directory} cannot be written`);
  }
}

class Export {
  readonly #bucket: Bucket;
  readonly #root: string;
  readonly #ledger: ExportLedger;
  /** Has the contents that an earlier run wrote at another path, by hash. */
  readonly #pool: string;
  /** The stored groups, by id. */
  readonly #groups = new Map<string, { group: InventoryGroup; directory: string; source: string }>();
  readonly #isRevived: RevivedTest;
  /** The revived contents, each as its source and hash. */
  readonly #revived = new Set<string>();

  constructor(bucket: Bucket, root: string, ledger: ExportLedger, isRevived: RevivedTest) {
    this.#isRevived = isRevived;
    this.#bucket = bucket;
    this.#root = root;
    this.#ledger = ledger;
    this.#pool = join(root, EXPORT_STATE, 'pool');
  }

  async run(inventoryFile: string, isUnlistedOnly: boolean): Promise<ExportCounts> {
    await this.#wantListed(inventoryFile);
    await this.#wantUnlisted();
    if (isUnlistedOnly) {
      this.#ledger.dropListed();
      this.#groups.clear();
    }
    for (const written of this.#ledger.written())
      if (!isUnlistedOnly || written.path.startsWith(UNLISTED_DIRECTORY)) this.#clear(written);

    // Other users of the computer must not read the files.
    for (const { group, directory } of this.#groups.values()) {
      mkdirSync(join(this.#root, directory), { recursive: true, mode: 0o700 });
      tagStoredDirectory(join(this.#root, directory), group);
    }
    await this.#create('directory', (path) => mkdirSync(path, { recursive: true }));
    await this.#writeContents();
    // Symlinks are created last, so that nothing is written through them.
    await this.#create('link', (path, { hash }) => symlinkSync(hash, path));

    rmSync(this.#pool, { recursive: true });
    await syncRecursively(this.#root);
    this.#ledger.commit();
    return this.#count();
  }

  async #wantListed(inventoryFile: string): Promise<void> {
    const all: InventoryGroup[] = [];
    for await (const text of createInterface({ input: createReadStream(inventoryFile) })) {
      const line = JSON.parse(text) as InventoryLine;
      if (line.kind === 'group') all.push(line);
    }
    for (const group of all.filter(({ has_seat }) => has_seat)) {
      const source = this.#bucket.group({ groupId: group.group_id, createdAtMs: group.created_at }).directory;
      this.#groups.set(group.group_id, { group, source, directory: groupDirectoryOf(group, all) });
    }

    // The current files come first, so that the archive gets only the other contents.
    for (const isCurrent of [true, false]) {
      for await (const text of createInterface({ input: createReadStream(inventoryFile) })) {
        const line = JSON.parse(text) as InventoryLine;
        if (line.kind !== 'group' && line.current === isCurrent) this.#wantEntry(line);
      }
    }
  }

  #wantEntry(entry: InventoryEntry): void {
    const group = this.#groups.get(entry.group_id);
    if (!group) return;
    const { directory, source } = group;
    const kind = entry.kind === 'file' || entry.kind === 'bundle' ? 'content' : entry.kind;
    const isNamed = entry.current && isWritablePath(entry.path);
    if (!isNamed && (kind !== 'content' || this.#ledger.wantsContent(source, entry.hash))) return;
    if (!entry.current && this.#isRevived(entry.hash, entry.retired_at ?? 0))
      this.#revived.add(`${source} ${entry.hash}`);
    this.#ledger.want({
      path: isNamed ? `${directory}/${entry.path}` : archivePathOf(directory, entry),
      kind,
      source,
      hash: kind === 'link' ? entry.target : entry.hash,
      size: entry.size,
      mtime: entry.mtime,
      executable: entry.executable ? 1 : 0,
      role: entry.current ? 'current' : 'earlier',
      is_claimed: entry.in_store ? 1 : 0,
    });
  }

  /** Adds the contents that the backup does not list, and those of groups that it does not store. */
  async #wantUnlisted(): Promise<void> {
    for (const objects of await this.#bucket.listGroups()) {
      const source = objects.directory;
      const unlisted: StoredContent[] = [];
      for await (const listed of objects.list()) {
        if (isFamily(listed)) continue;
        const { hash, size, formats, completeFormats } = listed;
        // A head is written last, so one that lacks a part counts as missing.
        const isComplete = completeFormats !== 0 || (formats & HEADED) !== 0;
        const isListed = this.#ledger.wantsContent(source, hash) && !this.#revived.has(`${source} ${hash}`);
        if (isComplete && !isListed) unlisted.push({ hash, size });
      }

      if (unlisted.length > 0) mkdirSync(join(this.#root, UNLISTED_DIRECTORY), { recursive: true, mode: 0o700 });
      await forEachConcurrently(unlisted, AT_ONCE.small, async (content) => {
        const path = unlistedPathOf(source, content, await objects.trailer(content).catch(nullOnLoss));
        const defaults = { mtime: null, executable: 0, is_claimed: 0 } as const;
        this.#ledger.want({ ...content, ...defaults, path, kind: 'content', source, role: 'unlisted' });
      });
    }
  }

  /** Removes what an earlier run has written, unless it is complete and still wanted there. @throws MtError */
  #clear({ path, kind, hash, stamp }: Written): void {
    // The operator exports an unlisted content in order to forget it, so this may be its only copy.
    const isUnlisted = path.startsWith(UNLISTED_DIRECTORY);
    if (isUnlisted && stamp !== null && !this.#ledger.wantsHash(hash)) return this.#ledger.forget(path);

    const absolute = join(this.#root, path);
    const wanted = this.#ledger.wantedAt(path);
    const stampNow = kind === 'content' ? stampOf(absolute) : null;
    if (stamp && stampNow && stamp !== stampNow) {
      const advice = 'Move it out of the directory, and run the command again.';
      throw new MtError('DESTINATION_EXISTS', `${absolute} has changed since it was exported`, advice);
    }

    const isIntact = stamp !== null && stamp === stampNow;
    if (isIntact && wanted?.hash === hash) return this.#finish(wanted);
    if (kind === 'directory') orNull(() => rmdirSync(absolute));
    else if (isIntact && !existsSync(join(this.#pool, hash))) renameSync(absolute, join(this.#pool, hash));
    else if (stampOf(absolute)) rmSync(absolute, { recursive: true });
    if (isUnlisted) orNull(() => rmdirSync(dirname(absolute)));
    this.#ledger.forget(path);
  }

  async #create(kind: 'directory' | 'link', create: (path: string, item: ExportItem) => void): Promise<void> {
    // Recorded first, so that the next run removes whatever an interruption leaves.
    const isFree = ({ path }: ExportItem): boolean => kind === 'directory' || stampOf(join(this.#root, path)) === null;
    for (const item of this.#ledger.wanted(kind)) if (isFree(item)) this.#ledger.record(item, null);
    this.#ledger.commit();
    for (const item of this.#ledger.wanted(kind)) orNull(() => create(join(this.#root, item.path), item));
  }

  async #writeContents(): Promise<void> {
    let batch: ExportItem[] = [];
    let bytes = 0;
    for (const item of this.#ledger.wanted('content')) {
      if (this.#ledger.isWritten(item.path) || stampOf(join(this.#root, item.path))) continue;
      bytes += item.size;
      if (batch.push(item) < BATCH.files && bytes < BATCH.bytes) continue;
      await this.#writeBatch(batch);
      batch = [];
      bytes = 0;
    }
    await this.#writeBatch(batch);
  }

  async #writeBatch(batch: readonly ExportItem[]): Promise<void> {
    for (const item of batch) this.#ledger.record(item, null);
    this.#ledger.commit();
    const { small = [], large = [] } = Object.groupBy(batch, ({ size }) => (size > SMALL_SIZE_MAX ? 'large' : 'small'));
    await forEachConcurrently(small, AT_ONCE.small, (item, worker) => this.#write(item, worker));
    await forEachConcurrently(large, AT_ONCE.large, (item, worker) => this.#write(item, worker));
    await syncRecursively(this.#root);
    this.#ledger.commit();
  }

  /** Writes one content. One that the bucket has lost, or whose name the disk refuses, stays unwritten. */
  async #write(item: ExportItem, worker: number): Promise<void> {
    const target = join(this.#root, item.path);
    const staged = join(this.#pool, `staged-${worker}`);
    try {
      rmSync(staged, { recursive: true, force: true });
      const isPooled = existsSync(join(this.#pool, item.hash));
      if (isPooled) renameSync(join(this.#pool, item.hash), staged);
      const trailer = isPooled ? null : await download(this.#bucket.groupAt(item.source), item, staged);

      mkdirSync(dirname(target), { recursive: true });
      // A disk that ignores case may have another file of this batch there.
      if (stampOf(target)) return this.#ledger.forget(item.path);
      renameSync(staged, target);
      const { modifiedAtMs = null, isExecutable = false } = trailer?.attributes ?? {};
      this.#finish(
        item.mtime === null ? { ...item, mtime: modifiedAtMs, executable: isExecutable ? 1 : item.executable } : item,
      );
    } catch (error) {
      if (!isLoss(error) && !NAME_ERRORS.includes(errnoOf(error))) throw error;
      this.#ledger.forget(item.path);
    }
  }

  /** Gives a written content its attributes, and records it. */
  #finish(item: ExportItem): void {
    const path = join(this.#root, item.path);
    const { mode, mtimeMs } = lstatSync(path);
    if (lstatSync(path).isFile()) {
      const wantedMode = item.executable ? mode | ((mode & 0o444) >> 2) : mode & ~0o111;
      if (wantedMode !== mode && item.mtime !== null) orNull(() => chmodSync(path, wantedMode));
      // Half a millisecond keeps the conversion to seconds from rounding down.
      const time =
        item.mtime === null || item.mtime === Math.floor(mtimeMs) ? null : String((item.mtime + 0.5) / 1_000);
      if (time !== null) orNull(() => utimesSync(path, time, time));
    }
    this.#ledger.record(item, stampOf(path));
  }

  #count(): ExportCounts {
    const groups = new Map(
      [...this.#groups.values()].map(({ group, directory, source }) => [
        source,
        { group_id: group.group_id, path: join(this.#root, directory), missing: 0 },
      ]),
    );
    const counts = { files: 0, size: 0, earlier: 0, unlisted: 0, missing: 0 };
    for (const { path, source, size, role, is_claimed } of this.#ledger.wanted('content')) {
      if (!this.#ledger.isWritten(path)) {
        counts.missing += Number(is_claimed || role === 'unlisted');
        if (role === 'current') groups.get(source)!.missing++;
        continue;
      }
      counts[role === 'current' ? 'files' : role]++;
      counts.size += size;
    }
    return { ...counts, groups: [...groups.values()] };
  }
}

/** Returns what tells a changed file from the written one; null if there is none. */
function stampOf(path: string): string | null {
  const stats = orNull(() => lstatSync(path, { bigint: true, throwIfNoEntry: false }));
  if (!stats) return null;
  return stats.isDirectory() ? 'directory' : `${stats.size} ${stats.mtimeNs}`;
}

function nullOnLoss(error: unknown): null {
  if (isLoss(error)) return null;
  throw error;
}
