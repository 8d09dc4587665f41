// Recognises a bundle by its bytes when the stamps of its files have changed, as after `cp -a` to another disk. The
// directory is hashed in the background, as its uploader hashed it.

import { decodeTree, encodeTree, type TreeEntry } from '../../../../codec/content/tree.ts';
import { isBelow, join } from '../../../../codec/group-path.ts';
import { TREE_ENTRIES_MAX } from '../../../../codec/limits.ts';
import { orNull } from '../../../../codec/or-null.ts';
import { type HashedManifest, withManifestHash } from '../../../storage/disk/hash-bytes.ts';
import { SYSTEM_FILES } from '../../../storage/disk/tree/system-files.ts';
import { encodeTreeIndex, readTreeIndex } from '../../../storage/disk/tree/tree-index.ts';
import type { Local, Row } from '../../core/entries.ts';
import type { Stat } from '../../ports/disk.ts';
import { PRIVATE_DIRECTORY } from '../../rules/ignore.ts';
import type { Workspace } from '../workspace/workspace.ts';
import { extrasTest } from './contents.ts';
import { bundleEntry } from './stamp.ts';

/** A bundle to compare with. A size of 0 means unknown. */
type Expected = Pick<Local, 'content' | 'size'>;

interface Job {
  readonly stamp: string;
  readonly tree: Uint8Array;
  readonly abort: AbortController;
  outcome: HashedManifest | 'pending' | 'failed';
}

export class BundleCopies {
  readonly #workspace: Workspace;
  /**
   * The hashing jobs, by disk path. A result that matched no bundle stays, so that an edited directory is not read at
   * every scan.
   */
  readonly #jobs = new Map<string, Job>();
  /** The results of `hashOf`, by disk path in NFC. */
  readonly #hashes = new Map<string, string | null>();
  #runningCount = 0;

  constructor(workspace: Workspace) {
    this.#workspace = workspace;
  }

  get isBusy(): boolean {
    return this.#runningCount > 0;
  }

  /**
   * Compares a row's directory with the bundles that the row knows, as `recognise` does. Where a user may edit the
   * bundle, new stamps are an edit, unless the folder was copied.
   */
  recogniseAt({ base, remote, marks }: Row, diskPath: string, onDone: () => void): Local | 'pending' | null {
    const { policy, db } = this.#workspace;
    if (base && base.local.kind !== 'bundle') return null;
    const isCopied = base !== null && db.progress.staleIdentities === 'copied';
    const isReadOnly = policy.mode === 'receive' || (remote?.kind === 'bundle' && !policy.mayEdit(remote));
    // A folder that was restored from a backup may have the only copy, so it cannot fetch the bundle to compare it.
    const isFound = base === null && remote?.kind === 'bundle';
    if (!isCopied && !isReadOnly && !isFound) return null;
    const known = [base?.local, marks.staged, remote, ...(marks.incoming ?? [])];
    const bundles = known.flatMap((entry) => (entry?.kind === 'bundle' ? entry : []));
    const copy = this.recognise(diskPath, bundles, onDone);
    return copy === 'failed' ? null : copy;
  }

  /**
   * Hashes a directory to find out whether it is one of `bundles`.
   * @param onDone called after 'pending', once the same call would return the result.
   * @returns the directory as one of these bundles, with its present stamp; null if it is none; 'failed' if it could
   * not be read, in which case the next call tries again.
   * @throws NodeJS.ErrnoException
   */
  recognise(diskPath: string, bundles: readonly Expected[], onDone = () => {}): Local | 'pending' | 'failed' | null {
    const workspace = this.#workspace;
    for (const bundle of bundles) {
      const tree = treeIndexOf(workspace, diskPath, bundle);
      if (!tree) continue;
      const found = bundleEntry(workspace.disk, diskPath, bundle, {
        isLeftOut: extrasTest(workspace, diskPath, bundle.content),
      });
      let job = this.#jobs.get(diskPath);
      if (job?.stamp !== found.mtime) job = this.#start(diskPath, { stamp: found.mtime, tree }, onDone);
      const { outcome } = job;
      if (outcome === 'pending') return outcome;
      if (outcome !== 'failed' && !bundles.some(({ content }) => content === outcome.hash)) return null;
      this.#jobs.delete(diskPath);
      if (outcome === 'failed') return outcome;
      storeIndex(workspace, diskPath, outcome, job.tree);
      return { ...found, content: outcome.hash, size: readTreeIndex(job.tree).sizeBytes };
    }
    return null;
  }

  /**
   * Returns the hash that a directory had as a bundle when it was first read, or null if it cannot be one. Ask for an
   * outer directory first, since reading it also hashes those below it.
   */
  async hashOf(diskPath: string): Promise<string | null> {
    const { disk, signal } = this.#workspace;
    const key = diskPath.normalize();
    if (!this.#hashes.has(key)) {
      const tree = orNull(() => treeIndexOf(this.#workspace, diskPath, { content: '', size: 0 }));
      disk.release();
      const manifests = tree && (await disk.hashNestedBundles(diskPath, tree, signal).catch(() => null));
      signal.throwIfAborted();
      this.#hashes.set(key, null);
      for (const [inner, manifest] of manifests ?? [])
        this.#hashes.set(inner === '' ? key : join(key, inner), withManifestHash(manifest).hash);
    }
    return this.#hashes.get(key)!;
  }

  #start(diskPath: string, seen: Pick<Job, 'stamp' | 'tree'>, onDone: () => void): Job {
    const { disk, signal, wake } = this.#workspace;
    const job: Job = { ...seen, abort: new AbortController(), outcome: 'pending' };
    this.#jobs.get(diskPath)?.abort.abort();
    this.#jobs.set(diskPath, job);
    this.#runningCount++;
    const finish = (outcome: Job['outcome']): void => {
      job.outcome = outcome;
      this.#runningCount--;
      onDone();
      wake();
    };
    disk.hashBundle(diskPath, job.tree, AbortSignal.any([signal, job.abort.signal])).then(
      (manifest) => finish(withManifestHash(manifest)),
      () => finish('failed'),
    );
    return job;
  }
}

/**
 * Rebuilds the tree index of a bundle whose inodes have changed, because peers are served only from the inodes in the
 * index.
 */
export function renewIndex(workspace: Workspace, diskPath: string, bundle: Expected): void {
  const known = workspace.contents.get(bundle.content);
  const tree = known && treeIndexOf(workspace, diskPath, bundle);
  if (tree) storeIndex(workspace, diskPath, { hash: bundle.content, manifest: known.manifest }, tree);
}

/** Stores a bundle's tree index. A content has one index, and a copy in the folder outlasts one in the archive. */
function storeIndex(
  { contents, trees }: Workspace,
  diskPath: string,
  { hash, manifest }: HashedManifest,
  tree: Uint8Array,
): void {
  if (!isBelow(diskPath, PRIVATE_DIRECTORY) || trees.holding(hash).length === 0) contents.put(hash, manifest, tree);
}

/**
 * Builds the tree index that the directory would have as this bundle.
 * @returns null if the directory's names or sizes rule the bundle out.
 */
export function treeIndexOf(workspace: Workspace, root: string, { content, size }: Expected): Uint8Array | null {
  const found = new Map(statsBelow(workspace, root, content).map((entry) => [entry.path.normalize(), entry]));
  if ([...found.values()].some(({ stat }) => stat.kind !== 'file' && stat.kind !== 'directory')) return null;
  // A disk may not keep the executable bits, so the bundle's own document is preferred.
  const known = workspace.contents.get(content)?.tree;
  const encode = (): Uint8Array => encodeTree([...found].map(([path, { stat }]) => entryOf(path, stat)));
  const document = known ? readTreeIndex(known).document : orNull(encode);
  if (!document) return null;
  const { entries, filesSize } = decodeTree(document);
  const isThere = (entry: TreeEntry): boolean => {
    const stat = found.get(entry.path)?.stat;
    return entry.kind === 'directory' ? stat?.kind === 'directory' : stat?.kind === 'file' && stat.size === entry.size;
  };
  if (size !== 0 && size !== document.length + filesSize) return null;
  if (entries.length !== found.size || !entries.every(isThere)) return null;
  const files = entries.flatMap((entry) => {
    const { path, stat } = found.get(entry.path)!;
    if (entry.kind === 'directory') return [];
    return { path, inode: BigInt(stat.inode), mtimeNs: BigInt(stat.mtime), sizeBytes: stat.size };
  });
  return encodeTreeIndex(document, files);
}

function entryOf(path: string, { kind, executable, size }: Stat): TreeEntry {
  return kind === 'directory' ? { path, kind, size: 0 } : { path, kind: executable ? 'executable' : 'file', size };
}

/** Returns the entries below `root` without the bundle's extras, by their relative paths on the disk. */
function statsBelow(workspace: Workspace, root: string, hash: string): { path: string; stat: Stat }[] {
  const isExtra = extrasTest(workspace, root, hash);
  let count = 0;
  const visit = (directory: string): { path: string; stat: Stat }[] =>
    workspace.disk.list(directory).flatMap((name) => {
      // No bundle has more, and the walk blocks the daemon.
      if (count > TREE_ENTRIES_MAX) return [];
      const diskPath = join(directory, name);
      const stat = SYSTEM_FILES.has(name) ? null : workspace.disk.stat(diskPath);
      if (!stat || isExtra(diskPath, stat.kind === 'directory')) return [];
      count++;
      return [{ path: diskPath.slice(root.length + 1), stat }, ...(stat.kind === 'directory' ? visit(diskPath) : [])];
    });
  return visit(root);
}
