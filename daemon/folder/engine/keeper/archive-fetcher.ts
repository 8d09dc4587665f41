// Downloads versions straight into the archive: retired ones, and current ones that cannot take their name.

import { MtError, toMtError } from '../../../../codec/errors.ts';
import { join } from '../../../../codec/group-path.ts';
import { SMALL_FILE_BYTES_MAX } from '../../../../codec/limits.ts';
import type { FetchedContent, StagedContent, WantedContent } from '../../../network/flow/folder-ports.ts';
import { inTurn } from '../../../network/flow/in-turn.ts';
import type { Turn } from '../../../queue/queue.ts';
import { hashBytes } from '../../../storage/disk/hash-bytes.ts';
import { NO_LOCAL } from '../../core/entries.ts';
import { fileEntry } from '../../ports/disk.ts';
import { explainFailure } from '../../rules/failures.ts';
import type { Archive } from '../archive/archive.ts';
import { bundleStamp } from '../bundles/stamp.ts';
import type { Deps } from '../round/deps.ts';
import type { TaskQueue } from '../round/task-queue.ts';
import { makeDirectoryOnce } from '../workspace/marker.ts';
import type { Workspace } from '../workspace/workspace.ts';
import type { InventoryItem } from './inventory.ts';

const BATCH_FILES_MAX = 200;

interface Job {
  readonly items: readonly InventoryItem[];
  readonly abort: AbortController;
  readonly turn: Turn;
}

export class ArchiveFetcher {
  readonly #workspace: Pick<Workspace, 'contents' | 'disk' | 'ports' | 'record' | 'signal' | 'stagingDirectory'>;
  readonly #archive: Archive;
  readonly #tasks: TaskQueue;
  readonly #onEnd: (item: InventoryItem, error: MtError | null) => void;
  /** The queued downloads by hash, in the order of priority. */
  #queue = new Map<string, InventoryItem>();
  readonly #jobs = new Set<Job>();

  constructor(
    { workspace, archive }: Deps,
    tasks: TaskQueue,
    onEnd: (item: InventoryItem, error: MtError | null) => void,
  ) {
    this.#workspace = workspace;
    this.#archive = archive;
    this.#tasks = tasks;
    this.#onEnd = onEnd;
  }

  get isBusy(): boolean {
    return this.#jobs.size > 0;
  }

  /** The staging directory. It is separate from the engine's, which the engine cleans up itself. */
  get #directory(): string {
    return join(this.#workspace.stagingDirectory, 'archive');
  }

  has(hash: string): boolean {
    return this.#queue.has(hash) || [...this.#jobs].some(({ items }) => items.some((item) => item.hash === hash));
  }

  /**
   * Makes these the only downloads, and deletes the partial files of all others. Call it from a task of the engine's
   * queue.
   */
  async set(items: readonly InventoryItem[]): Promise<void> {
    const { disk } = this.#workspace;
    this.#queue = new Map(items.map((item) => [item.hash, item]));
    for (const { items, abort } of this.#jobs) if (!items.every(({ hash }) => this.#queue.has(hash))) abort.abort();
    if (items.length > 0) makeDirectoryOnce(disk, this.#directory);
    if (!disk.stat(this.#directory)) return;
    // Whole files that a crash left.
    if (!this.isBusy) for (const name of disk.list(this.#directory)) if (!name.includes('.')) this.#remove(name);
    const directory = `${disk.root}/${this.#directory}`;
    await this.#workspace.ports.transfers.discardStaging(
      directory,
      new Set(items.map(({ hash }) => `${directory}/${hash}`)),
    );
    for (const job of this.#jobs) for (const { hash } of job.items) this.#queue.delete(hash);
    this.#start();
  }

  /** Cancels all downloads, and keeps their partial files. */
  stop(): void {
    this.#queue.clear();
    for (const { abort } of this.#jobs) abort.abort();
  }

  /** Enters jobs in the daemon's queue, until one has to wait. */
  #start(): void {
    const { ports, record, signal } = this.#workspace;
    const isWaiting = ({ turn }: Job): boolean => turn.place === 'waiting';
    while (this.#queue.size > 0 && !signal.aborted && ![...this.#jobs].some(isWaiting)) {
      const first = this.#queue.values().next().value!;
      const items = isSmall(first) ? [...this.#queue.values()].filter(isSmall).slice(0, BATCH_FILES_MAX) : [first];
      for (const { hash } of items) this.#queue.delete(hash);
      const sizeBytes = items.reduce((sum, item) => sum + item.sizeBytes, 0);
      const turn = ports.transfers.queue.request({ priority: 'bulk', lane: `${record.groupId} archive`, sizeBytes });
      const job = { items, abort: new AbortController(), turn };
      if (isWaiting(job)) void turn.ready.then(() => turn.place !== 'ended' && this.#start());
      this.#jobs.add(job);
      void this.#run(job);
    }
  }

  async #run(job: Job): Promise<void> {
    const workspace = this.#workspace;
    const signal = AbortSignal.any([workspace.signal, job.abort.signal]);
    const staged = new Map<InventoryItem, StagedContent>();
    let errorOf: (item: InventoryItem) => MtError | null;
    try {
      const errors = await inTurn(job.turn, signal, () => this.#fetch(job, staged, signal));
      await this.#tasks.change(() => {
        signal.throwIfAborted();
        for (const [item, content] of staged) this.#adopt(item, content);
      });
      errorOf = (item) =>
        staged.has(item) ? null : (errors.get(item) ?? new MtError('NO_SEEDERS', 'No computer sent it'));
    } catch (error) {
      errorOf = () =>
        signal.aborted ? new MtError('CANCELLED', 'Cancelled') : explainFailure(error, workspace.record);
      for (const { hash } of staged.keys()) this.#remove(hash);
    }
    this.#jobs.delete(job);
    if (workspace.signal.aborted) return;
    this.#start();
    for (const item of job.items) this.#onEnd(item, errorOf(item));
  }

  /** Fills `staged` with durable files. @returns the errors of single items. */
  async #fetch(
    { items, turn }: Job,
    staged: Map<InventoryItem, StagedContent>,
    signal: AbortSignal,
  ): Promise<Map<InventoryItem, MtError>> {
    const { disk, record } = this.#workspace;
    const common = { groupId: record.groupId, signal, onActivity: turn.report };
    const first = items[0]!;
    if (!isSmall(first)) {
      const destination = `${disk.root}/${join(this.#directory, first.hash)}`;
      staged.set(
        first,
        await this.#workspace.ports.transfers.fetchToStaging({ ...wantedOf(first), ...common, destination }),
      );
      return new Map();
    }

    const stage = (item: InventoryItem, bytes: Uint8Array, content: FetchedContent): void => {
      staged.set(item, { ...content, tree: null });
      disk.write(join(this.#directory, item.hash), bytes);
    };
    const empty = new Uint8Array();
    for (const item of items) if (item.sizeBytes === 0) stage(item, empty, { ...hashBytes(empty), attributes: null });

    const wanted = items.filter((item) => !staged.has(item));
    const onContent = (index: number, bytes: Uint8Array, content: FetchedContent): void =>
      stage(wanted[index]!, bytes, content);
    const request = { ...common, items: wanted.map(wantedOf), onContent };
    const errors =
      wanted.length > 0 ? await this.#workspace.ports.transfers.fetchBatch(request) : new Map<number, MtError>();

    const paths = [...staged.keys()].map(({ hash }) => join(this.#directory, hash));
    await disk.flush(paths, []);
    return new Map([...errors].map(([index, error]) => [wanted[index]!, toMtError(error)]));
  }

  #adopt({ hash, path, sizeBytes }: InventoryItem, { manifest, tree }: StagedContent): void {
    const workspace = this.#workspace;
    const staged = join(this.#directory, hash);
    const stat = workspace.disk.stat(staged);
    if (!stat) throw new MtError('DISK_FAILED', 'Its download disappeared from the staging area, and starts again');
    const bundle = { ...NO_LOCAL, kind: 'bundle', content: hash, size: sizeBytes, inode: stat.inode } as const;
    workspace.contents.put(hash, manifest, tree);
    this.#archive.adopt(
      staged,
      path,
      tree ? { ...bundle, mtime: bundleStamp(workspace.disk, staged) } : fileEntry(stat, hash),
    );
  }

  #remove(name: string): void {
    try {
      this.#workspace.disk.removeTree(join(this.#directory, name));
    } catch {
      // The next call of `set` deletes it.
    }
  }
}

function isSmall({ sizeBytes, treeBytes }: InventoryItem): boolean {
  return treeBytes === 0 && sizeBytes <= SMALL_FILE_BYTES_MAX;
}

function wantedOf({ fileName, hash, sizeBytes }: InventoryItem): WantedContent {
  return { fileName, hash, sizeBytes, basis: null };
}
