// The reader as the daemon uses it: for the one user who is logged in, with a cache in the data directory that follows
// that user's memberships.
import type { Logger } from 'pino';
import { MtError, notLoggedIn } from '../../../codec/errors.ts';
import type { TrackerClient } from '../../network/trackers/client.ts';
import type { SettingsTable } from '../../storage/database/settings-table.ts';
import { Bundles } from './bundles.ts';
import { GroupTree, type GroupTreeOptions } from './group-tree.ts';
import type { ReadAccess, ReadOptions } from './ports.ts';
import { dropPurged } from './purged-slices.ts';
import { Reader } from './reader.ts';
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

export class DaemonReader {
  readonly reader: Reader;
  readonly #bundles: Bundles;
  readonly #thumbnails: Thumbnails;
  readonly #deps: DaemonReaderDeps;

  constructor(deps: DaemonReaderDeps) {
    const { directory, settings, log } = deps;
    const sizeBytesMax = settings.get('cache_bytes') ?? CACHE_BYTES_DEFAULT;
    this.#deps = deps;
    this.reader = new Reader(new SliceCache({ directory, sizeBytesMax, log }));
    this.#bundles = new Bundles(this.reader);
    this.#thumbnails = new Thumbnails(this.reader, log);
  }

  tree(options: Pick<GroupTreeOptions, 'groupId' | 'revision' | 'timeoutMs'>): GroupTree {
    return new GroupTree({ ...options, reader: this.reader, bundles: this.#bundles, access: this.#deps.access });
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

  onLogout(): void {
    void this.reader.drop(() => true, notLoggedIn());
  }

  onPurged(groupId: string): void {
    void dropPurged(this.reader, this.#deps.client, groupId);
  }

  /**
   * Drops the reads and cached slices of groups that the user has left.
   * @param isMember reflects what the trackers have just reported.
   */
  onMemberships(isMember: (groupId: string) => boolean): void {
    const error = new MtError('NOT_MEMBER', 'You are no longer a member of the group');
    void this.reader.drop(({ groupId }) => !isMember(groupId), error);
  }
}
