// The in-memory index of all users' shares. There may be 100,000, listed several times a second, so nothing is stored
// twice and the list is cached until a change.

import type { FileRef } from '../../../codec/ids.ts';
import { getOrInsert } from '../../../codec/maps.ts';
import { sameBytes } from '../../base/system/same-bytes.ts';
import { resumeChecks } from '../../base/system/ticks.ts';
import type { VersionStatus } from '../../network/flow/ports.ts';
import type { ServableShare, ShareChange, ShareRecord } from '../../storage/database/share-table.ts';

type Files = Map<string, ShareRecord>;

export class ShareRecords {
  /** By user, then group, then file name. */
  readonly #users = new Map<string, Map<string, Files>>();
  /** The directories among them, which every download searches. */
  readonly bundles = new Set<ShareRecord>();
  readonly #lists = new Map<string, readonly ShareRecord[]>();

  constructor(records: Iterable<ShareRecord>) {
    for (const record of records) this.set(record);
  }

  get(userId: string, { groupId, fileName }: FileRef): ShareRecord | undefined {
    return this.#users.get(userId)?.get(groupId)?.get(fileName);
  }

  /** Inserts the record, or replaces one with the same name. */
  set(record: ShareRecord): void {
    const { userId, groupId, fileName } = record;
    this.bundles.delete(this.get(userId, record)!);
    if (record.tree) this.bundles.add(record);
    const groups = getOrInsert(this.#users, userId, () => new Map());
    getOrInsert(groups, groupId, () => new Map()).set(fileName, record);
    this.#lists.delete(userId);
    resumeChecks();
  }

  delete({ userId, groupId, fileName }: ShareRecord): void {
    this.bundles.delete(this.get(userId, { groupId, fileName })!);
    this.#users.get(userId)?.get(groupId)?.delete(fileName);
    this.#lists.delete(userId);
  }

  /** Returns a user's shares as a snapshot: a later change creates a new list. */
  of(userId: string): readonly ShareRecord[] {
    const groups = this.#users.get(userId)?.values() ?? [];
    return getOrInsert(this.#lists, userId, () => [...groups].flatMap((files) => [...files.values()]));
  }

  hasAnyIn(userId: string, groupId: string): boolean {
    return (this.#users.get(userId)?.get(groupId)?.size ?? 0) > 0;
  }

  all(): readonly ShareRecord[] {
    return [...this.#users.keys()].flatMap((userId) => this.of(userId));
  }
}

const damagedIn = new WeakMap<readonly ShareRecord[], readonly ShareRecord[]>();

/** Returns the shares with corrupt pieces. Cached, since the same 100,000 records are queried every few seconds. */
export function damagedAmong(records: readonly ShareRecord[]): readonly ShareRecord[] {
  return getOrInsert(damagedIn, records, () => records.filter(({ corrupt }) => corrupt));
}

export function newShareRecord(
  share: ServableShare,
  known: Pick<ShareRecord, 'userId' | 'published' | 'announced'>,
): ShareRecord {
  const { manifest, comparedAtMs, ...rest } = share;
  return { tree: null, ...rest, ...known, ...verifiedScrubState(comparedAtMs) };
}

/** Returns the scrub state of a share that was just verified completely. */
function verifiedScrubState(comparedAtMs = Date.now()): Pick<ShareRecord, 'corrupt' | 'scrubbedAtMs' | 'scrubNext'> {
  return { corrupt: null, scrubbedAtMs: comparedAtMs, scrubNext: 0 };
}

/** A path that was found to have a share's content. */
export type VerifiedCopy = Pick<ServableShare, 'path' | 'inode' | 'sizeBytes' | 'mtimeNs' | 'tree' | 'comparedAtMs'>;

/** Returns the change to a share whose content is now at another path. */
export function relocationChangeOf(copy: VerifiedCopy): ShareChange {
  const { path, inode, sizeBytes, mtimeNs, tree = null, comparedAtMs } = copy;
  return { path, inode, sizeBytes, mtimeNs, tree, ...verifiedScrubState(comparedAtMs) };
}

/** Reports whether a downloaded version is kept as an earlier copy beside the share `known`. */
export function isEarlierCopy(share: ServableShare, known: ShareRecord | null, standing?: VersionStatus): boolean {
  const isOther = known !== null && !sameBytes(known.manifestHash, share.manifestHash);
  return standing?.isRemoved === true || (standing?.isEarlier === true && isOther);
}
