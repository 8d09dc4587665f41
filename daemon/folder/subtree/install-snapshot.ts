// Moves a staged snapshot into its directory. Only this file deletes there, and only what it has just read again and
// found to be a snapshot's. Each step is atomic, so after a crash a path has its old entry, its new one, or none.

import { mkdirSync, readdirSync, renameSync, rmdirSync, unlinkSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { MtError, withCommand } from '../../../codec/errors.ts';
import { parentOf } from '../../../codec/group-path.ts';
import { timeSliced } from '../../../codec/time-slices.ts';
import { type DirectoryHandle, PathResolver } from '../../base/system/directory-handle.ts';
import { flush } from './fetch-contents.ts';
import { type Found, type Hashing, inspect, statOrNull } from './scan-tree.ts';
import { STAGED_TREE, STAGING } from './stage-snapshot.ts';
import { listed, type SubtreeEntry } from './write-subtree.ts';

/** Decides about the user's own changes in the directory: it refuses to go on, or moves them to `<directory>.old`. */
export class LocalChanges {
  /** Where changes were moved to; null while there were none. */
  keptIn: string | null = null;
  readonly #root: string;
  readonly #force: boolean;
  readonly #isInFolder: boolean;

  constructor(root: string, { force, isInFolder }: { force: boolean; isInFolder: boolean }) {
    this.#root = root;
    this.#force = force;
    this.#isInFolder = isInFolder;
  }

  /** @throws MtError DESTINATION_EXISTS unless these changed paths may be moved aside. */
  requireMovable(paths: readonly string[]): void {
    if (paths.length === 0 || (this.#force && !this.#isInFolder)) return;
    const advice = this.#isInFolder
      ? `Move them away yourself. ${this.#root}.old would be in a folder, which could publish them.`
      : withCommand('Move them away, or add ', '--force', `, which moves them to ${this.#root}.old.`);
    throw new MtError('DESTINATION_EXISTS', `Files in ${this.#root} were changed or added: ${listed(paths)}`, advice);
  }

  moveAside(path: string, resolver: PathResolver): void {
    this.requireMovable([path]);
    // A program may write a path again after it was moved aside.
    if (this.keptIn === null || statOrNull(join(this.keptIn, path))) this.keptIn = this.#makeDirectory();
    mkdirSync(dirname(join(this.keptIn, path)), { recursive: true });
    renameSync(resolver.at(path), join(this.keptIn, path));
  }

  #makeDirectory(): string {
    for (let number = 1; ; number++) {
      const path = `${this.#root}.old${number === 1 ? '' : `-${number}`}`;
      if (statOrNull(path)) continue;
      // The files may have been protected by the modes of their directories.
      mkdirSync(path, { mode: 0o700 });
      return path;
    }
  }
}

interface Installation extends Hashing {
  readonly directory: DirectoryHandle;
  /** What must go, and what is staged. Both have parents first. */
  readonly obsolete: readonly Found[];
  readonly missing: readonly SubtreeEntry[];
  readonly changes: LocalChanges;
}

/** Removes the obsolete entries, and renames the staged ones into place. @throws MtError DESTINATION_EXISTS */
export async function installSnapshot(installation: Installation): Promise<void> {
  const { directory, obsolete, missing, changes } = installation;
  const pending = new Map(missing.map(({ path, kind }) => [path, kind]));
  const target = new PathResolver(directory.root);
  const staged = new PathResolver(directory.root);
  const install = (path: string): void => renameSync(staged.at(`${STAGED_TREE}/${path}`), target.at(path));
  const discardScratch = (): Promise<void> => rm(staged.at(`${STAGING}/scratch`), { recursive: true, force: true });
  try {
    await discardScratch();
    for (const { path, diskPath, signature, content } of obsolete.toReversed()) {
      const before = statOrNull(target.at(diskPath));
      if (!before) continue;
      const now = await inspect(join(directory.path, diskPath), signature ? [signature] : [], installation);
      // Nothing is awaited between this check and the step that it allows.
      const after = statOrNull(target.at(diskPath));
      if (now.signature === null || after?.ino !== before.ino || after.ctimeNs !== before.ctimeNs) {
        changes.moveAside(diskPath, target);
      } else if (signature === 'directory') {
        for (const name of readdirSync(target.directory(diskPath))) changes.moveAside(`${diskPath}/${name}`, target);
        rmdirSync(target.at(diskPath));
      } else if (content?.tree) {
        renameSync(target.at(diskPath), staged.at(`${STAGING}/scratch`));
        await discardScratch();
      } else if (pending.get(path) === 'file' && path === diskPath) {
        install(path);
        pending.delete(path);
      } else unlinkSync(target.at(diskPath));
    }
    for (const path of pending.keys()) {
      // A new directory moves with its descendants.
      if (pending.has(parentOf(path))) continue;
      await timeSliced(() => {
        if (statOrNull(target.at(path))) changes.moveAside(path, target);
        install(path);
      });
    }
  } finally {
    target.close();
    staged.close();
  }
  const removed = new Set(obsolete.map(({ path }) => path));
  const parents = new Set([...obsolete, ...missing].map(({ path }) => parentOf(path)));
  const changed = [...parents].filter((path) => !removed.has(path) && !pending.has(path));
  await flush(
    directory.path,
    [],
    changed.map((path) => join(directory.path, path)),
  );
}
