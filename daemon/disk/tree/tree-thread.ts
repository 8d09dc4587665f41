// The client of the worker thread for small-file operations (tree-worker.ts). An asynchronous system call costs ten
// times a synchronous one, so the worker runs them synchronously, in batches. It starts on demand and exits when idle.
import { join } from 'node:path';
import type { DirectoryHandle } from '../../system/directory-handle.ts';
import { startThread } from '../../system/thread.ts';

/** Starting it takes 40 ms, having it 11 MiB. */
const IDLE_MS_MAX = 10_000;
/** Contents are in shared memory, names pass through. */
const HEAP = { maxYoungGenerationSizeMb: 4, maxOldGenerationSizeMb: 128 };

/** A larger file is read and written by the caller, so that it does not block the thread. */
export const SMALL_SIZE_MAX = 256 * 1024;
/** One job: some milliseconds, so that readers and a download that is being finished take turns. */
export const BATCH_FILES_MAX = 256;
export const BATCH_BYTES_MAX = 1024 * 1024;

/** Paths are below the directory that the job is for. `stats`: rows of STATS_LENGTH numbers, in the order of the names. */
export type TreeJob =
  /** Reads ranges of files one after the other into `memory` from `at`; each must be what `expected` says: rows of inode, mtime ns, size. */
  | {
      op: 'read';
      paths: string[];
      expected: BigInt64Array;
      /** From where, and how many bytes, of each. */
      ranges: Float64Array;
      memory: SharedArrayBuffer;
      at: number;
    }
  /** What is in a directory (''; the held one): names as the disk has them, all of them UTF-8, and what they are. */
  | { op: 'list'; directory: string }
  | { op: 'look'; paths: string[] }
  /**
   * Files and directories in some directories (''; the held one, which must be readable): `names` are their paths. It ends early after many
   * of them, and `count` says how many of the directories it has read. Of a directory, the size is the number of its device.
   */
  | { op: 'survey'; directories: string[] }
  /**
   * Makes directories (size −1) and files, with consecutive bytes: at `position` of `from`, an open file, or they are
   * `from` themselves. Nothing may be there.
   */
  | {
      op: 'make';
      from: number | Uint8Array;
      position: number;
      paths: string[];
      sizes: Float64Array;
      modes: Uint16Array;
    }
  /**
   * Gives files of another held directory (`from`: its root) a second name here. Each must be what `expected` says, in rows of
   * STATS_LENGTH; one that has another mode, or that this disk does not link, is left out (`done`).
   */
  | { op: 'link'; from: string; twins: string[]; expected: BigInt64Array; paths: string[]; modes: Uint16Array }
  /**
   * Removes a directory with all that is in it, if it is the one with this inode. With `since` (a ctime in ns), files that came or were
   * written later stay (`isLeft`), unless they have another name as well.
   */
  | { op: 'remove'; directory: string; inode: bigint; since: bigint | null };

/** Of one name: mode, inode, mtime ns, size, ctime ns. */
export const STATS_LENGTH = 5;

export interface TreeAnswer {
  readonly id: number;
  readonly names?: string[];
  readonly stats?: BigInt64Array;
  /** 1: linked. */
  readonly done?: Uint8Array;
  readonly isLeft?: boolean;
  readonly count?: number;
  /** Why it ended at this path; errno, CHANGED: it is not what was expected, NOT_UTF8: its name, PLANTED: system/other-users.ts. */
  readonly failed?: { readonly code: string; readonly path: string };
}

/** What the thread could not do; `code` as in TreeAnswer, `path` absolute. */
export class TreeJobError extends Error {
  readonly code: string;
  readonly path: string;

  constructor({ code, path }: { code: string; path: string }) {
    super(`${path}: ${code}`);
    this.code = code;
    this.path = path;
  }
}

interface Pending {
  resolve(answer: TreeAnswer): void;
  reject(error: Error): void;
}

class TreeThread {
  readonly #worker = startThread('tree-worker', import.meta.url, { resourceLimits: HEAP });
  readonly #pending = new Map<number, Pending>();
  readonly #idle: NodeJS.Timeout;
  #nextId = 1;

  constructor(onEnded: () => void) {
    this.#worker.unref();
    this.#worker.on('message', (answer: TreeAnswer) => {
      const pending = this.#pending.get(answer.id)!;
      this.#pending.delete(answer.id);
      // The worker keeps the process alive only while a job is pending.
      if (this.#pending.size === 0) this.#worker.unref();
      pending.resolve(answer);
    });
    const end = (error: Error) => {
      clearTimeout(this.#idle);
      onEnded();
      for (const pending of this.#pending.values()) pending.reject(error);
      this.#pending.clear();
    };
    this.#worker.on('error', end);
    this.#worker.on('exit', () => end(new Error('the thread for small files ended')));
    this.#idle = setTimeout(() => {
      if (this.#pending.size > 0) this.#idle.refresh();
      else {
        onEnded();
        void this.#worker.terminate();
      }
    }, IDLE_MS_MAX);
    this.#idle.unref();
  }

  run(job: TreeJob & { root: string }): Promise<TreeAnswer> {
    this.#idle.refresh();
    const id = this.#nextId++;
    this.#worker.ref();
    this.#worker.postMessage({ ...job, id });
    return new Promise((resolve, reject) => this.#pending.set(id, { resolve, reject }));
  }
}

let thread: TreeThread | null = null;

/** @param directory stays open until the answer is there. @throws TreeJobError */
export async function runTreeJob(directory: DirectoryHandle, job: TreeJob): Promise<TreeAnswer> {
  if (!thread) {
    const started: TreeThread = new TreeThread(() => {
      if (thread === started) thread = null;
    });
    thread = started;
  }
  const answer = await thread.run({ ...job, root: directory.root });
  const { failed } = answer;
  if (failed) throw new TreeJobError({ code: failed.code, path: join(directory.path, failed.path) });
  return answer;
}

/**
 * Stats these paths below the directory, in rows of STATS_LENGTH numbers.
 * @throws TreeJobError when one of them is not there.
 */
export async function statAll(directory: DirectoryHandle, paths: readonly string[]): Promise<BigInt64Array> {
  const all = new BigInt64Array(paths.length * STATS_LENGTH);
  for (let from = 0; from < paths.length; from += BATCH_FILES_MAX) {
    const { stats } = await runTreeJob(directory, { op: 'look', paths: paths.slice(from, from + BATCH_FILES_MAX) });
    all.set(stats!, from * STATS_LENGTH);
  }
  return all;
}
