// Finds a share that was moved, renamed or rewritten with the same content. It first searches for the inode, which a
// rename keeps. It then hashes files of the same size: one piece of each, then all pieces of those that match.

import { hash } from 'node:crypto';
import { constants } from 'node:fs';
import { type FileHandle, lstat, open } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { LRUCache } from 'lru-cache';
import { closing } from '../../../../codec/closing.ts';
import { decodeManifest, encodeManifest, type Manifest, manifestHash } from '../../../../codec/content/manifest.ts';
import { toMtError } from '../../../../codec/errors.ts';
import { userFileKey } from '../../../../codec/ids.ts';
import { lruLimit } from '../../../../codec/maps.ts';
import { DirectoryHandle } from '../../../base/system/directory-handle.ts';
import { type FileIdentity, identityOf, sameFile } from '../../../base/system/file-identity.ts';
import { hexOf } from '../../../base/system/hex.ts';
import { diskAnswers } from '../../../base/system/network-disks.ts';
import type { EarlierCopy } from '../../../storage/database/earlier-copy-table.ts';
import type { ShareRecord } from '../../../storage/database/share-table.ts';
import { matchTreeBySizes, piecesOf } from '../../../storage/disk/tree/same-tree.ts';
import { compareShare, findChangedFile, readTreeIndex } from '../../../storage/disk/tree/tree-index.ts';
import { TreeSource } from '../../../storage/disk/tree/tree-source.ts';
import { comparisonStartMs } from '../hidden-edits.ts';
import { sparesOf } from '../spares.ts';
import { type Candidate, isSearchDue, rankCandidates, type SearchState } from './search-plan.ts';
import type { MaintenanceContext } from './share-maintenance.ts';
import { SharedWalks } from './shared-walks.ts';

/** The most candidate directories with matching names and sizes. Even two are rare. */
const TREES_MAX = 4;
/** The size of the cache of candidates that did not match. */
const OTHERS = lruLimit(10_000);

type FinderDeps = Pick<MaintenanceContext, 'shares' | 'checker' | 'hasher' | 'log'>;

export class MovedShareFinder {
  readonly #deps: FinderDeps;
  readonly #searches = new Map<string, SearchState>();
  readonly #walks = new SharedWalks();
  readonly #waiting = new Set<string>();
  /** Moved directories by their old path. Their other files are probably at the same new location. */
  readonly #movedTo = new Map<string, string>();
  /** Files that were hashed and did not match. They are not read again while unchanged. */
  readonly #others = new LRUCache<string, FileIdentity>(OTHERS);
  /** The same for directories, by the hash of their index. */
  readonly #otherTrees = new LRUCache<string, string>(OTHERS);
  /** Copies that were compared, or will be. */
  readonly #considered = new WeakSet<EarlierCopy>();
  readonly #closing = new AbortController();
  /** One search at a time. */
  #work: Promise<unknown> = Promise.resolve();

  constructor(deps: FinderDeps) {
    this.#deps = deps;
  }

  /** Resets a share's search backoff, once it is no longer missing. */
  forget(record: ShareRecord): void {
    this.#searches.delete(userFileKey(record.userId, record));
  }

  /** Searches for a missing or changed share, unless that was done recently. Resolves when the search ends. */
  async searchIfDue(record: ShareRecord, problem: 'missing' | 'changed', nowMs: number): Promise<void> {
    const key = userFileKey(record.userId, record);
    const state = this.#searches.get(key);
    // With thousands of missing files, a search may still be queued when the next one is due.
    if (this.#waiting.has(key)) return;
    const hasChanged = state !== undefined && state.problem !== problem;
    if (!hasChanged && !isSearchDue(state, nowMs)) return;
    this.#searches.set(key, { attempts: hasChanged ? 1 : (state?.attempts ?? 0) + 1, lastAtMs: nowMs, problem });
    this.#waiting.add(key);

    const number = this.#walks.register();
    const search = this.#work
      .then(() => this.#search(record, problem, number))
      .finally(() => {
        this.#waiting.delete(key);
        this.#walks.finish(number);
      });
    this.#work = search.catch((error: unknown) => {
      if (this.#closing.signal.aborted) return;
      this.#deps.log.warn({ err: error, file: record.fileName }, 'a search for a lost file ended early');
    });
    await this.#work;
  }

  /** Rehashes an earlier copy whose inode changed, and serves it again if its content is the same. */
  async recheckCopy(copy: EarlierCopy): Promise<void> {
    if (copy.tree || this.#considered.has(copy)) return;
    this.#considered.add(copy);
    const compare = this.#work.then(async () => {
      const found = await candidateAt(copy.path);
      const share = found && this.#deps.shares.versions.find(copy, copy.manifestHash);
      if (!share || !(await this.#isContent(copy, found, share.manifest))) return;
      this.#deps.shares.versions.recordMove(copy, found.path, found.identity);
    });
    this.#work = compare.catch(() => {});
    await this.#work;
  }

  /** Serves the share from `path` if that has its content. @returns whether it does. */
  async adopt(record: ShareRecord, path: string): Promise<boolean> {
    const { shares, log } = this.#deps;
    if (!(await diskAnswers(path))) return false;
    if (record.tree) return Boolean(await this.#isTreeAt(record, path));
    const candidate = await candidateAt(path);
    if (candidate?.identity.sizeBytes !== record.sizeBytes) return false;
    const comparedAtMs = comparisonStartMs();
    if (!(await this.#isContent(record, candidate, shares.manifestOf(record)))) return false;
    this.forget(record);
    shares.relocate(record, { path, ...candidate.identity, comparedAtMs });
    log.info({ file: record.fileName, path }, 'the content of a shared file was found again');
    return true;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#work;
  }

  async #search(record: ShareRecord, problem: 'missing' | 'changed', number: number): Promise<void> {
    const { shares, log } = this.#deps;
    const found = this.#closing.signal.aborted ? null : await shares.checkFile(record);
    if (found === null || found === 'silent') return;
    const isInFolder = shares.folders.owns(record.groupId, record.path);
    // The file was moved into a folder, or a folder has another copy.
    if (!isInFolder && problem === 'missing' && shares.folders.holds(record.groupId, record.manifestHash))
      return shares.handOver([record]);
    // A spare copy may have been touched, or have a new inode after a remount.
    for (const { path } of sparesOf(shares, record)) if (await this.adopt(record, path)) return;
    // A folder tracks its own files.
    if (isInFolder) return;
    if (record.tree && problem === 'changed') return void (await this.#isTreeAt(record, record.path));

    const likely: Candidate[] = [];
    const trees: string[] = [];
    // Touched, or written anew with the same content.
    const atOldPlace = problem === 'changed' ? await candidateAt(record.path) : null;
    if (atOldPlace) likely.push(atOldPlace);
    for await (const candidate of this.#candidatesFor(record, number)) {
      if (this.#closing.signal.aborted) return;
      if (shares.folders.owns(record.groupId, candidate.path)) continue;
      if (await isMoved(candidate, record)) {
        if (basename(candidate.path) === basename(record.path)) {
          this.#movedTo.set(dirname(record.path), dirname(candidate.path));
        }
        // A move does not repair corrupt pieces.
        this.forget(record);
        shares.change(record, { path: candidate.path });
        await shares.checkFile(record);
        log.info({ file: record.fileName, path: candidate.path }, 'a shared file was moved: it is served from there');
        return;
      }

      // Only a missing file is searched for. An edited share must not switch to a backup copy.
      const isLikely = problem === 'missing' && !record.tree && candidate.identity.sizeBytes === record.sizeBytes;
      if (isLikely) likely.push(candidate);
      if (record.tree && candidate.isDirectory) trees.push(candidate.path);
    }

    // No candidate is the moved file itself, so contents are compared.
    if (record.tree) return await this.#searchTree(record, trees);
    for (const candidate of rankCandidates(likely, { ...record, name: basename(record.path) })) {
      if (this.#closing.signal.aborted) return;
      if (await this.adopt(record, candidate.path)) return;
    }
  }

  async *#candidatesFor({ path, tree, sizeBytes }: ShareRecord, search: number): AsyncGenerator<Candidate> {
    const moved = this.#movedTo.get(dirname(path));
    const likely = moved === undefined ? null : await candidateAt(join(moved, basename(path)));
    if (likely) yield likely;
    yield* this.#walks.near(path, tree ? 'directory' : sizeBytes, search, this.#closing.signal);
  }

  /** Searches these directories, nearest first, but prefers those with the share's name. */
  async #searchTree(record: ShareRecord, directories: readonly string[]): Promise<void> {
    const name = basename(record.path);
    const isNamesake = (path: string) => Number(basename(path) === name);
    let read = 0;
    for (const path of directories.toSorted((a, b) => isNamesake(b) - isNamesake(a))) {
      if (this.#closing.signal.aborted || read === TREES_MAX) return;
      const found = await this.#isTreeAt(record, path);
      if (found) return;
      if (found === false) read++;
    }
  }

  /**
   * Serves the share from `path` if the directory there has its content.
   * @returns null if names and sizes already rule it out.
   */
  async #isTreeAt(record: ShareRecord, path: string): Promise<boolean | null> {
    const { shares, checker, log } = this.#deps;
    const { signal } = this.#closing;
    const encoded = shares.manifestOf(record);
    const likely = encoded && (await matchTreeBySizes(path, readTreeIndex(record.tree!)));
    if (!likely) return null;
    const seen = hash('sha256', likely.tree);
    // This directory was found to differ, and has not changed since.
    if (this.#otherTrees.get(mismatchKey(record, path)) === seen) return null;

    const manifest = decodeManifest(encoded);
    const index = readTreeIndex(likely.tree);
    // Only the files with another identity are read, which says nothing new about the rest.
    const comparedAtMs = likely.others.length === index.files.length ? comparisonStartMs() : record.scrubbedAtMs;
    await using root = await DirectoryHandle.open(path);
    await using source = closing(new TreeSource(root, index));
    shares.files.note(record, `${path} is being compared with what the group knows`);
    try {
      for (const piece of piecesOf(likely.others, manifest.pieceSize)) {
        if (await checker.matches(source, manifest, piece, () => signal.throwIfAborted())) continue;
        if (!(await findChangedFile(path, index))) this.#otherTrees.set(mismatchKey(record, path), seen);
        return false;
      }
    } finally {
      shares.files.note(record, null);
    }

    if (await findChangedFile(path, index)) return false; // modified meanwhile: the next search decides
    this.forget(record);
    const identity = { inode: root.inode, sizeBytes: record.sizeBytes, mtimeNs: 0n };
    shares.relocate(record, { path, ...identity, tree: likely.tree, comparedAtMs });
    log.info({ file: record.fileName, path }, 'the content of a shared directory was found again');
    return true;
  }

  async #isContent(
    record: ShareRecord | EarlierCopy,
    { path, identity }: Candidate,
    encoded: Uint8Array | null,
  ): Promise<boolean> {
    const known = this.#others.get(mismatchKey(record, path));
    if (!encoded || (known && sameFile(known, identity))) return false;
    try {
      await using handle = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
      if (!sameFile(identityOf(await handle.stat({ bigint: true })), identity)) return false;
      const isRight = await this.#compare(handle, decodeManifest(encoded), record);
      const after = await candidateAt(path);
      if (!after || !sameFile(after.identity, identity)) return false; // modified meanwhile: the next search decides
      if (!isRight) this.#others.set(mismatchKey(record, path), identity);
      return isRight;
    } catch (error) {
      if (this.#closing.signal.aborted) throw error;
      const { code } = toMtError(error);
      this.#deps.log.debug({ code, path }, 'a file could not be compared with a lost one');
      return false;
    }
  }

  async #compare(handle: FileHandle, manifest: Manifest, record: ShareRecord | EarlierCopy): Promise<boolean> {
    const { signal } = this.#closing;
    if (manifest.pieceCount > 0 && !(await this.#deps.checker.matches(handle, manifest, 0, () => {}))) return false;
    const request = { handle, sizeBytes: record.sizeBytes, signal, onProgress: () => {} };
    const found = manifestHash(encodeManifest(await this.#deps.hasher.hash(request)));
    return Buffer.compare(found, record.manifestHash) === 0;
  }
}

/** Returns the cache key of a mismatch. It names the content, because another share may have the same size. */
function mismatchKey({ manifestHash }: ShareRecord | EarlierCopy, path: string): string {
  return `${hexOf(manifestHash)} ${path}`;
}

async function candidateAt(path: string): Promise<Candidate | null> {
  const stats = await lstat(path, { bigint: true }).catch(() => null);
  return stats?.isFile() ? { path, name: basename(path), isDirectory: false, identity: identityOf(stats) } : null;
}

/** Reports whether the candidate is the same file, or the same directory with all its files, under another name. */
async function isMoved({ path, isDirectory, identity }: Candidate, record: ShareRecord): Promise<boolean> {
  if (isDirectory !== Boolean(record.tree) || path === record.path) return false;
  if (!isDirectory) return sameFile(identity, record);
  return identity.inode === record.inode && (await compareShare({ ...record, path })) === 'intact';
}
