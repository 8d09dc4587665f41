// Moves a directory store into a bucket. The folders run and claim as before, until the bucket has everything that they
// hold. Then they stop, so every claim that is left stands for a content in the bucket. The directory is not deleted.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'pino';
import { decodeManifest } from '../../../codec/content/manifest.ts';
import { MtError, nullOn, toMtError } from '../../../codec/errors.ts';
import { orNull } from '../../../codec/or-null.ts';
import { hasMovedToBucket, markMovedToBucket } from '../../../codec/system/files/top-folder.ts';
import { BATCH_ITEMS_MAX } from '../../../codec/tracker/tree-rpc.ts';
import { forEachConcurrently } from '../../base/system/concurrently.ts';
import { mtimeMsOf } from '../../folder/core/entries.ts';
import type { Folder } from '../../folder/service/folder.ts';
import type { Folders } from '../../folder/service/folders.ts';
import { taggedDirectories } from '../../folder/top-folder/directories.ts';
import type { TopFolder } from '../../folder/top-folder/top-folder.ts';
import type { TrackerClient } from '../../network/trackers/client.ts';
import { LocalCopies } from '../../storage/local-content/copies.ts';
import type { DirectoryContext } from '../keeper/ports.ts';
import { writeContent } from '../keeper/writer.ts';
import { type GroupIdentity, HEADED, OBJECT_SIZE, type StoredContent, type Trailer } from '../objects/format.ts';
import { isFamily } from '../objects/group-objects.ts';
import { REQUESTS_AT_ONCE } from '../objects/requests.ts';
import { isBucketError, nullIfUnusable } from '../objects/storage.ts';

/** An upload has up to 40 MiB in memory, and one of a small file only that file. */
const AT_ONCE = { small: 32, large: 2 };
const SMALL_SIZE_MAX = OBJECT_SIZE / 8;
/** The contents whose manifests are read together. */
const PAGE_CONTENTS = 1_000;
const PAUSE_MS = 1_000;
const RETRY_MS = 5_000;

export interface MoveJob {
  readonly client: TrackerClient;
  readonly folders: Folders;
  readonly top: TopFolder;
  contextOf(identity: GroupIdentity): DirectoryContext;
  readonly formerDirectory: string | null;
  /** @param problem why the move cannot continue; null while it can. */
  onProgress(pending: number, problem: string | null): void;
  readonly signal: AbortSignal;
  readonly log: Logger;
}

/**
 * Returns once the daemon has no directory store, which usually is at once. Errors are reported and retried. Call it
 * after the login, and before anything is claimed from the bucket.
 */
export async function moveIntoBucket(job: MoveJob): Promise<void> {
  const { signal, log } = job;
  const move = new Move(job);
  for (;;) {
    try {
      if (await move.advance()) return;
      await sleep(PAUSE_MS, null, { signal });
    } catch (thrown) {
      signal.throwIfAborted();
      const { code, message } = toMtError(thrown);
      log.warn({ code }, `the directory cannot be moved into the bucket now: ${message}`);
      job.onProgress(Math.max(1, move.pending), `The store's directory cannot be moved into the bucket. ${message}.`);
      await sleep(RETRY_MS, null, { signal });
    }
  }
}

interface GroupProgress {
  readonly identity: GroupIdentity;
  readonly context: DirectoryContext;
  /** By path: the hashes of the large versions whose upload has begun, the latest first. */
  readonly versions: Map<string, string[]>;
  readonly stored: Set<string>;
  /** The contents whose bytes in the directory do not match their hash. Their claims are released. */
  readonly corrupt: Set<string>;
}

class Move {
  pending = 0;
  readonly #job: MoveJob;
  readonly #copies: LocalCopies;
  /** By folder id. */
  readonly #groups = new Map<string, GroupProgress>();

  constructor(job: MoveJob) {
    this.#job = job;
    this.#copies = new LocalCopies([job.folders.contents]);
  }

  /** Takes the next step. @returns whether the move is complete. @throws MtError */
  async advance(): Promise<boolean> {
    const { folders, top, formerDirectory, signal } = this.#job;
    await folders.active();
    if (top.setting === null && folders.records.length === 0) {
      // After a restore, the daemon has not adopted the directory yet.
      if (formerDirectory === null || !isUnmovedStore(formerDirectory)) return true;
      await top.change({ path: formerDirectory }, { signal });
    }
    this.#report(this.pending);
    await top.check({ signal });
    if (top.state === 'missing') throw new MtError('PATH_NOT_FOUND', `${top.setting!.path} is missing. Mount its disk`);
    // All groups are listed first, so that the count only falls.
    const work: [Folder, GroupProgress][] = [];
    for (const folder of this.#running()) {
      const { failure, progress } = folder.view;
      if (failure) throw failure;
      if (progress.settings) work.push([folder, await this.#progressOf(folder, progress.settings.created_at)]);
    }
    this.#report(this.#running().reduce((sum, folder) => sum + this.#due(folder).length, 0));
    for (const [folder, group] of work) await this.#copy(folder, group);
    const error = top.outcome?.waiting.find((group) => group.error)?.error;
    if (error) throw MtError.fromWire(error);
    if (!this.#isCopied()) return false;

    if (top.setting !== null) {
      markMovedToBucket(top.setting.path);
      await top.change({ path: null }, { signal });
    }
    // Nothing may come between this check and the closing, or a folder could claim another content.
    if (!this.#isCopied()) return false;
    await Promise.all(this.#running().map((folder) => folder.close()));
    await this.#removeFolders();
    return true;
  }

  #running(): Folder[] {
    return this.#job.folders.all.filter(({ signal }) => !signal.aborted);
  }

  #isCopied(): boolean {
    const { top } = this.#job;
    const isSettled = ({ view }: Folder): boolean =>
      !view.failure && view.holdings.mayRelease() && view.isReported && view.archive.unverified(1).length === 0;
    const folders = this.#running();
    const isProvisioned = top.setting === null || (top.state === 'ok' && top.outcome?.waiting.length === 0);
    return isProvisioned && folders.every(isSettled) && folders.every((folder) => this.#due(folder).length === 0);
  }

  /** Returns the folder's contents that the bucket lacks. */
  #due({ record, view }: Folder): string[] {
    const group = this.#groups.get(record.id);
    const isDone = (hash: string): boolean => Boolean(group?.stored.has(hash) || group?.corrupt.has(hash));
    return view.contents.hashes().filter((hash) => !isDone(hash) && view.holdings.counts(hash));
  }

  #report(pending: number): void {
    this.pending = pending;
    this.#job.onProgress(Math.max(1, pending), null);
  }

  async #copy(folder: Folder, group: GroupProgress): Promise<void> {
    const { contents } = folder.view;
    const due = folder.signal.aborted ? [] : this.#due(folder);

    for (let from = 0; from < due.length && !folder.signal.aborted; from += PAGE_CONTENTS) {
      const isSmall = (hash: string): boolean => {
        const stored = contents.get(hash);
        return stored === null || decodeManifest(stored.manifest).size <= SMALL_SIZE_MAX;
      };
      const page = due.slice(from, from + PAGE_CONTENTS);
      const { small = [], large = [] } = Object.groupBy(page, (hash) => (isSmall(hash) ? 'small' : 'large'));
      await forEachConcurrently(small, AT_ONCE.small, (hash) => this.#upload(folder, group, hash));
      // In the order of their times, each version shares most with the one that was uploaded before it.
      const times = new Map(large.map((hash) => [hash, trailerOf(folder, group.identity, hash)?.versionAtMs ?? 0]));
      large.sort((a, b) => times.get(a)! - times.get(b)!);
      await forEachConcurrently(large, AT_ONCE.large, (hash) => this.#upload(folder, group, hash));
    }

    const left = new Set(folder.signal.aborted ? [] : this.#due(folder));
    const unread = due.filter((hash) => left.has(hash)).length;
    if (unread > 0) throw new MtError('PERMISSION', `${unread} of the files in ${folder.record.path} cannot be read`);
  }

  /** Reports the group's directory as a leftover, and lists what an earlier run has uploaded. */
  async #progressOf({ record }: Folder, createdAtMs: number): Promise<GroupProgress> {
    const known = this.#groups.get(record.id);
    if (known) return known;
    const leftover = { group_id: record.groupId, own: true, former: true };
    await this.#job.client.command('report_leftover', leftover).catch(nullOn('NO_SUCH_GROUP'));
    const identity = { groupId: record.groupId, createdAtMs };
    const context = this.#job.contextOf(identity);
    const stored = await listStored(context, this.#job.signal);
    const group = { identity, context, stored, versions: new Map(), corrupt: new Set<string>() };
    this.#groups.set(record.id, group);
    return group;
  }

  /** Uploads a content from its first intact copy. A copy that has changed is reported to its folder. */
  async #upload(folder: Folder, group: GroupProgress, hash: string): Promise<void> {
    await group.context.owner.require();
    const key = { groupId: group.identity.groupId, manifestHash: Buffer.from(hash, 'hex') };
    for await (const opened of this.#copies.open(key, 'own')) {
      await using file = opened.file;
      try {
        const trailer = trailerOf(folder, group.identity, hash);
        if (trailer === null) return;
        const content = { hash, size: decodeManifest(trailer.manifest).size };
        const versions = this.#beginVersion(group, content, trailer.path);
        await writeContent(group.context, {
          content,
          trailer,
          read: (into, position) => file.read(into, position),
          findVersions: async () => versions.filter((other) => other !== hash),
          signal: this.#job.signal,
        });
        group.stored.add(hash);
        group.corrupt.delete(hash);
        this.#report(Math.max(0, this.pending - 1));
        return;
      } catch (error) {
        if (!isBucketError(error, 'source')) throw error;
        this.#job.log.warn({ group: key.groupId }, 'a file is corrupt on the disk, and is not moved into the bucket');
        group.corrupt.add(hash);
      }
    }
  }

  /** Gives a content that may get parts its row in the index. @returns the list of its path's versions. */
  #beginVersion({ context, versions }: GroupProgress, content: StoredContent, path: string): readonly string[] {
    if (!context.objects.isParted(content)) return [];
    context.group.contents.put(content, { state: 'unsure', hasObjects: 1, isReviewDue: 1 });
    const ofPath = versions.getOrInsert(path, []);
    ofPath.unshift(content.hash);
    return ofPath;
  }

  /** Ends each folder at the trackers, which would otherwise wait for it, and then deletes its record. */
  async #removeFolders(): Promise<void> {
    const { folders, log } = this.#job;
    for (const folder of folders.all) {
      await this.#endAtTrackers(folder.record.id);
      await folders.serialized(() => folders.remove(folder));
    }
    // The folders of groups that are no longer stored do not run.
    await folders.serialized(async () => {
      await folders.runOnly(() => true);
      for (const folder of folders.all) await folders.remove(folder);
    });
    log.info('the directory was moved into the bucket, and is no longer used');
  }

  async #endAtTrackers(id: string): Promise<void> {
    const { client, signal } = this.#job;
    const group = this.#groups.get(id);
    if (!group) return;
    const { groupId: group_id, createdAtMs: created_at } = group.identity;
    const corrupt = [...group.corrupt].map((hash) => Buffer.from(hash, 'hex'));
    for (;;) {
      const { folder: known } = await client.read('check_folder', { group_id, id }, { signal });
      if (!known) return;
      const folder = {
        id,
        mode: 'off',
        name: known.name,
        previous: known.token,
        next: known.token + 1,
        applied: 0,
      } as const;
      const lists = { steps: [], hold: [], evict: [], release: corrupt.slice(0, BATCH_ITEMS_MAX) };
      const commit = { group_id, created_at, epoch: client.tracker!.clusterId!, folder, ...lists };
      if ((await client.command('commit', commit, { signal })).outcome !== 'applied') continue;
      corrupt.splice(0, BATCH_ITEMS_MAX);
      if (corrupt.length === 0) return;
    }
  }
}

/** Returns the hashes of the contents that the bucket has whole. A head with parts counts only after a proof. */
async function listStored({ objects }: DirectoryContext, signal: AbortSignal): Promise<Set<string>> {
  const stored = new Set<string>();
  const heads: StoredContent[] = [];
  for await (const listed of objects.list(signal)) {
    if (isFamily(listed)) continue;
    if (listed.completeFormats !== 0) stored.add(listed.hash);
    else if (listed.formats & HEADED) heads.push(listed);
  }
  await forEachConcurrently(heads, REQUESTS_AT_ONCE, async (content) => {
    if (await objects.confirm(content, signal).catch(nullIfUnusable)) stored.add(content.hash);
  });
  return stored;
}

function isUnmovedStore(directory: string): boolean {
  return !hasMovedToBucket(directory) && (orNull(() => taggedDirectories(directory)) ?? []).length > 0;
}

/** Describes a content by the folder's records; null if the folder no longer has it. */
function trailerOf({ view, signal }: Folder, group: GroupIdentity, hash: string): Trailer | null {
  const manifest = signal.aborted ? null : view.contents.get(hash)?.manifest;
  const holding = manifest && view.holdings.find(hash).next().value;
  if (!manifest || !holding) return null;

  // The folder has no version's time. That of its feed is no earlier, and an archived version is older than that.
  const feedAtMs = view.progress.cursor?.at ?? 0;
  const [archived] = holding.path === null ? view.archive.withContent(hash) : [];
  return {
    manifest,
    group,
    path: holding.path ?? archived!.path,
    attributes: {
      modifiedAtMs: holding.local.kind === 'file' ? mtimeMsOf(holding.local) : feedAtMs,
      isExecutable: holding.local.executable,
    },
    versionAtMs: archived ? Math.floor(Math.min(archived.archivedAtMs, feedAtMs)) - 1 : feedAtMs,
  };
}
