// Fetches a subdirectory's files into its staging directory, installs them, and makes them shares. Small files travel
// in batches.

import { hash as digest } from 'node:crypto';
import { lstatSync, rmSync, writeFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { errnoOf } from '../../../codec/system/base/errno.ts';
import type { DirectoryHandle } from '../../base/system/directory-handle.ts';
import { identityOf } from '../../base/system/file-identity.ts';
import { hexOf } from '../../base/system/hex.ts';
import type { StagedContent, Staging } from '../../network/flow/folder-ports.ts';
import type { LocalVersion, ServableShare } from '../../storage/database/share-table.ts';
import { flush } from '../base/flush.ts';
import { inspect } from '../base/inspect.ts';
import { applyNewModes, type NamedEntry, resetModes } from '../base/write-subtree.ts';
import { contentsOf, fetchContents, isSmall, type Transfer } from './fetch-contents.ts';
import { complete, type SubdirectoryRun, share } from './subdirectory-run.ts';

interface Verified {
  readonly file: NamedEntry;
  readonly manifest: Uint8Array;
  readonly tree?: Uint8Array | null;
}

export class StagedFiles {
  /** The files that a detached run has installed and shared so far. */
  readonly shared: LocalVersion[] = [];
  readonly #run: SubdirectoryRun;
  readonly #staging: DirectoryHandle;
  readonly #staged: Verified[] = [];
  readonly #declined: NamedEntry[] = [];

  constructor(run: SubdirectoryRun, staging: DirectoryHandle) {
    this.#run = run;
    this.#staging = staging;
  }

  /** Fetches and shares the files. @returns those that need an ordinary download. */
  async fetch(files: readonly NamedEntry[], limits: Partial<Transfer> = {}): Promise<NamedEntry[]> {
    const run = this.#run;
    const leftovers = new Set(await readdir(this.#staging.root));
    const small: NamedEntry[] = [];
    for (const file of files.filter(isSmall)) {
      const isStaged = leftovers.size > 0 && leftovers.has(stagedName(file)) && (await this.#resume(file));
      if (!isStaged) small.push(file);
    }
    await this.#installStaged();

    const nameOf = ({ fileName }: NamedEntry): string => fileName;
    const large = files
      .filter((file) => !isSmall(file))
      .map((file) => ({
        ...contentsOf([file], nameOf)[0]!,
        basis: run.plan.removals.get(file.path)?.[0]?.entry.content?.hash ?? null,
      }));
    await fetchContents(
      [...contentsOf(small, nameOf), ...large],
      { ...run, ...limits },
      {
        write: ({ files }, bytes, { manifest }) => {
          for (const file of files) this.#write(file, bytes, manifest);
        },
        stage: ({ files }, fetch) => this.#stageLarge(files[0]!, fetch),
        onGone: ({ files }) => {
          for (const file of files) this.#declined.push(file);
        },
        afterBatch: () => this.#installStaged(),
      },
    );
    return this.#declined;
  }

  /** Takes what an interrupted run has staged. @returns false if that was not this version. */
  async #resume(file: NamedEntry): Promise<boolean> {
    const path = join(this.#staging.path, stagedName(file));
    const { content } = await inspect(path, this.#run);
    if (content?.hash !== hexOf(file.hash!)) {
      rmSync(this.#staging.at(stagedName(file)), { recursive: true });
      return false;
    }
    await resetModes(path, file, this.#run.modes);
    this.#staged.push({ file, manifest: content.manifest });
    return true;
  }

  #write(file: NamedEntry, bytes: Uint8Array, manifest: Uint8Array): void {
    const { lock, modes, progress } = this.#run;
    const path = this.#staging.at(stagedName(file));
    lock.checkBeforeCreating();
    writeFileSync(path, bytes, { flag: 'wx', mode: file.executable ? 0o777 : 0o666 });
    applyNewModes(path, modes);
    this.#staged.push({ file, manifest });
    progress.advance(file.path, file.size);
  }

  async #stageLarge(file: NamedEntry, fetch: (staging: Staging) => Promise<StagedContent>): Promise<void> {
    const { progress, modes } = this.#run;
    const destination = join(this.#staging.path, stagedName(file));
    const { manifest, tree } = await fetch({ destination, onProgress: (bytes) => progress.advance(file.path, bytes) });
    await resetModes(destination, file, modes);
    await this.#run.destination.noteBundle(file, destination);
    await this.#install([{ file, manifest, tree }]);
  }

  /** Installs the small files that have arrived. Contents are durable before their names. */
  async #installStaged(): Promise<void> {
    const staged = this.#staged.splice(0);
    const paths = staged.map(({ file }) => this.#staging.at(stagedName(file)));
    await flush(this.#run.directory.path, paths, []);
    await this.#install(staged);
  }

  /** Installs and shares files. Names are durable before their shares. */
  async #install(staged: readonly Verified[]): Promise<void> {
    const run = this.#run;
    const { groupId, directory, installer } = run;
    const installed: ServableShare[] = [];
    for (const { file, manifest, tree = null } of staged) {
      try {
        if (!(await installer.install(file, `${run.staging}/${stagedName(file)}`))) continue;
      } catch (error) {
        // Its directory is on another disk, or this disk refuses its name.
        if (!['EXDEV', 'EINVAL', 'EILSEQ', 'ENOENT'].includes(errnoOf(error))) throw error;
        this.#declined.push(file);
        continue;
      }
      const stats = lstatSync(installer.at(file.path), { bigint: true });
      const identity = tree ? { inode: stats.ino, sizeBytes: file.size, mtimeNs: 0n } : identityOf(stats);
      const path = join(directory.path, file.path);
      // The rename has set the ctime, perhaps in this millisecond. Any later ctime may be an edit.
      const onDisk = { path, tree, ...identity, comparedAtMs: Date.now() + 1 };
      installed.push({ groupId, fileName: file.fileName, manifest, manifestHash: file.hash!, ...onDisk });
      complete(file, run);
    }
    await flush(directory.path, [], [...new Set(installed.map(({ path }) => dirname(path)))]);
    await share(installed, run);
    if (run.request.detach) this.shared.push(...installed.map(({ manifest: _, ...version }) => version));
  }
}

function stagedName({ path }: NamedEntry): string {
  return digest('sha256', path);
}
