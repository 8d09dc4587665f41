// Lets an update of a snapshot's directory skip the files that nothing has touched since a run verified or wrote them.
// A stamp is a digest of a path, its content's hash, and its inode, size, mtime and ctime. `touch -r` cannot restore
// the ctime. A stamp never allows a replacement or a deletion: the installer reads those files.

import { hash as digest } from 'node:crypto';
import { type BigIntStats, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { orNull } from '../../../codec/or-null.ts';
import { timeSliced } from '../../../codec/time-slices.ts';
import { identityOf, sameFile } from '../../base/system/file-identity.ts';
import { hexOf } from '../../base/system/hex.ts';
import { hidesMappedWrites } from '../../base/system/local-disks.ts';
import { isWrittenBefore } from '../../transfers/download/old-content.ts';
import { kindOf, statOrNull } from '../base/inspect.ts';
import type { SubtreeEntry } from '../base/write-subtree.ts';
import type { Signature } from '../core/download-plan.ts';

/** 96 bits, in base64. */
const STAMP_LENGTH = 16;

/** The stamps of one run. They hold only if it ends with every entry as wanted, so store them only then. */
export class Stamps {
  readonly #root: string;
  readonly #recorded: ReadonlySet<string>;
  /** The wanted contents' hashes, by path. Empty on a disk whose stamps prove nothing, so that none is taken. */
  readonly #hashes: ReadonlyMap<string, Uint8Array | null>;
  readonly #taken = new Map<string, string | null>();

  constructor(root: string, entries: readonly SubtreeEntry[], recorded: readonly string[] = []) {
    this.#root = root;
    this.#recorded = new Set(recorded);
    const stamped = hidesMappedWrites(root) ? [] : entries;
    this.#hashes = new Map(stamped.map(({ path, hash }) => [path, hash]));
  }

  get all(): string[] {
    return [...this.#taken.values()].filter((stamp) => stamp !== null);
  }

  /** Stamps an entry before a scan reads it, so that an edit during the read shows next time. It trusts nothing. */
  readonly take = async (path: string, stats: BigIntStats): Promise<null> => {
    this.#taken.set(path, await this.#stampOf(path, join(this.#root, path), stats));
    return null;
  };

  /** As `take`, but returns the entry's signature if the record has its stamp. */
  readonly trust = async (path: string, stats: BigIntStats): Promise<Signature | null> => {
    await this.take(path, stats);
    const stamp = this.#taken.get(path);
    return stamp && this.#recorded.has(stamp) ? `${kindOf(stats)} ${hexOf(this.#hashes.get(path)!)}` : null;
  };

  /** Stamps verified entries in the staged tree. A stamp outlasts the rename of a directory above its entry. */
  async takeStaged(entries: readonly SubtreeEntry[], tree: string): Promise<void> {
    for (const { path } of entries) {
      const absolute = `${tree}/${path}`;
      const stats = await timeSliced(() => statOrNull(absolute));
      this.#taken.set(path, stats && (await this.#stampOf(path, absolute, stats)));
    }
  }

  /** Stamps a file again just after its own rename, which has changed its ctime. */
  async takeRenamed(path: string, staged: BigIntStats | null): Promise<void> {
    const stats = orNull(() => statOrNull(join(this.#root, path)));
    if (stats && staged?.isFile() && sameFile(identityOf(staged), identityOf(stats))) await this.take(path, stats);
  }

  async #stampOf(path: string, absolute: string, stats: BigIntStats): Promise<string | null> {
    const hash = this.#hashes.get(path);
    if (!hash) return null;
    const described = await describeStats(absolute, stats).catch(() => null);
    return described && digest('sha256', `${path}\0${hexOf(hash)}\0${described}`, 'base64').slice(0, STAMP_LENGTH);
  }
}

/**
 * Returns a file's stats as text, or those of a bundle's members.
 * @returns null if a later write might leave the same ctime, as within 2 s on FAT.
 */
async function describeStats(absolute: string, stats: BigIntStats): Promise<string | null> {
  if (!stats.isDirectory()) {
    const isSettled = stats.isFile() && isWrittenBefore(stats.ctimeNs, Date.now() + 1);
    return isSettled ? `${stats.ino} ${stats.size} ${stats.mtimeNs} ${stats.ctimeNs}\0` : null;
  }

  const names = readdirSync(absolute).sort();
  let text = `${names.join('/')}\0`;
  for (const name of names) {
    const member = await timeSliced(() => statOrNull(join(absolute, name)));
    const described = member && (await describeStats(join(absolute, name), member));
    if (!described) return null;
    text += described;
  }
  return text;
}
