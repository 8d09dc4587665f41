// Fetches a subdirectory's small files in batches, and makes them shares. It handles only the plain cases: a free name,
// or an unedited earlier version. The others are left to ordinary downloads, which decide about conflicts.

import { hash as digest } from 'node:crypto';
import { lstatSync, renameSync, unlinkSync, writeFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { SMALL_FILE_BYTES_MAX } from '../../../codec/limits.ts';
import { timeSliced } from '../../../codec/time-slices.ts';
import { type DirectoryHandle, PathResolver } from '../../base/system/directory-handle.ts';
import { isErrno } from '../../base/system/disk-error.ts';
import { identityOf, sameFile } from '../../base/system/file-identity.ts';
import { hexOf } from '../../base/system/hex.ts';
import type { ServableShare } from '../../storage/database/share-table.ts';
import type { Shares } from '../../transfers/shares/registry.ts';
import { batchJobs, contentsOf, flush, runJobs, type Transfer } from './fetch-contents.ts';
import { hashSmallFile, statOrNull } from './scan-tree.ts';
import { makeExecutable, type SubtreeEntry } from './write-subtree.ts';

export interface NamedFile extends SubtreeEntry {
  /** Its name in the group. */
  readonly fileName: string;
}

interface Deps extends Transfer {
  readonly root: DirectoryHandle;
  readonly staging: DirectoryHandle;
  readonly shares: Pick<Shares, 'record' | 'newerVersion'>;
  share(files: readonly ServableShare[]): Promise<void>;
}

interface Verified {
  readonly file: NamedFile;
  readonly manifest: Uint8Array;
}

export class SmallFiles implements Disposable {
  readonly #deps: Deps;
  readonly #resolver: PathResolver;
  readonly #staged: Verified[] = [];
  /** Files that have their final names, and are not registered yet. */
  readonly #installed: ServableShare[] = [];
  readonly #declined: NamedFile[] = [];

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#resolver = new PathResolver(deps.root.root);
  }

  /** Fetches and shares the files. @returns those that need an ordinary download. */
  async fetch(files: readonly NamedFile[]): Promise<NamedFile[]> {
    const deps = this.#deps;
    const leftovers = new Set(await readdir(deps.staging.root));
    const wanted: NamedFile[] = [];
    for (const file of files) {
      deps.signal.throwIfAborted();
      if (await timeSliced(() => this.#needsFetch(file, leftovers))) wanted.push(file);
    }
    await this.#installStaged();
    const contents = contentsOf(wanted, ({ fileName }) => fileName);
    const jobs = batchJobs(contents, deps, {
      write: (file, bytes, manifest) => {
        writeFileSync(this.#stagedPath(file), bytes, { flag: 'wx' });
        this.#staged.push({ file, manifest });
        deps.progress.advance(file.path, file.size);
      },
      onGone: (gone) => {
        for (const file of gone) this.#declined.push(file);
      },
      afterBatch: () => this.#installStaged(),
    });
    await runJobs(jobs, deps);
    return this.#declined;
  }

  [Symbol.dispose](): void {
    this.#resolver.close();
  }

  /** Reports whether a batch must bring the file. An interrupted run may have staged or installed it. */
  #needsFetch(file: NamedFile, leftovers: ReadonlySet<string>): boolean {
    if (!this.#mayWrite(file)) {
      const manifest = manifestIfEqual(this.#resolver.at(file.path), file.hash!);
      if (manifest) this.#onInstalled({ file, manifest }, this.#resolver.at(file.path));
      else this.#declined.push(file);
      return false;
    }
    if (leftovers.size === 0 || !leftovers.has(stagedName(file))) return true;
    const manifest = manifestIfEqual(this.#stagedPath(file), file.hash!);
    if (manifest) this.#staged.push({ file, manifest });
    else unlinkSync(this.#stagedPath(file));
    return manifest === null;
  }

  /** Reports whether the file's name is free, or has an unedited version that the group has replaced. */
  #mayWrite({ path, fileName }: NamedFile): boolean {
    const { shares, groupId, root } = this.#deps;
    const stats = statOrNull(this.#resolver.at(path));
    if (!stats) return true;
    const record = shares.record({ groupId, fileName });
    if (record?.path !== join(root.path, path) || !record.published || shares.newerVersion(record) === null)
      return false;
    return (
      sameFile(identityOf(stats), record) && manifestIfEqual(this.#resolver.at(path), record.manifestHash) !== null
    );
  }

  /** Installs and shares what is staged. Contents are durable before their names, and names before their shares. */
  async #installStaged(): Promise<void> {
    const { root, share } = this.#deps;
    const staged = this.#staged.splice(0);
    const paths = staged.map(({ file }) => this.#stagedPath(file));
    await flush(root.path, paths, []);
    for (const verified of staged) await timeSliced(() => this.#install(verified));
    const installed = this.#installed.splice(0);
    await flush(root.path, [], [...new Set(installed.map(({ path }) => dirname(path)))]);
    await share(installed);
  }

  #install(verified: Verified): void {
    const { file } = verified;
    try {
      // The user may have written there during the transfer.
      if (this.#mayWrite(file)) {
        renameSync(this.#stagedPath(file), this.#resolver.at(file.path));
        return this.#onInstalled(verified, this.#resolver.at(file.path));
      }
    } catch (error) {
      // For example, its directory is on another disk.
      if (!isErrno(error)) throw error;
    }
    this.#declined.push(file);
  }

  #onInstalled({ file, manifest }: Verified, heldPath: string): void {
    const { groupId, root, progress } = this.#deps;
    if (file.executable) makeExecutable(heldPath);
    const identity = identityOf(lstatSync(heldPath, { bigint: true }));
    const path = join(root.path, file.path);
    this.#installed.push({ groupId, fileName: file.fileName, path, manifest, manifestHash: file.hash!, ...identity });
    progress.complete(file);
  }

  #stagedPath(file: NamedFile): string {
    return this.#deps.staging.at(stagedName(file));
  }
}

function stagedName({ path }: NamedFile): string {
  return digest('sha256', path);
}

/** Returns the manifest of the small file at `path`, or null unless it has this content. */
function manifestIfEqual(path: string, manifestHash: Uint8Array): Uint8Array | null {
  try {
    const stats = lstatSync(path);
    const hashed = stats.isFile() && stats.size <= SMALL_FILE_BYTES_MAX ? hashSmallFile(path) : null;
    return hashed?.hash === hexOf(manifestHash) ? hashed.manifest : null;
  } catch (error) {
    if (isErrno(error)) return null;
    throw error;
  }
}
