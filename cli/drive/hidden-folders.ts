// The drive's side of the hidden folders: where a node is on the disk, and the calls to the daemon about it. The drive
// stores nothing of its own. What a folder has on the disk hides the group's entry of that name.
import { lstatSync, type Stats } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { LRUCache } from 'lru-cache';
import type { DriveChange, DriveEntry } from '../../codec/control/drive-api.ts';
import { isMtError, MtError } from '../../codec/errors.ts';
import { join, leafName, parentOf } from '../../codec/group-path.ts';
import { TREE_PATH_BYTES_MAX } from '../../codec/limits.ts';
import type { ControlResult } from '../client/control-client.ts';
import { CallError } from './call-error.ts';
import type { DaemonLink } from './daemon-link.ts';
import { SNAPSHOTS_NAME } from './directories.ts';
import { isDirectoryMissing, withDirectory } from './disk-paths.ts';
import { identityOf, isAttached, type Node } from './nodes.ts';

/** A group without a hidden folder is asked about again after this time. */
const RECHECK_MS = 1_000;
/** A call waits this long for a daemon that restarts. */
const RESTART_MS_MAX = 8_000;
const RETRY_MS = 200;
/** Programs repeat a refused call, so its reason is shown once in this time. */
const REFUSAL_PAUSE_MS = 10 * 60_000;

/** A path in a group, spelled as programs have typed it. */
export interface Place {
  readonly groupId: string;
  readonly path: string;
}

type Answer = ControlResult<'find_in_drive'>;

export class HiddenFolders {
  readonly #link: DaemonLink;
  readonly #onRefusal: (reason: MtError) => void;
  /** By group, the folder's directory as of the last answer. */
  readonly #roots = new Map<string, string>();
  readonly #withoutFolder = new LRUCache<string, true>({ max: 1_000, ttl: RECHECK_MS, ttlResolution: 0 });
  readonly #shownRefusals = new LRUCache<string, true>({ max: 100, ttl: REFUSAL_PAUSE_MS });

  /** @param link not that of the reads, on which an outage of the trackers fails every call for a second. */
  constructor(link: DaemonLink, onRefusal: (reason: MtError) => void) {
    this.#link = link;
    this.#onRefusal = onRefusal;
  }

  /** Reports whether a group has a hidden folder, or may have got one since the last answer. */
  mayHave(groupId: string): boolean {
    return !this.#withoutFolder.has(groupId);
  }

  /** Returns the directory whose disk has a group's saves, or else that of any group. */
  diskOf(groupId: string | undefined): string | undefined {
    return this.#roots.get(groupId ?? '') ?? this.#roots.values().next().value;
  }

  /** Reports whether a group had a hidden folder at the last answer. */
  has(groupId: string): boolean {
    return this.#roots.has(groupId);
  }

  /** Calls `use` with a directory's path on the disk. @throws CallError ESTALE, and as `withDirectory` */
  inDirectory<T>({ groupId, path }: Place, use: (diskPath: string) => T): T {
    const root = this.#roots.get(groupId);
    if (root === undefined) throw new CallError('ESTALE');
    return withDirectory(root, path, use);
  }

  /** Calls `use` with a place's path on the disk, in which only the last name can be a symlink. */
  at<T>({ groupId, path }: Place, use: (diskPath: string) => T): T {
    return this.inDirectory({ groupId, path: parentOf(path) }, (directory) => use(`${directory}/${leafName(path)}`));
  }

  stat(place: Place | null): Stats | null {
    if (!place || !this.has(place.groupId)) return null;
    try {
      return this.at(place, (diskPath) => lstatSync(diskPath, { throwIfNoEntry: false })) ?? null;
    } catch (error) {
      if (isDirectoryMissing(error)) return null;
      throw error;
    }
  }

  /** Returns a node's file or symlink on the disk. @throws CallError ESTALE, so that the kernel looks its name up. */
  requireFile(node: Node): { place: Place; stats: Stats } {
    const place = placeOf(node);
    const stats = this.stat(place);
    if (!stats || identityOf(stats) !== node.diskId) throw new CallError('ESTALE');
    return { place: place!, stats };
  }

  /** Calls `use` with the path of a node's file or symlink on the disk. @throws as `requireFile` */
  atFile<T>(node: Node, use: (diskPath: string) => T): T {
    return this.at(this.requireFile(node).place, use);
  }

  listGroups(): Promise<ControlResult<'list_drive_folders'>> {
    return this.#link.call('list_drive_folders', {});
  }

  /** @returns null if the trackers' tree is to be shown at this place. */
  async find({ groupId, path }: Place, after: string | null = null): Promise<Answer | null> {
    const answer = await this.#call(groupId, () =>
      this.#link.call('find_in_drive', { group_id: groupId, path, after }),
    );
    return answer.root === null || answer.is_in_item ? null : answer;
  }

  /** Returns the group's entries in a directory, or null as `find` does. */
  async list(directory: Place): Promise<DriveEntry[] | null> {
    const entries: DriveEntry[] = [];
    for (let after: string | null = ''; after !== null;) {
      const page: Answer | null = await this.find(directory, after);
      if (!page) return null;
      entries.push(...page.entries);
      after = page.next;
    }
    return entries;
  }

  /** Has the daemon make or allow a change. @returns as `content` of `change_in_drive`. @throws CallError, MtError */
  async change(groupId: string, change: DriveChange, { isReadElsewhere = false } = {}): Promise<string | null> {
    const params = { group_id: groupId, change, is_read_elsewhere: isReadElsewhere };
    const request = () => this.#link.call('change_in_drive', params);
    const { content, refusal } = await this.#call(groupId, request, { keepsRoot: true });
    if (!refusal) return content;
    throw refusal.reason
      ? this.refuse(groupId, refusal.errno, MtError.fromWire(refusal.reason))
      : new CallError(refusal.errno);
  }

  /** Shows why a call is refused, once for each group and reason. @returns the call's error. */
  refuse(groupId: string, errno: CallError['errno'], reason: MtError): CallError {
    const key = `${groupId} ${errno} ${reason.code}`;
    if (!this.#shownRefusals.has(key)) {
      this.#shownRefusals.set(key, true);
      this.#onRefusal(reason);
    }
    return new CallError(errno);
  }

  /** Shows what has become of a save. Unlike a refusal it is always shown, because it names a file to look after. */
  report(reason: MtError): void {
    this.#onRefusal(reason);
  }

  /** @param keepsRoot an answer without a folder does not mean that its files may no longer be read. */
  async #call<T extends { root: string | null }>(
    groupId: string,
    request: () => Promise<T>,
    { keepsRoot = false } = {},
  ): Promise<T> {
    const endMs = performance.now() + RESTART_MS_MAX;
    for (;;) {
      try {
        const answer = await request();
        if (answer.root !== null || !keepsRoot) this.#setRoot(groupId, answer.root);
        return answer;
      } catch (error) {
        const mayReturn = isMtError(error, 'DAEMON_UNREACHABLE') && this.#roots.has(groupId);
        if (!mayReturn || performance.now() > endMs) throw error;
      }
      await sleep(RETRY_MS, null, { ref: false });
    }
  }

  #setRoot(groupId: string, root: string | null): void {
    if (root === null) {
      this.#roots.delete(groupId);
      this.#withoutFolder.set(groupId, true);
    } else {
      this.#roots.set(groupId, root);
      this.#withoutFolder.delete(groupId);
    }
  }
}

/**
 * Returns where a node is in a drive of all groups, or where a name in it would be.
 * @returns null for the drive's root, in a snapshot, and for what has been removed or replaced.
 * @throws CallError ENAMETOOLONG
 */
export function placeOf(node: Node, name?: string): Place | null {
  const names = name === undefined ? [] : [name];
  for (let level = node; level.parent; level = level.parent) {
    if (!isAttached(level)) return null;
    names.push(level.name);
  }
  const groupId = names.pop();
  if (groupId === undefined || names.at(-1) === SNAPSHOTS_NAME) return null;
  const path = names.reduceRight(join, '');
  if (path.length > TREE_PATH_BYTES_MAX) throw new CallError('ENAMETOOLONG');
  return { groupId, path };
}

/** Reports whether a name is that of a folder's private directory, which the drive neither shows nor creates. */
export function isPrivateName(name: string): boolean {
  return name.toLowerCase() === '.mt-kept';
}
