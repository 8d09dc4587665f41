// A store's bucket: its owner, its groups and its log archive. It keeps no state: every answer comes from a request.
import {
  directoryOf,
  type GroupIdentity,
  isGroupDirectory,
  type Owner,
  openOwner,
  sealOwner,
  timelineOf,
} from './format.ts';
import { GroupObjects } from './group-objects.ts';
import { LOG_PREFIX, LogObjects } from './log-objects.ts';
import { GEOMETRY, type Geometry } from './part-format.ts';
import { OWNER_KEY } from './requests.ts';
import { nullOnKinds, type ObjectStorage } from './storage.ts';

export class Bucket {
  readonly #storage: ObjectStorage;
  readonly #storeKey: Uint8Array;
  readonly #geometry: Geometry;

  /** @param storeKey 32 random bytes. */
  constructor(storage: ObjectStorage, storeKey: Uint8Array, geometry = GEOMETRY) {
    this.#storage = storage;
    this.#storeKey = storeKey;
    this.#geometry = geometry;
  }

  group(identity: GroupIdentity): GroupObjects {
    return this.groupAt(directoryOf(this.#storeKey, identity));
  }

  /** Opens a group that is known only by its directory. Its trailers name it. */
  groupAt(directory: string): GroupObjects {
    return new GroupObjects(this.#storage, this.#storeKey, directory, this.#geometry);
  }

  /** Opens the timeline of the trackers' log that has this cluster id. */
  log(clusterId: string): LogObjects {
    return new LogObjects(this.#storage, this.#storeKey, timelineOf(this.#storeKey, clusterId));
  }

  /** Opens every timeline but the one that has this cluster id. */
  async otherLogs(clusterId: string): Promise<LogObjects[]> {
    const own = timelineOf(this.#storeKey, clusterId);
    const others = (await this.#storage.directories(undefined, LOG_PREFIX)).filter((timeline) => timeline !== own);
    return others.map((timeline) => new LogObjects(this.#storage, this.#storeKey, timeline));
  }

  async listGroups(signal?: AbortSignal): Promise<GroupObjects[]> {
    const directories = await this.#storage.directories(signal);
    return directories.filter(isGroupDirectory).map((directory) => this.groupAt(directory));
  }

  /** Returns null if the bucket has no owner. @throws BucketError `store_key` or `later_format`, among others. */
  async readOwner(signal?: AbortSignal): Promise<Owner | null> {
    const sealed = await this.#storage.get(OWNER_KEY, 0, undefined, signal).catch(nullOnKinds('missing'));
    return sealed && openOwner(this.#storeKey, sealed);
  }

  writeOwner(owner: Owner, signal?: AbortSignal): Promise<void> {
    return this.#storage.put(OWNER_KEY, sealOwner(this.#storeKey, owner), signal);
  }
}
