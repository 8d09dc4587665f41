// The reader as the daemon uses it: for the one user who is logged in, with a cache in the data directory that follows
// that user's memberships.
import type { Logger } from 'pino';
import { MtError, notLoggedIn } from '../../../codec/errors.ts';
import { unlessAborted } from '../../base/system/unless-aborted.ts';
import type { TrackerClient } from '../../network/trackers/client.ts';
import { unknownContents } from '../../network/trackers/purged.ts';
import type { SettingsTable } from '../../storage/database/settings-table.ts';
import { GroupTree, type GroupTreeOptions } from './group-tree.ts';
import { makePathPort } from './path-port.ts';
import type { ContentRef, ReadAccess, ReadOptions } from './ports.ts';
import { Reader, type ReadRange } from './reader.ts';
import { CACHE_BYTES_DEFAULT, SliceCache } from './slice-cache.ts';
import { Thumbnails } from './thumbnails.ts';

/** The dependencies of `DaemonReader`. */
export interface DaemonReaderDeps {
  readonly access: ReadAccess;
  readonly client: TrackerClient;
  readonly directory: string;
  readonly settings: SettingsTable;
  readonly log: Logger;
}

/** What a drive follows. */
export interface DriveWatch {
  /** Null for the list of the user's groups. */
  readonly groupId: string | null;
  /** The drive takes no saves. */
  readonly isReadOnly: boolean;
}

export class DaemonReader {
  readonly reader: Reader;
  readonly #thumbnails: Thumbnails;
  readonly #deps: DaemonReaderDeps;
  /** The running calls of `untilOutdated`. */
  readonly #watches = new Map<AbortController, DriveWatch>();

  constructor(deps: DaemonReaderDeps) {
    const { directory, settings, log } = deps;
    const sizeBytesMax = settings.get('cache_bytes') ?? CACHE_BYTES_DEFAULT;
    this.#deps = deps;
    this.reader = new Reader(new SliceCache({ directory, sizeBytesMax, log }));
    this.#thumbnails = new Thumbnails(this.reader, log);
  }

  /** @param isDetailed the nodes have their availability. */
  tree(options: Pick<GroupTreeOptions, 'groupId' | 'revision' | 'timeoutMs'>, { isDetailed = false } = {}): GroupTree {
    const { access, client } = this.#deps;
    const paths = isDetailed ? makePathPort(client, { detailed: true }) : access.paths;
    return new GroupTree({ ...options, reader: this.reader, access: { ...access, paths } });
  }

  /** Returns a short range of a content. While the content is open, that takes no request to the trackers. */
  async readBytes(ref: ContentRef, range: ReadRange, wait: ReadOptions): Promise<Buffer<ArrayBuffer>> {
    return await this.reader.readBytes(this.#deps.access, ref, range, { ...wait, reusesCheck: true });
  }

  /** Reports whether a drive that takes no saves has entered the group, and may read its files at any moment. */
  hasReadOnlyDrive(groupId: string): boolean {
    return this.#watches.values().some((watch) => watch.isReadOnly && watch.groupId === groupId);
  }

  /** Runs `work` until what a client has cached of a group may no longer be shown. */
  async untilOutdated(
    watch: DriveWatch,
    signal: AbortSignal,
    work: (current: AbortSignal) => Promise<void>,
  ): Promise<void> {
    const outdated = new AbortController();
    const current = AbortSignal.any([signal, outdated.signal]);
    this.#watches.set(outdated, watch);
    try {
      await unlessAborted(work(current), current);
    } catch (error) {
      if (!outdated.signal.aborted) throw error;
    } finally {
      this.#watches.delete(outdated);
      outdated.abort();
    }
  }

  /** Returns the thumbnail of the file's current version, or null if it has none. */
  async thumbnail(groupId: string, path: string, wait: ReadOptions & { isLarge: boolean }): Promise<Buffer | null> {
    const file = await this.tree({ groupId, revision: null, timeoutMs: wait.timeoutMs }).find(path, wait.signal);
    return await this.#thumbnails.of(file, { access: this.#deps.access, groupId, requester: groupId, ...wait });
  }

  close(): void {
    this.reader.close();
    this.#thumbnails.close();
  }

  /** Resizes the cache at once, even if the disk is too full to store the setting. */
  async resizeCache(sizeBytes: number): Promise<void> {
    await this.reader.cache.resize(sizeBytes);
    try {
      this.#deps.settings.set('cache_bytes', sizeBytes);
    } catch (error) {
      this.#deps.log.warn({ err: error }, 'the size of the cache could not be stored');
    }
  }

  onJoined(): void {
    this.#outdate((watched) => watched === null);
  }

  onLogout(): void {
    this.#outdate(() => true);
    void this.reader.drop(() => true, notLoggedIn());
  }

  onPurged(groupId: string): void {
    this.#outdate((watched) => watched === groupId);
    void this.#dropPurged(groupId);
  }

  /**
   * Drops the reads and cached slices of groups that the user has left.
   * @param isMember reflects what the trackers have just reported.
   * @param followsGap events may have been missed.
   */
  onMemberships(isMember: (groupId: string) => boolean, followsGap: boolean): void {
    this.#outdate((watched) => followsGap || watched === null || !isMember(watched));
    const error = new MtError('NOT_MEMBER', 'You are no longer a member of the group');
    void this.reader.drop(({ groupId }) => !isMember(groupId), error);
  }

  /**
   * Drops every content of a group that the trackers no longer know, since nobody could read that one anyway. If they
   * do not respond, it drops the group's whole cache, since no later event would retry.
   */
  async #dropPurged(groupId: string): Promise<void> {
    const { reader } = this;
    const unknown = await unknownContents(this.#deps.client, groupId, reader.hashesOf(groupId));
    if (unknown === null) return await reader.cache.drop((content) => content.groupId === groupId);
    const error = new MtError('NO_SUCH_FILE', `This version is no longer in ${groupId}`);
    await reader.drop((content) => content.groupId === groupId && unknown.has(content.hash), error);
  }

  #outdate(matches: (groupId: string | null) => boolean): void {
    this.reader.expireChecks();
    for (const [outdated, { groupId }] of this.#watches) if (matches(groupId)) outdated.abort();
  }
}
